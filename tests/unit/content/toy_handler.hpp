// An HTTP handler for one blob of a ToyServer, written against src/content and src/http alone.
#pragma once

#include "content/blob_answer_driver.hpp"
#include "content/blob_store.hpp"
#include "http/server/http_server_driver.hpp"
#include "unit/content/toy_origin.hpp"

#include <atomic>
#include <chrono>
#include <utility>

namespace waggle::content::test {

/// Answers every request with the blob.
class ToyHandler {
 public:
  ToyHandler(BlobStore& store, ToyServer& server) : store_(store), server_(server) {}

  boost::asio::awaitable<void> handle(mirror::HttpExchange* exchange) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    const auto reader = store_.open(toy_blob(server_), std::nullopt);
    is_reading = true;
    const auto info = co_await reader->open(deadline);
    if (!info) co_return exchange->cut();
    exchange->begin({200, {{"X-Waggle-Source", std::string(to_text(info->source))}}, info->size});
    const mirror::Patience patience{deadline};
    co_await mirror::send_body(exchange, reader.get(), {0, info->size - 1}, nullptr, patience);
  }

  std::atomic<bool> is_reading = false;

 private:
  BlobStore& store_;
  ToyServer& server_;
};

}  // namespace waggle::content::test
