// The OCI distribution API for clients of this node, on an HttpServer: turns requests into
// BlobStore calls and keeps the promise that nothing hangs (a 404 before the first byte, a cut
// after it).
#pragma once

#include "base/time.hpp"
#include "content/blob_answer_driver.hpp"
#include "content/blob_store.hpp"
#include "http/server/http_server_driver.hpp"
#include "mirror/access_driver.hpp"
#include "mirror/oci/pull_hints.hpp"
#include "mirror/oci/registries.hpp"

#include <string>

namespace waggle::mirror {

struct OciConfig {
  std::string default_registry = "docker.io";
  Duration first_byte = std::chrono::seconds(8);  ///< also the longest wait for any later byte
  ServedCallback on_served;
  /// Asked before anything is given out; null: whoever reaches the port may have it. Outlives the
  /// handler.
  AccessDriver* access = nullptr;
  /// Knows the configured registries and their challenges; may be null. Outlives the handler.
  UpstreamDriver* upstream = nullptr;
};

/// Handles /v2/ requests. GET and HEAD only; everything that cannot be had is a 404, never a 429
/// and never a hang. Where the registry accepts no credential of this node, the answer is its 401,
/// so that the client sends its own.
class OciHandler {
 public:
  /// @param store, registries  must outlive the server's stop()
  OciHandler(content::BlobStore& store, Registries& registries, OciConfig config);

  /// The HttpHandler: `[&](HttpExchange& exchange) { return handler.handle(exchange); }`.
  boost::asio::awaitable<void> handle(HttpExchange& exchange);

  /// For HttpServerConfig::error_body.
  [[nodiscard]] static std::string error_body(unsigned status, std::string_view message);

 private:
  content::BlobStore& store_;
  Registries& registries_;
  OciConfig config_;
  PullHints hints_;
};

}  // namespace waggle::mirror
