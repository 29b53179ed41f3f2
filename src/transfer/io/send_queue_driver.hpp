// SendQueue: what one session has to send. The driver's thread fills it, and the threads of the
// session's connections empty it.
#pragma once

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "transfer/io/connection_id.hpp"
#include "transfer/io/frame_pool_driver.hpp"
#include "transfer/io/tcp_driver.hpp"
#include "transfer/session/frame.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::transfer {

class SessionInbox;

/// What all sessions of a driver share, on any thread. It outlives the driver until their last
/// handlers have run.
struct TcpShared {
  TcpConfig config;  ///< constant
  std::shared_ptr<SessionInbox> inbox;
  std::shared_ptr<FramePool> frames = std::make_shared<FramePool>();
  std::atomic<std::uint64_t> sent_bytes = 0;
  std::atomic<std::uint64_t> received_bytes = 0;
  std::atomic<std::size_t> control_bytes = 0;  ///< control messages queued, all sessions
  std::atomic<std::size_t> early_bytes = 0;    ///< received before their turn, all sessions
};

/// A payload frame whose records may be sealed on several threads.
class OutgoingFrame {
 public:
  OutgoingFrame(const PayloadHeader& header, PayloadSource source);

  [[nodiscard]] const PayloadHeader& header() const { return header_; }
  [[nodiscard]] std::uint32_t record_count() const;
  [[nodiscard]] PayloadHeader record_header(std::uint32_t record) const;
  /// As the PayloadSource, for one record. Once for each.
  [[nodiscard]] Result<ByteView> read(std::uint32_t record, MutableByteView out);
  /// After each read(). The last call returns how the frame has fared.
  [[nodiscard]] std::optional<boost::system::error_code> finish_record();

 private:
  const PayloadHeader header_;
  const PayloadSource source_;
  std::atomic<std::uint32_t> unfinished_;
  std::atomic<bool> has_failed_ = false;
  boost::system::error_code error_;  ///< written by whoever has set has_failed_
};

/// Consecutive payload records that one connection sends in one write.
struct PayloadRun {
  std::optional<StreamPosition> position;  ///< goes first
  std::vector<std::pair<std::shared_ptr<OutgoingFrame>, std::uint32_t>> records;
  std::size_t bytes = 0;
};

/// All calls on any thread. Sizes are bytes on the wire. A connection that has nothing to write
/// rests, and whoever gives it work is told to wake it.
class SendQueue {
 public:
  using Wakes = std::vector<ConnectionId>;
  struct Controls {
    std::vector<Bytes> messages;
    bool has_more = false;
  };

  /// @param first  the connection that carries the control messages
  SendQueue(std::shared_ptr<TcpShared> shared, ConnectionId first);

  /// nullopt: a limit is exceeded, and the session must be closed.
  [[nodiscard]] std::optional<Wakes> push_control(Bytes message);
  [[nodiscard]] std::optional<Wakes> push_payload(const PayloadHeader& header,
                                                  PayloadSource source);
  /// See TcpDriver::recall_payload.
  std::size_t recall(const SwarmTag& tag, ChunkIndex chunk);
  void clear();
  [[nodiscard]] std::size_t bytes() const;

  /// One that this side has dialled sends nothing until confirm(). Any other confirms itself to
  /// the peer.
  void add_connection(ConnectionId id, bool is_dialled);
  void confirm(ConnectionId id);
  /// The connection's next run is its last. It must be woken.
  void end_connection(ConnectionId id);
  [[nodiscard]] Wakes remove_connection(ConnectionId id);
  /// Payload uses at most so many connections, and the peer is told.
  [[nodiscard]] Wakes want_connections(std::size_t count);
  /// Of those that are wanted, the ones that are there.
  [[nodiscard]] std::size_t connections_in_use() const;
  [[nodiscard]] bool carries_payload(ConnectionId id) const;

  /// Removes the oldest control messages, until they reach `bytes_enough`.
  [[nodiscard]] Controls take_controls(std::size_t bytes_enough);
  /// Removes the oldest payload records that fit into `bytes_max`, but at least one. nullopt if
  /// the connection has neither records nor a position to send.
  [[nodiscard]] std::optional<PayloadRun> take_run(ConnectionId id, std::size_t bytes_max);
  /// The connection found nothing to write. Returns false if something has come since.
  /// @param run_bytes_max  nullopt if it cannot take a run now
  [[nodiscard]] bool rest(ConnectionId id, std::optional<std::size_t> run_bytes_max);

 private:
  struct Queued {
    std::shared_ptr<OutgoingFrame> frame;
    std::uint64_t controls_before = 0;
    std::uint32_t next_record = 0;
  };
  struct Writer {
    ConnectionId id{};
    bool is_confirmed = true;
    bool is_ending = false;
    bool owes_position = false;
    bool carries_payload = false;
    std::uint64_t next_index = 0;  ///< that the peer expects on this connection
    std::uint64_t rested_at = 1;   ///< 0: awake. Who has rested longest gets the next run
    std::optional<std::size_t> run_bytes_max = 0;
    std::optional<PayloadRun> dealt = std::nullopt;
  };

  // All need mutex_.
  [[nodiscard]] Writer* find(ConnectionId id);
  void choose_writers();
  /// Gives the queued records to resting connections in turn, so that they send them side by side.
  [[nodiscard]] Wakes deal();
  /// The most that one connection takes of what is queued.
  [[nodiscard]] std::size_t share() const;
  [[nodiscard]] PayloadRun cut_run(Writer& writer, std::size_t bytes_max);
  [[nodiscard]] Wakes wake_first();

  const std::shared_ptr<TcpShared> shared_;
  mutable std::mutex mutex_;  ///< guards all below
  std::deque<Bytes> controls_;
  std::deque<Queued> payloads_;
  std::size_t bytes_ = 0;
  std::size_t control_bytes_ = 0;  ///< of controls_: they lie in memory, payload does not
  std::uint64_t controls_pushed_ = 0;
  std::uint64_t records_taken_ = 0;
  std::vector<Writer> writers_;
  std::size_t wanted_ = 1, in_use_ = 1, carrying_ = 1;
  std::uint64_t rests_ = 1;
};

}  // namespace waggle::transfer
