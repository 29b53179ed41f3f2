// Tells a slow server from a dead connection, by what its other requests have shown. A core.
#pragma once

#include "base/time.hpp"

#include <algorithm>
#include <map>
#include <string>

namespace waggle::mirror {

class SlowServers {
 public:
  static constexpr Duration remembered_for = std::chrono::minutes(5);
  static constexpr std::size_t servers_max = 256;

  /// A response has come after further requests had begun to race it.
  void note_late_answer(TimePoint now, const std::string& server, Duration took) {
    Entry& entry = entry_of(server);
    entry.answer_time = took;
    entry.answered_late_at = now;
  }
  /// How long a request waits before another one races it.
  [[nodiscard]] Duration race_after(TimePoint now, const std::string& server,
                                    Duration usual) const {
    const auto found = entries_.find(server);
    if (found == entries_.end() || now - found->second.answered_late_at >= remembered_for)
      return usual;
    return std::max(usual, found->second.answer_time * 3 / 2);
  }
  /// A body is below the RateFloor. True if one before it was too, so that another connection
  /// would be no better.
  [[nodiscard]] bool note_trickle(TimePoint now, const std::string& server) {
    Entry& entry = entry_of(server);
    const bool is_known = entry.has_trickled && now - entry.trickled_at < trickle_known_for;
    entry.has_trickled = true;
    entry.trickled_at = now;
    return is_known;
  }

 private:
  /// Long enough for the next request of the same body to show its rate.
  static constexpr Duration trickle_known_for = std::chrono::seconds(40);
  struct Entry {
    Duration answer_time{};
    TimePoint answered_late_at{};
    TimePoint trickled_at{};
    bool has_trickled = false;
  };

  Entry& entry_of(const std::string& server) {
    if (entries_.size() >= servers_max && !entries_.contains(server)) entries_.clear();
    return entries_[server];
  }

  std::map<std::string, Entry> entries_;
};

}  // namespace waggle::mirror
