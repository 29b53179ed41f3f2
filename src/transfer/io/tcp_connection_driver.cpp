// What one connection reads and writes.
#include "transfer/io/tcp_connection_driver.hpp"

#include "base/io/async_driver.hpp"
#include "transfer/error.hpp"

#include <boost/asio/error.hpp>

#include <algorithm>
#include <array>
#include <utility>

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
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

TcpConnection::TcpConnection(ConnectionSetup setup, std::shared_ptr<LoopResources> loop)
    : session_(setup.session),
      id_(setup.id),
      is_first_(setup.role == ConnectionSetup::Role::first),
      is_wide_(setup.secrets.is_wide),
      loop_(std::move(loop)),
      shared_(*loop_->shared),
      queue_(std::move(setup.sending)),
      receiving_(std::move(setup.receiving)),
      socket_(std::move(setup.socket)),
      is_confirmed_(setup.role != ConnectionSetup::Role::dialled),
      opener_(setup.secrets),
      read_more_(loop_->executor),
      sealer_(setup.secrets),
      turn_(loop_->executor),
      batch_(shared_.config.tuning.write_time_max),
      unsent_limit_(shared_.config.tuning) {}

void TcpConnection::start() {
  if (const auto error = loop_->poll->add(id_, socket_->get(), weak_from_this())) fail(error);
  write();  // the wake-up for its first message may have come before the connection existed
}

// Records on a connection that breaks are lost, and all later ones would wait for them.
void TcpConnection::fail(boost::system::error_code reason) {
  if (closed_) return;
  close();
  static_cast<void>(receiving_->add(received_, loop_->executor));
  if (is_confirmed_) {
    news_.push_back({session_, SessionEnded{reason}});
  } else {
    news_.push_back({session_, ConnectionEnded{id_}});
  }
  shared_.inbox->add(news_, loop_->executor);
}

void TcpConnection::end_if_done() {
  if (closed_ || !has_sent_last_ || !position_.is_last) return;
  close();
  news_.push_back({session_, ConnectionEnded{id_}});
  shared_.inbox->add(news_, loop_->executor);
}

void TcpConnection::close() {
  abandon();
  socket_.reset();
}

void TcpConnection::abandon() {
  closed_ = true;
  loop_->poll->remove(id_);
  turn_.cancel();
  read_more_.cancel();
}

void TcpConnection::on_readable() {
  if (shared_.inbox->is_full()) {
    want_read(false);
    return shared_.inbox->wait_for_room(resumer());
  }
  if (receiving_->is_full() && receiving_->pauses(read_until_, resumer())) return want_read(false);
  if (!reader_) reader_ = loop_->readers.take([] { return FrameReader(); });
  MutableByteView space = reader_->prepare();
  // Not more at a time than the download rate is for.
  space = space.first(std::min(space.size(), shared_.config.download->step()));
  const auto size = ::recv(socket_->get(), space.data(), space.size(), MSG_DONTWAIT);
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
  if (const auto added = receiving_->add(received_, loop_->executor); !added)
    return fail(added.error());
  shared_.inbox->add(news_, loop_->executor);
  if (position_.is_last) {
    want_read(false);
    return end_if_done();
  }
  wait_for_whole_record();
  const TimePoint at = steady_now();
  if (const TimePoint due = shared_.config.download->spend(at, bytes); due > at) read_later(due);
}

void TcpConnection::want_read(bool wanted) {
  if (closed_ || (wanted && (position_.is_last || Clock::now() < read_more_.expiry()))) return;
  if (const auto error = loop_->poll->want_read(id_, wanted)) fail(error);
}

void TcpConnection::read_later(TimePoint due) {
  want_read(false);
  read_more_.expires_at(steady(due));
  on_timer(read_more_, [self = shared_from_this()](boost::system::error_code error) {
    if (!error) self->want_read(true);
  });
}

