// Judges how well the objects are replicated, from the table, the members and the census.
#pragma once

#include "base/ids.hpp"
#include "table/record_table.hpp"
#include "table/repair/census.hpp"
#include "table/roster.hpp"
#include "table/table_status.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace waggle::objects {

/// A view; the arguments must outlive it.
class Replication {
 public:
  Replication(const RecordTable& table, const Roster& roster, const Census& census,
              std::size_t replicas)
      : table_(table), roster_(roster), census_(census), replicas_(replicas) {}

  /// Sets the counts from `under_replicated` to `misplaced`. Takes time in proportion to the number
  /// of holder sets and of lacking copies.
  void count(TableStatus& status) const;
  /// The names of the first lost objects. Walks the table.
  [[nodiscard]] std::vector<std::string> lost_names(std::size_t count_max) const;

 private:
  struct Verdict {
    bool is_under_replicated = false;
    bool is_lost = false;
    bool is_misplaced = false;
  };
  /// @param name_hash  as for Census::state_of
  [[nodiscard]] Verdict judge(std::span<const NodeId> holders,
                              std::optional<std::uint64_t> name_hash) const;

  const RecordTable& table_;
  const Roster& roster_;
  const Census& census_;
  std::size_t replicas_;
};

}  // namespace waggle::objects
