// Two queues under one mutex, their limits, and the connections that share the payload.
#include "transfer/io/send_queue_driver.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "transfer/exchange.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

constexpr auto record_data_bytes = static_cast<std::uint32_t>(limits::payload_bytes_max);

std::size_t wire_bytes_of(const OutgoingFrame& frame) {
  return frame.header().length + frame.record_count() * payload_record_bytes(0);
}

}  // namespace

OutgoingFrame::OutgoingFrame(const PayloadHeader& header, PayloadSource source)
    : header_(header), source_(std::move(source)), unfinished_(record_count()) {}

std::uint32_t OutgoingFrame::record_count() const {
  return std::max(1U, (header_.length + record_data_bytes - 1) / record_data_bytes);
}

PayloadHeader OutgoingFrame::record_header(std::uint32_t record) const {
  PayloadHeader part = header_;
  part.offset += record * record_data_bytes;
  part.length = std::min(record_data_bytes, header_.length - record * record_data_bytes);
  part.continues = record + 1 < record_count();
  return part;
}

Result<ByteView> OutgoingFrame::read(std::uint32_t record, MutableByteView out) {
  const auto data = source_(std::size_t{record} * record_data_bytes, out);
  if (!data && !has_failed_.exchange(true)) error_ = data.error();
  return data;
}

std::optional<boost::system::error_code> OutgoingFrame::finish_record() {
  return --unfinished_ == 0 ? std::optional(error_) : std::nullopt;
}

SendQueue::SendQueue(std::shared_ptr<TcpShared> shared, ConnectionId first)
    : shared_(std::move(shared)), writers_{{.id = first, .carries_payload = true}} {}

std::optional<SendQueue::Wakes> SendQueue::push_control(Bytes message) {
  WAGGLE_ASSERT(message.size() <= limits::control_frame_bytes_max);
  const std::size_t bytes = control_wire_bytes(message.size());
  const TcpConfig& config = shared_->config;
  const std::lock_guard lock(mutex_);
  controls_.push_back(std::move(message));
  ++controls_pushed_;
  control_bytes_ += bytes;
  bytes_ += bytes;
  // When all sessions together have queued too much, one with more than a fair share is closed.
  const bool is_crowded = (shared_->control_bytes += bytes) > config.control_queues_bytes_max;
  const std::size_t fair =
      config.control_queues_bytes_max / std::max<std::size_t>(1, config.sessions_max);
  if (control_bytes_ > config.control_queue_bytes_max || (is_crowded && control_bytes_ > fair) ||
      bytes_ > config.send_queue_bytes_max)
    return std::nullopt;
  return wake_first();
}

std::optional<SendQueue::Wakes> SendQueue::push_payload(const PayloadHeader& header,
                                                        PayloadSource source) {
  WAGGLE_ASSERT(header.length <= limits::wide_frame_bytes_max);
  auto frame = std::make_shared<OutgoingFrame>(header, std::move(source));
  const std::lock_guard lock(mutex_);
  bytes_ += wire_bytes_of(*frame);
  const auto goes_first = [&](const Queued& queued) {
    // On a slow link, a test would time out behind the blocks that peers have requested.
    return header.tag != link_test_tag || queued.next_record > 0 ||
           queued.frame->header().tag == header.tag;
  };
  payloads_.insert(std::find_if(payloads_.rbegin(), payloads_.rend(), goes_first).base(),
                   {std::move(frame), controls_pushed_});
  if (bytes_ > shared_->config.send_queue_bytes_max) return std::nullopt;
  return deal();
}

