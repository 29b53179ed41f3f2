// Fetches chunks so that a reader in their middle waits no longer than it would without waggle.
#pragma once

#include "content/origin_driver.hpp"
#include "http/client/forwarding_request_driver.hpp"
#include "ops/metrics.hpp"

#include <functional>
#include <memory>

namespace waggle::node {

/// Behaves like one request for `range`, but makes two: first for the bytes from `focus` on, which
/// it buffers, and then for those before.
class FocusedRequest final : public mirror::ForwardingRequest {
 public:
  /// Is told all bytes that have come from `focus` on, whenever they have grown.
  using Listener = std::function<void(ByteView)>;

  /// @param metrics  must outlive the object @pre range.first < focus <= range.last
  FocusedRequest(std::shared_ptr<const content::Origin> origin, const mirror::ByteRange& range,
                 std::uint64_t focus, ops::Metrics& metrics, Listener listener);

  boost::asio::awaitable<Result<mirror::UpstreamHead>> start() override;
  void cancel() override;

 private:
  boost::asio::awaitable<Result<std::size_t>> read(MutableByteView buffer,
                                                   std::size_t bytes_min) override;
  /// Reads the first response to its end, and begins the second.
  boost::asio::awaitable<boost::system::error_code> turn_to_front();

  std::shared_ptr<const content::Origin> origin_;
  mirror::ByteRange front_;  ///< what is still to be read before the focus
  ops::Metrics& metrics_;
  Listener listener_;
  Bytes back_;             ///< empty unless the origin has answered with that range
  std::size_t given_ = 0;  ///< of back_
  bool has_turned_ = false;
  bool is_canceled_ = false;
};

}  // namespace waggle::node
