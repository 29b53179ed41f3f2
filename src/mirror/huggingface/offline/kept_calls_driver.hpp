// The Hub's last answers to the API calls that are passed on, for an outage. A library's calls
// change with its releases, so there is no list of them. Design: docs/internals/huggingface.md.
#pragma once

#include "base/limits.hpp"
#include "content/shared_lookups.hpp"
#include "content/small_blobs_driver.hpp"
#include "mirror/huggingface/hub_endpoint_driver.hpp"

#include <boost/asio/awaitable.hpp>

#include <string>
#include <string_view>

namespace waggle::mirror {

/// An answer serves only callers with the token that it was given to, or everybody if it was given
/// to a caller without one. All calls on the node's thread. The object must outlive its coroutines.
class KeptCalls {
 public:
  static constexpr std::size_t bytes_max = 256 * limits::KiB;

  /// @param shared, store  must outlive the object
  KeptCalls(std::string hub_url, content::SharedLookups& shared, content::BlobStore& store)
      : hub_url_(std::move(hub_url)), shared_(shared), store_(store) {}

  /// False for a document that may hold a credential, which must reach no disk.
  [[nodiscard]] static bool may_keep(const UpstreamHead& head, std::string_view json);

  /// @param target  the path and query of a GET
  boost::asio::awaitable<void> keep(std::string target, HubCaller caller, BlobOwner owner,
                                    std::string json);
  /// The Hub has refused the call.
  void forget(const std::string& target, const HubCaller& caller);
  /// The Hub does not know the caller's token.
  void forget_all(const HubCaller& caller);
  /// Does no I/O.
  [[nodiscard]] std::optional<content::NamedBlob> find(const std::string& target,
                                                       const HubCaller& caller) const;

 private:
  /// Its size is a part of the names of a token's answers; 0 once they are withdrawn.
  [[nodiscard]] std::string generation_name(const HubCaller& caller) const {
    return "hf-calls:" + caller.scope() + " " + hub_url_;
  }
  [[nodiscard]] content::NamedBlob generation_of(const HubCaller& caller) const {
    return shared_.last(generation_name(caller)).value_or(content::NamedBlob());
  }
  [[nodiscard]] std::string name_of(const std::string& target, const HubCaller& caller) const {
    return "hf-call:" + caller.scope() + " " + std::to_string(generation_of(caller).size) + " " +
           hub_url_ + target;
  }

  std::string hub_url_;
  content::SharedLookups& shared_;
  content::BlobStore& store_;
};

}  // namespace waggle::mirror
