// Decides what, if anything, this node should do about an object that it holds.
#pragma once

#include "base/ids.hpp"
#include "table/context.hpp"
#include "table/coordinator.hpp"
#include "table/record_table.hpp"
#include "table/repair/census.hpp"
#include "table/roster.hpp"

#include <optional>
#include <vector>

namespace waggle::objects {

class RepairPlanner {
 public:
  struct Repair {
    Coordinator::Plan plan;  ///< without `records` and `done`
    bool is_urgent = true;   ///< false: the object has its copies, and they only move
  };

  RepairPlanner(const Context& context, const Roster& roster, const Census& census)
      : context_(context), roster_(roster), census_(census) {}

  /// @param has_copy  this node has all pieces  @pre the entry is held
  [[nodiscard]] std::optional<Repair> plan(const RecordTable::Entry& entry, bool has_copy) const;
  /// True if the object's holders are gone or lack it, and this node has it in its cache.
  [[nodiscard]] bool can_rescue(const RecordTable::Entry& entry) const;

 private:
  /// Restores this node's copy, and changes no record.
  [[nodiscard]] Repair restore() const;
  [[nodiscard]] Repair hand_over(const Record& record) const;
  /// Spreads the copies over the zones, and drops those that are lost or beyond `objects.replicas`.
  [[nodiscard]] std::optional<Repair> rearrange(const Record& record,
                                                const std::vector<NodeId>& live) const;

  const Context& context_;
  const Roster& roster_;
  const Census& census_;
};

}  // namespace waggle::objects
