// Names of the mirror's errors, as they appear in logs.
#include "http/error.hpp"

namespace waggle::mirror {
namespace {

class MirrorCategory final : public boost::system::error_category {
 public:
  const char* name() const noexcept override { return "waggle.mirror"; }
  std::string message(int value) const override {
    switch (static_cast<MirrorError>(value)) {
      case MirrorError::malformed:
        return "text is malformed";
      case MirrorError::name_invalid:
        return "invalid repository name";
      case MirrorError::tag_invalid:
        return "invalid tag";
      case MirrorError::digest_invalid:
        return "invalid digest";
      case MirrorError::route_unknown:
        return "no such path";
      case MirrorError::method_unsupported:
        return "method is not supported";
      case MirrorError::not_found:
        return "content was not found";
      case MirrorError::not_ready:
        return "node is not ready";
      case MirrorError::unavailable:
        return "content is not available now";
      case MirrorError::no_credential:
        return "upstream requires a credential with access to this content";
      case MirrorError::timeout:
        return "timed out";
      case MirrorError::too_large:
        return "content exceeds a limit";
      case MirrorError::canceled:
        return "request was canceled";
      case MirrorError::rotten:
        return "the copy on this node's disk was damaged";
      case MirrorError::not_stored:
        return "this node's disk is full or not writable";
      case MirrorError::refused_host:
        return "host is not in upstream.allow";
      case MirrorError::refused_address:
        return "host has a loopback, link-local, multicast or metadata address and is not in "
               "upstream.allow_local";
      case MirrorError::resolve_failed:
        return "host name does not resolve";
      case MirrorError::connect_failed:
        return "connection failed";
      case MirrorError::proxy_failed:
        return "proxy refused the connection";
      case MirrorError::tls_failed:
        return "TLS handshake or certificate check failed";
      case MirrorError::protocol:
        return "invalid HTTP response";
      case MirrorError::too_many_redirects:
        return "too many redirects";
      case MirrorError::short_body:
        return "response body is shorter than its Content-Length";
      case MirrorError::credential_refused:
        return "credential refused by the registry";
      case MirrorError::rejected:
        return "upstream rejected the request or sent an unusable response";
      case MirrorError::changed:
        return "the object was overwritten or deleted while it was read";
      case MirrorError::rate_limited:
        return "upstream limits the rate of requests";
      case MirrorError::signed_manifest:
        return "a signed schema 1 manifest cannot be cached";
    }
    return "unknown error";
  }
};

}  // namespace

const boost::system::error_category& mirror_category() noexcept {
  static const MirrorCategory category;
  return category;
}

boost::system::error_code error_of_status(unsigned status) noexcept {
  if (status >= 200 && status < 300) return {};
  switch (status) {
    case 401:
    case 403:
      return MirrorError::no_credential;
    case 404:
    case 410:
      return MirrorError::not_found;
    case 413:
      return MirrorError::too_large;
    case 429:
      return MirrorError::rate_limited;
    case 408:
    case 425:
      return MirrorError::unavailable;
    default:
      return status >= 500 ? MirrorError::unavailable : MirrorError::rejected;
  }
}

bool is_unauthorized(boost::system::error_code error) noexcept {
  return error == MirrorError::no_credential || error == MirrorError::credential_refused;
}

bool is_connect_error(boost::system::error_code error) noexcept {
  return error == MirrorError::refused_host || error == MirrorError::refused_address ||
         error == MirrorError::resolve_failed || error == MirrorError::connect_failed ||
         error == MirrorError::proxy_failed || error == MirrorError::tls_failed;
}

bool is_passing(boost::system::error_code error) noexcept {
  return error == MirrorError::unavailable || error == MirrorError::timeout ||
         error == MirrorError::short_body || error == MirrorError::protocol ||
         error == MirrorError::rate_limited;
}

bool is_permanent(boost::system::error_code error) noexcept {
  return is_unauthorized(error) || error == MirrorError::refused_host ||
         error == MirrorError::refused_address || error == MirrorError::proxy_failed ||
         error == MirrorError::tls_failed || error == MirrorError::too_many_redirects ||
         error == MirrorError::rejected || error == MirrorError::signed_manifest;
}

std::optional<Refusal> refusal_of(boost::system::error_code error, const std::string& refused,
                                  const std::string& asked) {
  const std::string& what = refused.empty() ? asked : refused;
  // A redirect or a token realm led there.
  const bool is_other = !refused.empty() && refused != asked && !refused.starts_with(asked + ":");
  const std::string from = is_other ? " (the client asked for " + asked + ")" : "";
  if (error == MirrorError::refused_host) {
    return Refusal{"host '" + what + "' is not in upstream.allow" + from,
                   "to allow it, add it to upstream.allow in waggled's configuration"};
  }
  if (error == MirrorError::refused_address) {
    return Refusal{
        "host '" + what + "' has a loopback, link-local, multicast or metadata address" + from,
        "to allow it, add it to upstream.allow_local in waggled's configuration, or set it as a "
        "registry's endpoint in upstream.registries"};
  }
  return std::nullopt;
}

}  // namespace waggle::mirror
