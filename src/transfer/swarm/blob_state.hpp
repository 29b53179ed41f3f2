// What one swarm knows about its blob: name, size, verified chunks and stage of life.
#pragma once

#include "base/bitfield.hpp"
#include "base/blob_layout.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/pending_work.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <span>

namespace waggle::transfer {

/// The names under which one swarm is known. Constant for its life.
struct SwarmName {
  SwarmId id{};
  SwarmKey key;
  SwarmTag tag;
  std::uint64_t turn = 0;
  TimePoint began{};
};

/// The lowest layer of a swarm: every other part reads it. It also creates, commits and closes
/// the blob's partial file.
class BlobState {
 public:
  BlobState(const LocalNode& node, OutputQueue& out, SwarmId id, SwarmKey key, TimePoint now,
            PendingWork& work, std::map<Digest, std::uint64_t>& complete);
  /// Closes the file. The other parts are gone by then, so their fetches are canceled first.
  ~BlobState() { close_file(discards_file_); }
  BlobState(const BlobState&) = delete;
  BlobState& operator=(const BlobState&) = delete;

  [[nodiscard]] SwarmId id() const { return name_.id; }
  [[nodiscard]] const SwarmKey& key() const { return name_.key; }
  /// The key's origin without its scope.
  [[nodiscard]] const std::string& server() const { return server_; }
  [[nodiscard]] const SwarmTag& tag() const { return name_.tag; }
  /// This node's position in a pseudo-random order of nodes that is specific to the blob.
  [[nodiscard]] std::uint64_t turn() const { return name_.turn; }
  [[nodiscard]] std::uint64_t turn_of(const NodeId& node) const;
  [[nodiscard]] TimePoint began() const { return name_.began; }

  /// See SwarmMode::provisional. Even when complete, such a swarm is a peer and never a holder.
  [[nodiscard]] bool is_provisional() const { return is_provisional_; }
  /// The key's, or a provisional swarm's real one once it is proven.
  [[nodiscard]] const Digest& digest() const { return digest_; }

  /// In bytes; empty while unknown.
  [[nodiscard]] const std::optional<std::uint64_t>& size() const { return size_; }
  /// True if the origin stated the size. Otherwise it is a hint.
  [[nodiscard]] bool is_size_confirmed() const { return is_size_confirmed_; }
  /// The layout of an empty blob while the size is unknown.
  [[nodiscard]] const BlobLayout& layout() const { return layout_; }
  /// True if the size is known and the blob has a chunk with this index.
  [[nodiscard]] bool contains(ChunkIndex chunk) const {
    return size_ && to_value(chunk) < layout_.chunk_count();
  }
  /// The verified and stored chunks; of length 0 while the size is unknown.
  [[nodiscard]] const Bitfield& have() const { return have_; }
  [[nodiscard]] bool has(ChunkIndex chunk) const {
    return to_value(chunk) < have_.size() && have_.test(to_value(chunk));
  }
  /// True if all chunks are here. The proof may still be missing.
  [[nodiscard]] bool is_received() const { return size_ && have_.all(); }
  [[nodiscard]] const Bitfield& extents_done() const { return extents_done_; }
  [[nodiscard]] std::uint64_t have_bytes() const;
  /// The chunks as they are advertised to peers.
  [[nodiscard]] HaveMap have_map() const;
  /// The `swarm` field of a SendBlock that reads from the store: empty once the blob is committed.
  [[nodiscard]] std::optional<SwarmId> partial_file() const {
    return is_committed_ && !is_provisional_ ? std::nullopt : std::optional(name_.id);
  }

