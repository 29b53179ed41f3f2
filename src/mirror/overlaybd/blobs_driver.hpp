// `GET /blobs/<absolute url>` for overlaybd, on an HttpServer: a range is answered 206 with exactly
// its bytes and a real total, or with an error status; never 200, which overlaybd would take for
// the bytes at its offset. What the client does with each status: docs/internals/streaming.md.
#pragma once

#include "base/time.hpp"
#include "content/blob_answer_driver.hpp"
#include "content/blob_store.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/server/http_server_driver.hpp"
#include "mirror/access_driver.hpp"

#include <string>
#include <vector>

namespace waggle::mirror {

class SharedObjects;
class StorageNames;

struct BlobsConfig {
  Duration first_byte = std::chrono::seconds(8);  ///< also the longest wait for any later byte
  ServedCallback on_served;                       ///< `target` comes without the URL's query
  AccessDriver* access = nullptr;                 ///< as in OciConfig
  SharedObjects* shared = nullptr;  ///< for URLs without a digest; null: they are passed through
  std::vector<std::string> signature_parameters{};  ///< see url_identity()
  const StorageNames* storage = nullptr;            ///< may be null
};

/// GET and HEAD. Statuses: 400 no URL, 403 refused host, or upstream's 401 and 403, 404 upstream's
/// 404 (both make overlaybd resolve its URL anew), 405, 412 a failed If-Range, 416, 503 everything
/// that may be better soon. Errors: {"error":{"code","message","hint"}}.
class BlobsHandler {
 public:
  /// @param store, upstream  must outlive the server's stop()
  BlobsHandler(content::BlobStore& store, UpstreamDriver& upstream, BlobsConfig config);

  /// The HttpHandler for targets that is_blobs_target().
  boost::asio::awaitable<void> handle(HttpExchange& exchange);

 private:
  content::BlobStore& store_;
  UpstreamDriver& upstream_;
  BlobsConfig config_;
};

}  // namespace waggle::mirror
