// The OCI distribution API for clients of this node, on an HttpServer.
#pragma once

#include "base/time.hpp"
#include "content/blob_answer_driver.hpp"
#include "content/blob_store.hpp"
#include "http/server/http_server_driver.hpp"
#include "mirror/access_driver.hpp"
#include "mirror/oci/login_owners.hpp"
#include "mirror/oci/mirror_tokens.hpp"
#include "mirror/oci/pull_hints.hpp"
#include "mirror/oci/registries.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace waggle::mirror {

struct OciConfig {
  std::string default_registry = "docker.io";
  Duration first_byte =
      std::chrono::seconds(8);  ///< also for any later byte; see Fallback::certain
  ServedCallback on_served;
  /// Asked before anything is given out; null: whoever reaches the port may have it. Outlives the
  /// handler.
  AccessDriver* access = nullptr;
  /// Knows the configured registries and their challenges; may be null. Outlives the handler.
  UpstreamDriver* upstream = nullptr;
  bool fetches_on_miss = true;  ///< `mirror.on_miss`
  bool resolves_tags = true;    ///< `mirror.tags`
  SecretKey secret{};           ///< of this node alone, and the same after a restart
  /// Where the server listens; may be empty.
  std::function<std::vector<Endpoint>()> listeners{};
  std::string login_registry{};  ///< `mirror.login_registry`
  /// If set, tokens are sealed with it instead of `secret`, and hold on all nodes that have it.
  std::optional<SecretKey> token_secret{};
};

/// Handles GET and HEAD below /v2/. If the cluster cannot deliver, a client with a fallback gets a
/// 404, and any other the registry's own answer. Where the registry accepts no credential of this
/// node, the answer is 401, so that the client sends its own.
class OciHandler {
 public:
  /// @param store, registries, lookups  must outlive the server's stop()
  OciHandler(content::BlobStore& store, Registries& registries, content::SharedLookups& lookups,
             OciConfig config);

  /// The HttpHandler: `[&](HttpExchange& exchange) { return handler.handle(exchange); }`.
  boost::asio::awaitable<void> handle(HttpExchange& exchange);

  /// For HttpServerConfig::error_body.
  [[nodiscard]] static std::string error_body(unsigned status, std::string_view message);

 private:
  class Answer;

  content::BlobStore& store_;
  Registries& registries_;
  OciConfig config_;
  PullHints hints_;
  MirrorTokens tokens_;
  LoginOwners owners_;
  SystemRandomSource random_;
};

}  // namespace waggle::mirror
