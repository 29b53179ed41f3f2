// Makes this node dispensable: has the Repairer move all its replicas, and then has other nodes
// sync the records that have no holders, which are small objects and tombstones.
#pragma once

#include "base/time.hpp"
#include "table/context.hpp"
#include "table/coordinator.hpp"
#include "table/holder.hpp"
#include "table/record_table.hpp"
#include "table/repair/repairer.hpp"
#include "table/roster.hpp"
#include "table/table_status.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace waggle::objects {

class Handover {
 public:
  Handover(Context& context, const Roster& roster, const RecordTable& table, const Holder& holder,
           Coordinator& coordinator, Repairer& repairer)
      : context_(context),
        roster_(roster),
        table_(table),
        holder_(holder),
        coordinator_(coordinator),
        repairer_(repairer) {}

  /// Does nothing while a hand-over is running. After a failure the node stores replicas again.
  void begin();
  /// Ends a hand-over, also one that is done. The node stores replicas again; none move back.
  void cancel();
  /// @param is_synced  the table is
  void advance(bool is_synced);
  [[nodiscard]] TimePoint deadline() const;
  [[nodiscard]] HandoverStatus status() const;

 private:
  /// What keeps the hand-over from ever ending, if anything does.
  [[nodiscard]] std::optional<std::string> find_obstacle(bool is_synced);
  [[nodiscard]] std::size_t other_count() const;
  void send_next_records();
  void fail(std::string problem);

  Context& context_;
  const Roster& roster_;
  const RecordTable& table_;
  const Holder& holder_;
  Coordinator& coordinator_;
  Repairer& repairer_;
  HandoverStatus status_;
  TimePoint next_step_{};
  TimePoint unhindered_at_{};  ///< when the node last had a synced table and enough members
  std::optional<std::string> next_name_;  ///< of the records to send; nullopt: all are sent
  bool is_sending_ = false;
  bool is_send_outdated_ = false;  ///< it belongs to a hand-over that was cancelled
  std::uint32_t send_failures_ = 0;
};

}  // namespace waggle::objects
