// The record that is due next is always on a connection that is being read, because each
// connection's records ascend and only a connection with an early record pauses.
#include "transfer/io/receive_queue_driver.hpp"

#include "base/limits.hpp"
#include "transfer/error.hpp"

#include <utility>

namespace waggle::transfer {
namespace {

std::size_t memory_of(const ArrivedRecord& record) {
  return 2 * sizeof(ArrivedRecord) + record.header.length;
}

}  // namespace

Result<void> ReceiveQueue::add(std::vector<Arrival>& arrivals,
                               const boost::asio::any_io_executor& caller) {
  Result<void> result;
  const std::lock_guard lock(mutex_);
  for (auto arrival = arrivals.begin(); result && arrival != arrivals.end(); ++arrival) {
    if (auto* control = std::get_if<ControlReceived>(&*arrival)) {
      events_.push_back({session_, std::move(*control)});
      ++controls_;
    } else {
      result = add(std::get<ArrivedRecord>(std::move(*arrival)));
    }
    if (result) result = release_due();
  }
  arrivals.clear();
  while (!paused_.empty() && paused_.begin()->first <= next_index_)
    paused_.extract(paused_.begin()).mapped()();
  shared_->inbox->add(events_, caller);
  return result;
}

bool ReceiveQueue::pauses(std::uint64_t index, const std::function<void()>& resume) {
  const std::lock_guard lock(mutex_);
  if (index <= next_index_) return false;
  paused_.emplace(index, resume);
  return true;
}

Result<void> ReceiveQueue::add(ArrivedRecord record) {
  if (record.index < next_index_ || early_.contains(record.index))
    return make_error_code(TransferError::bad_payload);
  if (record.index == next_index_ && record.controls <= controls_) return join(std::move(record));
  early_bytes_ += memory_of(record);
  shared_->early_bytes += memory_of(record);
  early_.emplace(record.index, std::move(record));
  return {};
}

Result<void> ReceiveQueue::release_due() {
  while (!early_.empty() && early_.begin()->first == next_index_ &&
         early_.begin()->second.controls <= controls_) {
    ArrivedRecord record = std::move(early_.extract(early_.begin()).mapped());
    early_bytes_ -= memory_of(record);
    shared_->early_bytes -= memory_of(record);
    if (const auto joined = join(std::move(record)); !joined) return joined;
  }
  return {};
}

Result<void> ReceiveQueue::join(ArrivedRecord record) {
  ++next_index_;
  const PayloadHeader& part = record.header;
  if (!frame_) frame_ = {{part.tag, part.chunk, part.offset, 0, part.relayed}, {}};
  PayloadHeader& whole = frame_->header;
  const bool follows = part.tag == whole.tag && part.chunk == whole.chunk &&
                       part.relayed == whole.relayed && part.offset == whole.offset + whole.length;
  whole.length += part.length;
  whole.is_void = whole.is_void || part.is_void;
  if (!follows || whole.length > limits::wide_frame_bytes_max ||
      (part.continues && part.length != limits::payload_bytes_max))
    return make_error_code(TransferError::bad_payload);
  frame_->data.push_back(std::move(record.data));
  if (part.continues) return {};
  if (!whole.is_void) events_.push_back({session_, std::move(*frame_)});
  frame_.reset();
  return {};
}

}  // namespace waggle::transfer
