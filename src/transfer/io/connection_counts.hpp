// How many connections each session's payload uses. More are kept only if they raise the rate of
// the whole node, because on a full link they would only take from its other sessions.
#pragma once

#include "base/backoff.hpp"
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
  explicit ConnectionCounts(const ConnectionTuning& tuning) : tuning_(tuning), probes_(tuning) {}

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
  /// The pause after probes that failed.
  struct ProbePause {
    explicit ProbePause(const ConnectionTuning& tuning)
        : backoff({.delay_min = tuning.probe_interval_min,
                   .delay_max = tuning.probe_interval_max,
                   .growth = 8}) {}
    void extend(TimePoint now) { until = now + backoff.next_delay(); }

    Backoff backoff;
    TimePoint until{};
  };
  struct Sender {
    TimePoint active_at{};
    SendSample sum{};  ///< of the running round
    std::size_t wanted = 1;
    std::optional<std::size_t> before_probe = std::nullopt;
    ProbePause probes;
    double connection_rate = 0;  ///< the most that each has sent in a round [bytes/s]
    TimePoint needed_at{};       ///< when half of the connections would last have been too few
  };
  struct Probe {
    double rate_needed = 0;                   ///< of all sessions [bytes/s]
    std::optional<TimePoint> dialling_until;  ///< unset once the connections are there
  };

  void begin_round();
  void note_use(TimePoint now, Sender& sender) const;
  void begin_probe(TimePoint now, double rate);
  void end_probe(TimePoint now, bool has_paid);

  ConnectionTuning tuning_;
  std::map<SessionId, Sender> sessions_;
  Duration round_{};
  std::deque<double> recent_rates_;  ///< of the node
  ProbePause probes_;
  std::optional<Probe> probe_;
};

}  // namespace waggle::transfer
