// The local readers of one blob: their positions, how long they have waited, and the playback
// windows that follow from them.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/read_runs.hpp"
#include "base/time.hpp"
#include "transfer/permits/lease_wire.hpp"
#include "transfer/pull/chunk_picker.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

namespace waggle::transfer {

struct SwarmReader {
  std::uint64_t offset = 0;
  TimePoint waiting_since{};        ///< the last progress on its next chunk
  TimePoint verified_since{};       ///< the same, without blocks that are not verified yet
  std::uint32_t bypass_chunks = 0;  ///< length of its last bypass; 0 once a peer has served it
  bool lazy = false;
  Duration patience{};    ///< before a bypass; for a lazy reader only if no peer has the chunk
  std::uint64_t end = 0;  ///< of a sparse reader's range
  bool is_prefetch = false;
  bool is_patient = false;      ///< see Exchange::set_patient
  bool is_ahead = false;        ///< see Exchange::set_ahead
  std::uint64_t ahead_end = 0;  ///< what a sparse reader is likely to ask for next ends here
};

/// Uniform in [0, bound).
[[nodiscard]] inline Duration random_delay(Prng& prng, Duration bound) {
  return Duration(
      static_cast<Duration::rep>(prng.below(static_cast<std::uint64_t>(bound.count()))));
}

/// Stands for the rest of the blob while it is prefetched. It waits for no chunk.
inline constexpr ReaderId prefetch_reader{UINT64_MAX};

class ReaderSet {
 public:
  ReaderSet(const LocalNode& node, const BlobState& blob, Prng& prng);

  /// @param rivals  for a lazy reader, the nodes that may fetch the same chunk at the same moment
  /// @param end  see Exchange::add_reader
  void add(TimePoint now, ReaderId id, std::uint64_t offset, bool lazy, std::size_t rivals,
           std::uint64_t end = 0);
  void move(TimePoint now, ReaderId id, std::uint64_t offset);
  /// Returns the removed reader, if there was one.
  std::optional<SwarmReader> remove(ReaderId id);
  void size_changed();
  /// From now on, only the present readers' ranges are wanted.
  void drop_past_ranges();
  /// See PartialWanters::do_all_read_in_order.
  void set_crowd_in_order(bool is_in_order);
  /// Nothing has arrived for a while. A range that waits for the proof then turns to claims.
  void stalled() {
    if (needs_proof_) want_all();
  }
  /// The origin has a request quota, so a client that reads on gets the rest in one request.
  void requests_are_scarce() {
    if (has_continued_ && read_ahead_ != ReadAhead::eager) want_all();
  }
  void set_read_ahead(ReadAhead mode) { read_ahead_ = mode; }
  /// See Exchange::mark_container.
  void mark_container() { have_container_ = true; }
  /// See Exchange::mark_continued.
  void mark_continued() { follows_segment_ = true; }
  void set_ahead(TimePoint now, ReaderId id, bool is_ahead);

  /// Bytes of the chunk have arrived, so readers that wait for it need no bypass yet.
  void note_progress(TimePoint now, ChunkIndex chunk, bool is_verified);
  /// Forgets the progress that unverified blocks made.
  void roll_back();
  void restart_wait(TimePoint now, ReaderId id) { readers_.at(id).waiting_since = now; }
  void begin_bypass(ReaderId id, std::uint32_t chunks) { readers_.at(id).bypass_chunks = chunks; }
  /// A peer delivered the chunk, so the next bypass of its readers starts small again.
  void end_bypass(ChunkIndex chunk);
  /// The wait for the blob's size must not make the chunk of a lazy reader overdue.
  void restart_lazy_waits(TimePoint now);

