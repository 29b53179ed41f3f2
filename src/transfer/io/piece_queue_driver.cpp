// The core makes no offers while many pieces wait here. A stuck taker's pieces wait in its session.
#include "transfer/io/piece_queue_driver.hpp"

#include "base/io/async_driver.hpp"

namespace waggle::transfer {

void PieceQueue::add(Piece piece) {
  pieces_.push_back(std::move(piece));
  pass_pieces();
}

void PieceQueue::stop() {
  pieces_.clear();
  timer_.cancel();
}

void PieceQueue::pass_pieces() {
  if (pieces_.empty()) return;
  const auto waiting = [this](SessionId id) {
    const SessionHandle* session = find_(id);
    return session == nullptr ? WaitingBytes() : session->waiting_bytes();
  };
  const TimePoint now = steady_now();
  for (; !pieces_.empty(); pieces_.pop_front()) {
    Piece& piece = pieces_.front();
    SessionHandle* session = find_(piece.session);
    if (session == nullptr) continue;
    if (const TimePoint at = gate_.opens_at(now, piece.length, waiting); at > now) {
      timer_.expires_after(at - now);
      return on_timer(timer_, [self = shared_from_this()](boost::system::error_code error) {
        if (!error) self->pass_pieces();
      });
    }
    gate_.passed(now, piece.session, piece.header.length, piece.length);
    session->send_payload(piece.header, std::move(piece.source));
  }
  timer_.cancel();
}

}  // namespace waggle::transfer