  [[nodiscard]] bool is_file_open() const { return file_.is_open; }
  [[nodiscard]] bool is_proven() const { return is_proven_; }
  [[nodiscard]] bool is_committed() const { return is_committed_; }
  [[nodiscard]] bool is_cached() const { return is_committed_ && complete_.contains(key().digest); }
  /// True once the swarm has failed or closed.
  [[nodiscard]] bool is_ended() const { return ended_at_.has_value(); }
  /// The time for the destructors of the swarm's parts. Only a node's exit destroys a running
  /// swarm.
  [[nodiscard]] TimePoint ended_at() const { return ended_at_.value_or(began()); }
  /// True after a digest mismatch: only midstate links and this node's own origin bytes count, and
  /// one node fetches the whole blob.
  [[nodiscard]] bool is_recovering() const { return trust_ != Trust::attestations; }
  /// True after a second mismatch: not even links count.
  [[nodiscard]] bool trusts_only_own_fetches() const { return trust_ == Trust::own_fetches_only; }
  /// True if some chunk since the last clear_chunks() did not come straight from the origin.
  [[nodiscard]] bool has_foreign_chunks() const { return has_foreign_chunks_; }
  /// True if the digest itself proves the only chunk.
  [[nodiscard]] bool is_own_link() const { return layout_.chunk_count() == 1 && !is_provisional_; }
  /// True for less than one block, which is not worth an offer, a signature or a journal.
  [[nodiscard]] bool is_small() const { return size_ && *size_ < block_bytes; }
  /// True if the blob's bytes travel in pieces (docs/internals/scheduler.md). Otherwise whole
  /// chunks are requested. False while the size is unknown.
  [[nodiscard]] bool may_offer() const {
    return passes_cells_ && !is_transient_ && !is_recovering() && size_ && !is_small();
  }

  /// After a new size the caller must call clear_chunks().
  void set_size(std::uint64_t size, bool is_confirmed);
  void clear_chunks();
  /// Returns false if the chunk was already here.
  bool add_chunk(ChunkIndex chunk, ChunkSource source);
  /// Marks the extent as done if all its chunks are here. Returns true the first time.
  bool complete_extent(ExtentIndex extent);

  /// This node is going to fetch a provisional blob, or ranges of it. Ranges need a journal,
  /// because they may never add up to a blob.
  void plan_first_copy(bool is_partial) { plan_ = is_partial ? Plan::ranges : Plan::first_copy; }
  [[nodiscard]] bool has_journal() const {
    return !is_small() && (!is_provisional_ || plan_ == Plan::ranges);
  }
  /// Asks the driver for the partial file, and discards an earlier one.
  void create_file();
  /// Counts the driver's answer to create_file(). Returns false if it concerns a discarded file.
  bool file_answered(bool is_open);

  void lower_trust() { trust_ = is_recovering() ? Trust::own_fetches_only : Trust::links_only; }
  void mark_proven(const Digest& digest);
  /// Reports the proof, and asks the driver to commit the file unless the swarm is transient.
  void commit(std::span<const Midstate> midstates);
  /// The driver has committed the file, so the node serves the blob from its cache.
  void mark_committed();
  void report_failure(SwarmError error) { out_.emit(SwarmFailed{name_.id, error}); }
  /// @param discard  delete the partial file; otherwise it is kept for a resume
  void end(TimePoint now, bool discard);
  void check_invariants() const;

 private:
  /// Which evidence for a chunk is accepted. Each digest mismatch lowers it by one step.
  enum class Trust : std::uint8_t { attestations, links_only, own_fetches_only };
  enum class Plan : std::uint8_t { none, first_copy, ranges };

  struct File {
    std::uint32_t opens_pending = 0;  ///< unanswered CreateBlob commands
    bool is_created = false;
    bool is_open = false;
  };

  void close_file(bool discard);

  OutputQueue& out_;
  PendingWork& work_;
  std::map<Digest, std::uint64_t>& complete_;

  const SwarmName name_;
  const std::string server_;
  const bool is_provisional_;
  const bool is_transient_;
  const bool passes_cells_;  ///< otherwise scattered cells would wait long for their chunks
  Digest digest_;
  std::optional<std::uint64_t> size_;
  bool is_size_confirmed_ = false;
  BlobLayout layout_;
  Bitfield have_;
  Bitfield extents_done_;
  File file_;
  Plan plan_ = Plan::none;
  Trust trust_ = Trust::attestations;
  bool has_foreign_chunks_ = false;
  bool is_proven_ = false;
  bool is_committed_ = false;
  bool discards_file_ = false;
  std::optional<TimePoint> ended_at_;
};

}  // namespace waggle::transfer
