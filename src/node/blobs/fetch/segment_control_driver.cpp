// A request is known to the exchange from start() until its body has ended.
#include "node/blobs/fetch/segment_control_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/segments/object_version.hpp"
#include "http/client/forwarding_request_driver.hpp"
#include "http/error.hpp"
#include "http/watchdog_driver.hpp"

#include <optional>
#include <utility>

namespace waggle::node {

/// With more in its socket, a response waits for this node or its peers, and not for the origin.
constexpr std::uint64_t backlog_bytes_min = 128 * limits::KiB;

constexpr Duration silent_permit_time = std::chrono::seconds(10);

class SegmentControl::Request final : public mirror::ForwardingRequest {
 public:
  Request(const SegmentControl& owner, content::SegmentRequest purpose,
          std::unique_ptr<UpstreamRequest> inner)
      : ForwardingRequest(std::move(inner)),
        shared_(owner.shared_),
        purpose_(std::move(purpose)),
        turn_(owner.executor_, boost::asio::steady_timer::time_point::max()) {}
  ~Request() override { end({transfer::FetchEnd::Kind::canceled, {}}); }

  boost::asio::awaitable<Result<mirror::UpstreamHead>> start() override {
    shared_->input([this](TimePoint now, transfer::Exchange& exchange) {
      id_ = exchange.ask_segment_request(now, purpose_);
      shared_->requests[*id_] = this;
    });
    if (is_waiting_) co_await turn_.async_wait(no_throw);
    // A request that hangs must not keep others from the origin.
    mirror::Watchdog silence(turn_.get_executor(),
                             [this] { end({transfer::FetchEnd::Kind::failed, {}}); });
    silence.arm(silent_permit_time);
    auto head = co_await inner_->start();
    silence.disarm();
    const bool is_throttled = head && (head->status == 429 || head->status == 503);
    if (is_throttled) end({transfer::FetchEnd::Kind::throttled, head->retry_after, !head->paused});
    if (mirror::error_of(head)) end({transfer::FetchEnd::Kind::failed, {}});
    if (!id_) co_return head;
    length_ = head->content_length;
    shared_->input([&](TimePoint now, transfer::Exchange& exchange) {
      exchange.fetch_head(now, *id_, {head->status, length_});
    });
    co_return head;
  }
  void cancel() override {
    inner_->cancel();
    wake();
  }

  void wake() {
    is_waiting_ = false;
    turn_.cancel();
  }

 private:
  boost::asio::awaitable<Result<std::size_t>> read(MutableByteView buffer,
                                                   std::size_t bytes_min) override {
    const auto count = co_await ForwardingRequest::read(buffer, bytes_min);
    if (!count || !id_) co_return count;
    received_ += *count;
    const bool is_behind = unread() > backlog_bytes_min;
    shared_->input([&](TimePoint now, transfer::Exchange& exchange) {
      exchange.fetch_progress(now, *id_, received_, is_behind);
    });
    if (*count == 0 || received_ == length_) end({transfer::FetchEnd::Kind::complete, {}});
    co_return count;
  }

  void end(const transfer::FetchEnd& how) {
    const auto id = std::exchange(id_, std::nullopt);
    if (!id) return;
    shared_->requests.erase(*id);
    shared_->input(
        [&](TimePoint now, transfer::Exchange& exchange) { exchange.fetch_ended(now, *id, how); });
  }

  std::shared_ptr<Shared> shared_;
  content::SegmentRequest purpose_;
  boost::asio::steady_timer turn_;
  std::optional<FetchId> id_;
  std::optional<std::uint64_t> length_;
  std::uint64_t received_ = 0;
  bool is_waiting_ = true;
};

SegmentControl::SegmentControl(boost::asio::any_io_executor executor, CoreInput input)
    : executor_(std::move(executor)),
      shared_(std::make_shared<Shared>(Shared{std::move(input), {}})) {}

content::OriginAdvice SegmentControl::advise(const std::string& origin, std::uint64_t bytes) {
  content::OriginAdvice advice;
  shared_->input([&](TimePoint now, transfer::Exchange& exchange) {
    advice = exchange.advise(now, origin, bytes);
  });
  return advice;
}

std::unique_ptr<mirror::UpstreamRequest> SegmentControl::govern(
    content::SegmentRequest purpose, std::unique_ptr<mirror::UpstreamRequest> request) {
  return std::make_unique<Request>(*this, std::move(purpose), std::move(request));
}

void SegmentControl::container_misses(bool uses_origin, std::optional<Duration> took) {
  shared_->input([&](TimePoint now, transfer::Exchange& exchange) {
    exchange.container_misses(now, uses_origin, took);
  });
}

void SegmentControl::start(FetchId id) {
  const auto found = shared_->requests.find(id);
  if (found != shared_->requests.end()) found->second->wake();
}

void SegmentControl::stop() {
  shared_->input = [](const auto& /*apply*/) {};
}

}  // namespace waggle::node