std::size_t SendQueue::recall(const SwarmTag& tag, ChunkIndex chunk) {
  const std::lock_guard lock(mutex_);
  return std::erase_if(payloads_, [&](const Queued& queued) {
    const PayloadHeader& header = queued.frame->header();
    const bool is_meant =
        header.tag == tag && header.chunk == chunk && !header.relayed && queued.next_record == 0;
    if (is_meant) bytes_ -= wire_bytes_of(*queued.frame);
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

void SendQueue::add_connection(ConnectionId id, bool is_dialled) {
  const std::lock_guard lock(mutex_);
  writers_.push_back(
      {.id = id, .is_confirmed = !is_dialled, .owes_position = !is_dialled, .rested_at = 0});
  choose_writers();
}

void SendQueue::confirm(ConnectionId id) {
  const std::lock_guard lock(mutex_);
  if (Writer* writer = find(id)) writer->is_confirmed = true;
  choose_writers();
}

void SendQueue::end_connection(ConnectionId id) {
  const std::lock_guard lock(mutex_);
  Writer* writer = find(id);
  if (writer == nullptr || std::exchange(writer->is_ending, true)) return;
  writer->owes_position = true;
  choose_writers();
}

SendQueue::Wakes SendQueue::remove_connection(ConnectionId id) {
  const std::lock_guard lock(mutex_);
  std::erase_if(writers_, [id](const Writer& writer) { return writer.id == id; });
  choose_writers();
  return deal();
}

SendQueue::Wakes SendQueue::want_connections(std::size_t count) {
  const std::lock_guard lock(mutex_);
  wanted_ = count;
  writers_.front().owes_position = true;
  choose_writers();
  Wakes wakes = deal();
  for (const ConnectionId id : wake_first()) wakes.push_back(id);
  return wakes;
}

std::size_t SendQueue::connections_in_use() const {
  const std::lock_guard lock(mutex_);
  return in_use_;
}

bool SendQueue::carries_payload(ConnectionId id) const {
  const std::lock_guard lock(mutex_);
  const auto writer = std::ranges::find(writers_, id, &Writer::id);
  return writer != writers_.end() && writer->carries_payload;
}

SendQueue::Controls SendQueue::take_controls(std::size_t bytes_enough) {
  Controls taken;
  std::size_t bytes = 0;
  const std::lock_guard lock(mutex_);
  writers_.front().rested_at = 0;
  for (; !controls_.empty() && bytes < bytes_enough; controls_.pop_front()) {
    bytes += control_wire_bytes(controls_.front().size());
    taken.messages.push_back(std::move(controls_.front()));
  }
  bytes_ -= bytes;
  control_bytes_ -= bytes;
  shared_->control_bytes -= bytes;
  taken.has_more = !controls_.empty();
  return taken;
}

std::optional<PayloadRun> SendQueue::take_run(ConnectionId id, std::size_t bytes_max) {
  const std::lock_guard lock(mutex_);
  Writer* writer = find(id);
  if (writer == nullptr) return std::nullopt;
  writer->rested_at = 0;
  if (writer->dealt) return std::exchange(writer->dealt, std::nullopt);
  if (!writer->owes_position && (!writer->carries_payload || payloads_.empty()))
    return std::nullopt;
  return cut_run(*writer, std::min(bytes_max, share()));
}

bool SendQueue::rest(ConnectionId id, std::optional<std::size_t> run_bytes_max) {
  const std::lock_guard lock(mutex_);
  Writer* writer = find(id);
  if (writer == nullptr) return true;
  const bool has_run =
      writer->dealt || writer->owes_position || (writer->carries_payload && !payloads_.empty());
  if ((writer == writers_.data() && !controls_.empty()) || (run_bytes_max && has_run)) return false;
  writer->rested_at = ++rests_;
  writer->run_bytes_max = run_bytes_max;
  return true;
}

SendQueue::Writer* SendQueue::find(ConnectionId id) {
  const auto writer = std::ranges::find(writers_, id, &Writer::id);
  return writer == writers_.end() ? nullptr : &*writer;
}

void SendQueue::choose_writers() {
  in_use_ = 0;
  for (Writer& writer : writers_) {
    writer.carries_payload = writer.is_confirmed && !writer.is_ending && in_use_ < wanted_;
    in_use_ += writer.carries_payload ? 1 : 0;
  }
  carrying_ = payload_connections(in_use_);
  writers_.front().carries_payload = carrying_ == in_use_;
}

SendQueue::Wakes SendQueue::deal() {
  Wakes wakes;
  const std::size_t bytes_max = share();
  while (!payloads_.empty()) {
    Writer* next = nullptr;
    for (Writer& writer : writers_) {
      if (!writer.carries_payload || writer.rested_at == 0 || !writer.run_bytes_max) continue;
      if (next == nullptr || writer.rested_at < next->rested_at) next = &writer;
    }
    if (next == nullptr) break;
    next->rested_at = 0;
    wakes.push_back(next->id);
    // A sole connection takes its run when it is awake, with all that has been queued by then.
    if (carrying_ > 1) next->dealt = cut_run(*next, std::min(*next->run_bytes_max, bytes_max));
  }
  return wakes;
}

std::size_t SendQueue::share() const {
  const std::size_t records = (bytes_ - control_bytes_ + record_bytes_max - 1) / record_bytes_max;
  return (records + carrying_ - 1) / carrying_ * record_bytes_max;
}

PayloadRun SendQueue::cut_run(Writer& writer, std::size_t bytes_max) {
  PayloadRun run;
  StreamPosition position{.index = records_taken_,
                          .connections = static_cast<std::uint8_t>(wanted_),
                          .is_last = writer.is_ending};
  while (writer.carries_payload && !payloads_.empty()) {
    Queued& queued = payloads_.front();
    const std::size_t more =
        payload_record_bytes(queued.frame->record_header(queued.next_record).length);
    if (run.bytes > 0 && run.bytes + more > bytes_max) break;
    run.bytes += more;
    run.records.emplace_back(queued.frame, queued.next_record++);
    position.controls = std::max(position.controls, queued.controls_before);
    if (queued.next_record == queued.frame->record_count()) payloads_.pop_front();
  }
  bytes_ -= run.bytes;
  records_taken_ += run.records.size();
  const bool is_implied = &writer == writers_.data() && position.index == writer.next_index;
  if (std::exchange(writer.owes_position, false) || !is_implied) run.position = position;
  writer.next_index = records_taken_;
  return run;
}

SendQueue::Wakes SendQueue::wake_first() {
  Writer& first = writers_.front();
  return std::exchange(first.rested_at, 0) == 0 ? Wakes() : Wakes{first.id};
}

}  // namespace waggle::transfer
