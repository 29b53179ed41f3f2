// Second requests are prepared up front and started only when needed, so that no coroutine refers
// to the driver.
#include "http/client/upstream_size_driver.hpp"

#include "base/limits.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "http/error.hpp"

#include <algorithm>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

class SizedRequest final : public UpstreamRequest {
 public:
  SizedRequest(UpstreamDriver& upstream, UpstreamTarget target,
               std::optional<std::uint64_t> expected_size)
      : get_(upstream.get(target)), expected_size_(expected_size), is_url_(!target.url.empty()) {
    target.range.reset();
    make_head_ = upstream.deferred_head(std::move(target));
  }

  asio::awaitable<Result<UpstreamHead>> start() override {
    auto head = co_await get_->start();
    if (!head || (head->status != 200 && head->status != 206)) co_return head;
    if (!is_url_ && (head->content_encoding == "gzip" || head->content_encoding == "zstd" ||
                     head->content_encoding == "deflate")) {
      co_return MirrorError::rejected;
    }
    if (!is_url_ && head->content_type.find("+prettyjws") != std::string::npos)
      co_return MirrorError::signed_manifest;
    const bool is_part = head->status == 206 && head->content_range;
    std::optional<std::uint64_t>& size =
        is_part ? head->content_range->total : head->content_length;
    if (!size) size = expected_size_;
    if (!size && !is_part) {
      const auto error = co_await append_body(get_.get(), &buffered_, limits::manifest_bytes_max);
      if (error && error != MirrorError::too_large) co_return error;
      if (!error) size = buffered_.size();
    }
    if (!size && !canceled_) {
      head_ = make_head_();
      const auto described = co_await head_->start();
      if (described && described->status == 200) size = described->content_length;
    }
    co_return head;
  }

  asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer) override {
    if (given_ == buffered_.size()) co_return co_await get_->read_some(buffer);
    const std::size_t count = std::min(buffer.size(), buffered_.size() - given_);
    std::ranges::copy(as_bytes(buffered_).subspan(given_, count), buffer.begin());
    given_ += count;
    co_return count;
  }

  asio::awaitable<Result<std::size_t>> read_batch(MutableByteView buffer,
                                                  std::size_t bytes_min) override {
    if (given_ < buffered_.size()) return read_some(buffer);
    return get_->read_batch(buffer, bytes_min);
  }

  void cancel() override {
    canceled_ = true;
    get_->cancel();
    if (head_) head_->cancel();
  }
  [[nodiscard]] std::uint64_t unread() const override {
    return buffered_.size() - given_ + get_->unread();
  }
  [[nodiscard]] std::string refused() const override { return get_->refused(); }

 private:
  std::unique_ptr<UpstreamRequest> get_;
  UpstreamDriver::DeferredRequest make_head_;
  std::unique_ptr<UpstreamRequest> head_;  ///< null unless the GET left the size unknown
  std::optional<std::uint64_t> expected_size_;
  bool is_url_;
  bool canceled_ = false;
  std::string buffered_;
  std::size_t given_ = 0;
};

bool answers_head(const UpstreamHead& head) {
  return head.status == 200 ? head.content_length.has_value() : !refuses_head_method(head);
}

/// @param by_head  null: HEAD is known not to work
asio::awaitable<Result<UpstreamHead>> run_probe(std::unique_ptr<UpstreamRequest> by_head,
                                                std::unique_ptr<UpstreamRequest> by_get) {
  if (by_head) {
    auto head = co_await by_head->start();
    if (!head || answers_head(*head)) co_return head;
  }
  auto head = co_await by_get->start();
  if (!head || !head->content_range) co_return head;
  head->content_length = head->content_range->total;
  if (head->status == 416 && head->content_length == 0U)
    head->status = 200;  // it has no first byte
  co_return head;
}

}  // namespace

std::unique_ptr<UpstreamRequest> get_sized(UpstreamDriver& upstream, UpstreamTarget target,
                                           std::optional<std::uint64_t> expected_size) {
  return std::make_unique<SizedRequest>(upstream, std::move(target), expected_size);
}

asio::awaitable<Result<UpstreamHead>> probe(UpstreamDriver& upstream,
                                            const UpstreamTarget& target) {
  // Signed URLs are good for GET only, and so is /v2/ of some registries.
  const bool is_ping = target.path_and_query == "/v2/";
  UpstreamTarget first_byte = target;
  if (!is_ping) first_byte.range = RangeSpec{RangeSpec::Kind::closed, 0, 0, 0};
  return run_probe(is_ping || !target.url.empty() ? nullptr : upstream.head(target),
                   upstream.get(std::move(first_byte)));
}

}  // namespace waggle::mirror
