// The chunks of one swarm that are put together from the blocks of several peers, each in one
// buffer. It does not know how the blocks are scheduled.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/verify/proof.hpp"

#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::transfer {

/// Each chunk has a download from relay_source, except while the verdict on its bytes is handled.
class ArrivingChunks {
 public:
  ArrivingChunks(const LocalNode& node, const BlobState& blob, ChunkAssembler& assembler)
      : blob_(blob), assembler_(assembler), tuning_(node.tuning().relay) {}

  [[nodiscard]] bool contains(ChunkIndex chunk) const { return chunks_.contains(chunk); }
  [[nodiscard]] std::vector<ChunkIndex> chunks() const;
  /// The chunk's download, or nullptr.
  [[nodiscard]] const Download* download(ChunkIndex chunk) const {
    return std::as_const(assembler_).find(relay_source, chunk);
  }
  Download* download(ChunkIndex chunk) { return assembler_.find(relay_source, chunk); }
  /// The attestation of a chunk that is on its way, or nullptr.
  [[nodiscard]] const Crec* pending_crec(ChunkIndex chunk) const;
  /// The hashes of its blocks; empty until an attestation or a verdict has named them.
  /// @pre contains(chunk)
  [[nodiscard]] const std::vector<ChunkHash>& block_hashes(ChunkIndex chunk) const {
    return chunks_.at(chunk).block_hashes;
  }
  /// When its last byte came. @pre contains(chunk)
  [[nodiscard]] TimePoint touched(ChunkIndex chunk) const { return chunks_.at(chunk).touched; }
  /// True if the chunk is arriving and its last byte is younger than `gap`.
  [[nodiscard]] bool is_flowing(TimePoint now, ChunkIndex chunk, Duration gap) const;
  /// True if no byte has come for so long that the chunk may be abandoned. @pre contains(chunk)
  [[nodiscard]] bool is_silent(TimePoint now, ChunkIndex chunk) const {
    return now - touched(chunk) >= tuning_.abandoned_after;
  }
  /// How often each chunk has failed verification.
  [[nodiscard]] const std::map<ChunkIndex, unsigned>& failures() const { return failures_; }
  /// True if the chunk failed too often: it is only accepted whole and by request.
  [[nodiscard]] bool is_pull_only(ChunkIndex chunk) const;
  /// True if the node's memory has room for one more buffer.
  [[nodiscard]] bool has_room(ChunkIndex chunk) const;
  /// True if half of that memory is free, which is kept for chunks that readers await.
  [[nodiscard]] bool has_ample_room() const {
    return assembler_.node_buffered_bytes() < tuning_.buffer_bytes_max / 2;
  }
  /// False if the chunk comes by offers, and must not be requested whole.
  [[nodiscard]] bool may_request(ChunkIndex chunk) const {
    return !blob_.may_offer() || is_pull_only(chunk);
  }

  /// Returns false if the chunk is pull-only or there is no room. @pre !contains(chunk)
  /// @param unit  the bytes that one entry of Download::received stands for
  bool begin(TimePoint now, ChunkIndex chunk, std::uint32_t unit);
  /// Starts its download again after wrong bytes. @pre it has none
  Download& restart(TimePoint now, ChunkIndex chunk, std::uint32_t unit);
  /// Does nothing unless the chunk is arriving.
  void touch(TimePoint now, ChunkIndex chunk);
  /// One unit is here. Returns true if it was the last.
  bool add(ChunkIndex chunk, std::uint32_t offset, std::uint32_t length);
  /// Keeps the attestation, also before the chunk begins. Returns true if its download has taken
  /// it.
  bool attest(ChunkIndex chunk, const Crec& crec, const std::vector<ChunkHash>& block_hashes);
  void set_block_hashes(ChunkIndex chunk, std::span<const ChunkHash> hashes);
  /// Forgets the chunk and its early attestation. Its download stays until drop_download().
  void end(ChunkIndex chunk);
  void drop_download(ChunkIndex chunk) { assembler_.drop(relay_source, chunk); }
  /// Ends the chunk, also if its download has been taken for verification. It is missing again.
  void discard(ChunkIndex chunk);
  /// @param are_blocks_known  false if the wrong blocks cannot be identified: the chunk becomes
  /// pull-only at once
  void count_failure(ChunkIndex chunk, bool are_blocks_known);
  /// The caller drops the downloads.
  void reset();
  void check_invariants() const;

 private:
  struct Chunk {
    TimePoint touched{};
    std::vector<ChunkHash> block_hashes{};
  };
  struct EarlyCrec {
    Crec crec;
    std::vector<ChunkHash> block_hashes;
  };

  const BlobState& blob_;
  ChunkAssembler& assembler_;
  const SwarmTuning::Relay& tuning_;

  std::map<ChunkIndex, Chunk> chunks_;
  std::map<ChunkIndex, EarlyCrec> early_crecs_;
  std::map<ChunkIndex, unsigned> failures_;
};

}  // namespace waggle::transfer
