// The cache on one disk: complete blobs, partial blobs and midstate sidecars, and in the data
// directory the pins. Blocking POSIX calls behind FileOps; meant for a worker pool. Layout and
// formats: docs/internals/cache-format.md.
#pragma once

#include "cache/error.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "cache/io/partial_driver.hpp"
#include "cache/io/store_recovery_driver.hpp"
#include "cache/journal.hpp"
#include "cache/slice_table.hpp"
#include "cache/store_paths.hpp"

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace waggle::cache {

class DamagedBlob;
class NewBlob;

/// A complete blob, open for reading; goes on working after remove(). Thread-safe.
class BlobFile {
 public:
  enum class Store : std::uint8_t { own, containerd, slice };

  /// Errors: not_found, denied, io, corrupt (not a plain file).
  /// @param slice  set: the blob is only that range of the file
  [[nodiscard]] static Result<std::shared_ptr<const BlobFile>> open(
      FileOps& ops, std::string path, Store store, const std::optional<Slice>& slice = {},
      DiskId disk = home_disk);
  BlobFile(File file, std::string path, const FileStat& stat, Store store,
           const std::optional<Slice>& slice, DiskId disk)
      : file_(std::move(file)),
        path_(std::move(path)),
        slice_(slice),
        file_size_(stat.size),
        size_(slice ? slice->size : stat.size),
        inode_(stat.inode),
        store_(store),
        disk_(disk) {}

  /// As it was when the file was opened.
  [[nodiscard]] std::uint64_t size() const { return size_; }
  [[nodiscard]] const std::optional<Slice>& slice() const { return slice_; }
  /// Where the blob begins in fd().
  [[nodiscard]] std::uint64_t file_offset() const { return slice_ ? slice_->offset : 0; }
  [[nodiscard]] std::uint64_t inode() const { return inode_; }
  [[nodiscard]] Store store() const { return store_; }
  [[nodiscard]] DiskId disk() const { return disk_; }
  /// True when its path still names this file and the size is unchanged. One system call.
  [[nodiscard]] bool is_in_place() const;
  /// For sendfile; lives as long as this object.
  [[nodiscard]] int fd() const { return file_.descriptor(); }
  /// Fills `out` from `offset`. Errors: invalid (beyond the end), corrupt (the file is shorter than
  /// it was), io.
  Result<void> read(std::uint64_t offset, MutableByteView out) const;
  /// Tells the kernel that this range will not be read again soon; does nothing below
  /// limits::fadvise_bytes_min.
  void drop_cached(std::uint64_t offset, std::uint64_t size) const;

 private:
  File file_;
  std::string path_;
  std::optional<Slice> slice_;
  std::uint64_t file_size_;
  std::uint64_t size_;
  std::uint64_t inode_;
  Store store_;
  DiskId disk_;
};
using BlobHandle = std::shared_ptr<const BlobFile>;

/// Thread-safe. One process per data directory. Errors are CacheErrors; nothing throws.
class StoreDriver {
 public:
  /// Makes the directories and takes the lock. Errors: locked, denied, disk_full, io.
  /// @param ops  must outlive the store and every handle
  [[nodiscard]] static Result<std::unique_ptr<StoreDriver>> open(const std::string& data_dir,
                                                                 FileOps& ops = posix_file_ops());

  /// For a disk other than the data directory. Nothing is touched before attach(), and nothing is
  /// created where its marker is missing: that path may lead to the boot disk.
  [[nodiscard]] static std::unique_ptr<StoreDriver> of_disk(const std::string& root, DiskId disk,
                                                            FileOps& ops);
  /// Takes the lock, and makes the directories if it may write. Errors as open().
  Result<void> attach(bool may_write);
  /// Gives the lock back, so that the disk can be unmounted.
  void detach();
  /// False if the path leads to another directory than at attach(), or that was emptied.
  [[nodiscard]] Result<bool> is_attached();

  /// Runs recover_store(). Call it before begin(), unless it may not write.
  [[nodiscard]] Result<Recovered> recover(bool may_write = true);

  /// Makes the directories and the lock file again if another program deleted them. Calls that find
  /// a directory missing do this themselves.
  Result<void> restore_layout();

  /// What begin() does about a file at the blob's path.
  enum class Existing : std::uint8_t { refuse, replace };
  /// Creates or resumes the partial of (digest, origin). A partial of another size is replaced.
  /// Errors: already_stored, busy (it is open: neither closed nor its handles dropped), invalid
  /// (origin or size over limits), limit_exceeded (limits::partials_max), disk_full, io.
  [[nodiscard]] Result<PartialHandle> begin(const Digest& digest, const std::string& origin,
                                            std::uint64_t size,
                                            Existing existing = Existing::refuse);
  /// A partial of one file, without a journal. close() and a restart delete it.
  [[nodiscard]] Result<PartialHandle> begin_temporary(const Digest& digest, std::uint64_t size);
  /// commit() for such a partial, or for one under a stand-in digest. It becomes the blob that
  /// `proof` names.
  Result<void> commit_temporary(Partial& partial, const MidstateList& proof);
  /// Makes the blob complete and durable: checks resumed chunks nobody has read yet, syncs the
  /// data, writes the sidecar, renames into blobs/, syncs the directories. Reads through the handle
  /// go on working, writes are closed. May be called again after an error other than closed.
  /// @pre the caller has proven the digest
  /// @param midstates  at chunk boundaries, at most one per chunk; may be empty
  /// Errors: incomplete, corrupt (chunks were dropped, see take_dropped; fetch them and commit
  /// again), disk_full, io (when the data could not be synced the partial is damaged and removed:
  /// later calls say closed), invalid.
  Result<void> commit(const PartialHandle& partial, std::span<const Midstate> midstates);
  /// Ends the writing: waits for a write under way, then begin() may resume the partial. The handle
  /// goes on reading what it held; its writes, commit and abandon say closed. No-op when the
  /// partial is committed or abandoned.
  Result<void> close(const PartialHandle& partial);
  /// Closes the partial for everyone and deletes its files. Later calls on the handle say closed.
  Result<void> abandon(const PartialHandle& partial);
  /// Deletes a partial that nobody has open. Errors: busy, not_found, io.
  Result<void> remove_partial(const Digest& digest, const std::string& origin);

  /// A temporary file, which recover() deletes after a crash. Errors: disk_full, denied, io.
  [[nodiscard]] Result<std::shared_ptr<NewBlob>> begin_new();
  /// Makes the bytes a complete and durable blob, in place of any other file with that digest.
  Result<void> commit_new(const NewBlob& blob);
  /// The same for bytes that can be had again: a power failure may leave the blob absent, but never
  /// incomplete. That saves one of two syncs.
  Result<void> commit_copy(const NewBlob& blob);

  /// Errors: not_found, io, corrupt (not a plain file).
  [[nodiscard]] Result<BlobHandle> open_blob(const Digest& digest);
  [[nodiscard]] Result<BlobHandle> open_slice(const Slice& slice);
  /// True if the kernel can open the blob without the disk. False before Linux 5.12. Never blocks.
  [[nodiscard]] bool is_path_cached(const Digest& digest) const;
  /// True when the blob's path holds a plain file of this size.
  [[nodiscard]] bool holds(const Digest& digest, std::uint64_t size);
  /// Deletes a complete blob; open handles go on reading, and the pin stays. Errors: not_found, io.
  Result<void> remove(const Digest& digest, bool keeps_sidecar = true);

  /// Renames a complete blob to its name as a damaged one. Errors: not_found, io.
  Result<void> set_aside(const Digest& digest);
  /// The file that was set aside, whatever it holds. Errors as open_blob.
  [[nodiscard]] Result<BlobHandle> open_set_aside(const Digest& digest);
  /// The file at the blob's path, or else the one that was set aside, to be repaired.
  /// @param size  that the blob should have
  [[nodiscard]] Result<std::shared_ptr<DamagedBlob>> open_damaged(const Digest& digest,
                                                                  std::uint64_t size);
  /// Makes it a complete blob again. @pre all its chunks are verified, and finish() has succeeded
  Result<void> restore(const DamagedBlob& blob, const MidstateList& proof);
  /// Deletes the file that was set aside. @param only_if_replaced  by a file at the blob's path
  Result<void> remove_damaged(const Digest& digest, bool only_if_replaced);

  /// Notes the use on disk, so that eviction's order outlives a restart. Errors: not_found, io.
  Result<void> touch(const Digest& digest);
  /// Pins outlive a restart. Pinning a digest that is not stored is allowed.
  /// @param text  the content of the pin file: PinTable::text_of
  Result<void> set_pinned(const Digest& digest, bool pinned, std::string_view text = {});
  /// The content of the pin file. Errors: not_found, corrupt, io.
  [[nodiscard]] Result<std::string> read_pin(const Digest& digest);

  /// Errors: not_found, corrupt (the sidecar was removed), io.
  [[nodiscard]] Result<MidstateList> read_midstates(const Digest& digest);
  /// The proven size that the sidecar remembers; nullopt without a readable one.
  [[nodiscard]] std::optional<std::uint64_t> proven_size(const Digest& digest);
  /// Durable when it returns.
  Result<void> write_midstates(const MidstateList& list);
  /// Deletes the oldest sidecars without a blob if they may be more than limits::sidecars_max. That
  /// is seldom, and then takes a look at every sidecar.
  void limit_sidecars();

  /// Of the file system below the data directory.
  [[nodiscard]] Result<DiskStats> disk_stats();
  [[nodiscard]] const std::string& data_dir() const { return paths_.root(); }
  [[nodiscard]] const StorePaths& paths() const { return paths_; }
  [[nodiscard]] DiskId disk() const { return disk_; }

 private:
  using PartialKey = std::pair<Digest, std::string>;
  /// The exclusive right to touch the files of a partial that nobody has open; given back on
  /// destruction.
  class Claim;

  StoreDriver(const std::string& root, FileOps& ops, DiskId disk = home_disk)
      : paths_(root), ops_(ops), disk_(disk) {}

  [[nodiscard]] std::vector<std::string> directories() const;

  Result<void> make_layout();
  /// An empty file. If its directory is gone, the layout is restored first.
  Result<File> create_file(const std::string& path);
  [[nodiscard]] Result<PartialHandle> open_partial(const PartialKey& key, std::uint64_t size);
  /// The directory exists afterwards, also after a power loss.
  Result<void> make_blob_directory(const Digest& digest);
  Result<void> publish(Partial& partial);
  /// The name of an unfinished sidecar, which every release deletes when it starts.
  [[nodiscard]] std::string temporary_path();
  /// Makes the synced file at `path` a blob.
  Result<void> place(const std::string& path, const MidstateList& proof);
  /// Deletes the files of a closed partial, unless a newer one has its name; `commit_mutex_` is
  /// held.
  Result<void> discard(Partial& partial);
  /// True when the partial is the one registered under its name.
  [[nodiscard]] bool is_current(const Partial& partial);
  /// @pre is_current
  void forget(const Partial& partial);
  /// Writes a temporary file, then renames it to `path`.
  Result<void> replace_file(const std::string& path, ByteView bytes, bool is_synced);
  /// Renames a file, also over a directory that another program put at `to`.
  Result<void> rename_over(const std::string& from, const std::string& to);
  Result<void> remove_tree(const std::string& path);
  Result<void> take_lock(bool may_write = true);
  Result<void> write_sidecar(const MidstateList& list);

  const StorePaths paths_;
  FileOps& ops_;
  const DiskId disk_;
  std::mutex layout_mutex_;  // guards the next two
  File lock_file_;
  std::set<std::string> synced_directories_;
  std::atomic<std::uint64_t> temporary_count_{0};
  std::atomic<std::size_t> orphan_count_{0};  ///< at least the sidecars without a blob
  std::mutex mutex_;                          // guards what follows
  std::map<PartialKey, std::weak_ptr<Partial>> open_;
  std::set<PartialKey> claimed_;
  std::size_t partial_count_ = 0;
};

}  // namespace waggle::cache
