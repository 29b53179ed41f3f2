// FailureDetector: decides when every route to a blob's bytes is closed, so that the swarm fails
// and its readers get an error.
#include "transfer/swarm/failure_detector.hpp"

#include "base/retries.hpp"

#include <algorithm>
#include <string>

namespace waggle::transfer {

FailureDetector::FailureDetector(const BlobState& blob, const ReaderSet& readers,
                                 const CandidateSet& candidates, const PeerSet& peers,
                                 const PeerCells& cells, const FetchTable& fetches,
                                 const HeldClaims& claims, const UpstreamStatus& upstream,
                                 const ChunkAssembler& assembler, const TransferProgress& progress,
                                 OriginLedger& origins, const SwarmTuning::GiveUp& tuning)
    : blob_(blob),
      readers_(readers),
      candidates_(candidates),
      peers_(peers),
      cells_(cells),
      fetches_(fetches),
      claims_(claims),
      upstream_(upstream),
      assembler_(assembler),
      progress_(progress),
      origins_(origins),
      tuning_(tuning) {}

std::optional<SwarmError> FailureDetector::check_progress(TimePoint now) {
  const std::string& origin = blob_.server();
  const Duration silence = now - progress_.last();
  if (upstream_.failures() >= tuning_.origin_down_failures && silence >= tuning_.after / 2)
    origins_.mark_down(now, origin);
  // Only the hash is missing, which can take longer than any timeout and needs no source.
  if (blob_.is_received() && !blob_.is_provisional()) return std::nullopt;
  const bool is_paused_long = upstream_.paused_until() - now >= tuning_.after;
  const bool is_down = upstream_.failures() > 0 && origins_.was_down(now, origin, progress_.last());
  const bool is_origin_closed = upstream_.is_denied() || is_paused_long || is_down;
  // A grant also comes when the other node's response begins, just before its first chunk.
  if (is_claimed_elsewhere()) hopeful_until_ = now + tuning_.without_source_after;
  if (silence < (is_origin_closed && now >= hopeful_until_ && !has_other_source()
                     ? tuning_.without_source_after
                     : tuning_.after))
    return std::nullopt;
  if (upstream_.is_unauthorized()) return SwarmError::unauthorized;
  if (upstream_.is_not_found()) return SwarmError::not_found;
  if (upstream_.is_alive() && silence < Retries::passing_max && readers_.has_patient())
    return std::nullopt;
  if (is_paused_long || is_down || upstream_.failures() >= tuning_.failures_max)
    return SwarmError::unreachable;
  return std::nullopt;
}

bool FailureDetector::is_locked_out() const {
  if (!upstream_.is_unauthorized() || blob_.is_proven()) return false;
  if (!candidates_.all().empty() || !peers_.all().empty()) return false;
  return std::ranges::any_of(readers_.all(), [this](const auto& entry) {
    if (!blob_.is_file_open()) return !fetches_.is_fetching();
    const auto chunk = readers_.next_chunk(entry.second);
    return chunk && !blob_.has(*chunk) && !fetches_.covers(to_value(*chunk));
  });
}

bool FailureDetector::is_claimed_elsewhere() const {
  const bool may_be_own_fault = !upstream_.is_denied() || upstream_.has_given_up();
  return may_be_own_fault && claims_.awaits_grant() && !candidates_.all().empty();
}

bool FailureDetector::has_other_source() const {
  const bool has_holder = std::ranges::any_of(candidates_.holders(), [this](const NodeId& node) {
    return !candidates_.find(node)->dead_end;
  });
  if (has_holder || fetches_.is_fetching()) return true;
  const auto may_come = [this](const auto& entry) {
    const auto chunk = readers_.next_chunk(entry.second);
    return chunk && cells_.may_come(*chunk);
  };
  if (is_claimed_elsewhere() || std::ranges::any_of(readers_.all(), may_come)) return true;
  if (!readers_.are_sparse() || !blob_.is_file_open()) return do_peers_offer();
  // Other readers of ranges have chunks too, but seldom the same ones.
  return !assembler_.downloads().empty() ||
         std::ranges::any_of(readers_.all(), [this](const auto& entry) {
           const auto chunk = readers_.next_chunk(entry.second);
           return !chunk || blob_.has(*chunk) || peers_.availability().count(*chunk) > 0;
         });
}

}  // namespace waggle::transfer
