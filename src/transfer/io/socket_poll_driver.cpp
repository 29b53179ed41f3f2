// Two epoll sets, one of them under Asio's eyes only now and then.
#include "transfer/io/socket_poll_driver.hpp"

#include "base/io/async_driver.hpp"

#include <array>
#include <cstdint>
#include <utility>

#include <sys/epoll.h>

namespace asio = boost::asio;

namespace waggle::transfer {
namespace {

constexpr int ready_per_call = 64;  // further ones are told of by the next

int new_set() {
  const int set = ::epoll_create1(EPOLL_CLOEXEC);
  if (set < 0) throw boost::system::system_error(last_system_error(), "epoll_create1");
  return set;
}

boost::system::error_code change(int set, int operation, int socket, ConnectionId id,
                                 std::uint32_t events) {
  epoll_event event{};
  event.events = events;
  event.data.u64 = to_value(id);
  if (::epoll_ctl(set, operation, socket, &event) != 0) return last_system_error();
  return {};
}

}  // namespace

SocketPoll::SocketPoll(const asio::any_io_executor& executor)
    : readers_set_(new_set()),
      writers_set_(new_set()),
      readers_(executor, readers_set_),
      writers_(executor, writers_set_) {}

boost::system::error_code SocketPoll::add(ConnectionId id, int socket,
                                          std::weak_ptr<PolledSocket> user) {
  sockets_[id] = {.descriptor = socket, .user = std::move(user)};
  return want_read(id, true);
}

void SocketPoll::remove(ConnectionId id) {
  const auto found = sockets_.find(id);
  if (found == sockets_.end()) return;
  const Socket& socket = found->second;
  if (socket.reads)
    static_cast<void>(change(readers_set_, EPOLL_CTL_DEL, socket.descriptor, id, 0));
  if (socket.writes) {
    static_cast<void>(change(writers_set_, EPOLL_CTL_DEL, socket.descriptor, id, 0));
  }
  sockets_.erase(found);
  if (sockets_.empty()) stop_waiting();
}

boost::system::error_code SocketPoll::want_read(ConnectionId id, bool wanted) {
  Socket& socket = sockets_.at(id);
  if (socket.reads == wanted) return {};
  // Out of the set, not just unwanted: the end of a stream is told of even then.
  const int operation = wanted ? EPOLL_CTL_ADD : EPOLL_CTL_DEL;
  if (const auto error = change(readers_set_, operation, socket.descriptor, id, EPOLLIN))
    return error;
  socket.reads = wanted;
  if (wanted) wait_readable();
  return {};
}

boost::system::error_code SocketPoll::wait_writable(ConnectionId id) {
  Socket& socket = sockets_.at(id);
  const int operation = socket.writes ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;
  const auto error =
      change(writers_set_, operation, socket.descriptor, id, EPOLLOUT | EPOLLONESHOT);
  if (error) return error;
  socket.writes = true;
  wait_writables();
  return {};
}

void SocketPoll::wait_readable() {
  if (waits_readable_ || sockets_.empty()) return;
  waits_readable_ = true;
  const auto look = [self = shared_from_this()](boost::system::error_code) {
    self->waits_readable_ = false;
    if (self->sockets_.empty()) return;
    self->tell(self->readers_set_, &PolledSocket::on_readable);
    self->wait_readable();
  };
  readers_.async_wait(asio::posix::stream_descriptor::wait_read, look);
}

void SocketPoll::wait_writables() {
  if (waits_writable_ || sockets_.empty()) return;
  waits_writable_ = true;
  writers_.async_wait(asio::posix::stream_descriptor::wait_read,
                      [self = shared_from_this()](boost::system::error_code) {
                        self->waits_writable_ = false;
                        if (self->sockets_.empty()) return;
                        self->tell(self->writers_set_, &PolledSocket::on_writable);
                        self->wait_writables();
                      });
}

void SocketPoll::stop_waiting() {
  boost::system::error_code ignored;  // nothing waits, then
  readers_.cancel(ignored);
  writers_.cancel(ignored);
}

void SocketPoll::tell(int set, Event event) {
  std::array<epoll_event, ready_per_call> ready{};
  const int count = ::epoll_wait(set, ready.data(), ready_per_call, 0);
  for (int i = 0; i < count; ++i) {
    // One of those before may have closed it.
    const auto socket = sockets_.find(ConnectionId{ready[static_cast<std::size_t>(i)].data.u64});
    if (socket == sockets_.end()) continue;
    if (const auto user = socket->second.user.lock()) ((*user).*event)();
  }
}

}  // namespace waggle::transfer
