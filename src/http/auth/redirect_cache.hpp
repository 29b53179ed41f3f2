// Where registries have lately redirected requests for blobs, so that further ranges of a blob go
// straight to the storage. The URLs are signed: like tokens, they never leave this node's memory.
#pragma once

#include "base/time.hpp"
#include "http/url.hpp"

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>

namespace waggle::mirror {

/// A key must name both the blob and the credential that was sent for it.
class RedirectCache {
 public:
  /// Shorter than the usual life of a signature, and it bounds the delay of a revocation.
  static constexpr Duration kept_for = std::chrono::seconds(30);
  static constexpr std::size_t entries_max = 256;  ///< beyond: further redirects are not kept

  struct Target {
    Url url;
    bool logged_in = false;  ///< the registry had asked for a login
  };

  [[nodiscard]] std::optional<Target> find(TimePoint now, const std::string& key) const;
  /// Does nothing while the key has an entry, even a failed one.
  void remember(TimePoint now, const std::string& key, Target target);
  /// The target has failed. The key gets no other until its entry expires, because a storage whose
  /// signatures hold for one request would otherwise cost a refusal for each range.
  void drop(const std::string& key);

 private:
  struct Entry {
    std::optional<Target> target;
    TimePoint until;
  };
  std::map<std::string, Entry> entries_;
};

}  // namespace waggle::mirror
