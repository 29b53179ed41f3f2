// Pushes new records to the other members, in batches. A lost push is left to anti-entropy.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "table/context.hpp"
#include "table/record_store.hpp"
#include "table/roster.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

namespace waggle::objects {

class Broadcaster {
 public:
  Broadcaster(Context& context, Roster& roster, RecordStore& store)
      : context_(context), roster_(roster), store_(store) {}

  /// Call it when the journal has been read.
  void resume();
  /// Takes committed records into the table, and pushes them.
  /// @param delivered  may be empty. It runs when all responsive members have the records, or after
  ///                   200 ms; in a large cluster, when they are sent.
  void publish(std::vector<Record> records, std::function<void()> delivered);
  /// Takes push and push_ack.
  void handle(const NodeId& from, Message message);
  void advance();
  [[nodiscard]] TimePoint deadline() const;

 private:
  /// A batch that members have yet to acknowledge.
  struct Flight {
    TimePoint deadline;
    std::set<NodeId> awaited;
    std::vector<std::function<void()>> waiters;
  };

  void flush();
  void land(std::map<std::uint64_t, Flight>::iterator flight);

  Context& context_;
  Roster& roster_;
  RecordStore& store_;
  std::vector<Record> pending_;
  std::vector<std::function<void()>> waiters_;
  TimePoint next_flush_{};
  Version pushed_;  ///< how far this node's own writes reached at the last flush
  std::map<std::uint64_t, Flight> flights_;  ///< by id, and so by deadline
};

}  // namespace waggle::objects
