// What this node's cache holds, as memory: complete blobs, partials, room promised to downloads,
// and who is using what. A core: told of every change by the node, it touches no disk. Eviction
// (eviction.hpp) reads it.
#pragma once

#include "base/bitfield.hpp"
#include "base/digest.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "cache/disk_id.hpp"
#include "cache/error.hpp"

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace waggle::cache {

/// A copy on disk: a complete blob (no origin) or a partial of one origin.
struct CopyKey {
  Digest digest;
  std::optional<std::string> origin;
  auto operator<=>(const CopyKey&) const = default;
};

/// Decides what a copy may displace: see Eviction.
enum class CopyKind : std::uint8_t {
  ordinary,
  segment,              ///< of a dataset, or a pack of its small objects
  duplicate_segment,    ///< the same, but it came from a node that has it too
  pinned_descriptions,  ///< a small pack without which pinned objects need their store
  unread_upload,        ///< a segment that a client has written and nobody has read
};

/// One copy. `size` is the blob's; `bytes` what is on disk now; `reserved` what is promised beyond
/// that.
struct CopyEntry {
  std::uint64_t size = 0;
  std::uint64_t bytes = 0;
  std::uint64_t reserved = 0;
  Bitfield held;  ///< chunks; empty for a complete blob
  TimePoint last_use{};
  std::uint32_t users = 0;  ///< open readers and active swarms
  bool pinned = false;      ///< complete blobs only
  /// Another store on this machine has it too, or it was a replica: first to go.
  bool redundant = false;
  CopyKind kind = CopyKind::ordinary;  ///< complete blobs only
  DiskId disk = home_disk;
};

/// What the copies take of one disk.
struct DiskUse {
  std::uint64_t bytes = 0;  ///< with their overhead
  std::uint64_t pinned_bytes = 0;
  std::uint64_t reserved = 0;
  std::size_t blobs = 0;
  std::size_t downloads = 0;
  bool operator==(const DiskUse&) const = default;
};

/// Invariant: disk_bytes() + reserved() is what the disk will hold when every download under way is
/// complete; begin() never lets it pass the quota. Every call costs O(log copies) unless said
/// otherwise. Deterministic.
class Catalog {
 public:
  using Copies = std::map<CopyKey, CopyEntry>;

  /// @param quota_bytes  of everything in the store; downloads that would pass it are refused
  /// @param block_bytes  the unit in which files take space; 0: only their content counts
  explicit Catalog(std::uint64_t quota_bytes, std::uint64_t block_bytes = 0,
                   std::size_t disk_count = 1)
      : quota_bytes_(quota_bytes),
        block_bytes_(block_bytes),
        uses_(disk_count),
        is_fixed_(disk_count) {}
  Catalog(Catalog&&) = default;  // no copies: by_use() points into copies()

  [[nodiscard]] std::uint64_t quota_bytes() const { return quota_bytes_; }
  /// A smaller quota takes effect on new downloads at once, on what is stored by eviction.
  void set_quota_bytes(std::uint64_t quota_bytes) { quota_bytes_ = quota_bytes; }
  /// Bytes on disk, all copies.
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  /// What a blob of this size takes besides its content: the rest of its last block, and its
  /// sidecar.
  [[nodiscard]] std::uint64_t overhead_of(std::uint64_t size) const;
  /// bytes() with the overhead of all copies. This is what the quota limits.
  [[nodiscard]] std::uint64_t disk_bytes() const { return sum_of(&DiskUse::bytes); }
  /// The part of disk_bytes() that pinned blobs take.
  [[nodiscard]] std::uint64_t pinned_disk_bytes() const { return sum_of(&DiskUse::pinned_bytes); }
  /// The part of disk_bytes() that no eviction frees: pinned blobs, and all on fixed disks.
  [[nodiscard]] std::uint64_t kept_bytes() const;
  [[nodiscard]] const DiskUse& use_of(DiskId disk) const { return uses_.at(disk); }
  /// The files of a fixed disk cannot be deleted at present.
  void set_fixed(DiskId disk, bool is_fixed) { is_fixed_.at(disk) = is_fixed; }
  [[nodiscard]] bool is_fixed(DiskId disk) const { return is_fixed_[disk]; }
  /// The content of the blobs that are neither ordinary nor pinned.
  [[nodiscard]] std::uint64_t segment_bytes() const { return segment_bytes_; }
  /// Bytes promised to downloads and not written yet.
  [[nodiscard]] std::uint64_t reserved() const { return sum_of(&DiskUse::reserved); }
  /// The whole sizes of the running downloads.
  [[nodiscard]] std::uint64_t arriving_bytes() const { return arriving_bytes_; }

  /// A complete blob that was found at start. Counts even beyond the quota: it is there.
  void add_blob(const Digest& digest, std::uint64_t size, TimePoint last_use, bool pinned = false,
                DiskId disk = home_disk);
  /// A partial that was found at start; holds no reservation until begin().
  /// @pre held.size() is the chunk count of `size`
  void add_partial(const Digest& digest, const std::string& origin, std::uint64_t size,
                   Bitfield held, TimePoint last_use, DiskId disk = home_disk);

  /// Starts or resumes a download: reserves what is missing and retains the partial. A partial of
  /// another size or disk is forgotten first. Errors: limit_exceeded when the quota has no room
  /// (make room, or stream without storing); busy (already begun); invalid (size over
  /// limits::blob_bytes_max).
  Result<void> begin(TimePoint now, const Digest& digest, const std::string& origin,
                     std::uint64_t size, DiskId disk = home_disk);
  /// The chunk is stored: its bytes move from reserved to held. A chunk already held changes
  /// nothing.
  /// @pre the partial is begun and has that chunk
  void chunk_stored(TimePoint now, const Digest& digest, const std::string& origin,
                    ChunkIndex chunk);
  /// The download pauses: its reservation ends, its chunks stay for a resume. No-op when there is
  /// none.
  void end(TimePoint now, const Digest& digest, const std::string& origin);
  /// The partial became the complete blob, retained by nobody. @pre the partial is begun and holds
  /// every chunk
  void commit(TimePoint now, const Digest& digest, const std::string& origin, bool pinned = false) {
    commit_as(now, {digest, origin}, digest, pinned);
  }
  /// The same for a partial that was begun under a stand-in for `digest`.
  void commit_as(TimePoint now, const CopyKey& partial, const Digest& digest, bool pinned);
  /// The copy is gone from disk (evicted, removed, abandoned). False when there was none.
  bool erase(const CopyKey& key);

  /// A reader opens the complete blob; it will not be evicted until released. False when there is
  /// none.
  bool retain(TimePoint now, const Digest& digest);
  /// @pre retained
  void release(TimePoint now, const Digest& digest);
  /// Notes a use. False when there is no complete blob.
  bool touch(TimePoint now, const Digest& digest);
  bool set_pinned(const Digest& digest, bool pinned);
  bool set_redundant(const Digest& digest, bool redundant);
  bool set_kind(const Digest& digest, CopyKind kind);
  bool set_disk(const Digest& digest, DiskId disk);

  // Memory reads; pointers live until the next call that changes the catalog.
  [[nodiscard]] const CopyEntry* find_blob(const Digest& digest) const;
  [[nodiscard]] const CopyEntry* find_partial(const Digest& digest,
                                              const std::string& origin) const;
  /// True if a download is writing a partial of the blob.
  [[nodiscard]] bool is_being_downloaded(const Digest& digest) const;
  /// All copies, ordered by key: for lists and pages.
  [[nodiscard]] const Copies& copies() const { return copies_; }
  /// The complete copy of the blob, if any, then its partials.
  [[nodiscard]] std::ranges::subrange<Copies::const_iterator> copies_of(const Digest& digest) const;
  [[nodiscard]] std::size_t blob_count() const { return sum_of(&DiskUse::blobs); }

  /// Copies of a lower rank are evicted first.
  enum class Rank : std::uint8_t {
    unwanted,   ///< redundant, or an unread upload
    duplicate,  ///< another node has it too
    needed,
  };
  /// A copy in order of eviction among its equals.
  struct UseKey {
    Rank rank = Rank::needed;
    TimePoint last_use;
    CopyKey copy;
    const CopyEntry* entry = nullptr;
    bool operator<(const UseKey& other) const {
      return std::tie(rank, last_use, copy) < std::tie(other.rank, other.last_use, other.copy);
    }
  };
  /// The copies that are not pinned: by rank, then the least recently used first.
  [[nodiscard]] const std::set<UseKey>& by_use() const { return by_use_; }

  /// Recounts everything and asserts that it agrees. O(copies x chunks).
  void check_invariants() const;

 private:
  Copies::iterator find_begun(const Digest& digest, const std::string& origin);
  void insert(CopyKey key, CopyEntry entry);
  void use(Copies::iterator copy, TimePoint now);
  bool erase(Copies::iterator copy);
  template <class Value>
  bool set_field(const Digest& digest, Value CopyEntry::*field, Value value);
  template <class Count>
  [[nodiscard]] Count sum_of(Count DiskUse::*field) const {
    Count sum = 0;
    for (const DiskUse& use : uses_) sum += use.*field;
    return sum;
  }
  /// Adds the copy to the sums, or takes it off.
  void count(const CopyKey& key, const CopyEntry& entry, bool adds);
  /// Every change of a copy lies between these two, but for the `users` of a complete blob.
  void unlist(Copies::const_iterator copy);
  void list(Copies::const_iterator copy);

  std::uint64_t quota_bytes_;
  std::uint64_t block_bytes_;
  std::uint64_t bytes_ = 0;

  std::uint64_t arriving_bytes_ = 0;
  std::uint64_t segment_bytes_ = 0;
  std::vector<DiskUse> uses_;
  std::vector<bool> is_fixed_;
  Copies copies_;
  std::set<UseKey> by_use_;
};

}  // namespace waggle::cache
