// The copies of blobs on this machine: which exist, which must stay, which are evicted, and which
// are announced. A core: it touches no disk. The design is in docs/internals/cache.md.
#pragma once

#include "base/crypto/siphash.hpp"
#include "base/holdings.hpp"
#include "base/tally.hpp"
#include "cache/eviction.hpp"
#include "cache/holds.hpp"
#include "cache/slice_table.hpp"
#include "node/core/disk_spaces.hpp"
#include "transfer/exchange.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <unordered_set>

namespace waggle::node {

struct InventoryConfig {
  std::uint64_t quota_bytes = 0;                ///< as for cache::Catalog
  std::uint64_t block_bytes = 0;                ///< as for cache::Catalog
  std::vector<DiskConfig> disks{DiskConfig()};  ///< by their ids
  /// How long a blob stays in both stores, since containerd may discard layers after unpacking.
  Duration double_copy_max = std::chrono::minutes(10);
};

/// Delete a complete blob from the store; it was withdrawn already.
struct RemoveBlob {
  enum class Files : std::uint8_t {
    blob,
    blob_and_sidecar,
    damaged,           ///< the file that was set aside
    replaced_damaged,  ///< the same, but only if a good copy is in place
  };
  Digest digest;
  Files files = Files::blob;
};
/// Delete an unfinished download from the store.
struct RemovePartial {
  Digest digest;
  std::string origin;
  cache::DiskId disk = cache::home_disk;
};

/// Inputs call the host synchronously, so the host's outputs must be drained after each.
class Inventory {
 public:
  class Host {
   public:
    virtual ~Host() = default;
    /// Peers may have the complete blob of this size; nullopt: no longer.
    virtual void serve(TimePoint now, const Digest& digest, std::optional<std::uint64_t> size) = 0;
    /// Announces the blob to the cluster; nullopt withdraws it.
    virtual void announce(TimePoint now, const Digest& digest,
                          std::optional<std::uint64_t> size) = 0;
    virtual void execute(RemoveBlob remove) = 0;
    virtual void execute(RemovePartial remove) = 0;
    [[nodiscard]] virtual std::vector<NodeId> holders_of(const Digest& digest) = 0;
    /// Ends each input that may have made the calls above, except for the events of swarms.
    virtual void settle(TimePoint now) = 0;
    /// The time of the latest input.
    [[nodiscard]] virtual TimePoint input_time() const = 0;
  };

  /// Keeps a blob from eviction and `rm` until it is destroyed. It may outlive the inventory.
  class Hold {
   public:
    /// Holds nothing.
    Hold() = default;
    Hold(Hold&&) noexcept = default;
    Hold& operator=(Hold&& other) noexcept;
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;
    ~Hold();

   private:
    friend class Inventory;
    std::weak_ptr<Inventory*> inventory_;
    Digest digest_;
    cache::Hold kind_ = cache::Hold::writer;
  };

  static constexpr std::uint64_t overdraft_bytes_max = 64 * limits::MiB;

  /// @param host  must outlive the object
  Inventory(const InventoryConfig& config, const NodeId& self, const IdKey& id_key, Host& host);
  Inventory(const Inventory&) = delete;
  Inventory& operator=(const Inventory&) = delete;

  /// Names who is told when a blob is stored or gone, or its commit has ended. It is called inside
  /// an input, so it must not make one.
  void on_blob_changed(std::function<void(const Digest&)> listener) {
    blob_changed_ = std::move(listener);
  }

  /// The store has a complete blob that no swarm of this run has committed.
  void content_found(TimePoint now, const Digest& digest, std::uint64_t size, TimePoint last_use,
                     bool pinned = false, cache::DiskId disk = cache::home_disk);
  /// A newer file on this disk has replaced that of a complete blob.
  void content_moved(const Digest& digest, cache::DiskId disk) { catalog_.set_disk(digest, disk); }
  void partial_found(const Digest& digest, const std::string& origin, std::uint64_t size,
                     Bitfield held, TimePoint last_use, cache::DiskId disk = cache::home_disk) {
    catalog_.add_partial(digest, origin, size, std::move(held), last_use, disk);
  }
  /// A complete blob was deleted or is unreadable.
  void content_lost(TimePoint now, const Digest& digest);
  /// The same, and what is left of it was set aside: see cache::Holds::set_damaged.
  void content_damaged(TimePoint now, const Digest& digest);
  /// containerd's store has the complete blob. It is announced and served like one in the cache,
  /// and a copy in the cache becomes redundant.
  void other_store_found(TimePoint now, const Digest& digest, std::uint64_t size);
  void other_store_lost(TimePoint now, const Digest& digest);
  /// The cached blob consists of these blobs, which are served from it for as long as it stays.
  /// False if that is known already, or cannot be true.
  bool add_slices(TimePoint now, const Digest& whole, const cache::SliceTable::Parts& parts);
  /// Deletes the separate copies of slices, except those that are held or being read.
  void drop_sliced_copies(TimePoint now);

