// An HTTP handler for one blob of a ToyServer, written against src/content and src/http alone.
#pragma once

#include "content/blob_store.hpp"
#include "http/callback_gate_driver.hpp"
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
    Bytes buffer(256 * limits::KiB);  // outlives the reader
    const auto reader = store_.open(toy_blob(server_), std::nullopt);
    is_reading = true;
    mirror::CallbackGate<BlobInfo> opened(exchange->executor());
    reader->async_open(opened.callback());
    const auto info = co_await opened.wait(deadline);
    if (!info) co_return exchange->cut();
    exchange->begin({200, {{"X-Waggle-Source", std::string(to_text(info->source))}}, info->size});
    for (std::uint64_t offset = 0; offset < info->size;) {
      mirror::CallbackGate<std::size_t> read(exchange->executor());
      reader->async_read(offset, buffer, read.callback());
      const auto count = co_await read.wait(deadline);
      if (!count) co_return exchange->cut();
      const auto sent = co_await exchange->write(ByteView(buffer).first(*count));
      if (!sent) co_return;
      offset += *count;
    }
  }

  std::atomic<bool> is_reading = false;

 private:
  BlobStore& store_;
  ToyServer& server_;
};

}  // namespace waggle::content::test
