// Short leases on names, which put operations of several steps into an order. One member, the
// name's arbiter, grants them. They exclude each other only while the nodes agree about the
// members: rather than block a write, a node passes over an arbiter that is silent.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "table/context.hpp"
#include "table/roster.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>

namespace waggle::objects {

enum class LockId : std::uint64_t {};

class NameLocks {
 public:
  NameLocks(Context& context, Roster& roster) : context_(context), roster_(roster) {}

  /// `granted` runs once, unless release() comes first.
  [[nodiscard]] LockId acquire(std::string_view name, std::function<void()> granted);
  void release(LockId id);
  /// Takes lock, lock_answer and unlock.
  void handle(const NodeId& from, const Message& message);
  void advance();
  [[nodiscard]] TimePoint deadline() const { return claims_.empty() ? never : next_check_; }

 private:
  /// A lock that this node wants or has.
  struct Claim {
    std::uint64_t name_hash = 0;
    NodeId arbiter;
    std::function<void()> granted;  ///< empty once it has run
    std::uint32_t unanswered = 0;
    TimePoint ask_at{};
  };
  /// A lock that this node has granted.
  struct Lease {
    NodeId node;
    std::uint64_t id = 0;
    TimePoint expires{};
  };

  void ask(LockId id, Claim& claim);
  void decide(const NodeId& from, const Message& message);

  Context& context_;
  Roster& roster_;
  std::map<LockId, Claim> claims_;
  std::map<std::uint64_t, Lease> leases_;  ///< by name hash
  TimePoint next_check_{};
};

}  // namespace waggle::objects
