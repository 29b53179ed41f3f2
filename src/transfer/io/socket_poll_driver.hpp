// SocketPoll: which of the sessions' sockets have something to read, or room to write.
#pragma once

#include "base/ids.hpp"
#include "base/io/descriptor_driver.hpp"
#include "transfer/io/connection_id.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/system/error_code.hpp>

#include <map>
#include <memory>

namespace waggle::transfer {

/// A socket that a SocketPoll watches. Called from the event loop only.
class PolledSocket {
 public:
  PolledSocket() = default;
  PolledSocket(const PolledSocket&) = delete;
  PolledSocket& operator=(const PolledSocket&) = delete;
  virtual ~PolledSocket() = default;
  /// Bytes are there, or the stream has ended. Told again until they are read.
  virtual void on_readable() = 0;
  /// Once for each SocketPoll::wait_writable().
  virtual void on_writable() = 0;
};

/// Asio's own epoll set wakes the process up for every packet of every socket that ever was in it,
/// also of one that is not to be read. So these sockets are in sets of their own, which epoll(7)
/// takes into Asio's. All calls on one strand.
class SocketPoll : public std::enable_shared_from_this<SocketPoll> {
 public:
  /// Throws boost::system::system_error when the process may open no further descriptor.
  explicit SocketPoll(const boost::asio::any_io_executor& executor);

  /// Watches `socket` for bytes until remove(id). It doesn't keep `user` alive. Here and below an
  /// error is the system's that can watch no further socket.
  [[nodiscard]] boost::system::error_code add(ConnectionId id, int socket,
                                              std::weak_ptr<PolledSocket> user);
  /// Before the socket is closed. Unknown ones are ignored.
  void remove(ConnectionId id);
  /// Whether bytes are of interest. @pre add()
  [[nodiscard]] boost::system::error_code want_read(ConnectionId id, bool wanted);
  /// @pre add()
  [[nodiscard]] boost::system::error_code wait_writable(ConnectionId id);

 private:
  struct Socket {
    int descriptor = -1;
    std::weak_ptr<PolledSocket> user;
    bool reads = false;   ///< in the set of those to read
    bool writes = false;  ///< in the other one
  };
  using Event = void (PolledSocket::*)();

  void wait_readable();
  void wait_writables();
  void stop_waiting();
  /// Tells all that are ready in a set, without waiting.
  void tell(int set, Event event);

  int readers_set_;
  int writers_set_;
  boost::asio::posix::stream_descriptor readers_;
  boost::asio::posix::stream_descriptor writers_;
  std::map<ConnectionId, Socket> sockets_;
  bool waits_readable_ = false;
  bool waits_writable_ = false;
};

}  // namespace waggle::transfer
