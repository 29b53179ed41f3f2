// PieceQueue: the pieces of all sessions that wait for the PieceGate.
#pragma once

#include "transfer/io/piece_gate.hpp"
#include "transfer/io/session_loop_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <deque>
#include <functional>
#include <memory>

namespace waggle::transfer {

/// All calls on the driver's thread.
class PieceQueue : public std::enable_shared_from_this<PieceQueue> {
 public:
  struct Piece {
    SessionId session{};
    PayloadHeader header;
    PayloadSource source;
    Duration length{};
  };
  /// Returns null for a session that has ended.
  using Find = std::function<SessionHandle*(SessionId)>;

  PieceQueue(const boost::asio::any_io_executor& executor, Find find)
      : find_(std::move(find)), timer_(executor) {}

  void add(Piece piece);
  /// Worth calling whenever the thread is awake anyway, because that saves the timer's wake-up.
  void pass_pieces();
  /// Drops the pieces. `find` is not called afterwards.
  void stop();

 private:
  Find find_;
  boost::asio::steady_timer timer_;
  PieceGate gate_;
  std::deque<Piece> pieces_;
};

}  // namespace waggle::transfer
