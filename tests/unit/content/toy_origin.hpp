// An origin in memory, written against src/content and src/http alone.
#pragma once

#include "base/io/async_driver.hpp"
#include "content/blob_store.hpp"
#include "content/origin_driver.hpp"
#include "http/error.hpp"

#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

namespace waggle::content::test {

/// One blob on an imaginary server. Only the atomic members may change while nodes use it.
struct ToyServer {
  explicit ToyServer(std::size_t size) : bytes(size, '\0') {
    for (std::size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(i * 31 + i / 4093);
    digest = sha256_of(as_bytes(bytes));
  }

  std::string place = "toy";
  std::string bytes;
  Digest digest;
  bool ignores_ranges = false;
  std::uint64_t range_bytes_max = UINT64_MAX;  ///< longer ranges are answered in part
  std::atomic<bool> is_paused = false;         ///< requests wait for their answer meanwhile
  std::atomic<int> head_count = 0;
  std::atomic<int> get_count = 0;
  std::atomic<std::uint64_t> bytes_served = 0;
};

class ToyRequest final : public mirror::UpstreamRequest {
 public:
  ToyRequest(ToyServer& server, const std::optional<mirror::RangeSpec>& range)
      : server_(server), range_(server.ignores_ranges ? std::nullopt : range) {}

  boost::asio::awaitable<Result<mirror::UpstreamHead>> start() override {
    ++server_.get_count;
    boost::asio::steady_timer timer(co_await boost::asio::this_coro::executor);
    do {
      timer.expires_after(std::chrono::milliseconds(1));
      (void)co_await timer.async_wait(no_throw);
      if (is_canceled_) co_return mirror::MirrorError::canceled;
    } while (server_.is_paused);
    co_return answer();
  }

  boost::asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer) override {
    if (is_canceled_) co_return mirror::MirrorError::canceled;
    const std::size_t count = std::min(buffer.size(), body_.size());
    std::copy_n(body_.begin(), count, buffer.begin());
    body_ = body_.subspan(count);
    server_.bytes_served += count;
    co_return count;
  }

  void cancel() override { is_canceled_ = true; }
  [[nodiscard]] std::uint64_t unread() const override { return 0; }
  [[nodiscard]] std::string refused() const override { return {}; }

 private:
  mirror::UpstreamHead answer() {
    const std::uint64_t size = server_.bytes.size();
    mirror::UpstreamHead head;
    head.status = 200;
    body_ = as_bytes(server_.bytes);
    if (range_) {
      auto part = mirror::resolve_range(*range_, size);
      if (part) part->last = part->first + std::min(part->size(), server_.range_bytes_max) - 1;
      head.status = part ? 206 : 416;
      head.content_range = mirror::ContentRange{part, size};
      body_ = part ? body_.subspan(part->first, part->size()) : ByteView();
    }
    head.content_length = body_.size();
    return head;
  }

  ToyServer& server_;
  std::optional<mirror::RangeSpec> range_;
  ByteView body_;
  bool is_canceled_ = false;
};

class ToyOrigin final : public Origin {
 public:
  explicit ToyOrigin(ToyServer& server) : server_(server) {}

  [[nodiscard]] Result<std::string> id() const override { return "https://toy.test:443"; }
  [[nodiscard]] std::string host() const override { return "toy.test"; }
  [[nodiscard]] Supply supply() const override {
    return {Place::of(Protocol::overlaybd, *id(), server_.place)};
  }
  [[nodiscard]] bool is_same(const Origin& other) const override {
    const auto* toy = dynamic_cast<const ToyOrigin*>(&other);
    return toy != nullptr && &toy->server_ == &server_;
  }
  [[nodiscard]] boost::asio::awaitable<Result<mirror::UpstreamHead>> head() const override {
    ++server_.head_count;
    mirror::UpstreamHead head;
    head.status = 200;
    head.content_length = server_.bytes.size();
    co_return head;
  }
  [[nodiscard]] std::unique_ptr<mirror::UpstreamRequest> get(
      const std::optional<mirror::RangeSpec>& range, std::optional<std::uint64_t>) const override {
    return std::make_unique<ToyRequest>(server_, range);
  }

 private:
  ToyServer& server_;
};

[[nodiscard]] inline BlobRef toy_blob(ToyServer& server) {
  BlobRef blob;
  blob.digest = server.digest;
  blob.origin = std::make_shared<ToyOrigin>(server);
  return blob;
}

}  // namespace waggle::content::test
