// One client's position in a blob that is still downloading, and which bytes it may have.
#pragma once

#include "base/bytes.hpp"
#include "base/limits.hpp"
#include "content/blob_store.hpp"
#include "http/range.hpp"
#include "node/blobs/early_bytes.hpp"
#include "node/blobs/swarm_progress.hpp"

#include <cstdint>
#include <optional>
#include <utility>

namespace waggle::node {

/// Allows only verified chunks, and the held tail only after the proof. The exception is the
/// client's *first bytes*, which need not wait for a whole chunk: they are this node's own from
/// upstream, or a head that their fetcher signed. The cursor buffers them, since no file has them.
class ReadCursor {
 public:
  static constexpr std::size_t first_bytes_max = limits::block_bytes;
  /// A lazy range up to this size gets all of this node's own upstream bytes that way.
  static constexpr std::uint64_t short_range_bytes_max = limits::MiB;
  /// A lazy range up to this size is complete before its answer begins; a longer one begins with
  /// its first chunk. overlaybd asks for 1 MiB at most.
  static constexpr std::uint64_t whole_answer_bytes_max = 8 * limits::MiB;
  /// A blob of this size can arrive many seconds before it is hashed. So many bytes before its held
  /// tail are kept in reserve, to show the client meanwhile that the connection is alive.
  static constexpr std::uint64_t reserve_from_size = 64 * limits::MiB, reserve_bytes = limits::KiB;

  /// @param range  as the client wrote it; nullopt: the whole blob
  /// @param is_own_only  before the proof, allows only bytes that this node took from upstream
  ReadCursor(const std::optional<mirror::RangeSpec>& range, const content::ReadPolicy& policy,
             bool is_own_only = false);

  [[nodiscard]] std::uint64_t offset() const { return offset_; }
  /// Moving to another offset drops the buffered first bytes.
  void seek(std::uint64_t offset);
  /// Moves to the start of a suffix range, which depends on the blob's size.
  /// @return false for any other range
  bool seek_suffix(std::uint64_t size);

  /// Withholds the bytes from `offset` on until the proof, in place of the blob's tail.
  void hold_from(std::uint64_t offset) { held_from_ = offset; }

  /// The end of the file bytes that may be served from offset() on; offset() if there are none.
  [[nodiscard]] std::uint64_t readable_until(const SwarmProgress& progress) const;
  /// As readable_until(), wherever the bytes came from.
  [[nodiscard]] std::uint64_t verified_until(const SwarmProgress& progress) const;
  /// Upstream has sent this node the same bytes in [begin, end) as the file has.
  void confirm(std::uint64_t begin, std::uint64_t end) { confirmed_ = {begin, end}; }
  /// True if only the proof is missing, and the next byte is in the reserve.
  [[nodiscard]] bool is_at_reserve(const SwarmProgress& progress) const;
  /// Makes that byte readable. @pre is_at_reserve()
  void release_from_reserve() { --reserve_; }
  /// The value that readable_until() must reach before the answer begins.
  [[nodiscard]] std::uint64_t needed_until(std::uint64_t size) const;
  /// The origin is slow. From now on, only a short range has to be complete before its answer.
  void begin_early() { whole_bytes_max_ = short_range_bytes_max; }

  /// Offers bytes of the blob, from `offset` on, that are in no file yet.
  /// @return true if some were buffered as the first bytes
  bool offer_first(const SwarmProgress& progress, std::uint64_t offset, ByteView bytes,
                   content::Source source);
  [[nodiscard]] bool has_first() const { return !first_.empty(); }
  [[nodiscard]] std::uint64_t first_end() const { return offset_ + first_.size(); }
  /// Moves buffered first bytes into `buffer` and advances. @return their count
  std::size_t take_first(MutableByteView buffer);
  /// Where the byte at offset() comes from. @pre offset() is inside the blob's layout
  [[nodiscard]] content::Source source(const SwarmProgress& progress) const;

  void note_served() { has_served_ = true; }
  /// True once the client has received any byte.
  [[nodiscard]] bool has_served() const { return has_served_; }

 private:
  [[nodiscard]] bool has_range(mirror::RangeSpec::Kind kind) const;
  [[nodiscard]] EarlyRule early_rule(const SwarmProgress& progress) const;
  /// nullopt if no reserve is kept.
  [[nodiscard]] std::optional<std::uint64_t> reserve_begin(const SwarmProgress& progress) const;

  std::optional<mirror::RangeSpec> range_;
  content::ReadPolicy policy_;
  bool is_own_only_;
  std::pair<std::uint64_t, std::uint64_t> confirmed_;
  std::optional<std::uint64_t> held_from_;
  std::uint64_t offset_ = 0;
  std::uint64_t reserve_ = reserve_bytes;
  std::uint64_t whole_bytes_max_ = whole_answer_bytes_max;
  Bytes first_;  ///< the bytes at offset_, served before anything from a file
  content::Source first_source_ = content::Source::upstream;
  bool has_served_ = false;
  bool awaits_size_;  ///< the range is a suffix, so offset_ will still move
};

}  // namespace waggle::node
