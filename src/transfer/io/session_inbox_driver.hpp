// SessionInbox: carries the sessions' events from the socket threads to the driver's thread, in
// batches, and decides when that thread is worth waking.
#pragma once

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/io/connection_id.hpp"
#include "transfer/io/shared_bytes.hpp"
#include "transfer/io/tcp_tuning.hpp"
#include "transfer/session/frame.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/system/error_code.hpp>

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <variant>
#include <vector>

namespace waggle::transfer {

struct ControlReceived {
  Bytes message;
  bool is_checked = false;  ///< by TcpConfig::check_control
};
struct PayloadReceived {
  PayloadHeader header;
  std::vector<SharedBytes> data;  ///< as for TcpCallbacks::on_payload
};
/// A queued frame is sealed and about to be written, or was dropped because its source failed.
struct PayloadLeft {
  PayloadHeader header;
  boost::system::error_code failed;
};
struct SessionEnded {
  boost::system::error_code reason;
};
/// A further connection has ended in order, or before it was used. The session goes on.
struct ConnectionEnded {
  ConnectionId connection{};
};
/// The peer's payload could use so many.
struct ConnectionsWanted {
  std::size_t count = 1;
};
struct SessionEvent {
  SessionId session{};
  std::variant<ControlReceived, PayloadReceived, PayloadLeft, SessionEnded, ConnectionEnded,
               ConnectionsWanted>
      what;
};

/// Events keep their order. Most wake the driver's thread at once. These may wait for
/// InboxTuning::delay_max: the report that a requested block has left, which the core only counts;
/// and a received block while enough others are still to come (expect()).
class SessionInbox : public std::enable_shared_from_this<SessionInbox> {
 public:
  /// Called on `home`. It may move from the events.
  using Receiver = std::function<void(std::vector<SessionEvent>&)>;

  SessionInbox(boost::asio::any_io_executor home, const InboxTuning& tuning, Receiver receiver);

  // On a socket's thread.
  /// Takes all of `events`. If that thread is `home`, they may be delivered inside the call.
  /// @param caller  the calling thread's executor, on which a timer watches events that wait
  void add(std::vector<SessionEvent>& events, const boost::asio::any_io_executor& caller);
  /// True if sockets should not be read until wait_for_room() answers.
  [[nodiscard]] bool is_full() const;
  /// Calls `resume` once there is room, on either thread; never after close().
  void wait_for_room(std::function<void()> resume);

  // On `home`.
  /// So many requested frames, beyond those delivered, are still to come from the session.
  void expect(SessionId session, std::size_t frames);
  /// Drops all present and future events.
  void close();

 private:
  /// The blocks of one session that wait here, and how many make a batch.
  struct Hold {
    std::size_t blocks = 0;
    std::size_t blocks_max = 0;
  };

  /// Counts the event. @return true if it must be delivered now. @pre mutex_ is held
  [[nodiscard]] bool count(const SessionEvent& event, bool is_home);
  /// Releases the lock, and has due events delivered unless that is under way.
  void wake(std::unique_lock<std::mutex> lock);
  void watch(const boost::asio::any_io_executor& executor, TimePoint until);
  void check_delay(const boost::asio::any_io_executor& executor);
  void deliver();

  const boost::asio::any_io_executor home_;
  const InboxTuning tuning_;
  const Receiver receiver_;
  std::vector<SessionEvent> delivering_;  ///< only on `home`

  mutable std::mutex mutex_;  ///< guards all below
  std::vector<SessionEvent> events_;
  std::size_t bytes_ = 0;
  TimePoint oldest_{};  ///< when the first of events_ came
  std::map<SessionId, Hold> holds_;
  std::vector<std::function<void()>> paused_;
  bool is_due_ = false;
  bool is_awake_ = false;  ///< deliver() is scheduled or running
  bool is_watched_ = false;
  bool is_closed_ = false;
};

}  // namespace waggle::transfer
