// One upstream request from its target to its final response: redirects, logins, pauses, retries.
// Private to UpstreamDriver.
#pragma once

#include "http/auth/redirect_cache.hpp"
#include "http/auth/upstream_auth_driver.hpp"
#include "http/client/download_turns.hpp"
#include "http/client/receive_windows.hpp"
#include "http/client/slow_servers.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/client/upstream_pauses.hpp"

#include <memory>
#include <string>

namespace waggle::mirror {

/// The pauses that hosts have asked one driver for.
struct HostPauses {
  explicit HostPauses(std::uint64_t seed) : table(seed), quotas(seed), spent(seed), asked(seed) {}
  /// The table's key for a credential that other nodes may use too.
  [[nodiscard]] static std::string shared_name(const std::string& origin,
                                               std::uint64_t credential) {
    return origin + " #" + std::to_string(credential);
  }
  [[nodiscard]] static Digest text_key(const std::string& registry,
                                       const std::string& authorization) {
    return sha256_of(as_bytes(registry + " " + authorization));
  }
  UpstreamPauses table;
  UpstreamPauses quotas;  ///< while one lasts, a 429 is not retried at once
  UpstreamPauses spent;   ///< the registries that have lately served further ranges of a blob
  UpstreamPauses asked;   ///< by origin: each Retry-After, also to requests that ignore pauses
  std::map<Digest, std::string> limit_texts;  ///< see UpstreamDriver::limit_text()
  UpstreamDriver::PauseListener listener;
};

/// What the requests of one driver share.
struct UpstreamServices {
  std::shared_ptr<UpstreamPool> pool;
  std::shared_ptr<UpstreamAuth> auth;
  std::shared_ptr<UpstreamRules> rules;
  std::shared_ptr<HostPauses> pauses;
  std::shared_ptr<RedirectCache> redirects;  ///< replaced with the rules
  std::shared_ptr<DownloadTurns> turns = std::make_shared<DownloadTurns>();
  std::shared_ptr<ReceiveWindows> windows = std::make_shared<ReceiveWindows>();
  std::shared_ptr<SlowServers> slow_servers = std::make_shared<SlowServers>();

  /// UpstreamRoute::to_registry(), which also records a refusal by upstream.allow.
  [[nodiscard]] Result<UpstreamRoute> route(const std::string& registry,
                                            const std::string& repository, bool as_node) const;
};

/// The subject under which UpstreamFailures keeps a repository's missing credential.
[[nodiscard]] inline std::string repository_subject(const std::string& registry,
                                                    const std::string& repository) {
  return registry + "/" + repository;
}

/// @param method  "GET" or "HEAD", unless the target is raw
[[nodiscard]] std::unique_ptr<UpstreamRequest> make_upstream_request(UpstreamServices services,
                                                                     std::string method,
                                                                     UpstreamTarget target);

}  // namespace waggle::mirror
