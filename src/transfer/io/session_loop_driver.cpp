// Calls that cross from the driver's thread to a session's sockets.
#include "transfer/io/session_loop_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/reset_driver.hpp"
#include "base/io/socket_address_driver.hpp"
#include "base/io/tcp_info_driver.hpp"
#include "transfer/error.hpp"
#include "transfer/io/receive_queue_driver.hpp"
#include "transfer/io/tcp_connection_driver.hpp"

#include <boost/asio/dispatch.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <utility>

#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace waggle::transfer {
namespace {

void add_bytes_in_host(int socket, WaitingBytes& bytes) {
  std::array<std::uint32_t, SK_MEMINFO_VARS> memory{};
  socklen_t size = sizeof(memory);
  static_cast<void>(::getsockopt(socket, SOL_SOCKET, SO_MEMINFO, memory.data(), &size));
  int unsent = 0;
  if (memory[SK_MEMINFO_WMEM_QUEUED] > 0) static_cast<void>(::ioctl(socket, SIOCOUTQNSD, &unsent));
  bytes.for_link += memory[SK_MEMINFO_WMEM_ALLOC];
  bytes.for_connection += static_cast<std::uint64_t>(unsent);
}

bool waits_for_network(int socket) {
  WaitingBytes bytes;
  add_bytes_in_host(socket, bytes);
  if (bytes.for_link > 0 || bytes.for_connection == 0) return bytes.for_link > 0;
  // TCP holds bytes back. While the peer's window has room, the path is the reason.
  const KernelTcpInfo info = tcp_info_of(socket);
  return (std::uint64_t{info.unacked} + 1) * info.snd_mss <= info.snd_wnd;
}

/// The socket's totals.
SendSample send_counters(int socket) {
  const KernelTcpInfo info = tcp_info_of(socket);
  return {.bytes = info.bytes_acked,
          .busy = std::chrono::microseconds(info.busy_time_us),
          .receiver_limited = std::chrono::microseconds(info.rwnd_limited_us)};
}

ConnectionReading reading_of(ConnectionId id, int socket) {
  const KernelTcpInfo info = tcp_info_of(socket);
  // Data without a route is counted as probes. A peer that closes its window is not silent, and
  // `backoff` leaves out the attempts that this machine's own full queue has dropped.
  const unsigned attempts = info.snd_wnd == 0 ? 0 : std::max(info.retransmits, info.probes);
  int pending_bytes = 0;
  static_cast<void>(::ioctl(socket, SIOCOUTQ, &pending_bytes));
  return {.id = id,
          .acked_bytes = info.bytes_acked,
          .pending_bytes = static_cast<std::uint64_t>(pending_bytes),
          .retransmissions = info.total_retrans,
          .timeouts = std::min<unsigned>(attempts, info.backoff),
          .quiet_for =
              std::chrono::milliseconds(std::min(info.last_data_recv_ms, info.last_ack_recv_ms)),
          .round_trip = std::chrono::microseconds(info.rtt_us),
          .segment_bytes = static_cast<int>(info.snd_mss)};
}

}  // namespace

SessionLoop::SessionLoop(boost::asio::any_io_executor home,
                         const boost::asio::any_io_executor& executor,
                         std::shared_ptr<TcpShared> shared)
    : home_(std::move(home)), executor_(executor), resources_(std::make_shared<LoopResources>()) {
  resources_->executor = executor;
  resources_->poll = std::make_shared<SocketPoll>(executor);
  resources_->shared = std::move(shared);
}

void SessionLoop::open(ConnectionSetup setup) {
  ++connection_count_;
  post_task(executor_, [self = shared_from_this(), setup = std::move(setup)]() mutable {
    const ConnectionId id = setup.id;
    const auto connection = std::make_shared<TcpConnection>(std::move(setup), self->resources_);
    self->connections_.emplace(id, connection);
    connection->start();
  });
}

