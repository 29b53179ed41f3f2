// Decides when a blob's holders are so much slower than its origin that the swarm fetches from the
// origin beside them. Reasons: docs/internals/origin-fetch.md.
#pragma once

#include "transfer/origin/origin_requests.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/permits/peer_paces.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <array>
#include <optional>

namespace waggle::transfer {

class SlowHolders {
 public:
  SlowHolders(const BlobState& blob, const ReaderSet& readers, const CandidateSet& candidates,
              const UpstreamStatus& upstream, ChunkSources& sources, const OriginRequests& requests,
              PeerPaces& paces, const SwarmTuning::SlowHolders& tuning);

  /// Asks the holders about their pace; due when the first reader comes.
  void ask(TimePoint now);
  /// Measures the holders while readers wait, and judges them.
  void tick(TimePoint now);
  /// Sets ChunkSources::are_holders_slow(). @return true if that has changed
  bool judge(TimePoint now);

 private:
  /// True if the holders' links together are clearly slower than this node's.
  [[nodiscard]] bool are_links_slow(std::uint64_t bytes) const;
  /// True if there are both holders and an origin to turn to.
  [[nodiscard]] bool has_choice() const;
  void measure(TimePoint now);
  /// The sum of the holders' upload limits, or what they were seen to deliver [bytes/s].
  [[nodiscard]] std::optional<double> holder_rate(TimePoint now) const;

  const BlobState& blob_;
  const ReaderSet& readers_;
  const CandidateSet& candidates_;
  const UpstreamStatus& upstream_;
  ChunkSources& sources_;
  const OriginRequests& requests_;
  PeerPaces& paces_;
  const SwarmTuning::SlowHolders& tuning_;
  /// Only then are they measured: in a cold pull a slow node is slow because of its own link.
  std::optional<bool> began_with_holders_;
  TimePoint ticked_{};
  Duration waited_{};                          ///< in the running sample
  std::optional<std::uint64_t> bytes_before_;  ///< PeerPaces::received_bytes() at its start
  std::array<double, 2> rates_{};              ///< of the last two samples; 0: there is none
};

}  // namespace waggle::transfer
