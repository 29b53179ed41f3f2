// A node's open shared lookups: asks each name's registrar until the answer or the lease comes, and
// renews the leases that it holds. Sans-IO.
#pragma once

#include "node/names/lookup_message.hpp"

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace waggle::node {

/// Contract: after any input, drain poll_send and poll_turn, then read poll_timeout again.
class LookupAsker {
 public:
  static constexpr Duration ask_interval = std::chrono::milliseconds(150);
  /// After so long without a reply, the next registrar is asked.
  static constexpr Duration silence_max = std::chrono::milliseconds(750);
  /// A silent registrar is passed over for this long.
  static constexpr Duration silent_for = std::chrono::seconds(5);

  struct Turn {
    std::uint64_t key = 0;
    std::optional<content::SharedAnswer> answer;  ///< nullopt: this node asks the origin
  };

  /// @param registrars  in order of rank; may be empty
  /// @param wait_max  after so long the node asks the origin itself
  void begin(TimePoint now, std::uint64_t key, const std::vector<NodeId>& registrars,
             Duration wait_max);
  /// Ends the lookup, and tells its registrar; `registrars` serve if no lookup is open.
  void finish(TimePoint now, std::uint64_t key, const std::vector<NodeId>& registrars,
              const std::optional<content::SharedAnswer>& answer);
  /// @pre !message.is_for_registrar()
  void handle(TimePoint now, const NodeId& from, const LookupMessage& message);
  void handle_timeout(TimePoint now);

  [[nodiscard]] std::optional<LookupSend> poll_send();
  [[nodiscard]] std::optional<Turn> poll_turn();
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const { return next_ask_; }

 private:
  struct Lookup {
    std::deque<NodeId> registrars;  ///< the first one is being asked
    TimePoint deadline;
    TimePoint heard;
    bool is_fetching = false;
  };

  [[nodiscard]] std::deque<NodeId> without_silent(TimePoint now,
                                                  const std::vector<NodeId>& registrars);
  void ask(TimePoint now, std::uint64_t key, Lookup& lookup);
  void take_turn(std::uint64_t key, Lookup& lookup);

  std::map<std::uint64_t, Lookup> lookups_;
  std::map<NodeId, TimePoint> silent_until_;
  std::optional<TimePoint> next_ask_;
  std::deque<LookupSend> sends_;
  std::deque<Turn> turns_;
};

}  // namespace waggle::node
