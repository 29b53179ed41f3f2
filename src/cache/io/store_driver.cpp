// The store's work while it runs; what it does at start is in store_recovery_driver.cpp.
#include "cache/io/store_driver.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "cache/io/damaged_blob_driver.hpp"
#include "cache/io/new_blob_driver.hpp"
#include "cache/io/store_files_driver.hpp"

#include <algorithm>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace waggle::cache {

Result<BlobHandle> BlobFile::open(FileOps& ops, std::string path, Store store,
                                  const std::optional<Slice>& slice, DiskId disk) {
  auto file = File::open(ops, path, OpenMode::read);
  if (!file) return file.error();
  const auto stat = file->stat();
  if (!stat) return stat.error();
  if (!stat->regular || (slice && slice->offset + slice->size > stat->size))
    return CacheError::corrupt;
  if (stat->size >= limits::fadvise_bytes_min) file->advise(0, stat->size, FileAdvice::sequential);
  return std::make_shared<const BlobFile>(std::move(*file), std::move(path), *stat, store, slice,
                                          disk);
}

bool BlobFile::is_in_place() const {
  const auto stat = file_.ops().stat(path_);
  return stat && stat->inode == inode_ && stat->size == file_size_;
}

Result<void> BlobFile::read(std::uint64_t offset, MutableByteView out) const {
  if (offset > size_ || out.size() > size_ - offset) return CacheError::invalid;
  return file_.pread_exactly(out, file_offset() + offset);
}

void BlobFile::drop_cached(std::uint64_t offset, std::uint64_t size) const {
  if (size_ >= limits::fadvise_bytes_min)
    file_.advise(file_offset() + offset, size, FileAdvice::drop);
}

class StoreDriver::Claim {
 public:
  /// Empty (false) when the partial is open or claimed elsewhere.
  Claim(StoreDriver& store, const PartialKey& key) : store_(store), key_(key) {
    const std::lock_guard lock(store_.mutex_);
    const auto open = store_.open_.find(key_);
    const bool alive = open != store_.open_.end() && !open->second.expired();
    owned_ = !alive && store_.claimed_.insert(key_).second;
  }
  Claim(const Claim&) = delete;
  Claim& operator=(const Claim&) = delete;
  ~Claim() {
    if (!owned_) return;
    const std::lock_guard lock(store_.mutex_);
    store_.claimed_.erase(key_);
  }
  explicit operator bool() const { return owned_; }

 private:
  StoreDriver& store_;
  const PartialKey key_;
  bool owned_ = false;
};

Result<std::unique_ptr<StoreDriver>> StoreDriver::open(const std::string& data_dir, FileOps& ops) {
  std::unique_ptr<StoreDriver> store(new StoreDriver(data_dir, ops));
  if (const auto locked = store->take_lock(); !locked) return locked.error();
  const auto made = store->make_layout();
  if (!made && (made.error() != CacheError::denied || !ops.stat(store->paths_.pins())))
    return made.error();
  return store;
}

std::unique_ptr<StoreDriver> StoreDriver::of_disk(const std::string& root, DiskId disk,
                                                  FileOps& ops) {
  WAGGLE_ASSERT(disk != home_disk);
  return std::unique_ptr<StoreDriver>(new StoreDriver(root, ops, disk));
}

Result<void> StoreDriver::attach(bool may_write) {
  const std::lock_guard lock(layout_mutex_);
  lock_file_.reset();
  synced_directories_.clear();
  if (const auto locked = take_lock(may_write); !locked || !may_write) return locked;
  const auto made = make_layout();
  return made.error() == CacheError::disk_full && ops_.stat(paths_.sidecars()) ? Result<void>()
                                                                               : made;
}

void StoreDriver::detach() {
  const std::lock_guard lock(layout_mutex_);
  lock_file_.reset();
}