  // Events of swarms.
  /// Evicts and reserves what the download needs. False if it does not fit.
  [[nodiscard]] bool begin_download(TimePoint now, const transfer::CreateBlob& create);
  /// True if the download may fit once the blobs that wait for the disk can be evicted.
  [[nodiscard]] bool may_fit_after_commits(const transfer::CreateBlob& create) const;
  /// Where begin_download() has put it; nullopt if the swarm has no file.
  [[nodiscard]] std::optional<cache::DiskId> disk_of(SwarmId swarm) const;
  void failed(const transfer::SwarmFailed& failure);
  void chunk_ready(TimePoint now, const transfer::ChunkReady& ready);
  void committed(TimePoint now, const transfer::SwarmCommitted& done);
  void close_blob(TimePoint now, const transfer::CloseBlob& close);

  /// A reader has a blob whole, which is now written without a swarm. False if that has begun.
  bool begin_writing(const Digest& digest) { return being_written_.insert(digest).second; }
  void end_writing(const Digest& digest) {
    being_written_.erase(digest);
    report_change(digest);
  }
  [[nodiscard]] const std::unordered_set<Digest>& being_written() const { return being_written_; }
  /// True if all of the blob's bytes are here, and wait for the disk.
  [[nodiscard]] bool is_committing(const Digest& digest) const;

  /// A pinned blob is never evicted. Also applies to a copy that is stored later.
  void set_pinned(const Digest& digest, bool pinned);
  /// Names all blobs that only outdated versions need. They are evicted first.
  void set_superseded(std::set<Digest> blobs);
  [[nodiscard]] const std::set<Digest>& superseded() const { return superseded_; }
  /// For a job, a writer or a reader. Also applies to a copy that is stored later.
  [[nodiscard]] Hold keep(const Digest& digest, cache::Hold kind = cache::Hold::writer);
  /// For the records of replicas and mounts, which outlive the process. @pre kind is not `writer`
  void hold(const Digest& digest, cache::Hold kind);
  /// @param read_bytes  how much readers of a former replica may still have to read
  void release_hold(TimePoint now, const Digest& digest, cache::Hold kind,
                    std::uint64_t read_bytes = 0);
  /// Keeps the complete blob for a reader until release(). False if the cache does not have it.
  bool retain(TimePoint now, const Digest& digest);
  void release(TimePoint now, const Digest& digest) { catalog_.release(now, digest); }
  void touch(TimePoint now, const Digest& digest);
  /// Of a blob that is here.
  void set_kind(const Digest& digest, cache::CopyKind kind) { catalog_.set_kind(digest, kind); }
  /// Of a blob that is about to be downloaded or written.
  void expect_kind(const Digest& digest, cache::CopyKind kind);
  /// False if the node has so many blobs that it announces no further segments and pieces.
  [[nodiscard]] bool announces_parts() const;
  /// Announces the ordinary blobs that segments have displaced from the index before their kinds
  /// were set.
  void announce_displaced(TimePoint now);
  /// While the object table may lack records, any blob may be a replica, and none is evicted.
  void set_knows_replicas(TimePoint now, bool knows_replicas);
  /// Tells the pieces of local objects from other blobs. Their records name their holders, so a
  /// node with many blobs does not announce them.
  void set_piece_test(std::function<bool(const Digest&)> test) { is_piece_ = std::move(test); }

