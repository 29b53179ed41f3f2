// The writer's side of the leases: pushes this node's writes to the members that may be serving
// cached answers, and tells when none of them can serve an older one. Sans-IO.
#pragma once

#include "node/objects/writes/write_message.hpp"

#include <boost/container/flat_map.hpp>

#include <cstdint>
#include <deque>
#include <map>

namespace waggle::node {

class WriteBarrier {
 public:
  static constexpr Duration retry_interval = std::chrono::milliseconds(50);
  /// Pushes leave in bursts of at most so many, so that the answers do not overflow the socket.
  static constexpr std::size_t burst_max = 128;

  /// @param log, outbox  must outlive the object
  WriteBarrier(const WriteLog& log, WriterId self, std::size_t page_ids_max, WriteOutbox& outbox)
      : log_(log), self_(self), page_ids_max_(page_ids_max), outbox_(outbox) {}

  /// Writes that begin before `until` wait for the member, but not beyond that time.
  void promise(const NodeId& member, TimePoint until);
  /// As promise(). A member whose promise had ended has missed pushes, and is sent them now.
  void resume(TimePoint now, const NodeId& member, TimePoint until);
  /// The member has left, and serves nothing.
  void release(const NodeId& member);
  /// Begins to wait for this node's first `count` entries. Cost O(members).
  void begin(TimePoint now, std::uint64_t count);
  /// Drops the waits, which need another begin(): this node stood still and could not push.
  void cancel();
  void handle_ack(TimePoint now, const NodeId& from, std::uint64_t count);
  void handle_timeout(TimePoint now);

  /// So many of this node's entries may be acknowledged to their clients.
  [[nodiscard]] std::uint64_t passed_count() const { return passed_count_; }

 private:
  struct Wait {
    std::uint64_t count = 0;
    TimePoint until{};
  };
  /// A member that lacks entries. It has one push under way, so a busy writer's entries gather.
  struct Laggard {
    std::uint64_t count = 0;
    TimePoint until{};
    TimePoint push_at{};
  };

  void push(TimePoint now, const NodeId& member, Laggard& laggard);
  void push_due(TimePoint now);
  void pass(TimePoint now);

  const WriteLog& log_;
  WriterId self_;
  std::size_t page_ids_max_;
  WriteOutbox& outbox_;
  boost::container::flat_map<NodeId, TimePoint> promises_;
  TimePoint sweep_at_{};  ///< of the promises that have ended
  std::map<NodeId, Laggard> laggards_;
  std::deque<NodeId> due_;  ///< beyond the last burst; each acknowledgement lets one go
  std::deque<Wait> waits_;
  std::uint64_t begun_count_ = 0;
  std::uint64_t passed_count_ = 0;
};

}  // namespace waggle::node