Result<bool> StoreDriver::is_attached() {
  const auto marker = find_file(ops_, paths_.marker());
  if (!marker) return {boost::system::in_place_error, marker.error()};
  // Its holder may wait for the disk.
  const std::unique_lock lock(layout_mutex_, std::try_to_lock);
  if (!*marker || !lock) return {boost::system::in_place_value, marker->has_value()};
  if (!lock_file_.is_open()) return {boost::system::in_place_value, false};
  return lock_file_.is_at(paths_.lock());
}

std::vector<std::string> StoreDriver::directories() const {
  std::vector<std::string> directories = paths_.directories();
  if (disk_ != home_disk) std::erase(directories, paths_.pins());
  return directories;
}

Result<void> StoreDriver::take_lock(bool may_write) {
  if (disk_ == home_disk) {
    if (const auto made = ops_.make_directory(paths_.root()); !made) return made;
  }
  auto file = File::open(ops_, paths_.lock(), may_write ? OpenMode::create : OpenMode::read);
  if (file.error() == CacheError::denied) {  // a read-only disk
    if (auto existing = File::open(ops_, paths_.lock(), OpenMode::read)) file = std::move(existing);
  }
  if (!file) return file.error();
  if (const auto locked = file->lock(); !locked) return locked;
  lock_file_ = std::move(*file);
  return {};
}

Result<Recovered> StoreDriver::recover(bool may_write) {
  auto found = recover_store(ops_, paths_, may_write);
  if (!found) return found;
  orphan_count_ = found->orphan_sidecars;
  const std::lock_guard lock(mutex_);
  partial_count_ = found->partials.size();
  return found;
}

Result<void> StoreDriver::restore_layout() {
  const std::lock_guard lock(layout_mutex_);
  if (!lock_file_.is_open()) return CacheError::not_found;
  const auto has_lock = lock_file_.is_at(paths_.lock());
  if (!has_lock) return has_lock.error();
  if (!*has_lock) {
    if (disk_ != home_disk) return CacheError::not_found;
    if (const auto locked = take_lock(); !locked) return locked;
  }
  for (const auto& directory : directories()) {
    const auto found = find_file(ops_, directory);
    if (!found) return found.error();
    if (!*found) return make_layout();
  }
  return {};
}

Result<void> StoreDriver::remove_tree(const std::string& path) {
  const auto stat = ops_.stat(path);
  if (!stat) return stat.error();
  if (!stat->directory) return ops_.unlink(path);
  const auto names = ops_.list(path);
  if (!names) return names.error();
  for (const auto& name : *names) {
    if (const auto gone = remove_tree(path + "/" + name); !gone) return gone;
  }
  return ops_.remove_directory(path);
}

Result<void> StoreDriver::rename_over(const std::string& from, const std::string& to) {
  const auto renamed = ops_.rename(from, to);
  if (renamed) return renamed;
  const auto obstacle = ops_.stat(to);
  if (!obstacle || !obstacle->directory || !remove_tree(to)) return renamed;
  return ops_.rename(from, to);
}

Result<File> StoreDriver::create_file(const std::string& path) {
  auto file = File::open(ops_, path, OpenMode::truncate);
  if (file || file.error() != CacheError::not_found || !restore_layout()) return file;
  return File::open(ops_, path, OpenMode::truncate);
}

Result<void> StoreDriver::make_layout() {
  for (const auto& directory : directories()) {
    if (const auto made = ops_.make_directory(directory); !made) return made.error();
    // The mode of the data directory does not protect what lies elsewhere.
    if (disk_ != home_disk && ::chmod(directory.c_str(), S_IRWXU) != 0) return CacheError::denied;
  }
  if (const auto synced = ops_.sync_directory(paths_.blobs()); !synced) return synced.error();
  return ops_.sync_directory(paths_.root());
}

