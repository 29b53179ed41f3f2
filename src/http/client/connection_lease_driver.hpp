// Exclusive ownership of one upstream connection while a request uses it.
#pragma once

#include "http/client/upstream_connection_driver.hpp"

#include <functional>
#include <memory>
#include <utility>

namespace waggle::mirror {

/// A connection is owned by the pool or by exactly one lease. A lease cannot be copied and gives
/// its connection back when it ends, so a connection cannot be returned twice or used after return.
class ConnectionLease {
 public:
  using GiveBack = std::function<void(std::unique_ptr<UpstreamConnection>)>;

  ConnectionLease() = default;
  /// @param reused  the connection was idle in the pool, so the server may have closed it
  ConnectionLease(std::unique_ptr<UpstreamConnection> connection, bool reused, GiveBack give_back)
      : connection_(std::move(connection)), give_back_(std::move(give_back)), reused_(reused) {}
  ConnectionLease(ConnectionLease&&) noexcept = default;
  ConnectionLease& operator=(ConnectionLease&& other) noexcept {
    release();
    connection_ = std::move(other.connection_);
    give_back_ = std::move(other.give_back_);
    reused_ = other.reused_;
    return *this;
  }
  ~ConnectionLease() { release(); }

  /// Gives the connection back and leaves the lease empty. @pre no operation runs on it
  void release() {
    if (connection_) give_back_(std::move(connection_));
  }
  explicit operator bool() const { return connection_ != nullptr; }
  UpstreamConnection* operator->() const { return connection_.get(); }
  [[nodiscard]] bool reused() const { return reused_; }

 private:
  std::unique_ptr<UpstreamConnection> connection_;
  GiveBack give_back_;
  bool reused_ = false;
};

}  // namespace waggle::mirror
