// What one session reads and writes.
#include "transfer/io/tcp_session_driver.hpp"

#include "base/assert.hpp"
#include "base/io/async_driver.hpp"
#include "transfer/error.hpp"

#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <array>
#include <utility>

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace asio = boost::asio;

namespace waggle::transfer {
namespace {

using Clock = std::chrono::steady_clock;

/// For a timer.
Clock::time_point steady(TimePoint at) { return Clock::time_point(at.time_since_epoch()); }

static_assert(limits::session_write_batch_bytes >= record_bytes_max);

}  // namespace

TcpSession::TcpSession(SessionId id, asio::ip::tcp::socket socket, const SessionSecrets& secrets,
                       bool outgoing, const Endpoint& remote, std::shared_ptr<TcpShared> shared,
                       Ended ended)
    : id_(id),
      executor_(socket.get_executor()),
      socket_(socket.release()),
      turn_(executor_),
      outgoing_(outgoing),
      remote_(remote),
      peer_(secrets.peer),
      psk_(secrets.psk),
      shared_(std::move(shared)),
      ended_(std::move(ended)),
      sealer_(secrets),
      opener_(secrets),
      read_more_(executor_),
      batch_(shared_->config.tuning.write_time_max) {
  if (shared_->callbacks.payload_place) {
    place_ = [this](const PayloadHeader& header) {
      return shared_->callbacks.payload_place(id_, header);
    };
  }
}

void TcpSession::start() {
  if (const auto error = shared_->poll->add(id_, socket_.get(), weak_from_this())) close(error);
}

void TcpSession::send_control(Bytes message) {
  if (closed_) return;
  WAGGLE_ASSERT(message.size() <= limits::control_frame_bytes_max);
  const std::size_t bytes = control_wire_bytes(message.size());
  controls_.push_back(std::move(message));
  control_bytes_ += bytes;
  shared_->control_bytes += bytes;
  const TcpConfig& config = shared_->config;
  // When all together wait for too much, whoever holds more than a fair share goes.
  const bool crowded = shared_->control_bytes > config.control_queues_bytes_max;
  const std::size_t room =
      crowded ? config.control_queues_bytes_max / std::max<std::size_t>(1, config.sessions_max)
              : config.control_queue_bytes_max;
  if (control_bytes_ > std::min(room, config.control_queue_bytes_max)) {
    return close(TransferError::queue_full);
  }
  enqueue(bytes);
}

void TcpSession::uncount_control(std::size_t bytes) {
  control_bytes_ -= bytes;
  shared_->control_bytes -= bytes;
}

void TcpSession::send_payload(const PayloadHeader& header, PayloadSource source) {
  if (closed_) return;
  WAGGLE_ASSERT(header.length <= limits::payload_bytes_max);
  payloads_.push_back({header, std::move(source)});
  enqueue(payload_record_bytes(header.length));
}

void TcpSession::enqueue(std::size_t bytes) {
  queued_bytes_ += bytes;
  if (queued_bytes_ > shared_->config.send_queue_bytes_max) {
    close(TransferError::queue_full);
  } else {
    write_soon();
  }
}

std::size_t TcpSession::recall_payload(const SwarmTag& tag, ChunkIndex chunk) {
  return std::erase_if(payloads_, [&](const QueuedPayload& queued) {
    const PayloadHeader& header = queued.header;
    const bool is_meant = header.tag == tag && header.chunk == chunk && !header.relayed;
    if (is_meant) queued_bytes_ -= payload_record_bytes(header.length);
    return is_meant;
  });
}

void TcpSession::close(boost::system::error_code reason) {
  if (closed_) return;
  reason_ = reason;
  close_silently();
  asio::post(executor_, [self = shared_from_this(), reason] {
    if (!self->shared_->stopped) self->ended_(self->id_, reason);
  });
}

void TcpSession::close_silently() {
  abandon();
  socket_.reset();
}

void TcpSession::abandon() {
  closed_ = true;
  shared_->poll->remove(id_);
  controls_.clear();
  uncount_control(control_bytes_);
  payloads_.clear();
  queued_bytes_ = 0;
  turn_.cancel();
  read_more_.cancel();
}

void TcpSession::on_readable() {
  if (!reader_) reader_ = spare_reader();
  MutableByteView space = reader_->prepare();
  if (space.empty()) return want_read(false);  // until a worker has opened what is here
  // Not more at a time than the download rate is for.
  space = space.first(std::min(space.size(), shared_->config.download->step()));
  const auto size = ::recv(socket_.get(), space.data(), space.size(), MSG_DONTWAIT);
  if (size < 0) {
    const auto error = last_system_error();
    if (error != asio::error::would_block && error != asio::error::interrupted) close(error);
    return;
  }
  if (size == 0) return close(TransferError::closed_by_peer);
  const auto bytes = static_cast<std::size_t>(size);
  shared_->received_bytes += bytes;
  reader_->commit(bytes);
  deliver();
  if (closed_) return;
  wait_for_whole_record();
  const TimePoint at = steady_now();
  if (const TimePoint due = shared_->config.download->spend(at, bytes); due > at) read_later(due);
}

void TcpSession::want_read(bool wanted) {
  if (closed_ || (wanted && Clock::now() < read_more_.expiry())) return;
  if (const auto error = shared_->poll->want_read(id_, wanted)) close(error);
}

void TcpSession::read_later(TimePoint due) {
  want_read(false);
  read_more_.expires_at(steady(due));
  read_more_.async_wait([self = shared_from_this()](boost::system::error_code error) {
    if (!error) self->want_read(true);
  });
}

void TcpSession::wait_for_whole_record() {
  const int worth_a_call = shared_->config.tuning.low_water_bytes_min;
  const int lacking = static_cast<int>(reader_->lacking());
  const int wanted = lacking >= worth_a_call && !shared_->poll->is_paced() ? lacking : 1;
  if (reader_->buffered() == 0) shared_->readers.give(*std::exchange(reader_, std::nullopt));
  if (wanted == low_water_) return;
  low_water_ = wanted;
  // Advice: without it the loop wakes up more often.
  static_cast<void>(
      ::setsockopt(socket_.get(), SOL_SOCKET, SO_RCVLOWAT, &low_water_, sizeof(low_water_)));
}

FrameReader TcpSession::spare_reader() {
  return shared_->readers.take([] { return FrameReader(); });
}

void TcpSession::deliver() {
  while (!closed_ && !opening_) {  // a callback may close the session
    if (shared_->config.workers &&
        reader_->buffered() >= shared_->config.tuning.offload_bytes_min + record_bytes_max) {
      open_on_worker();
      break;
    }
    const auto record = reader_->next();
    if (!record) return close(record.error());
    if (!record->has_value()) break;
    if (const auto delivered = deliver(**record); !delivered) return close(delivered.error());
  }
}

void TcpSession::open_on_worker() {
  Run run;
  for (;;) {
    const auto record = reader_->next();
    if (!record) run.error = record.error();
    if (!record || !record->has_value()) break;
    run.records.push_back(**record);
  }
  FrameReader next = spare_reader();
  next.take_rest(*reader_);
  run.memory = std::exchange(reader_, std::move(next));
  opening_ = true;
  asio::post(shared_->config.workers,
             [self = shared_from_this(), executor = executor_, run = std::move(run)]() mutable {
               self->open(run);
               asio::post(executor, [self = std::move(self), run = std::move(run)]() mutable {
                 self->opened(std::move(run));
               });
             });
}

void TcpSession::open(Run& run) {
  for (const Record& record : run.records) {
    if (record.kind == RecordKind::payload) {
      const auto frame = opener_.open_payload(record);
      if (!frame) return void(run.error = frame.error());
      run.opened.emplace_back(*frame);
      continue;
    }
    const auto plaintext = opener_.open_control(record);
    if (!plaintext) return void(run.error = plaintext.error());
    auto message = joiner_.add(*plaintext);
    if (!message) return void(run.error = message.error());
    if (message->has_value()) run.opened.emplace_back(std::move(**message));
  }
}

void TcpSession::opened(Run run) {
  opening_ = false;
  for (auto& item : run.opened) {
    if (closed_) return;
    if (const auto* frame = std::get_if<PayloadFrame>(&item)) {
      hand_up(*frame);
    } else if (shared_->callbacks.on_control) {
      shared_->callbacks.on_control(id_, std::move(std::get<Bytes>(item)));
    }
  }
  if (closed_) return;
  if (run.error) return close(run.error);
  shared_->readers.give(*std::move(run.memory));
  want_read(true);
  if (reader_) deliver();
}

void TcpSession::hand_up(const PayloadFrame& frame) {
  if (frame.header.relayed) shared_->poll->pace().received(id_, frame.header.length);
  if (shared_->callbacks.on_payload) shared_->callbacks.on_payload(id_, frame.header, frame.data);
}

boost::system::result<void> TcpSession::deliver(const Record& record) {
  if (record.kind == RecordKind::payload) {
    const auto frame = opener_.open_payload(record, place_);
    if (!frame) return frame.error();
    hand_up(*frame);
    return {};
  }
  const auto plaintext = opener_.open_control(record);
  if (!plaintext) return plaintext.error();
  auto message = joiner_.add(*plaintext);
  if (!message) return message.error();
  if (message->has_value() && shared_->callbacks.on_control) {
    shared_->callbacks.on_control(id_, std::move(**message));
  }
  return {};
}

void TcpSession::write_soon() {
  if (write_posted_ || write_) return;
  write_posted_ = true;
  asio::post(executor_, [self = shared_from_this()] {
    self->write_posted_ = false;
    self->write();
  });
}

void TcpSession::on_writable() { write(); }

void TcpSession::write() {
  while (!closed_) {
    if (!write_) {
      seal_ahead();
      if (controls_.empty() && !sealed_) return wait_for_turn();
      seal_controls();
      Batch batch = std::exchange(sealed_, std::nullopt).value_or(Batch{});
      report_sent(batch);
      if (closed_) return;
      if (shared_->config.workers) seal_ahead();  // the next one, while this one is written
      write_ = Write{.batch = std::move(batch), .begin = steady_now()};
    }
    if (!push(*write_)) return;
    Batch written = std::move(write_->batch);
    const Duration took = steady_now() - write_->begin;
    write_.reset();
    if (written.size > 0) batch_.written(took, batch_.is_short(took) ? 0 : unsent_bytes());
    if (written.memory) shared_->batches.give(std::move(written.memory));
  }
}

bool TcpSession::push(Write& write) {
  const std::size_t size = control_batch_.size() + write.batch.size;
  while (write.done < size) {
    const std::size_t controls = std::min(write.done, control_batch_.size());
    const std::size_t payload = write.done - controls;
    std::array<iovec, 2> parts{
        {{control_batch_.data() + controls, control_batch_.size() - controls},
         {write.batch.memory.get() + payload, write.batch.size - payload}}};
    msghdr message{};
    message.msg_iov = parts.data();
    message.msg_iovlen = parts.size();
    const auto sent = ::sendmsg(socket_.get(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0) {
      auto error = last_system_error();
      if (error == asio::error::interrupted) continue;
      if (error == asio::error::would_block) error = shared_->poll->wait_writable(id_);
      if (error) close(error);
      return false;
    }
    write.done += static_cast<std::size_t>(sent);
    shared_->sent_bytes += static_cast<std::size_t>(sent);
  }
  return true;
}

void TcpSession::wait_for_turn() {
  if (payloads_.empty() || sealing_) return;
  turn_.expires_at(steady(payload_at_));
  turn_.async_wait([self = shared_from_this()](boost::system::error_code error) {
    if (!error) self->write_soon();
  });
}

std::size_t TcpSession::unsent_bytes() {
  int bytes = 0;
  const bool known = ::ioctl(socket_.get(), SIOCOUTQNSD, &bytes) == 0;
  return known ? static_cast<std::size_t>(bytes) : limits::session_write_batch_bytes;
}

// Before the write: the peer may answer the first of these frames with its next request before this
// side learns that the last of them is gone, and would look as if it asked for more than it may.
void TcpSession::report_sent(const Batch& batch) {
  const TcpCallbacks& callbacks = shared_->callbacks;
  for (const QueuedPayload& frame : batch.frames) {
    if (closed_) return;
    if (frame.failed) {
      if (callbacks.on_payload_unavailable) {
        callbacks.on_payload_unavailable(id_, frame.header, frame.failed);
      }
    } else if (callbacks.on_payload_sent) {
      callbacks.on_payload_sent(id_, frame.header);
    }
  }
}

void TcpSession::seal_controls() {
  control_batch_.clear();
  while (!controls_.empty() && control_batch_.size() < limits::session_write_batch_bytes) {
    sealer_.seal_control(controls_.front(), control_batch_);
    const std::size_t bytes = control_wire_bytes(controls_.front().size());
    queued_bytes_ -= bytes;
    uncount_control(bytes);
    controls_.pop_front();
  }
}

void TcpSession::seal_ahead() {
  if (sealing_ || sealed_ || payloads_.empty() || steady_now() < payload_at_) return;
  RateLimit& upload = *shared_->config.upload;
  const std::size_t bytes_max = std::min(batch_.bytes_max(), upload.step());
  Batch batch;
  std::size_t bytes = 0;
  while (!payloads_.empty()) {
    const std::size_t more = payload_record_bytes(payloads_.front().header.length);
    if (bytes > 0 && bytes + more > bytes_max) break;
    bytes += more;
    batch.frames.push_back(std::move(payloads_.front()));
    payloads_.pop_front();
  }
  queued_bytes_ -= bytes;
  payload_at_ = upload.spend(steady_now(), bytes);
  batch.memory = shared_->batches.take([] {
    return std::make_unique_for_overwrite<std::byte[]>(limits::session_write_batch_bytes);
  });
  if (!shared_->config.workers || bytes < shared_->config.tuning.offload_bytes_min) {
    seal(batch);
    sealed_ = std::move(batch);
    return;
  }
  sealing_ = true;
  asio::post(shared_->config.workers,
             [self = shared_from_this(), executor = executor_, batch = std::move(batch)]() mutable {
               self->seal(batch);
               asio::post(executor, [self = std::move(self), batch = std::move(batch)]() mutable {
                 self->sealed(std::move(batch));
               });
             });
}

void TcpSession::sealed(Batch batch) {
  sealing_ = false;
  if (closed_) return;
  sealed_ = std::move(batch);
  write_soon();
}

// Payload has keys of its own: the strand may seal control messages meanwhile.
void TcpSession::seal(Batch& batch) {
  for (QueuedPayload& frame : batch.frames) {
    const MutableByteView record(batch.memory.get() + batch.size,
                                 payload_record_bytes(frame.header.length));
    const auto data = frame.source(SessionSealer::payload_data(record));
    if (!data) {
      frame.failed = data.error();
      continue;
    }
    sealer_.seal_payload(frame.header, *data, record);
    batch.size += record.size();
  }
}

}  // namespace waggle::transfer
