// The two ends of the way from TcpDriver's thread to its sockets: SessionLoop runs the sockets of
// one thread, and SessionHandle is a session as the driver's thread sees it.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/keys.hpp"
#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/io/descriptor_driver.hpp"
#include "transfer/io/send_queue_driver.hpp"
#include "transfer/session/handshake.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/system/error_code.hpp>

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace waggle::transfer {

class TcpSession;
struct LoopResources;

/// All calls on the driver's thread. They take effect in their order, from the loop's event loop,
/// which may be the driver's own.
class SessionLoop : public std::enable_shared_from_this<SessionLoop> {
 public:
  /// Throws boost::system::system_error when the process may open no further descriptor.
  /// @param home  the driver's executor
  SessionLoop(boost::asio::any_io_executor home, const boost::asio::any_io_executor& executor,
              std::shared_ptr<TcpShared> shared);

  void open(SessionId id, Descriptor socket, const SessionSecrets& secrets,
            std::shared_ptr<SendQueue> queue);
  /// The session's queue has something to write. All wake-ups of the running handler cross to the
  /// loop together, so that what it queues leaves in one write.
  void wake(SessionId id);
  /// See TcpSession::abandon().
  void abandon(SessionId id);
  /// Once for each open().
  void close(SessionId id);
  [[nodiscard]] std::size_t session_count() const { return session_count_; }

 private:
  void pass_wake_ups();

  const boost::asio::any_io_executor home_;
  const boost::asio::any_io_executor executor_;
  // On the driver's thread.
  std::vector<SessionId> woken_;
  std::size_t session_count_ = 0;
  // On the loop's thread.
  std::shared_ptr<LoopResources> resources_;
  std::map<SessionId, std::shared_ptr<TcpSession>> sessions_;
};

/// All calls on the driver's thread. It owns nothing of the loop's thread, so it may outlive that.
class SessionHandle {
 public:
  /// Called inside close(), once.
  using Closed = std::function<void(SessionId, boost::system::error_code)>;

  /// Starts the session on `loop`.
  SessionHandle(SessionId id, Descriptor socket, const SessionSecrets& secrets, bool outgoing,
                const Endpoint& remote, const std::shared_ptr<SessionLoop>& loop,
                std::shared_ptr<TcpShared> shared, Closed closed);

  void send_control(Bytes message);
  void send_payload(const PayloadHeader& header, PayloadSource source);
  std::size_t recall_payload(const SwarmTag& tag, ChunkIndex chunk) {
    return queue_->recall(tag, chunk);
  }
  /// Drops what is queued, has the socket closed, and reports `reason`.
  void close(boost::system::error_code reason);
  /// The same without a report.
  void close_silently();
  /// As close_silently(), but leaves the socket open until that is called: the peer must not see
  /// the end of this session before it has seen the one that takes its place.
  void abandon();

  [[nodiscard]] SessionId id() const { return id_; }
  [[nodiscard]] const NodeId& peer() const { return peer_; }
  [[nodiscard]] const SecretKey& psk() const { return psk_; }
  [[nodiscard]] bool outgoing() const { return outgoing_; }
  /// The endpoint that was dialled, or that the peer came from.
  [[nodiscard]] const Endpoint& remote() const { return remote_; }
  [[nodiscard]] bool closed() const { return closed_; }
  /// Why it was closed. @pre closed()
  [[nodiscard]] boost::system::error_code reason() const { return reason_; }
  [[nodiscard]] std::size_t queued_bytes() const { return queue_->bytes(); }

 private:
  void after_push(SendQueue::Pushed pushed);

  SessionId id_;
  bool outgoing_;
  Endpoint remote_;
  NodeId peer_;
  SecretKey psk_;
  std::weak_ptr<SessionLoop> loop_;  ///< empty once the socket's closing was asked for
  std::shared_ptr<SendQueue> queue_;
  Closed on_closed_;
  bool closed_ = false;
  boost::system::error_code reason_;
};

}  // namespace waggle::transfer
