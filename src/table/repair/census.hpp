// Finds out which of the copies that the records name exist. Each holder reports the objects of
// which it has no good copy; one that does not answer confirms nothing.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "table/context.hpp"
#include "table/record_store.hpp"
#include "table/roster.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace waggle::objects {

enum class CopyState : std::uint8_t { good, unconfirmed, absent };

/// Asks all holders on request. A periodic round asks those that have no report or have announced a
/// change, and a few others in turn, so its cost does not grow with the cluster.
class Census {
 public:
  Census(Context& context, const Roster& roster, const RecordStore& store)
      : context_(context), roster_(roster), store_(store), turn_(context.self().prefix()) {}

  void members_changed(const Roster::Change& change);
  /// Begins a round in which the holders look at their files first. `done` runs when it ends, after
  /// at most about 2 s of silence.
  void refresh(std::function<void()> done);
  /// Takes census and report. @param is_synced  this node's table is
  void handle(const NodeId& from, const Message& message, bool is_synced);
  void files_checked(bool is_synced);
  /// @param is_synced  this node's table is
  void advance(bool is_synced);
  [[nodiscard]] TimePoint deadline() const;

  /// A member of message version 1 cannot report, so its copies count while it is live.
  /// @param name_hash  nullopt: any object that is not in lacking_names()
  [[nodiscard]] CopyState state_of(const NodeId& node,
                                   std::optional<std::uint64_t> name_hash) const;
  /// The hashes of the names of which some holder lacks its copy, ascending.
  [[nodiscard]] std::vector<std::uint64_t> lacking_names() const;
  /// The member's `objects.replicas`, if it has reported.
  [[nodiscard]] std::optional<std::size_t> replicas_of(const NodeId& node) const;

 private:
  struct Report {
    std::size_t replicas = 0;
    std::uint64_t lacking_hash = 0;
    std::vector<std::uint64_t> lacking;  ///< ascending
  };
  /// A member that has yet to answer in this round.
  struct Question {
    std::uint64_t named_count = 0;  ///< records that name it
    std::uint32_t unanswered = 0;
    TimePoint retry_at{};
    std::vector<std::uint64_t> received;  ///< the first parts of its report
  };
  struct Request {
    std::uint64_t id = 0;
    std::uint64_t known_hash = 0;
  };

  void begin_round();
  void keep_due_questions();
  void announce_change(bool is_synced);
  void ask(const NodeId& node, Question& question);
  void answer(const NodeId& to, const Request& request, bool is_synced);
  void take_report(const NodeId& from, const Message& message);

  Context& context_;
  const Roster& roster_;
  const RecordStore& store_;
  std::map<NodeId, Report> reports_;
  std::set<NodeId> changed_;  ///< since their last report
  /// Differs between nodes, which would else all ask the same holders in a round.
  std::uint64_t turn_;
  std::optional<std::uint64_t> announced_hash_;  ///< of the copies that this node lacks
  TimePoint announce_at_{};
  std::uint64_t round_id_ = 0;
  std::map<NodeId, Question> questions_;
  TimePoint next_check_{};
  TimePoint next_round_{};
  std::vector<std::function<void()>> waiting_;  ///< for this round
  std::vector<std::function<void()>> queued_;   ///< for the next
  /// Requests that wait for the host's check of its files, and those that came after it began.
  std::map<NodeId, Request> checking_;
  std::map<NodeId, Request> unchecked_;
};

}  // namespace waggle::objects
