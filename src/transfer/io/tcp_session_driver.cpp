// What one session reads and writes.
#include "transfer/io/tcp_session_driver.hpp"

#include "base/io/async_driver.hpp"
#include "transfer/error.hpp"

#include <boost/asio/error.hpp>
#include <boost/asio/execution/outstanding_work.hpp>
#include <boost/asio/prefer.hpp>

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

/// After so many writes in a row, the other sockets of the thread get their turn.
constexpr int writes_per_turn = 4;

static_assert(limits::session_write_batch_bytes >= record_bytes_max);

}  // namespace

TcpSession::TcpSession(SessionId id, Descriptor socket, const SessionSecrets& secrets,
                       std::shared_ptr<SendQueue> queue, std::shared_ptr<LoopResources> loop)
    : id_(id),
      loop_(std::move(loop)),
      shared_(*loop_->shared),
      queue_(std::move(queue)),
      socket_(std::move(socket)),
      opener_(secrets),
      read_more_(loop_->executor),
      sealer_(secrets),
      turn_(loop_->executor),
      batch_(shared_.config.tuning.write_time_max) {}

void TcpSession::start() {
  if (const auto error = loop_->poll->add(id_, socket_.get(), weak_from_this())) fail(error);
  write();  // the wake-up for its first message may have come before the session existed
}

void TcpSession::fail(boost::system::error_code reason) {
  if (closed_) return;
  close();
  received_.push_back({id_, SessionEnded{reason}});
  shared_.inbox->add(received_, loop_->executor);
}

void TcpSession::close() {
  abandon();
  socket_.reset();
}

void TcpSession::abandon() {
  closed_ = true;
  loop_->poll->remove(id_);
  turn_.cancel();
  read_more_.cancel();
}

void TcpSession::on_readable() {
  if (shared_.inbox->is_full()) return read_when_room();
  if (!reader_) reader_ = loop_->readers.take([] { return FrameReader(); });
  MutableByteView space = reader_->prepare();
  // Not more at a time than the download rate is for.
  space = space.first(std::min(space.size(), shared_.config.download->step()));
  const auto size = ::recv(socket_.get(), space.data(), space.size(), MSG_DONTWAIT);
  if (size < 0) {
    const auto error = last_system_error();
    if (error != asio::error::would_block && error != asio::error::interrupted) fail(error);
    return;
  }
  if (size == 0) return fail(TransferError::closed_by_peer);
  const auto bytes = static_cast<std::size_t>(size);
  shared_.received_bytes += bytes;
  reader_->commit(bytes);
  if (const auto opened = open_records(); !opened) return fail(opened.error());
  shared_.inbox->add(received_, loop_->executor);
  wait_for_whole_record();
  const TimePoint at = steady_now();
  if (const std::uint64_t hurries = shared_.hurries;
      std::exchange(loop_->hurries, hurries) != hurries) {
    loop_->poll->pace().hurry(at);
  }
  if (const TimePoint due = shared_.config.download->spend(at, bytes); due > at) read_later(due);
}

void TcpSession::want_read(bool wanted) {
  if (closed_ || (wanted && Clock::now() < read_more_.expiry())) return;
  if (const auto error = loop_->poll->want_read(id_, wanted)) fail(error);
}

void TcpSession::read_later(TimePoint due) {
  want_read(false);
  read_more_.expires_at(steady(due));
  on_timer(read_more_, [self = shared_from_this()](boost::system::error_code error) {
    if (!error) self->want_read(true);
  });
}

void TcpSession::read_when_room() {
  want_read(false);
  shared_.inbox->wait_for_room([executor = loop_->executor, weak = weak_from_this()] {
    post_task(executor, [weak] {
      if (const auto self = weak.lock()) self->want_read(true);
    });
  });
}

void TcpSession::wait_for_whole_record() {
  const int worth_a_call = shared_.config.tuning.low_water_bytes_min;
  const int lacking = static_cast<int>(reader_->lacking());
  const int wanted = lacking >= worth_a_call && !loop_->poll->is_paced() ? lacking : 1;
  if (reader_->buffered() == 0) loop_->readers.give(*std::exchange(reader_, std::nullopt));
  if (wanted == low_water_) return;
  low_water_ = wanted;
  // Advice: without it the loop wakes up more often.
  static_cast<void>(
      ::setsockopt(socket_.get(), SOL_SOCKET, SO_RCVLOWAT, &low_water_, sizeof(low_water_)));
}

boost::system::result<void> TcpSession::open_records() {
  for (;;) {
    const auto record = reader_->next();
    if (!record) return record.error();
    if (!record->has_value()) return {};
    if (const auto opened = open(**record); !opened) return opened;
  }
}