void SessionLoop::wake(ConnectionId id) {
  woken_.push_back(id);
  if (woken_.size() > 1) return;
  // Not an owner: the driver's event loop may hold this handler until the loop's thread is gone.
  post_task(home_, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->pass_wake_ups();
  });
}

void SessionLoop::pass_wake_ups() {
  boost::asio::dispatch(executor_, [self = shared_from_this(), ids = std::exchange(woken_, {})] {
    for (const ConnectionId id : ids) {
      const auto connection = self->connections_.find(id);
      if (connection != self->connections_.end()) connection->second->wake();
    }
  });
}

void SessionLoop::abandon(ConnectionId id) {
  post_task(executor_, [self = shared_from_this(), id] { self->connections_.at(id)->abandon(); });
}

void SessionLoop::close(ConnectionId id) {
  --connection_count_;
  post_task(executor_, [self = shared_from_this(), id] {
    self->connections_.at(id)->close();
    self->connections_.erase(id);
  });
}

SessionHandle::SessionHandle(SessionId id, NewConnection first, bool outgoing,
                             const Endpoint& remote, std::shared_ptr<TcpShared> shared,
                             Closed closed)
    : id_(id),
      outgoing_(outgoing),
      remote_(remote),
      peer_(first.secrets.peer),
      psk_(first.secrets.psk),
      token_(first.secrets.token),
      is_wide_(first.secrets.is_wide),
      has_offers_(first.secrets.has_offers),
      shared_(std::move(shared)),
      connections_max_(first.secrets.connections_max),
      sending_(std::make_shared<SendQueue>(shared_, first.id)),
      receiving_(std::make_shared<ReceiveQueue>(id, shared_)),
      path_(steady_now(), remote, outgoing, shared_->config.tuning.paths),
      on_closed_(std::move(closed)) {
  open(std::move(first), ConnectionSetup::Role::first);
}

void SessionHandle::open(NewConnection connection, ConnectionSetup::Role role) {
  auto socket = std::make_shared<Descriptor>(std::move(connection.socket));
  connections_.push_back({connection.id, connection.loop, socket});
  connection.loop->open(
      {id_, connection.id, role, std::move(socket), connection.secrets, sending_, receiving_});
}

void SessionHandle::send_control(Bytes message) {
  if (!closed_) wake(sending_->push_control(std::move(message)));
}

void SessionHandle::send_payload(const PayloadHeader& header, PayloadSource source) {
  if (!closed_) wake(sending_->push_payload(header, std::move(source)));
}

void SessionHandle::wake(const std::optional<SendQueue::Wakes>& wakes) {
  if (!wakes) return close(TransferError::queue_full);
  for (const Connection& connection : connections_) {
    if (std::ranges::find(*wakes, connection.id) == wakes->end()) continue;
    if (const auto loop = connection.loop.lock()) loop->wake(connection.id);
  }
}

void SessionHandle::close(boost::system::error_code reason) {
  if (closed_) return;
  reason_ = reason;
  close_silently();
  on_closed_(id_, reason);
}

void SessionHandle::close_silently() {
  closed_ = true;
  sending_->clear();
  for (const Connection& connection : std::exchange(connections_, {})) {
    if (const auto loop = connection.loop.lock()) loop->close(connection.id);
  }
}

void SessionHandle::abandon() {
  closed_ = true;
  sending_->clear();
  for (const Connection& connection : connections_) {
    if (const auto loop = connection.loop.lock()) loop->abandon(connection.id);
  }
}

bool SessionHandle::want_connections(std::size_t count) {
  if (closed_ || std::exchange(wanted_, count) == count) return false;
  wake(sending_->want_connections(count));
  return true;
}

std::size_t SessionHandle::adjust_connections() {
  const std::size_t needed = end_spare_connections();
  const std::size_t missing = needed - std::min(needed, dialling_);
  dialling_ += missing;
  return missing;
}

// One that has failed is not dialled again: the probe that wanted it ends, and a later one repeats.
void SessionHandle::dial_ended() {
  --dialling_;
  end_spare_connections();
}

