// Finds out whether a fetcher's link holds the other nodes back, and remembers it for later blobs.
// Reasons: docs/design/origin-fetch.md.
#pragma once

#include "transfer/output_queue.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <map>
#include <optional>

namespace waggle::transfer {

/// Behind a slow fetcher all nodes receive equally slowly, as they do behind a scarce origin. A
/// *trial* tells the two apart by requesting some blocks again: first from another wanter, which
/// shows whether this node's link has room, and then from the fetcher.
class FetcherJudge {
 public:
  struct Trial {
    NodeId fetcher;
    SessionId fetcher_session{}, wanter_session{};
    SwarmTag tag;
    ChunkIndex chunk{};  ///< which all three nodes have; of at least two blocks
  };

  FetcherJudge(OutputQueue& out, const SwarmTuning::Judge& tuning) : out_(out), tuning_(tuning) {}

  /// Due at the ticks of swarms that receive stripes.
  /// @param total  all bytes that this node has received, from peers and origins
  void tick(TimePoint now, std::uint64_t total);
  [[nodiscard]] bool wants_trial(TimePoint now, const NodeId& fetcher) const;
  /// Judges take turns, or they would share the fetcher's spare capacity and find too little.
  /// @param rank  this node's place among them
  [[nodiscard]] bool take_turn(TimePoint now, std::size_t rank);
  void begin(TimePoint now, std::uint64_t total, const Trial& trial);
  /// Returns true if the frame belongs to a trial. `total` includes it.
  bool take_frame(TimePoint now, std::uint64_t total, SessionId session, const BlockFrame& frame);
  /// See Exchange::awaited_frames.
  [[nodiscard]] std::size_t awaited_frames(SessionId session) const {
    return probe_ && probe_->session == session ? probe_->requested - probe_->received : 0;
  }
  void member_gone(const NodeId& node) { verdicts_.erase(node); }

  /// The node that was last found slow, of those that are `is_relevant`.
  [[nodiscard]] std::optional<NodeId> latest_slow(TimePoint now, const auto& is_relevant) const {
    std::optional<NodeId> found;
    TimePoint latest = now;
    for (const auto& [node, verdict] : verdicts_) {
      if (!verdict.is_slow || verdict.until <= latest || !is_relevant(node)) continue;
      found = node;
      latest = verdict.until;
    }
    return found;
  }

 private:
  struct Verdict {
    bool is_slow = false;
    TimePoint until{};
  };
  /// The requests of a trial to one of its two nodes.
  struct Probe {
    Trial trial;
    SessionId session{};
    std::uint64_t blocks = 0, requested = 0, received = 0;
  };

  void start_probe(const Trial& trial, SessionId session);
  void request_blocks();
  void end_probe(TimePoint now, double rate);
  /// Returns the rate since the previous call [bytes/s].
  double end_sample(TimePoint now, std::uint64_t total);

  OutputQueue& out_;
  const SwarmTuning::Judge& tuning_;
  std::map<NodeId, Verdict> verdicts_;
  std::optional<Probe> probe_;
  std::optional<TimePoint> turn_at_;
  TimePoint sample_began_{}, ticked_{}, next_trial_at_{};
  std::uint64_t total_before_ = 0;
  double usual_rate_ = 0;  ///< of the last sample outside a trial; 0 if unknown
  double full_rate_ = 0;   ///< at which this node's link had no room
  TimePoint full_until_{};
};

}  // namespace waggle::transfer