std::function<void()> TcpConnection::resumer() {
  return [executor = loop_->executor, weak = weak_from_this()] {
    post_task(executor, [weak] {
      if (const auto self = weak.lock()) self->want_read(true);
    });
  };
}

void TcpConnection::wait_for_whole_record() {
  const int worth_a_call = shared_.config.tuning.low_water_bytes_min;
  const int lacking = static_cast<int>(reader_->lacking());
  const int wanted = lacking >= worth_a_call ? lacking : 1;
  if (reader_->buffered() == 0) loop_->readers.give(*std::exchange(reader_, std::nullopt));
  if (wanted == low_water_) return;
  low_water_ = wanted;
  // Advice: without it the loop wakes up more often.
  static_cast<void>(
      ::setsockopt(socket_->get(), SOL_SOCKET, SO_RCVLOWAT, &low_water_, sizeof(low_water_)));
}

boost::system::result<void> TcpConnection::open_records() {
  for (;;) {
    const auto record = reader_->next();
    if (!record) return record.error();
    if (!record->has_value()) return {};
    if (const auto opened = open(**record); !opened) return opened;
  }
}

boost::system::result<void> TcpConnection::open(const Record& record) {
  const bool is_allowed = record.kind == RecordKind::payload ||
                          (record.kind == RecordKind::control ? is_first_ : is_wide_);
  if (!is_allowed || position_.is_last) return make_error_code(TransferError::bad_record);
  if (record.kind == RecordKind::position) {
    const auto position = opener_.open_position(record);
    return position ? take_position(*position) : position.error();
  }
  if (record.kind == RecordKind::payload) {
    std::pair<SharedBytes, MutableByteView> made;
    const auto frame = opener_.open_payload(record, [&](const PayloadHeader& header) {
      made = shared_.frames->allocate(header.length);
      return made.second;
    });
    if (!frame) return frame.error();
    received_.emplace_back(
        ArrivedRecord{position_.index, position_.controls, frame->header, std::move(made.first)});
    read_until_ = ++position_.index;
    return {};
  }
  const auto plaintext = opener_.open_control(record);
  if (!plaintext) return plaintext.error();
  auto message = joiner_.add(*plaintext);
  if (!message) return message.error();
  if (!message->has_value()) return {};
  const auto& check = shared_.config.check_control;
  const bool is_checked = check && check(**message);
  received_.emplace_back(ControlReceived{std::move(**message), is_checked});
  return {};
}

boost::system::result<void> TcpConnection::take_position(const StreamPosition& position) {
  if (position.index < position_.index || (is_first_ && position.is_last))
    return make_error_code(TransferError::bad_record);
  if (is_first_ && position.connections != position_.connections)
    news_.push_back({session_, ConnectionsWanted{position.connections}});
  position_ = position;
  const bool was_confirmed = std::exchange(is_confirmed_, true);
  if (!was_confirmed) queue_->confirm(id_);
  if (position.is_last) queue_->end_connection(id_);
  if (!was_confirmed || position.is_last)
    post_task(loop_->executor, [self = shared_from_this()] { self->wake(); });
  return {};
}

void TcpConnection::wake() {
  if (!write_) write();
}

void TcpConnection::on_writable() { write(); }

