// The chunks of one swarm that are put together from the pieces of several peers, each in one
// buffer.
#pragma once

#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"

#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::transfer {

/// Each chunk has a download from piece_source, except while the verdict on its bytes is handled.
class ArrivingChunks {
 public:
  /// What becomes of a chunk that has failed verification.
  enum class Retry : std::uint8_t {
    verified_pieces,  ///< it is taken from peers that have verified it
    whole,            ///< it is requested from one peer, or else fetched
  };

  ArrivingChunks(const LocalNode& node, const BlobState& blob, ChunkAssembler& assembler)
      : blob_(blob), assembler_(assembler), tuning_(node.tuning().pieces) {}

  [[nodiscard]] bool contains(ChunkIndex chunk) const { return touched_.contains(chunk); }
  [[nodiscard]] std::vector<ChunkIndex> chunks() const;
  /// The chunk's download, or nullptr.
  [[nodiscard]] const Download* download(ChunkIndex chunk) const {
    return std::as_const(assembler_).find(piece_source, chunk);
  }
  Download* download(ChunkIndex chunk) { return assembler_.find(piece_source, chunk); }
  /// The attestation of a chunk that is on its way, or nullptr.
  [[nodiscard]] const Crec* pending_crec(ChunkIndex chunk) const;
  /// True if the chunk is arriving and its last byte is younger than `gap`.
  [[nodiscard]] bool is_flowing(TimePoint now, ChunkIndex chunk, Duration gap) const;
  /// True if no byte has come for so long that the chunk may be abandoned.
  [[nodiscard]] bool is_silent(TimePoint now, ChunkIndex chunk) const {
    return !is_flowing(now, chunk, tuning_.abandoned_after);
  }
  [[nodiscard]] bool has_piece_within(TimePoint now, Duration span) const {
    return last_piece_ && now - *last_piece_ < span;
  }
  [[nodiscard]] const std::map<ChunkIndex, Retry>& failures() const { return failures_; }
  [[nodiscard]] bool is_pull_only(ChunkIndex chunk) const;
  /// True if half of the memory for such chunks is free, which is kept for those that readers
  /// await.
  [[nodiscard]] bool has_ample_room() const {
    return assembler_.node_buffered_bytes() < tuning_.buffer_bytes_max / 2;
  }

  /// Returns false if the chunk is pull-only or there is no room. @pre !contains(chunk)
  bool begin(TimePoint now, ChunkIndex chunk);
  /// The cells [first, end) of the chunk are here. @pre contains(chunk)
  void add(TimePoint now, ChunkIndex chunk, std::uint32_t first, std::uint32_t end);
  /// Forgets a chunk that is stored. The caller drops its download.
  void end(ChunkIndex chunk) { touched_.erase(chunk); }
  /// Ends the chunk, also if its download has been taken for verification. It is missing again.
  void discard(ChunkIndex chunk);
  void failed(ChunkIndex chunk, Retry retry) { failures_[chunk] = retry; }
  /// The caller drops the downloads.
  void reset();
  void check_invariants() const;

 private:
  const BlobState& blob_;
  ChunkAssembler& assembler_;
  const SwarmTuning::Pieces& tuning_;

  std::map<ChunkIndex, TimePoint> touched_;  ///< when each began, or its last piece came
  std::map<ChunkIndex, Retry> failures_;
  std::optional<TimePoint> last_piece_;
};

}  // namespace waggle::transfer
