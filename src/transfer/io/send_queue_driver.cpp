// Two queues under one mutex, and their limits.
#include "transfer/io/send_queue_driver.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

SendQueue::Pushed SendQueue::push_control(Bytes message) {
  WAGGLE_ASSERT(message.size() <= limits::control_frame_bytes_max);
  const std::size_t bytes = control_wire_bytes(message.size());
  const TcpConfig& config = shared_->config;
  const std::lock_guard lock(mutex_);
  controls_.push_back(std::move(message));
  control_bytes_ += bytes;
  // When all sessions together have queued too much, one with more than a fair share is closed.
  const bool is_crowded = (shared_->control_bytes += bytes) > config.control_queues_bytes_max;
  const std::size_t share =
      config.control_queues_bytes_max / std::max<std::size_t>(1, config.sessions_max);
  const Pushed result = pushed(bytes, control_wakes_);
  const bool is_over =
      control_bytes_ > config.control_queue_bytes_max || (is_crowded && control_bytes_ > share);
  return is_over ? Pushed::over_limit : result;
}

SendQueue::Pushed SendQueue::push_payload(QueuedPayload frame) {
  WAGGLE_ASSERT(frame.header.length <= limits::payload_bytes_max);
  const std::size_t bytes = payload_record_bytes(frame.header.length);
  const std::lock_guard lock(mutex_);
  payloads_.push_back(std::move(frame));
  return pushed(bytes, payload_wakes_);
}

SendQueue::Pushed SendQueue::pushed(std::size_t bytes, bool wakes) {
  bytes_ += bytes;
  if (bytes_ > shared_->config.send_queue_bytes_max) return Pushed::over_limit;
  if (!wakes) return Pushed::queued;
  control_wakes_ = payload_wakes_ = false;
  return Pushed::wake_writer;
}

std::size_t SendQueue::recall(const SwarmTag& tag, ChunkIndex chunk) {
  const std::lock_guard lock(mutex_);
  return std::erase_if(payloads_, [&](const QueuedPayload& queued) {
    const PayloadHeader& header = queued.header;
    const bool is_meant = header.tag == tag && header.chunk == chunk && !header.relayed;
    if (is_meant) bytes_ -= payload_record_bytes(header.length);
    return is_meant;
  });
}

void SendQueue::clear() {
  const std::lock_guard lock(mutex_);
  controls_.clear();
  payloads_.clear();
  shared_->control_bytes -= std::exchange(control_bytes_, 0);
  bytes_ = 0;
}

std::size_t SendQueue::bytes() const {
  const std::lock_guard lock(mutex_);
  return bytes_;
}

std::vector<Bytes> SendQueue::take_controls(std::size_t bytes_enough) {
  std::vector<Bytes> taken;
  std::size_t bytes = 0;
  const std::lock_guard lock(mutex_);
  control_wakes_ = payload_wakes_ = false;  // the writer is awake
  for (; !controls_.empty() && bytes < bytes_enough; controls_.pop_front()) {
    bytes += control_wire_bytes(controls_.front().size());
    taken.push_back(std::move(controls_.front()));
  }
  bytes_ -= bytes;
  control_bytes_ -= bytes;
  shared_->control_bytes -= bytes;
  return taken;
}

std::vector<QueuedPayload> SendQueue::take_payloads(std::size_t bytes_max) {
  std::vector<QueuedPayload> taken;
  std::size_t bytes = 0;
  const std::lock_guard lock(mutex_);
  for (; !payloads_.empty(); payloads_.pop_front()) {
    const std::size_t more = payload_record_bytes(payloads_.front().header.length);
    if (bytes > 0 && bytes + more > bytes_max) break;
    bytes += more;
    taken.push_back(std::move(payloads_.front()));
  }
  bytes_ -= bytes;
  return taken;
}

bool SendQueue::rest(bool wants_payload) {
  const std::lock_guard lock(mutex_);
  if (!controls_.empty() || (wants_payload && !payloads_.empty())) return false;
  control_wakes_ = true;
  payload_wakes_ = wants_payload;
  return true;
}

}  // namespace waggle::transfer
