// The exchange's queue of outputs, with the accounting that sending a message implies for its
// session and for the statistics.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/exchange.hpp"
#include "transfer/session/session_message.hpp"
#include "transfer/session/session_table.hpp"

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

namespace waggle::transfer {

class OutputQueue {
 public:
  OutputQueue(SessionTable& sessions, bool reports_sent_blocks)
      : sessions_(sessions), reports_sent_blocks_(reports_sent_blocks) {}

  void emit(ExchangeOutput output) { outputs_.push_back(std::move(output)); }
  void send(SessionId session, const SessionMessage& message) {
    emit(SendControl{session, encode(message)});
  }
  /// Returns one of the session's request slots, to be kept until the request is answered or given
  /// up. @pre the session is up and has a free slot
  [[nodiscard]] Tally::Share send_request(TimePoint now, SessionId session,
                                          const RequestMessage& request);
  /// @pre the session is up, and takes a frame of that length
  void send_piece(TimePoint now, SendBlock block);
  /// Returns true if the requested block is to be sent. Otherwise the peer is told BUSY.
  bool admit_request(TimePoint now, SessionId session, const RequestMessage& request,
                     std::uint64_t chunk_size);
  /// Removes and returns the oldest output.
  [[nodiscard]] std::optional<ExchangeOutput> poll();

  [[nodiscard]] const std::deque<ExchangeOutput>& queued() const { return outputs_; }
  [[nodiscard]] SessionTable& sessions() const { return sessions_; }
  [[nodiscard]] ExchangeStats& stats() { return stats_; }
  [[nodiscard]] const ExchangeStats& stats() const { return stats_; }

 private:
  SessionTable& sessions_;

  const bool reports_sent_blocks_;  ///< see ExchangeConfig
  std::deque<ExchangeOutput> outputs_;
  ExchangeStats stats_;
};

}  // namespace waggle::transfer