  /// Tells the blobs that may be in use unseen. They are evicted as late as those that the node
  /// keeps for the cluster.
  void set_use_test(std::function<bool(const Digest&)> test) { may_be_in_use_ = std::move(test); }
  /// Evicts until `bytes` more fit into the cache. False if they cannot; nothing is reserved.
  [[nodiscard]] bool make_room(TimePoint now, std::uint64_t bytes);
  /// The same. @return the disk that has the room
  [[nodiscard]] std::optional<cache::DiskId> find_room(TimePoint now, std::uint64_t bytes);
  /// The disk for a new blob that is no download. It may be unable to take it.
  /// @param size  nullopt if it is unknown
  [[nodiscard]] cache::DiskId choose_disk(std::optional<std::uint64_t> size) const;
  /// Evicts for further bytes of a new blob on that disk, together with all uncommitted bytes.
  /// @param kind, other_open_bytes  see cache::Newcomer
  [[nodiscard]] bool make_room_to_write(TimePoint now, std::uint64_t bytes, cache::CopyKind kind,
                                        std::uint64_t other_open_bytes,
                                        cache::DiskId disk = cache::home_disk);
  /// As in DiskSpaces.
  [[nodiscard]] Tally::Share add_uncommitted(std::uint64_t bytes,
                                             cache::DiskId disk = cache::home_disk) {
    return disks_.add_uncommitted(disk, bytes);
  }
  void write_failed(cache::DiskId disk) { disks_.suspect(disk); }
  /// True if a disk has just failed a write, and another one could take a blob of this size.
  [[nodiscard]] bool has_other_disk(std::uint64_t size) const {
    return space_of(size) <= quota_room_bytes() && disks_.has_substitute(space_of(size));
  }
  [[nodiscard]] Tally::Share add_writer(cache::DiskId disk) { return disks_.add_writer(disk); }
  [[nodiscard]] std::uint64_t uncommitted_bytes() const { return disks_.uncommitted_bytes(); }
  /// While pins and mounts exceed a lowered quota, lets this small blob of a mount exceed it too.
  /// Such blobs take at most overdraft_bytes_max together.
  void allow_overdraft(const Digest& digest, std::uint64_t size);
  [[nodiscard]] bool may_overdraw(const Digest& digest) const {
    return overdrawn_.contains(digest);
  }
  /// These five as in DiskSpaces.
  void disk_measured(std::uint64_t free_bytes, cache::DiskId disk = cache::home_disk) {
    disks_.measured(disk, free_bytes, evictions_);
  }
  void disk_taken(std::uint64_t bytes) { disks_.taken(bytes); }
  void disk_returned(std::uint64_t bytes) { disks_.returned(bytes); }
  void disk_deleted(std::uint64_t bytes) { disks_.deleted(bytes); }
  void set_unwritten(std::uint64_t bytes) { disks_.set_unwritten(bytes); }
  /// For a disk that has come with another size.
  void disk_resized(cache::DiskId disk, std::uint64_t min_free_bytes, std::uint64_t quota_bytes) {
    disks_.set_min_free(disk, min_free_bytes);
    catalog_.set_quota_bytes(quota_bytes);
  }
  /// Evicts down to the quota and the minimum free space.
  void upkeep(TimePoint now);
  /// The first measurements, one for each disk, and an upkeep.
  void disks_free(TimePoint now, const std::vector<std::uint64_t>& bytes);
  void disk_free(TimePoint now, std::uint64_t bytes) { disks_free(now, {bytes}); }
  /// Without writes nothing new fits on the disk, and nothing there is evicted. Without reads, the
  /// blobs of an only disk are not announced, and those of one of several are lost.
  /// @return the complete blobs that are lost
  std::vector<Digest> disk_changed(TimePoint now, const DiskStatus& status,
                                   cache::DiskId disk = cache::home_disk);
  /// Deletes the blob's copies in the cache, except for held ones and running downloads.
  /// @return the bytes freed; nullopt if there is nothing to delete
  std::optional<std::uint64_t> remove(TimePoint now, const Digest& digest);
  /// Deletes a blob that is of no more use, or does so when its readers have left. A blob that is
  /// pinned or held stays.
  void discard(TimePoint now, const Digest& digest);
  /// Deletes idle partial downloads, former replicas and redundant copies. Returns the bytes freed.
  std::uint64_t collect_garbage(TimePoint now);

  struct OtherCopy {
    std::uint64_t size = 0;
    TimePoint since;
  };
  [[nodiscard]] const cache::Catalog& catalog() const { return catalog_; }
  [[nodiscard]] const cache::SliceTable& slices() const { return slices_; }
  /// True if the blob must stay for the sake of its slices.
  [[nodiscard]] bool has_needed_slices(const Digest& digest) const {
    return slices_.is_needed(digest, catalog_);
  }
  [[nodiscard]] const cache::Holds& holds() const { return holds_; }
  [[nodiscard]] const std::map<Digest, OtherCopy>& other_store() const { return other_store_; }
  /// True if containerd has had a layer for `time`, and has not lately dropped one soon after its
  /// pull, as it does with discard_unpacked_layers.
  [[nodiscard]] bool does_other_store_keep(TimePoint now, Duration time) const;
  [[nodiscard]] std::uint64_t other_store_bytes() const { return other_bytes_; }
  /// The size of a complete blob in either store, or of a slice.
  [[nodiscard]] std::optional<std::uint64_t> size_here(const Digest& digest) const;
  /// What new blobs could take if everything evictable were evicted: under the quota, on the disks,
  /// and under both.
  [[nodiscard]] std::uint64_t quota_room_bytes() const;
  [[nodiscard]] std::uint64_t disk_room_bytes() const { return disks_.room_bytes(); }
  [[nodiscard]] std::uint64_t room_bytes() const {
    return std::min(quota_room_bytes(), disk_room_bytes());
  }
  /// The same for one blob, which lies on one disk.
  [[nodiscard]] std::uint64_t blob_room_bytes() const {
    return std::min(quota_room_bytes(), disks_.largest_room_bytes());
  }
  [[nodiscard]] std::uint64_t spare_bytes() const;
  /// False if so many bytes need an eviction, and the node does not know its replicas yet.
  [[nodiscard]] bool can_make_room(std::uint64_t bytes) const {
    return knows_replicas_ || catalog_.by_use().empty() || bytes <= spare_bytes();
  }
  /// What a blob of this size takes of the room.
  [[nodiscard]] std::uint64_t space_of(std::uint64_t size) const {
    return size == 0 ? 0 : size + catalog_.overhead_of(size);
  }
  [[nodiscard]] const DiskSpaces& disks() const { return disks_; }
  /// Of all disks together.
  [[nodiscard]] const DiskStatus& disk() const { return disks_.status(); }
  /// Their state, which is also `full` if no eviction can restore the minimum free space.
  [[nodiscard]] DiskState disk_state() const;
  [[nodiscard]] bool knows_replicas() const { return knows_replicas_; }
  [[nodiscard]] bool may_be_replica(const Digest& digest) const {
    return !knows_replicas_ || holds_.is_replica(digest);
  }
  [[nodiscard]] bool is_piece(const Digest& digest) const {
    return holds_.is_replica(digest) || (is_piece_ && is_piece_(digest));
  }
  /// What downloads, writers and jobs have taken of the cache.
  [[nodiscard]] Holdings holdings() const;
  [[nodiscard]] std::uint64_t eviction_count() const { return evictions_; }

