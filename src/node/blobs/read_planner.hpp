// Decides where a read of a blob gets its bytes, and where it turns if that fails. A core: the
// ReadRunner carries the plan out, and `waggle explain` prints it. Design: docs/internals/reads.md.
#pragma once

#include "content/read_policy.hpp"
#include "node/access/grant.hpp"

#include <boost/container/static_vector.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace waggle::node {

struct ReadRequest {
  enum class Extent : std::uint8_t {
    all,
    short_range,  ///< of up to limits::extent_bytes
    long_range,
  };
  enum class Subject : std::uint8_t {
    served,  ///< a server has it under this digest
    named,   ///< only nodes have it, such as a listing
    piece,   ///< a part of an object, whose digest a node has computed
  };

  content::ReadKind kind = content::ReadKind::whole;
  content::ReadClient client = content::ReadClient::dependent;
  Extent extent = Extent::all;
  Subject subject = Subject::served;
};

struct ReadFacts {
  enum class Copy : std::uint8_t { none, being_written, here };
  enum class Holders : std::uint8_t {
    none,
    some,
    /// Enough to stream from, with memory for that, and containerd keeps the layers that it gets.
    spare_the_disk,
  };
  enum class Origin : std::uint8_t {
    usable,
    failing,    ///< a request would fail before it is sent, or there is no server
    forbidden,  ///< this node may not use it, nor name it in a swarm
  };
  /// Which unproven bytes a client without a fallback may get from peers.
  enum class Trust : std::uint8_t {
    all,
    no_ranges,  ///< mirror.lazy_reads is upstream
    none,       ///< transfer.early_bytes is own
  };
  /// What LayerRanges says about a container's range.
  enum class Records : std::uint8_t { unsuited, needs_size, suited, without_room };

  Grant grant = Grant::open;
  Copy copy = Copy::none;
  Holders holders = Holders::none;
  Origin origin = Origin::usable;
  Trust trust = Trust::all;
  Records records = Records::unsuited;
  bool is_size_known = false;  ///< for ReadKind::size: the index has it
  bool is_small = false;       ///< it fits into one message
  bool is_shareable = true;    ///< its digest is a sha256, and its server's name fits a swarm's
  bool is_tainted = false;     ///< clients may have got wrong bytes of it
  bool is_paused = false;
  bool fetches_on_miss = true;
  bool is_disk_writable = true;
};

enum class ReadSource : std::uint8_t {
  none,  ///< the read fails
  index,
  cache,
  write_buffer,
  one_holder,
  stream,  ///< from holders through memory, without storing it
  swarm,
  size_probe,  ///< one byte from the origin, after which the read is planned again
  records,
  origin_size,
  origin,
  origin_beside_swarm,  ///< the swarm is not read, but goes on to prove the blob
};

enum class ReadReason : std::uint8_t {
  cached,
  held_by_peers,
  not_in_cluster,
  containerd_keeps,
  short_range,
  no_room,
  paused,
  on_miss,
  not_shareable,
  too_many_downloads,
  own_ranges,
  own_bytes,
  not_allowed,
  origin_closed,
  exhausted,  ///< every source has been tried
};

enum class ReadProof : std::uint8_t {
  no_bytes,
  digest,         ///< before the first byte leaves
  digest_at_end,  ///< before the last byte leaves
  digest_later,   ///< chunks leave by their signed hashes; completing the blob proves them
  /// The checksums of the proven layer. Until those are known, the bytes expire.
  checksums_or_expiry,
  none,  ///< the bytes are the origin's own, and reach only this client
};

struct ReadStep {
  ReadSource source = ReadSource::none;
  ReadReason reason = ReadReason::exhausted;
  ReadProof proof = ReadProof::no_bytes;
  content::ReadKind kind = content::ReadKind::whole;  ///< as which the source serves the read

  bool operator==(const ReadStep&) const = default;
};

enum class ReadFailure : std::uint8_t {
  declined,   ///< the source could not begin
  no_memory,  ///< a stream has waited in vain
  damaged,    ///< the copy on this node was corrupt, and has been removed
  no_room,    ///< the disk has refused the blob, or a stream has ended
  other,
};

/// What one read has tried. Each failure closes a way, so every read ends.
class ReadTrail {
 public:
  /// A stream ends when its holders have been silent for a second.
  static constexpr unsigned streams_max = 4;
  /// The node's own copy and containerd's.
  static constexpr unsigned damages_max = 2;
  static constexpr std::size_t steps_max = 24;

  /// The next step to try. Its source is `none` if the read has to fail.
  [[nodiscard]] ReadStep next(const ReadRequest& request, const ReadFacts& facts) const;
  /// A size probe counts as declined once it has ended.
  void note(const ReadStep& step, ReadFailure failure);
  [[nodiscard]] bool is_exhausted() const { return is_exhausted_; }
  [[nodiscard]] bool lacks_room() const { return lacks_room_; }
  /// True if a stream is the last hope, so that it is worth waiting long for memory.
  [[nodiscard]] bool has_origin_failed() const { return has_origin_failed_; }

 private:
  [[nodiscard]] bool has_tried(ReadSource source) const { return (tried_ & bit_of(source)) != 0; }
  [[nodiscard]] static unsigned bit_of(ReadSource source) {
    return 1U << static_cast<unsigned>(source);
  }
  [[nodiscard]] ReadStep for_miss(const ReadRequest& request, const ReadFacts& facts) const;
  [[nodiscard]] ReadStep for_swarm(const ReadRequest& request, const ReadFacts& facts) const;
  [[nodiscard]] ReadStep without_disk(const ReadRequest& request, const ReadFacts& facts) const;

  unsigned tried_ = 0;
  unsigned stream_count_ = 0;
  unsigned damage_count_ = 0;
  bool lacks_room_ = false;
  bool has_left_queue_ = false;
  bool has_origin_failed_ = false;
  bool is_exhausted_ = false;
};

using ReadSteps = boost::container::static_vector<ReadStep, ReadTrail::steps_max>;

/// The sources in the order in which a read turns to them while the facts hold, each once. A step
/// with the source `none` can only be the last.
[[nodiscard]] ReadSteps plan_read(const ReadRequest& request, const ReadFacts& facts);

/// True if the node stores or shares what it gets from the source.
[[nodiscard]] bool keeps_bytes(ReadSource source);

/// Codes for scripts.
[[nodiscard]] std::string_view code_of(ReadSource source);
[[nodiscard]] std::string_view code_of(ReadReason reason);
[[nodiscard]] std::string_view code_of(ReadProof proof);
/// A clause, such as "this node is paused".
[[nodiscard]] std::string_view words_for(ReadReason reason);
/// "SOURCE, if REASON; PROOF".
[[nodiscard]] std::string words_for(const ReadStep& step);

}  // namespace waggle::node
