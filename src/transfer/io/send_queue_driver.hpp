// SendQueue: what one session has to send. The driver's thread fills it, and the thread of the
// session's socket empties it.
#pragma once

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "transfer/io/frame_pool_driver.hpp"
#include "transfer/io/tcp_driver.hpp"
#include "transfer/session/frame.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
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
  std::atomic<std::uint64_t> hurries = 0;      ///< calls of TcpDriver::read_at_once()
};

struct QueuedPayload {
  PayloadHeader header;
  PayloadSource source;
};

/// All calls on any thread. Sizes are bytes on the wire.
class SendQueue {
 public:
  enum class Pushed : std::uint8_t {
    queued,
    wake_writer,  ///< queued, and the writer rests
    over_limit,   ///< the session must be closed
  };

  explicit SendQueue(std::shared_ptr<TcpShared> shared) : shared_(std::move(shared)) {}

  [[nodiscard]] Pushed push_control(Bytes message);
  [[nodiscard]] Pushed push_payload(QueuedPayload frame);
  /// See TcpDriver::recall_payload.
  std::size_t recall(const SwarmTag& tag, ChunkIndex chunk);
  void clear();
  [[nodiscard]] std::size_t bytes() const;

  /// Removes the oldest control messages, until they reach `bytes_enough`.
  [[nodiscard]] std::vector<Bytes> take_controls(std::size_t bytes_enough);
  /// Removes the oldest payload frames that fit into `bytes_max`, but at least one if there is any.
  [[nodiscard]] std::vector<QueuedPayload> take_payloads(std::size_t bytes_max);
  /// The writer found nothing to write. Returns false if something has come since; otherwise the
  /// next push of a control message answers wake_writer, as does one of payload if `wants_payload`.
  [[nodiscard]] bool rest(bool wants_payload);

 private:
  /// @pre mutex_ is held
  [[nodiscard]] Pushed pushed(std::size_t bytes, bool wakes);

  const std::shared_ptr<TcpShared> shared_;
  mutable std::mutex mutex_;  ///< guards all below
  std::deque<Bytes> controls_;
  std::deque<QueuedPayload> payloads_;
  std::size_t bytes_ = 0;
  std::size_t control_bytes_ = 0;  ///< of controls_: they lie in memory, payload does not
  bool control_wakes_ = true;
  bool payload_wakes_ = true;
};

}  // namespace waggle::transfer
