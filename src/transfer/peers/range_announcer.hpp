// Tells the other wanters of a blob which chunks this node's sparse readers want.
#pragma once

#include "transfer/output_queue.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/swarm/reader_set.hpp"

#include <map>

namespace waggle::transfer {

/// A swarm that has always wanted the whole blob sends nothing.
class RangeAnnouncer {
 public:
  RangeAnnouncer(const LocalNode& node, const BlobState& blob, const ReaderSet& readers,
                 CandidateSet& candidates, OutputQueue& out)
      : node_(node), blob_(blob), readers_(readers), candidates_(candidates), out_(out) {}
  /// Withdraws the statement.
  ~RangeAnnouncer();
  RangeAnnouncer(const RangeAnnouncer&) = delete;
  RangeAnnouncer& operator=(const RangeAnnouncer&) = delete;

  /// Tells those who have not heard the current ranges. Must precede an OPEN, whose receiver would
  /// otherwise push everything.
  void announce();
  /// The node has a new session or a new swarm.
  void repeat_to(const NodeId& node) {
    told_.erase(node);
    row_version_.reset();
  }

 private:
  [[nodiscard]] WantRangesMessage statement() const;

  const LocalNode& node_;
  const BlobState& blob_;
  const ReaderSet& readers_;
  CandidateSet& candidates_;
  OutputQueue& out_;
  std::map<NodeId, std::uint64_t> told_;  ///< ReaderSet::version() as each node has heard it
  std::uint64_t readers_version_ = 0;
  std::optional<std::uint64_t> row_version_;
};

}  // namespace waggle::transfer