void TcpConnection::write() {
  for (int writes = 0; !closed_; ++writes) {
    if (!write_ && !begin_write()) {
      if (rest()) return;
      continue;
    }
    if (writes >= writes_per_turn)
      return post_task(loop_->executor, [self = shared_from_this()] { self->write(); });
    if (!push(*write_)) return;
    Batch written = std::move(write_->batch);
    const TimePoint now = steady_now();
    const Duration took = now - write_->begin;
    if (const auto limit =
            unsent_limit_.written(now, written.size, queue_->connections_in_use() == 1))
      static_cast<void>(
          ::setsockopt(socket_->get(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &*limit, sizeof(*limit)));
    write_.reset();
    if (written.run.bytes > 0) batch_.written(took, batch_.is_short(took) ? 0 : unsent_bytes());
    if (written.memory) loop_->batches.give(std::move(written.memory));
    has_sent_last_ = has_sent_last_ || (written.run.position && written.run.position->is_last);
    end_if_done();
  }
}

bool TcpConnection::begin_write() {
  seal_ahead();
  const auto controls =
      is_first_ ? queue_->take_controls(limits::session_write_batch_bytes) : SendQueue::Controls();
  if (controls.messages.empty() && !sealed_) return false;
  control_batch_.clear();
  for (const Bytes& message : controls.messages) sealer_.seal_control(message, control_batch_);
  // The peer may stop reading at a record that waits for earlier control messages.
  Batch batch =
      controls.has_more ? Batch{} : std::exchange(sealed_, std::nullopt).value_or(Batch{});
  // Before the write: the peer may answer the first of these frames with its next request, and
  // would seem to ask for more than it may if the core still counted them as queued.
  shared_.inbox->add(batch.reports, loop_->executor);
  write_ = Write{.batch = std::move(batch), .begin = steady_now()};
  return true;
}

bool TcpConnection::push(Write& write) {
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
    const auto sent = ::sendmsg(socket_->get(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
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

bool TcpConnection::rest() {
  const bool waits_for_turn = steady_now() < upload_turn_.next_at();
  if (!queue_->rest(id_, waits_for_turn ? std::nullopt : std::optional(run_bytes_max())))
    return false;
  if (waits_for_turn && turn_.expiry() != steady(upload_turn_.next_at())) {
    turn_.expires_at(steady(upload_turn_.next_at()));
    on_timer(turn_, [self = shared_from_this()](boost::system::error_code error) {
      if (!error) self->wake();
    });
  }
  return true;
}

std::size_t TcpConnection::run_bytes_max() const {
  return std::min(batch_.bytes_max(), shared_.config.upload->step());
}

std::size_t TcpConnection::unsent_bytes() {
  int bytes = 0;
  const bool known = ::ioctl(socket_->get(), SIOCOUTQNSD, &bytes) == 0;
  return known ? static_cast<std::size_t>(bytes) : limits::session_write_batch_bytes;
}

void TcpConnection::seal_ahead() {
  if (sealed_ || steady_now() < upload_turn_.next_at()) return;
  auto run = queue_->take_run(id_, run_bytes_max());
  if (!run) return;
  const std::size_t bytes = run->bytes;
  Batch batch{.run = *std::move(run)};
  if (bytes > 0) upload_turn_.sent(bytes, shared_.config.upload->spend(steady_now(), bytes));
  batch.memory = loop_->batches.take([] {
    return std::make_unique_for_overwrite<std::byte[]>(position_record_bytes +
                                                       limits::session_write_batch_bytes);
  });
  seal(batch);
  sealed_ = std::move(batch);
}

void TcpConnection::seal(Batch& batch) {
  if (batch.run.position) {
    sealer_.seal_position(*batch.run.position, {batch.memory.get(), position_record_bytes});
    batch.size = position_record_bytes;
  }
  for (const auto& [frame, number] : batch.run.records) {
    PayloadHeader header = frame->record_header(number);
    const MutableByteView record(batch.memory.get() + batch.size,
                                 payload_record_bytes(header.length));
    const MutableByteView room = SessionSealer::payload_data(record);
    const auto data = frame->read(number, room);
    if (const auto outcome = frame->finish_record())
      batch.reports.push_back({session_, PayloadLeft{frame->header(), *outcome}});
    if (!data && !is_wide_) continue;
    // A record that has been given its index cannot be left out.
    header.is_void = !data;
    if (!data) std::ranges::fill(room, std::byte{0});
    batch.size += sealer_.seal_payload(header, data ? *data : ByteView(room), record);
  }
  batch.run.records.clear();
}

}  // namespace waggle::transfer