boost::system::result<void> TcpSession::open(const Record& record) {
  if (record.kind == RecordKind::payload) {
    auto made = shared_.frames->allocate(record.body.size() - payload_sealed_bytes(0));
    const auto frame =
        opener_.open_payload(record, [&made](const PayloadHeader&) { return made.second; });
    if (!frame) return frame.error();
    if (frame->header.relayed) loop_->poll->pace().received(id_, frame->header.length);
    received_.push_back({id_, PayloadReceived{frame->header, std::move(made.first)}});
    return {};
  }
  const auto plaintext = opener_.open_control(record);
  if (!plaintext) return plaintext.error();
  auto message = joiner_.add(*plaintext);
  if (!message) return message.error();
  if (message->has_value()) received_.push_back({id_, ControlReceived{std::move(**message)}});
  return {};
}

void TcpSession::wake() {
  if (!write_) write();
}

void TcpSession::on_writable() { write(); }

void TcpSession::write() {
  for (int writes = 0; !closed_; ++writes) {
    if (!write_ && !begin_write()) {
      if (rest()) return;
      continue;
    }
    if (writes >= writes_per_turn)
      return post_task(loop_->executor, [self = shared_from_this()] { self->write(); });
    if (!push(*write_)) return;
    Batch written = std::move(write_->batch);
    const Duration took = steady_now() - write_->begin;
    write_.reset();
    if (written.size > 0) batch_.written(took, batch_.is_short(took) ? 0 : unsent_bytes());
    if (written.memory) loop_->batches.give(std::move(written.memory));
  }
}

bool TcpSession::begin_write() {
  seal_ahead();
  const std::vector<Bytes> controls = queue_->take_controls(limits::session_write_batch_bytes);
  if (controls.empty() && !sealed_) return false;
  control_batch_.clear();
  for (const Bytes& message : controls) sealer_.seal_control(message, control_batch_);
  Batch batch = std::exchange(sealed_, std::nullopt).value_or(Batch{});
  // Before the write: the peer may answer the first of these frames with its next request, and
  // would seem to ask for more than it may if the core still counted them as queued.
  shared_.inbox->add(batch.reports, loop_->executor);
  if (shared_.config.workers) seal_ahead();  // the next one, while this one is written
  write_ = Write{.batch = std::move(batch), .begin = steady_now()};
  return true;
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
      if (error == asio::error::would_block) error = loop_->poll->wait_writable(id_);
      if (error) fail(error);
      return false;
    }
    write.done += static_cast<std::size_t>(sent);
    shared_.sent_bytes += static_cast<std::size_t>(sent);
  }
  return true;
}

bool TcpSession::rest() {
  const bool waits_for_turn = !sealing_ && steady_now() < payload_at_;
  if (!queue_->rest(!sealing_ && !waits_for_turn)) return false;
  if (waits_for_turn && turn_.expiry() != steady(payload_at_)) {
    turn_.expires_at(steady(payload_at_));
    on_timer(turn_, [self = shared_from_this()](boost::system::error_code error) {
      if (!error) self->wake();
    });
  }
  return true;
}

std::size_t TcpSession::unsent_bytes() {
  int bytes = 0;
  const bool known = ::ioctl(socket_.get(), SIOCOUTQNSD, &bytes) == 0;
  return known ? static_cast<std::size_t>(bytes) : limits::session_write_batch_bytes;
}

void TcpSession::seal_ahead() {
  if (sealing_ || sealed_ || steady_now() < payload_at_) return;
  SharedRateLimit& upload = *shared_.config.upload;
  Batch batch;
  batch.frames = queue_->take_payloads(std::min(batch_.bytes_max(), upload.step()));
  if (batch.frames.empty()) return;
  std::size_t bytes = 0;
  for (const QueuedPayload& frame : batch.frames)
    bytes += payload_record_bytes(frame.header.length);
  payload_at_ = upload.spend(steady_now(), bytes);
  batch.memory = loop_->batches.take([] {
    return std::make_unique_for_overwrite<std::byte[]>(limits::session_write_batch_bytes);
  });
  if (!shared_.config.workers || bytes < shared_.config.tuning.offload_bytes_min) {
    seal(batch);
    sealed_ = std::move(batch);
    return;
  }
  sealing_ = true;
  // The socket's thread must not end before the batch has returned to it.
  auto executor = asio::prefer(loop_->executor, asio::execution::outstanding_work_t::tracked);
  post_task(shared_.config.workers, [self = shared_from_this(), executor = std::move(executor),
                                     batch = std::move(batch)]() mutable {
    self->seal(batch);
    post_task(executor, [self = std::move(self), batch = std::move(batch)]() mutable {
      self->sealing_ = false;
      self->sealed_ = std::move(batch);
      self->wake();
    });
  });
}

// Payload has keys of its own: the socket's thread may seal control messages meanwhile.
void TcpSession::seal(Batch& batch) {
  for (const QueuedPayload& frame : batch.frames) {
    const MutableByteView record(batch.memory.get() + batch.size,
                                 payload_record_bytes(frame.header.length));
    const auto data = frame.source(SessionSealer::payload_data(record));
    batch.reports.push_back({id_, PayloadLeft{frame.header, data.error()}});
    if (!data) continue;
    sealer_.seal_payload(frame.header, *data, record);
    batch.size += record.size();
  }
  batch.frames.clear();
}

}  // namespace waggle::transfer
