// TransferProgress: when one swarm last made progress, and how fast its bytes arrive.
#include "transfer/swarm/transfer_progress.hpp"

namespace waggle::transfer {

TransferProgress::TransferProgress(const LocalNode& node, const BlobState& blob, ReaderSet& readers,
                                   const FetchTable& fetches, const ChunkAssembler& assembler,
                                   TimePoint now)
    : node_(node),
      blob_(blob),
      readers_(readers),
      fetches_(fetches),
      assembler_(assembler),
      any_{now, now},
      peer_{now, now},
      arrival_(node.tuning().rates) {}

void TransferProgress::restart(TimePoint now) {
  any_ = peer_ = {now, now};
  recovery_since_ = now;
}

void TransferProgress::block_arrived(TimePoint now, ChunkIndex chunk) {
  peer_bytes_arrived(now);
  readers_.note_progress(now, chunk, false);
}

void TransferProgress::chunk_stored(TimePoint now, ChunkIndex chunk, ChunkSource source) {
  any_ = {now, now};
  readers_.note_progress(now, chunk, true);
  if (source != ChunkSource::peer) return;
  peer_ = {now, now};
  readers_.end_bypass(chunk);
}

void TransferProgress::roll_back() {
  any_.latest = any_.verified;
  peer_.latest = peer_.verified;
  readers_.roll_back();
}

Duration TransferProgress::beat() const {
  const SwarmTuning::Beat& tuning = node_.tuning().beat;
  const Duration time = time_for(tuning.bytes);
  return time == Duration() ? tuning.max : std::clamp(time, tuning.min, tuning.max);
}

Duration TransferProgress::request_timeout(const RateMeter& rate, std::uint64_t bytes) const {
  const Duration expected =
      std::max(rate.expected(bytes), time_for(assembler_.downloads().bytes()));
  return std::max(node_.config().request_timeout_min,
                  node_.tuning().downloads.timeout_factor * expected);
}

}  // namespace waggle::transfer
