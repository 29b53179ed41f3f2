// Sends HTTP requests one after the other, each on a leased connection. Redirects and
// authentication are the caller's job.
#pragma once

#include "http/client/connection_lease_driver.hpp"
#include "http/client/upstream_pool_driver.hpp"

#include <functional>
#include <memory>
#include <string>

namespace waggle::mirror {

struct UpstreamMessage {
  std::string method = "GET";
  Url url;
  std::string headers;  ///< further header lines, each ended by CRLF
  std::string body;
  StreamedBody streamed{};   ///< in place of `body` if its size is not 0
  Duration silence_max{};    ///< see UpstreamTarget
  std::string user_agent{};  ///< empty: the configured one
};

[[nodiscard]] constexpr bool is_redirect(unsigned status) {
  return status == 301 || status == 302 || status == 303 || status == 307 || status == 308;
}

/// The only holder of a lease outside the pool. It gives the connection back as soon as a response
/// is complete. Contract: one operation at a time, and the channel outlives it.
class UpstreamChannel {
 public:
  explicit UpstreamChannel(std::shared_ptr<UpstreamPool> pool) : pool_(std::move(pool)) {}

  /// Sends the request and reads the response's head. An unfinished earlier response is dropped.
  /// If the server had closed a reused connection, the request is sent again on a new one.
  /// A host that the policy refuses or that cannot be connected is recorded in the pool's failures.
  boost::asio::awaitable<Result<ResponseHead>> send(UpstreamRoute route, UpstreamMessage message);
  /// Body bytes; 0 when the body is complete.
  /// @param batch_bytes  0, or see UpstreamRequest::read_batch()
  boost::asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer,
                                                        std::size_t batch_bytes = 0);
  /// The rest of the body; MirrorError::too_large beyond `bytes_max`.
  boost::asio::awaitable<Result<std::string>> read_all(std::uint64_t bytes_max);
  /// Reads a short unwanted body, so that its connection can be reused. Returns it, or "".
  boost::asio::awaitable<std::string> discard_body();

  /// For the rest of this response; see UpstreamTarget::silence_max.
  void allow_silence(Duration silence_max) {
    if (lease_) lease_->allow_silence(silence_max);
  }
  void fit_window(ReceiveWindows& windows, TimePoint now) {
    if (lease_) lease_->fit_window(windows, now);
  }
  /// Ends the running operation and all later ones with MirrorError::canceled.
  void cancel();
  /// See UpstreamRequest::unread().
  [[nodiscard]] std::uint64_t unread() const { return lease_ ? lease_->unread() : 0; }
  /// After send() failed to get a usable connection: the host:port it tried. Otherwise empty.
  [[nodiscard]] const std::string& blocked_at() const { return blocked_at_; }

 private:
  boost::system::error_code note_blocked(const UpstreamRoute& route, const Origin& origin,
                                         boost::system::error_code error);
  boost::asio::awaitable<Result<ConnectionLease>> acquire(UpstreamRoute route, Origin origin,
                                                          bool reuse);

  std::shared_ptr<UpstreamPool> pool_;
  ConnectionLease lease_;
  std::function<void()> cancel_acquire_;
  std::string blocked_at_;
  bool canceled_ = false;
};

}  // namespace waggle::mirror