  [[nodiscard]] bool empty() const { return readers_.empty(); }
  [[nodiscard]] const std::map<ReaderId, SwarmReader>& all() const { return readers_; }
  [[nodiscard]] const ChunkPicker& picker() const { return picker_; }
  /// How long a sequential reader waits without progress before a bypass. Drawn once per swarm.
  [[nodiscard]] Duration patience() const { return patience_; }
  /// The chunk at the reader's offset; empty at the end of the blob and while the size is unknown.
  [[nodiscard]] std::optional<ChunkIndex> next_chunk(const SwarmReader& reader) const;
  /// True if the chunk is the next one of some reader.
  [[nodiscard]] bool awaits(ChunkIndex chunk) const;
  /// True if some reader has had no verified chunk for this long.
  [[nodiscard]] bool has_waited(TimePoint now, Duration time) const;
  /// UINT64_MAX without readers.
  [[nodiscard]] std::uint64_t lowest_offset() const;
  /// The chunks that the reader of a transient swarm needs now. Without a range it needs the proof,
  /// and so also those before its position. @pre the size is known
  [[nodiscard]] ChunkRun transient_window() const;
  /// True if they are all here.
  [[nodiscard]] bool has_transient_window() const;
  [[nodiscard]] bool has_lazy() const;
  [[nodiscard]] bool have_container() const { return have_container_; }
  /// True if the container's latest range was part of a scan of the layer.
  [[nodiscard]] bool are_scanning() const { return are_scanning_; }
  /// True if nothing that the sparse reader wants is missing.
  [[nodiscard]] bool has_range_of(const SwarmReader& reader) const;
  /// True if some reader's next chunk is missing.
  [[nodiscard]] bool is_any_blocked() const;
  /// What the readers still need, in whole chunks. @pre the size is known
  [[nodiscard]] std::uint64_t missing_bytes() const;
  /// True while all readers so far have asked for ranges, and not for most of the blob.
  [[nodiscard]] bool are_partial() const {
    return has_ranges_ && !wants_all_ && !readers_.contains(prefetch_reader);
  }
  /// The same once the size is known.
  [[nodiscard]] bool are_sparse() const { return are_partial() && blob_.size(); }
  /// True if the ranges so far form one run from the first byte.
  [[nodiscard]] bool are_in_order() const { return asked_.bytes() == asked_end_; }
  /// True if this node and several others read on in order.
  [[nodiscard]] bool is_in_crowd() const {
    return is_crowd_in_order_ && has_continued_ && are_in_order() && asked_end_ > limits::MiB;
  }
  [[nodiscard]] ReadAhead read_ahead() const { return read_ahead_; }
  /// True if the wanted chunks are fetched before a reader gets to them, also between two readers.
  [[nodiscard]] bool are_slicing() const { return are_sparse() && read_ahead_ != ReadAhead::eager; }
  /// False only if the readers are sparse, and the chunk is neither in their ranges nor read ahead.
  [[nodiscard]] bool wants(ChunkIndex chunk) const {
    return !are_sparse() || wanted_.test(to_value(chunk));
  }
  /// The first chunk at or after `from` that is wanted and missing.
  [[nodiscard]] std::optional<std::uint32_t> next_wanted(std::uint32_t from) const;
  /// Changes whenever the readers want other chunks.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  /// False without readers.
  [[nodiscard]] bool are_all_ahead() const;
  /// When the client that has waited longest got its last chunk; nullopt if none waits.
  [[nodiscard]] std::optional<TimePoint> blocked_since() const;

  void set_patient(ReaderId id);
  [[nodiscard]] bool has_patient() const;
  /// See Exchange::set_prefetch.
  void set_prefetch(ReaderId id, bool is_prefetch);
  /// False without readers.
  [[nodiscard]] bool are_all_prefetch() const;
  /// False if the blob is only prefetched or read ahead.
  [[nodiscard]] bool is_awaited() const { return !are_all_prefetch() && !are_all_ahead(); }

 private:
  void update_windows();
  void want_range(const SwarmReader& reader);
  void want_all();
  [[nodiscard]] const SwarmTuning::Readers& tuning() const { return node_.tuning().readers; }

  const LocalNode& node_;
  const BlobState& blob_;
  Prng& prng_;

  const Duration patience_;
  ChunkPicker picker_;
  std::map<ReaderId, SwarmReader> readers_;
  ReadAhead read_ahead_ = ReadAhead::eager;
  ReadRuns asked_;
  std::uint64_t asked_end_ = 0;
  bool has_continued_ = false;  ///< a range has begun where another ended
  bool follows_segment_ = false;
  bool have_container_ = false;
  bool are_scanning_ = false;
  bool is_crowd_in_order_ = false;
  bool has_ranges_ = false;
  bool wants_all_ = false;
  bool needs_proof_ = false;
  Bitfield wanted_;  ///< by chunk, while the readers are sparse
  std::uint64_t version_ = 1;
};

}  // namespace waggle::transfer