 private:
  /// Brings the catalog's `pinned` and `redundant` up to date.
  void update_flags(const Digest& digest);
  void update_own_flags(const Digest& digest);
  void report_change(const Digest& digest) const {
    if (blob_changed_) blob_changed_(digest);
  }
  void blob_stored(TimePoint now, const Digest& digest, std::uint64_t size);
  /// Stops serving and announcing a blob that has left the cache, and its slices, as far as they
  /// have no other copy.
  void forget_blob(TimePoint now, const Digest& digest);
  /// The index takes only so many blobs of one node, so a new one may displace the oldest.
  void announce(TimePoint now, const Digest& digest, std::uint64_t size);
  void withdraw(TimePoint now, Digest digest);  ///< by value: it may be an erased entry
  [[nodiscard]] bool evict_for(cache::DiskId disk, std::uint64_t bytes, const cache::CopyKey* spare,
                               const cache::Newcomer& newcomer, std::uint64_t written_bytes = 0);
  /// The same on the best disk where that works.
  [[nodiscard]] std::optional<cache::DiskId> evict_anywhere(std::uint64_t bytes,
                                                            const cache::CopyKey* spare,
                                                            const cache::Newcomer& newcomer);
  [[nodiscard]] cache::CopyKind expected_kind(const Digest& digest) const;
  std::uint64_t evict(TimePoint now, const std::vector<cache::Victim>& victims);  ///< bytes freed
  /// Evicts the blobs that the other store has had for double_copy_max.
  void drop_doubles(TimePoint now);
  /// Deletes the former replicas whose time is up at `due`.
  void drop_obsolete(TimePoint now, TimePoint due, std::size_t count_max);
  /// For one decision about room.
  [[nodiscard]] cache::KeeperTest keeper_test(TimePoint now);

  Host& host_;
  NodeId self_;
  IdKey id_key_;
  Duration double_copy_max_;
  cache::Catalog catalog_;
  DiskSpaces disks_;
  cache::Holds holds_;
  cache::SliceTable slices_;
  std::set<Digest> sliced_copies_;             ///< slices that may be in the catalog too
  std::map<Digest, std::uint64_t> overdrawn_;  ///< with their space on the disk
  bool knows_replicas_ = true;
  std::function<bool(const Digest&)> is_piece_;
  std::function<bool(const Digest&)> may_be_in_use_;
  std::function<void(const Digest&)> blob_changed_;
  std::map<SwarmId, transfer::CreateBlob> partials_;  ///< what each open swarm writes to
  std::map<Digest, cache::CopyKind> expected_kinds_;  ///< none is ordinary
  std::unordered_set<Digest> being_written_;
  std::map<Digest, OtherCopy> other_store_;
  TimePoint other_store_discards_until_{};
  std::uint64_t other_bytes_ = 0;
  std::set<Digest> superseded_;
  std::uint64_t evictions_ = 0;
  std::unordered_set<Digest> keepers_;  ///< recent verdicts: every eviction tests the same blobs
  TimePoint keepers_since_{};
  std::map<Digest, std::uint64_t> announced_;  ///< with the serial number of the announcement
  std::map<std::uint64_t, Digest> announced_by_age_;
  std::uint64_t next_serial_ = 0;
  std::shared_ptr<Inventory*> alive_ = std::make_shared<Inventory*>(this);  ///< for each Hold
};

}  // namespace waggle::node
