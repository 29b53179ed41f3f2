// How many connections each session's payload uses. More are kept only if they raise the rate of
// the whole node, because on a full link they would only take from its other sessions.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/io/send_sample.hpp"
#include "transfer/io/tcp_tuning.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

namespace waggle::transfer {

/// Doubles the connections of all busy sessions at once, and takes that back unless it pays.
/// Halves those of a session that has not needed them for a while.
class ConnectionCounts {
 public:
  explicit ConnectionCounts(const ConnectionTuning& tuning) : tuning_(tuning) {}

  void add(TimePoint now, SessionId session, const SendSample& sample);
  /// Once the samples of all sessions are added. @param elapsed  the time that they cover
  void update(TimePoint now, Duration elapsed);
  void forget(SessionId session);

  [[nodiscard]] std::size_t wanted(SessionId session) const;
  /// True while a probe waits for its connections.
  [[nodiscard]] bool is_dialling() const { return probe_ && probe_->dialling_until; }
  /// True if the session has sent too little for a while. It wants one connection.
  [[nodiscard]] bool is_idle(TimePoint now, SessionId session) const;

 private:
  struct Backoff {
    TimePoint until{};
    Duration interval{};
  };
  struct Sender {
    TimePoint active_at{};
    SendSample sum{};  ///< of the running round
    std::size_t wanted = 1;
    std::optional<std::size_t> before_probe = std::nullopt;
    Backoff probes{};
    double connection_rate = 0;  ///< the most that each has sent in a round [bytes/s]
    TimePoint needed_at{};       ///< when half of the connections would last have been too few
  };
  struct Probe {
    double rate_needed = 0;                   ///< of all sessions [bytes/s]
    std::optional<TimePoint> dialling_until;  ///< unset once the connections are there
  };

  void begin_round();
  void note_use(TimePoint now, Sender& sender) const;
  void back_off(TimePoint now, Backoff& backoff) const;
  void begin_probe(TimePoint now, double rate);
  void end_probe(TimePoint now, bool has_paid);

  ConnectionTuning tuning_;
  std::map<SessionId, Sender> sessions_;
  Duration round_{};
  std::deque<double> recent_rates_;  ///< of the node
  Backoff probes_;
  std::optional<Probe> probe_;
};

}  // namespace waggle::transfer
