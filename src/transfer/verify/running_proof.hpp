// The proof of a whole blob as it grows: midstates from the first chunk on, taken from verified
// links where possible and hashed otherwise, side by side where a peer told what they will be. Used
// by the swarm.
#pragma once

#include "base/bitfield.hpp"
#include "base/blob_layout.hpp"
#include "base/crypto/sha256.hpp"
#include "base/digest.hpp"
#include "base/limits.hpp"
#include "transfer/chunk.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

namespace waggle::transfer {

/// Passes the contiguous prefix of present chunks. A chunk that was verified as a link from exactly
/// the state the prefix has reached needs no hashing.
///
/// Each state depends on the one before, so one node alone hashes chunk after chunk. Who has been
/// told the states by a peer hashes many chunks at once, at a fraction of the cost (base/
/// sha256_lanes.hpp), and so rather waits a little for them. Nothing passes by a peer's word.
class RunningProof {
 public:
  enum class Verdict : std::uint8_t { open, proven, refuted };
  /// `count` chunks from `chunk` on, hashed in one go: whoever is behind catches up.
  struct Job {
    ChunkIndex chunk{};
    Midstate begin;
    std::uint32_t count = 1;
    std::vector<Midstate> told;  ///< after the first chunks, by a peer's word; fewer than `count`
  };
  /// The default of `job_bytes`.
  static constexpr std::uint64_t job_bytes_max = default_swarm_tuning.prover.job_bytes_max;

  RunningProof() = default;
  /// @param lanes  chunks that are best hashed at once; 1: there is nothing to wait for
  /// @param job_bytes  the most that one job hashes, but one chunk at least
  /// @param digest  nullopt: any is right
  RunningProof(const std::optional<Digest>& digest, const BlobLayout& layout, std::size_t lanes = 1,
               std::uint64_t job_bytes = job_bytes_max);

  /// The chunk is present and was verified as this link.
  void add_link(ChunkIndex chunk, const LinkProof& link);
  /// A peer's proof has reached these states, after chunk `first` and those that follow it. When
  /// one of them turns out false no further ones are taken.
  void tell(ChunkIndex first, std::span<const Midstate> states);
  /// Goes on as far as links reach; then, unless some are outstanding, the chunks to hash next if
  /// they are present.
  /// @param patient  not before they fill all lanes, or are the last ones
  [[nodiscard]] std::optional<Job> advance(const Bitfield& have, bool patient = false);
  /// Chunks that a patient advance() left because no peer has told their states yet.
  [[nodiscard]] std::uint32_t untold() const { return untold_; }
  /// The outstanding job's answer for its next chunk.
  void hashed(ChunkIndex chunk, std::optional<Midstate> end, std::optional<Digest> digest);

  /// The outstanding job has answers to come.
  [[nodiscard]] bool is_hashing() const { return hashing_ > 0; }
  [[nodiscard]] Verdict verdict() const { return verdict_; }
  /// @pre the verdict is `proven`
  [[nodiscard]] const Digest& digest() const { return digest_.value(); }
  [[nodiscard]] std::uint32_t prefix() const { return prefix_; }
  /// The state after the prefix, unless that is the whole blob.
  [[nodiscard]] const Midstate& reached() const { return running_; }
  /// Entries so far in list form (proof.hpp); whole once proven.
  [[nodiscard]] std::span<const Midstate> midstates() const { return midstates_; }

 private:
  void pass(std::optional<Midstate> end);
  [[nodiscard]] std::uint32_t present(const Bitfield& have, std::uint32_t most) const;

  std::optional<Digest> digest_;
  BlobLayout layout_;
  Verdict verdict_ = Verdict::open;
  std::uint32_t prefix_ = 0;  ///< chunks passed
  Midstate running_;
  std::vector<Midstate> midstates_;
  std::map<ChunkIndex, LinkProof> links_;  ///< of chunks beyond the prefix
  std::uint32_t hashing_ = 0;              ///< chunks outstanding
  std::uint32_t lanes_ = 1;
  std::uint64_t job_bytes_ = job_bytes_max;
  std::map<ChunkIndex, Midstate> told_;  ///< after these chunks, none of which has passed
  bool was_misled_ = false;
  std::uint32_t untold_ = 0;
};

}  // namespace waggle::transfer
