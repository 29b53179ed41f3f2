// The base of requests that change a part of another request's behaviour.
#pragma once

#include "http/client/upstream_driver.hpp"

#include <memory>
#include <string>
#include <utility>

namespace waggle::mirror {

class ForwardingRequest : public UpstreamRequest {
 public:
  boost::asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer) final {
    return read(buffer, 0);
  }
  boost::asio::awaitable<Result<std::size_t>> read_batch(MutableByteView buffer,
                                                         std::size_t bytes_min) final {
    return read(buffer, bytes_min);
  }
  void cancel() override { inner_->cancel(); }
  [[nodiscard]] std::uint64_t unread() const override { return inner_->unread(); }
  [[nodiscard]] std::string refused() const override { return inner_->refused(); }

 protected:
  explicit ForwardingRequest(std::unique_ptr<UpstreamRequest> inner) : inner_(std::move(inner)) {}

  /// read_batch(), or read_some() if `bytes_min` is 0.
  virtual boost::asio::awaitable<Result<std::size_t>> read(MutableByteView buffer,
                                                           std::size_t bytes_min) {
    return bytes_min > 0 ? inner_->read_batch(buffer, bytes_min) : inner_->read_some(buffer);
  }

  std::unique_ptr<UpstreamRequest> inner_;
};

}  // namespace waggle::mirror