Result<PartialHandle> StoreDriver::begin(const Digest& digest, const std::string& origin,
                                         std::uint64_t size, Existing existing) {
  if (size > limits::blob_bytes_max || origin.size() > limits::origin_bytes_max) {
    return CacheError::invalid;
  }
  const PartialKey key(digest, origin);
  const Claim claim(*this, key);
  if (!claim) return CacheError::busy;
  const auto complete = find_file(ops_, paths_.blob(digest));
  if (!complete) return complete.error();
  if (*complete && existing == Existing::refuse) return CacheError::already_stored;
  auto partial = open_partial(key, size);
  if (partial || partial.error() != CacheError::not_found || !restore_layout()) return partial;
  return open_partial(key, size);
}

Result<PartialHandle> StoreDriver::open_partial(const PartialKey& key, std::uint64_t size) {
  const std::string directory = paths_.partial(key.first, key.second);
  const auto existing = find_file(ops_, directory);
  if (!existing) return existing.error();
  if (!*existing) {
    const std::lock_guard lock(mutex_);
    if (partial_count_ >= limits::partials_max) return CacheError::limit_exceeded;
    ++partial_count_;
  }
  const JournalHeader header{.digest = key.first, .origin = key.second, .size = size};
  PartialHandle partial(new Partial(ops_, directory, header));
  partial->disk_ = disk_;
  const auto opened = partial->open_files();
  if (!opened) {
    if (!*existing && delete_partial_files(ops_, directory)) {
      const std::lock_guard lock(mutex_);
      --partial_count_;
    }
    return opened.error();
  }
  const std::lock_guard lock(mutex_);
  open_[key] = partial;
  return partial;
}

Result<void> StoreDriver::commit(const PartialHandle& partial,
                                 std::span<const Midstate> midstates) {
  if (midstates.size() > partial->layout().chunk_count()) return CacheError::invalid;
  const std::lock_guard commit_lock(partial->commit_mutex_);
  if (const auto sealed = partial->seal(); !sealed) {
    if (partial->phase() == Partial::Phase::closed) static_cast<void>(discard(*partial));
    return sealed;
  }
  if (partial->phase() == Partial::Phase::sealed) {
    if (const auto restored = restore_layout(); !restored) return restored;
    if (const auto restored = partial->restore_data_file(); !restored) return restored;
    // Before the rename: whoever sees the blob can also see its proven size.
    const auto noted = write_sidecar({.digest = partial->digest(),
                                      .size = partial->layout().size(),
                                      .midstates = {midstates.begin(), midstates.end()}});
    if (!noted) return noted;
  }
  if (const auto published = publish(*partial); !published) return published;
  partial->set_phase(Partial::Phase::committed);
  // What is left are the journal and its directory; recover() would remove them as well.
  static_cast<void>(delete_partial_files(ops_, partial->directory_));
  forget(*partial);
  return {};
}

Result<void> StoreDriver::make_blob_directory(const Digest& digest) {
  const std::string directory = paths_.blob_directory(digest);
  const std::lock_guard lock(layout_mutex_);
  const auto found = ops_.stat(directory);
  if (found && found->directory && synced_directories_.contains(directory)) return {};
  synced_directories_.erase(directory);
  auto result = ops_.make_directory(directory);
  if (result) result = ops_.sync_directory(paths_.algorithm(digest.algorithm()));
  if (result) synced_directories_.insert(directory);
  return result;
}

Result<void> StoreDriver::publish(Partial& partial) {
  const std::string directory = paths_.blob_directory(partial.digest());
  if (partial.phase() == Partial::Phase::sealed) {
    if (const auto made = make_blob_directory(partial.digest()); !made) return made;
    const auto renamed =
        rename_over(partial.directory_ + partial_data_name, paths_.blob(partial.digest()));
    if (!renamed) return renamed.error();
    partial.set_phase(Partial::Phase::renamed);
    // Only now: a partial that cannot be committed today must be writable when it is resumed. Not
    // worth failing for.
    partial.set_read_only();
  }
  return ops_.sync_directory(directory);
}

std::string StoreDriver::temporary_path() {
  return paths_.sidecar(sha256_of({})) + ".tmp" + std::to_string(++temporary_count_);
}

