// The Hugging Face mirror's HTTP side: what clients with HF_ENDPOINT get. It answers files with 200
// and never redirects, because that is the only form that all versions of the clients treat alike.
#pragma once

#include "content/blob_store.hpp"
#include "http/server/http_server_driver.hpp"
#include "mirror/huggingface/hub_client_driver.hpp"
#include "mirror/huggingface/hub_reply_driver.hpp"
#include "mirror/huggingface/unproven_ranges.hpp"

#include <boost/asio/awaitable.hpp>

#include <string>

namespace waggle::mirror {

class UnhashedFiles;
class XetStore;

class HubHandler {
 public:
  /// All must outlive the object.
  struct Deps {
    content::BlobStore& store;
    HubClient& hub;
    UnhashedFiles& unhashed;
    XetStore& xet;
  };

  HubHandler(const Deps& deps, HubHandlerConfig config);

  boost::asio::awaitable<void> handle(HttpExchange& exchange);

  /// Ends the downloads of clients that fail if their connection is closed, but resume after a
  /// timeout: those that outlast `grace` stall until the client leaves. New ones are put off.
  boost::asio::awaitable<void> prepare_restart(Duration grace);
  struct Restart {
    std::optional<TimePoint> stall_from;
  };

 private:
  Deps deps_;
  HubHandlerConfig config_;
  UnprovenRanges unproven_;
  std::shared_ptr<Restart> restart_ =
      std::make_shared<Restart>();  ///< each such download owns it too
};

}  // namespace waggle::mirror
