// The two ends of the way from TcpDriver's thread to its sockets: SessionLoop runs the connections
// of one thread, and SessionHandle is a session as the driver's thread sees it.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/keys.hpp"
#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/io/descriptor_driver.hpp"
#include "transfer/io/connection_id.hpp"
#include "transfer/io/piece_gate.hpp"
#include "transfer/io/send_queue_driver.hpp"
#include "transfer/io/session_path.hpp"
#include "transfer/session/handshake.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/system/error_code.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace waggle::transfer {

class ReceiveQueue;
class TcpConnection;
struct LoopResources;

/// What a connection needs of its session.
struct ConnectionSetup {
  enum class Role : std::uint8_t { first, dialled, accepted };
  SessionId session{};
  ConnectionId id{};
  Role role = Role::first;
  std::shared_ptr<Descriptor> socket;
  SessionSecrets secrets;
  std::shared_ptr<SendQueue> sending;
  std::shared_ptr<ReceiveQueue> receiving;
};

/// All calls on the driver's thread. They take effect in their order, from the loop's event loop,
/// which may be the driver's own.
class SessionLoop : public std::enable_shared_from_this<SessionLoop> {
 public:
  /// Throws boost::system::system_error when the process may open no further descriptor.
  /// @param home  the driver's executor
  SessionLoop(boost::asio::any_io_executor home, const boost::asio::any_io_executor& executor,
              std::shared_ptr<TcpShared> shared);

  void open(ConnectionSetup setup);
  /// The connection has something to write. All wake-ups of the running handler cross to the loop
  /// together, so that what it queues leaves in one write.
  void wake(ConnectionId id);
  /// See TcpConnection::abandon().
  void abandon(ConnectionId id);
  /// Once for each open().
  void close(ConnectionId id);
  [[nodiscard]] std::size_t connection_count() const { return connection_count_; }

 private:
  void pass_wake_ups();

  const boost::asio::any_io_executor home_;
  const boost::asio::any_io_executor executor_;
  // On the driver's thread.
  std::vector<ConnectionId> woken_;
  std::size_t connection_count_ = 0;
  // On the loop's thread.
  std::shared_ptr<LoopResources> resources_;
  std::map<ConnectionId, std::shared_ptr<TcpConnection>> connections_;
};

/// A connection whose handshake is over, and the loop that is to run it.
struct NewConnection {
  ConnectionId id{};
  Descriptor socket;
  SessionSecrets secrets;
  std::shared_ptr<SessionLoop> loop;
};

/// All calls on the driver's thread. It owns nothing of the loops' threads, so it may outlive them.
/// The side that has dialled the session opens and ends its further connections, for both sides.
class SessionHandle {
 public:
  /// Called inside close(), once.
  using Closed = std::function<void(SessionId, boost::system::error_code)>;

  SessionHandle(SessionId id, NewConnection first, bool outgoing, const Endpoint& remote,
                std::shared_ptr<TcpShared> shared, Closed closed);

  void send_control(Bytes message);
  void send_payload(const PayloadHeader& header, PayloadSource source);
  std::size_t recall_payload(const SwarmTag& tag, ChunkIndex chunk) {
    return sending_->recall(tag, chunk);
  }
  /// Drops what is queued, has the sockets closed, and reports `reason`.
  void close(boost::system::error_code reason);
  /// The same without a report.
  void close_silently();
  /// As close_silently(), but leaves the sockets open until that is called: the peer must not see
  /// the end of this session before it has seen the one that takes its place.
  void abandon();

  /// For what this side sends. Returns true if the number is new.
  bool want_connections(std::size_t count);
  void peer_wants_connections(std::size_t count) { peer_wanted_ = count; }
  /// Ends the connections that neither side wants. Returns how many are to be dialled; each must
  /// be answered with dial_ended().
  [[nodiscard]] std::size_t adjust_connections();
  void dial_ended();
  /// Returns false, and closes the connection, if the session has no use for it.
  bool add_connection(NewConnection connection);
  void connection_ended(ConnectionId id);
  /// Measures what was sent since the last call, and adds it to sent().
  SendSample sample();
  /// Of the first connection.
  [[nodiscard]] PacketCounts packet_counts() const;
  [[nodiscard]] const SendSample& sent() const { return sent_; }
  [[nodiscard]] SessionPath& path() { return path_; }
  [[nodiscard]] const SessionPath& path() const { return path_; }
  /// Gives path() the kernel's view of the connections.
  void observe_path();
  /// Closing will reset the connections. An orderly close would wait behind data that is stuck.
  void reset_on_close();
  /// This node's end of the first connection; nullopt once that is closed.
  [[nodiscard]] std::optional<Endpoint> local() const;

  [[nodiscard]] SessionId id() const { return id_; }
  [[nodiscard]] const NodeId& peer() const { return peer_; }
  [[nodiscard]] const SecretKey& psk() const { return psk_; }
  [[nodiscard]] const SessionToken& token() const { return token_; }
  [[nodiscard]] bool is_wide() const { return is_wide_; }
  [[nodiscard]] bool has_offers() const { return has_offers_; }
  [[nodiscard]] bool outgoing() const { return outgoing_; }
  /// The endpoint that was dialled, or that the peer came from.
  [[nodiscard]] const Endpoint& remote() const { return remote_; }
  [[nodiscard]] bool closed() const { return closed_; }
  /// Why it was closed. @pre closed()
  [[nodiscard]] boost::system::error_code reason() const { return reason_; }
  [[nodiscard]] std::size_t queued_bytes() const { return sending_->bytes(); }
  /// Those, and what the kernel has not yet put on the wire.
  [[nodiscard]] WaitingBytes waiting_bytes() const;
  /// True if the kernel holds bytes that wait for the network, and not for the peer to read.
  [[nodiscard]] bool is_link_busy() const;

 private:
  struct Connection {
    ConnectionId id{};
    std::weak_ptr<SessionLoop> loop;
    std::weak_ptr<Descriptor> socket;
    SendSample total{};  ///< the kernel's counters at the last sample
    bool is_ending = false;
  };

  void open(NewConnection connection, ConnectionSetup::Role role);
  /// Returns how many more are needed.
  std::size_t end_spare_connections();
  void wake(const std::optional<SendQueue::Wakes>& wakes);

  SessionId id_;
  bool outgoing_;
  Endpoint remote_;
  NodeId peer_;
  SecretKey psk_;
  SessionToken token_;
  bool is_wide_, has_offers_;
  std::shared_ptr<TcpShared> shared_;
  std::size_t connections_max_;
  std::shared_ptr<SendQueue> sending_;
  std::shared_ptr<ReceiveQueue> receiving_;
  std::vector<Connection> connections_;  ///< empty once their closing was asked for
  std::size_t wanted_ = 1, peer_wanted_ = 1, dialling_ = 0;
  SendSample sent_;
  SessionPath path_;
  Closed on_closed_;
  bool closed_ = false;
  boost::system::error_code reason_;
};

}  // namespace waggle::transfer