Result<void> StoreDriver::place(const std::string& path, const MidstateList& proof) {
  auto result = write_sidecar(proof);
  if (result) result = make_blob_directory(proof.digest);
  if (result.error() == CacheError::not_found && restore_layout())
    result = make_blob_directory(proof.digest);
  return result ? rename_over(path, paths_.blob(proof.digest)) : result;
}

Result<PartialHandle> StoreDriver::begin_temporary(const Digest& digest, std::uint64_t size) {
  if (size > limits::blob_bytes_max) return CacheError::invalid;
  PartialHandle partial(new Partial(ops_, {}, {.digest = digest, .origin = {}, .size = size}));
  partial->disk_ = disk_;
  partial->temporary_path_ = temporary_path();
  auto file = create_file(partial->temporary_path_);
  if (!file) return file.error();
  partial->data_ = *std::move(file);
  if (const auto sized = partial->data_.truncate(size); !sized) {
    static_cast<void>(discard(*partial));
    return sized.error();
  }
  partial->note_own_write();
  return partial;
}

Result<void> StoreDriver::commit_temporary(Partial& partial, const MidstateList& proof) {
  WAGGLE_ASSERT(proof.size == partial.layout().size());
  const std::lock_guard commit_lock(partial.commit_mutex_);
  auto result = partial.seal();
  if (result)
    result = place(
        partial.is_temporary() ? partial.temporary_path_ : partial.directory_ + partial_data_name,
        proof);
  if (!result) return result;
  partial.set_phase(Partial::Phase::committed);
  partial.set_read_only();
  if (!partial.is_temporary()) {
    static_cast<void>(delete_partial_files(ops_, partial.directory_));
    forget(partial);
  }
  return ops_.sync_directory(paths_.blob_directory(proof.digest));
}

Result<std::shared_ptr<NewBlob>> StoreDriver::begin_new() {
  std::string path = temporary_path();
  auto file = create_file(path);
  if (!file) return file.error();
  return std::make_shared<NewBlob>(*std::move(file), std::move(path), disk_);
}

Result<void> StoreDriver::commit_new(const NewBlob& blob) {
  if (const auto committed = commit_copy(blob); !committed) return committed;
  return ops_.sync_directory(paths_.blob_directory(blob.hash().finish()));
}

Result<void> StoreDriver::commit_copy(const NewBlob& blob) {
  auto result = blob.sync();
  if (result) result = place(blob.path(), blob.proof());
  if (result) static_cast<void>(blob.file().set_read_only());
  return result;
}

Result<void> StoreDriver::close(const PartialHandle& partial) {
  const std::lock_guard commit_lock(partial->commit_mutex_);
  const bool was_open = partial->retire();
  if (partial->is_temporary() && partial->phase() != Partial::Phase::committed)
    return discard(*partial);
  if (!was_open) return {};
  const std::lock_guard lock(mutex_);
  open_.erase({partial->digest(), partial->origin()});
  return {};
}

Result<void> StoreDriver::abandon(const PartialHandle& partial) {
  const std::lock_guard commit_lock(partial->commit_mutex_);
  const Partial::Phase phase = partial->phase();
  if (phase == Partial::Phase::committed || phase == Partial::Phase::retired) {
    return CacheError::closed;
  }
  partial->set_phase(Partial::Phase::closed);
  return discard(*partial);
}

Result<void> StoreDriver::discard(Partial& partial) {
  if (partial.is_temporary()) return ops_.unlink(partial.temporary_path_);
  // A handle that was closed before may outlive a newer partial of the same name: its files are
  // not ours.
  if (!is_current(partial)) return {};
  const auto deleted = delete_partial_files(ops_, partial.directory_);
  if (deleted) forget(partial);
  return deleted;
}

Result<void> StoreDriver::remove_partial(const Digest& digest, const std::string& origin) {
  const PartialKey key(digest, origin);
  const Claim claim(*this, key);
  if (!claim) return CacheError::busy;
  const std::string directory = paths_.partial(digest, origin);
  const auto existing = ops_.stat(directory);
  if (!existing) return existing.error();
  if (const auto deleted = delete_partial_files(ops_, directory); !deleted) return deleted;
  const std::lock_guard lock(mutex_);
  open_.erase(key);
  if (partial_count_ > 0) --partial_count_;
  return {};
}

