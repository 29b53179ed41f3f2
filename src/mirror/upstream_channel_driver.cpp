// The request text, the retry on a connection that died idle, and the end of a lease.
#include "mirror/upstream_channel_driver.hpp"

#include "base/limits.hpp"
#include "mirror/callback_gate_driver.hpp"

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

constexpr std::uint64_t discarded_bytes_max = 64 * limits::KiB;  ///< beyond: close the connection

std::string request_text(const UpstreamMessage& message, const ConnectionLease& lease,
                         const std::string& user_agent) {
  const bool absolute = lease->wants_absolute_target();
  const Url& url = message.url;
  std::string text = message.method + " " + (absolute ? url.to_string() : url.target) +
                     " HTTP/1.1\r\nHost: " + url.origin.host_header() +
                     "\r\nUser-Agent: " + user_agent + "\r\nAccept-Encoding: identity\r\n";
  if (absolute && !lease->proxy()->authorization.empty())
    text += "Proxy-Authorization: " + lease->proxy()->authorization + "\r\n";
  if (message.method == "POST")
    text += "Content-Length: " + std::to_string(message.body.size()) + "\r\n";
  return text + message.headers + "\r\n" + message.body;
}

}  // namespace

asio::awaitable<Result<ConnectionLease>> UpstreamChannel::acquire(UpstreamRoute route,
                                                                  Origin origin, bool reuse) {
  CallbackGate<ConnectionLease> gate(pool_->executor);
  cancel_acquire_ = gate.canceler();
  pool_->async_acquire(route, origin, reuse, gate.callback());
  // Each step of connecting has its own timeout.
  auto lease = co_await gate.wait(std::chrono::steady_clock::time_point::max());
  cancel_acquire_ = nullptr;
  co_return lease;
}

asio::awaitable<Result<ResponseHead>> UpstreamChannel::send(UpstreamRoute route,
                                                            UpstreamMessage message) {
  for (bool reuse = true;; reuse = false) {
    if (canceled_) co_return MirrorError::canceled;
    lease_.release();
    auto lease = co_await acquire(route, message.url.origin, reuse);
    if (canceled_) co_return MirrorError::canceled;
    if (!lease) co_return lease.error();
    lease_ = std::move(*lease);
    ++pool_->stats.requests;
    std::string text = request_text(message, lease_, route.rules->config.user_agent);
    auto head = co_await lease_->exchange(std::move(text), message.method == "HEAD");
    if (canceled_) co_return MirrorError::canceled;
    const bool died_idle =
        !head && lease_.reused() && lease_->got_nothing() && head.error() != MirrorError::timeout;
    if (died_idle) continue;
    if (!head || lease_->response_complete()) lease_.release();
    co_return head;
  }
}

asio::awaitable<Result<std::size_t>> UpstreamChannel::read_some(MutableByteView buffer) {
  if (canceled_) co_return MirrorError::canceled;
  if (!lease_) co_return 0;
  const auto count = co_await lease_->read_some(buffer);
  if (canceled_) co_return MirrorError::canceled;
  if (count && lease_->response_complete()) lease_.release();
  co_return count;
}

asio::awaitable<Result<std::string>> UpstreamChannel::read_all(std::uint64_t bytes_max) {
  std::string body;
  Bytes piece(4 * limits::KiB);
  while (body.size() <= bytes_max) {
    const auto count = co_await read_some(piece);
    if (!count) co_return count.error();
    if (*count == 0) co_return body;
    body += as_text(ByteView(piece).first(*count));
  }
  co_return MirrorError::too_large;
}

asio::awaitable<void> UpstreamChannel::discard_body() {
  (void)co_await read_all(discarded_bytes_max);
  lease_.release();
}

void UpstreamChannel::cancel() {
  canceled_ = true;
  if (lease_) lease_->cancel();
  if (const auto stop_waiting = std::exchange(cancel_acquire_, nullptr)) stop_waiting();
}

}  // namespace waggle::mirror
