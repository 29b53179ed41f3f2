// What can go wrong between a client's request, the node's content and an upstream registry, as
// values.
#pragma once

#include "base/error.hpp"

#include <optional>
#include <string>

namespace waggle::mirror {

/// One enum for the spoke: parsers say the first group, whoever provides content the second,
/// upstream I/O the third.
enum class MirrorError {
  malformed = 1,   ///< text from outside is not in its format (URL, challenge, JSON); refuse it
  name_invalid,    ///< repository name outside the distribution spec's grammar; 400 NAME_INVALID
  tag_invalid,     ///< reference is neither a tag nor a digest; 404 MANIFEST_UNKNOWN
  digest_invalid,  ///< digest text is malformed or its algorithm unknown; 400 DIGEST_INVALID
  route_unknown,   ///< no such path; 404
  method_unsupported,  ///< neither GET nor HEAD; 405 UNSUPPORTED

  not_found,      ///< neither the cluster nor upstream has it; 404, the client may ask elsewhere
  not_ready,      ///< the node cannot answer yet or is draining; 404 on /v2
  unavailable,    ///< content or upstream cannot be had now; 404 on /v2, so that the client goes
                  ///< upstream itself
  no_credential,  ///< upstream wants a credential nobody here has; 404 on /v2
  timeout,        ///< a deadline passed; retry elsewhere, 404 on /v2
  too_large,      ///< beyond a named limit; 404 on /v2
  canceled,       ///< the caller gave up; nothing to answer
  rotten,         ///< the complete copy here was damaged and is deleted; open the content again
  not_stored,     ///< the disk here has no room or refuses; stream past the cache

  refused_host,     ///< `upstream.allow` does not list the host; never retried
  refused_address,  ///< the host resolves to a link-local, loopback, multicast or metadata address;
                    ///< never retried
  resolve_failed,   ///< DNS has no answer; retry with backoff
  connect_failed,   ///< no address accepted the connection; retry with backoff
  proxy_failed,     ///< the proxy refuses this node or this host; not retried
  tls_failed,  ///< handshake or certificate verification failed; never retried with the same trust
  protocol,    ///< the other side does not speak HTTP/1.1 as expected; drop the connection
  too_many_redirects,  ///< more than limits::upstream_redirects_max; refuse
  short_body,          ///< the connection ended before the announced length; ask for the rest
  credential_refused,  ///< the registry refused this node's credential; not retried
  rejected,            ///< upstream is up, but its answer is of no use and would be the same again
  changed,             ///< the object was overwritten or deleted while it was read; read it anew
  rate_limited,        ///< upstream is up and says 429; wait, or tell the client
  signed_manifest,     ///< schema 1, whose digest is not that of its bytes; pass it through
};

[[nodiscard]] const boost::system::error_category& mirror_category() noexcept;

inline boost::system::error_code make_error_code(MirrorError error) noexcept {
  return {static_cast<int>(error), mirror_category()};
}

/// Non-2xx answers of upstream as an error: 401 and 403 no_credential, 404 and 410 not_found, 413
/// too_large; 429 rate_limited; 408, 425 and 5xx unavailable; everything else rejected. Success for
/// 2xx.
[[nodiscard]] boost::system::error_code error_of_status(unsigned status) noexcept;

/// Upstream wants a credential, or another one.
[[nodiscard]] bool is_unauthorized(boost::system::error_code error) noexcept;
/// No connection came about, for a reason other than a timeout.
[[nodiscard]] bool is_connect_error(boost::system::error_code error) noexcept;
/// The server is alive, or may be, and a later request may succeed.
[[nodiscard]] bool is_passing(boost::system::error_code error) noexcept;
/// The same request from this node would fail in the same way, so the client should fall back.
[[nodiscard]] bool is_permanent(boost::system::error_code error) noexcept;

/// A refusal in words: what was refused, and which configuration key allows it.
struct Refusal {
  std::string message;
  std::string hint;
};
/// nullopt for errors other than refused_host and refused_address.
/// @param refused  the refused host:port, or empty: then it is `asked`
/// @param asked    the host the client named
[[nodiscard]] std::optional<Refusal> refusal_of(boost::system::error_code error,
                                                const std::string& refused,
                                                const std::string& asked);

}  // namespace waggle::mirror

template <>
struct boost::system::is_error_code_enum<waggle::mirror::MirrorError> : std::true_type {};