bool StoreDriver::is_current(const Partial& partial) {
  const std::lock_guard lock(mutex_);
  const auto open = open_.find({partial.digest(), partial.origin()});
  return open != open_.end() && open->second.lock().get() == &partial;
}

void StoreDriver::forget(const Partial& partial) {
  const std::lock_guard lock(mutex_);
  open_.erase({partial.digest(), partial.origin()});
  if (partial_count_ > 0) --partial_count_;
}

Result<BlobHandle> StoreDriver::open_blob(const Digest& digest) {
  return BlobFile::open(ops_, paths_.blob(digest), BlobFile::Store::own, {}, disk_);
}

Result<BlobHandle> StoreDriver::open_slice(const Slice& slice) {
  return BlobFile::open(ops_, paths_.blob(slice.whole), BlobFile::Store::slice, slice, disk_);
}

bool StoreDriver::is_path_cached(const Digest& digest) const {
  // From openat2(2). Releases are built with older headers than the kernels that they run on.
  constexpr long openat2_call = 437;
  constexpr std::uint64_t resolve_cached = 0x20;
  const struct {
    std::uint64_t flags, mode, resolve;
  } how{O_PATH | O_CLOEXEC, 0, resolve_cached};
  const long file =
      ::syscall(openat2_call, AT_FDCWD, paths_.blob(digest).c_str(), &how, sizeof(how));
  return file >= 0 && ::close(static_cast<int>(file)) == 0;
}

bool StoreDriver::holds(const Digest& digest, std::uint64_t size) {
  const auto stat = ops_.stat(paths_.blob(digest));
  return stat && stat->regular && stat->size == size;
}

Result<void> StoreDriver::remove(const Digest& digest, bool keeps_sidecar) {
  const auto removed = remove_tree(paths_.blob(digest));
  if (keeps_sidecar || !ops_.unlink(paths_.sidecar(digest))) ++orphan_count_;
  return removed;
}

Result<void> StoreDriver::set_aside(const Digest& digest) {
  if (const auto moved = rename_over(paths_.blob(digest), paths_.damaged(digest)); !moved)
    return moved;
  return ops_.sync_directory(paths_.blob_directory(digest));
}

Result<BlobHandle> StoreDriver::open_set_aside(const Digest& digest) {
  return BlobFile::open(ops_, paths_.damaged(digest), BlobFile::Store::own, {}, disk_);
}

Result<std::shared_ptr<DamagedBlob>> StoreDriver::open_damaged(const Digest& digest,
                                                               std::uint64_t size) {
  // A file at the blob's path could not be moved, or an operator has put it there.
  const auto placed = find_file(ops_, paths_.blob(digest));
  std::string path = placed && *placed ? paths_.blob(digest) : paths_.damaged(digest);
  auto file = File::open(ops_, path, OpenMode::read);
  if (!file) return file.error();
  return std::make_shared<DamagedBlob>(*std::move(file), std::move(path), size);
}

Result<void> StoreDriver::restore(const DamagedBlob& blob, const MidstateList& proof) {
  // On a full disk the blob does without a new sidecar, unless the old one contradicts it.
  const auto size = proven_size(proof.digest);
  if (size != proof.size || !read_midstates(proof.digest)) {
    if (const auto noted = write_sidecar(proof); !noted && size && *size != proof.size)
      return noted.error();
  }
  const std::string path = paths_.blob(proof.digest);
  if (blob.path() != path) {
    if (const auto moved = rename_over(blob.path(), path); !moved) return moved;
  }
  return ops_.sync_directory(paths_.blob_directory(proof.digest));
}

