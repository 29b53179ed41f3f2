// The members that a node has met, and whether the absent ones may have name records that it lacks.
// A core. Design: docs/internals/names.md.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

/// Each write reaches all live members. So a node that starts gets all records if the cluster has
/// run on without it, or once every member that it has known has returned. The *epoch* tells the
/// first case: a number that the cluster loses when all nodes stop.
class KnownMembers {
 public:
  /// An absent member is forgotten after this time.
  static constexpr Duration memory = std::chrono::hours(1);
  /// The same while the records may be incomplete.
  static constexpr Duration doubt_time_max = std::chrono::hours(24);
  static constexpr std::size_t members_max = 16'384;

  /// Another member, as gossip shows it.
  struct Sighting {
    enum class State : std::uint8_t { live, failed, left, drained };
    NodeId id;
    std::string name;
    State state = State::live;
  };

  /// @param file  from encode() before this start; lines that cannot be read are skipped
  KnownMembers(TimePoint now, std::string_view file);

  /// @param epoch  as the live members have it; 0 if they have none
  /// @param has_caught_up  the records have been compared with those of the live members
  /// @return true if encode() has changed
  bool update(TimePoint now, const std::vector<Sighting>& members, std::uint64_t epoch,
              bool has_caught_up);

  /// True once this node has all that was written before its start.
  [[nodiscard]] bool is_complete() const { return is_complete_; }
  /// True if it knew no cluster at its start, so that it cannot tell what the members have missed.
  [[nodiscard]] bool is_new() const { return is_new_; }
  /// The last one that this node has seen with complete records; 0 if there was none.
  [[nodiscard]] std::uint64_t epoch() const { return epoch_; }
  /// Why a name may have a newer version or a removal that this node does not know, or empty.
  [[nodiscard]] std::string doubt() const;
  /// The names of the members that are down, for a message; empty if there is none.
  [[nodiscard]] std::string absent() const;
  [[nodiscard]] std::string encode() const;

 private:
  struct Member {
    std::string name;
    TimePoint seen_at{};
    Sighting::State state = Sighting::State::failed;
    bool is_met = false;  ///< since this start
  };

  template <typename Matches>
  [[nodiscard]] std::vector<std::string> names_of(const Matches& matches) const;

  std::map<NodeId, Member> members_;
  std::uint64_t epoch_ = 0;
  bool is_new_ = true;
  bool is_same_epoch_ = false;
  bool is_complete_ = false;
};

}  // namespace waggle::node