std::size_t SessionHandle::end_spare_connections() {
  if (!outgoing_ || closed_) return 0;
  const std::size_t needed = std::min(std::max(wanted_, peer_wanted_), connections_max_);
  std::size_t kept = 0;
  for (Connection& connection : connections_) {
    if (connection.is_ending || ++kept <= needed) continue;
    connection.is_ending = true;
    sending_->end_connection(connection.id);
    wake(SendQueue::Wakes{connection.id});
  }
  return needed - std::min(needed, kept);
}

bool SessionHandle::add_connection(NewConnection connection) {
  // The peer may dial anew while its earlier connections are ending.
  if (closed_ || connections_.size() >= 2 * connections_max_ - 1) return false;
  sending_->add_connection(connection.id, outgoing_);
  using Role = ConnectionSetup::Role;
  open(std::move(connection), outgoing_ ? Role::dialled : Role::accepted);
  return true;
}

void SessionHandle::connection_ended(ConnectionId id) {
  const auto ended = std::ranges::find(connections_, id, &Connection::id);
  if (ended == connections_.end()) return;
  if (const auto loop = ended->loop.lock()) loop->close(id);
  connections_.erase(ended);
  wake(sending_->remove_connection(id));
}

void SessionHandle::observe_path() {
  std::vector<ConnectionReading> readings;
  for (const Connection& connection : connections_) {
    if (const auto socket = connection.socket.lock())
      readings.push_back(reading_of(connection.id, socket->get()));
  }
  const TimePoint now = steady_now();
  if (queued_bytes() > 0) path_.note_send(now);
  path_.observe(now, readings);
}

WaitingBytes SessionHandle::waiting_bytes() const {
  WaitingBytes bytes{.for_connection = queued_bytes()};
  for (const Connection& connection : connections_) {
    if (const auto socket = connection.socket.lock()) add_bytes_in_host(socket->get(), bytes);
  }
  return bytes;
}

bool SessionHandle::is_link_busy() const {
  return std::ranges::any_of(connections_, [](const Connection& connection) {
    const auto socket = connection.socket.lock();
    return socket && waits_for_network(socket->get());
  });
}

void SessionHandle::reset_on_close() {
  for (const Connection& connection : connections_) {
    if (const auto socket = connection.socket.lock()) set_reset_on_close(socket->get(), true);
  }
}

std::optional<Endpoint> SessionHandle::local() const {
  const auto socket = connections_.empty() ? nullptr : connections_.front().socket.lock();
  SocketAddress address;
  if (!socket || ::getsockname(socket->get(), address.get(), &address.size) != 0)
    return std::nullopt;
  return endpoint_of(*address.get());
}

PacketCounts SessionHandle::packet_counts() const {
  const auto socket = connections_.empty() ? nullptr : connections_.front().socket.lock();
  if (!socket) return {};
  const KernelTcpInfo info = tcp_info_of(socket->get());
  return {info.bytes_acked / std::max(1U, info.snd_mss), info.total_retrans};
}

SendSample SessionHandle::sample() {
  SendSample sample{.is_backlogged = queued_bytes() >= limits::wide_frame_bytes_max &&
                                     shared_->config.upload->step() == SIZE_MAX,
                    .connections = sending_->connections_in_use(),
                    .connections_max = connections_max_};
  const auto carrying = static_cast<int>(payload_connections(sample.connections));
  for (Connection& connection : connections_) {
    const auto socket = connection.socket.lock();
    if (!socket) continue;
    const SendSample total = send_counters(socket->get());
    const SendSample before = std::exchange(connection.total, total);
    sample.bytes += total.bytes - std::min(total.bytes, before.bytes);
    if (!sending_->carries_payload(connection.id)) continue;
    sample.busy += (total.busy - before.busy) / carrying;
    sample.receiver_limited += (total.receiver_limited - before.receiver_limited) / carrying;
  }
  sent_.add(sample);
  return sample;
}

}  // namespace waggle::transfer