Result<void> StoreDriver::remove_damaged(const Digest& digest, bool only_if_replaced) {
  const auto placed = ops_.stat(paths_.blob(digest));
  if (only_if_replaced && !placed) return placed.error();
  if (!placed && placed.error() == CacheError::not_found) ++orphan_count_;
  return remove_tree(paths_.damaged(digest));
}

Result<void> StoreDriver::touch(const Digest& digest) { return ops_.touch(paths_.blob(digest)); }

Result<void> StoreDriver::set_pinned(const Digest& digest, bool pinned, std::string_view text) {
  if (pinned) {
    if (const auto written = replace_file(paths_.pin(digest), as_bytes(text), true); !written)
      return written;
  } else {
    const auto gone = ops_.unlink(paths_.pin(digest));
    if (!gone && gone.error() != CacheError::not_found) return gone;
  }
  const auto synced = ops_.sync_directory(paths_.pins());
  return !synced && synced.error() == CacheError::not_found && !pinned ? Result<void>() : synced;
}

Result<std::string> StoreDriver::read_pin(const Digest& digest) {
  constexpr std::uint64_t bytes_max = 16 * limits::MiB;
  const auto file = File::open(ops_, paths_.pin(digest), OpenMode::read);
  if (!file) return file.error();
  const auto bytes = file->read_all(bytes_max);
  if (!bytes) return bytes.error();
  return std::string(as_text(*bytes));
}

Result<MidstateList> StoreDriver::read_midstates(const Digest& digest) {
  const std::string path = paths_.sidecar(digest);
  auto file = File::open(ops_, path, OpenMode::read);
  if (!file) return file.error();
  constexpr std::uint64_t bytes_max =
      sidecar_head_bytes_max + 8 + limits::chunks_per_blob_max * sizeof(Midstate::bytes);
  const auto bytes = file->read_all(bytes_max);
  if (!bytes && bytes.error() != CacheError::corrupt) return bytes.error();
  if (bytes) {
    auto list = decode_sidecar(*bytes);
    if (list && list->digest == digest) return std::move(*list);
  }
  static_cast<void>(ops_.unlink(path));
  return CacheError::corrupt;
}

std::optional<std::uint64_t> StoreDriver::proven_size(const Digest& digest) {
  return read_proven_size(ops_, paths_, digest);
}

Result<void> StoreDriver::write_midstates(const MidstateList& list) {
  const auto written = write_sidecar(list);
  if (written) ++orphan_count_;
  return written;
}

void StoreDriver::limit_sidecars() {
  if (orphan_count_ <= limits::sidecars_max) return;
  // An eighth at once, so that the listing is rare, also when it fails.
  constexpr std::size_t keep = limits::sidecars_max / 8 * 7;
  orphan_count_ = keep;
  if (const auto remaining = prune_sidecars(ops_, paths_, keep)) orphan_count_ = *remaining;
}

Result<void> StoreDriver::write_sidecar(const MidstateList& list) {
  if (list.size > limits::blob_bytes_max ||
      list.midstates.size() > BlobLayout(list.size).chunk_count()) {
    return CacheError::invalid;
  }
  // A blob of one chunk is hashed again in less time than two syncs take.
  const bool is_synced = BlobLayout(list.size).chunk_count() > 1;
  const auto written = replace_file(paths_.sidecar(list.digest), encode_sidecar(list), is_synced);
  return written && is_synced ? ops_.sync_directory(paths_.sidecars()) : written;
}

Result<void> StoreDriver::replace_file(const std::string& path, ByteView bytes, bool is_synced) {
  const std::string temporary = path + ".tmp" + std::to_string(++temporary_count_);
  auto file = create_file(temporary);
  if (!file) return file.error();
  auto written = file->pwrite(bytes, 0);
  if (written && is_synced) written = file->sync();
  if (written) written = rename_over(temporary, path);
  if (!written) static_cast<void>(ops_.unlink(temporary));
  return written;
}

Result<DiskStats> StoreDriver::disk_stats() { return ops_.disk_stats(paths_.root()); }

}  // namespace waggle::cache
