// Opening, discarding and sweeping complete blobs.
#include "node/blobs/local_blobs_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/page_cache_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/blobs/check_ahead_driver.hpp"
#include "node/system/log_driver.hpp"

#include <utility>

namespace waggle::node {

LocalBlobs::LocalBlobs(boost::asio::any_io_executor strand, Deps deps)
    : strand_(std::move(strand)), deps_(std::move(deps)) {
  deps_.payload.use_slices(deps_.inventory.slices());
}

cache::BlobHandle LocalBlobs::open(const Digest& digest) {
  using Store = cache::BlobFile::Store;
  if (are_reads_hung()) return nullptr;
  if (const cache::CopyEntry* own = deps_.inventory.catalog().find_blob(digest)) {
    const std::uint64_t size = own->size;
    auto file = deps_.payload.open_current(digest, size, Store::own);
    if (file) return *std::move(file);
    if (file.error() == cache::CacheError::exhausted) return nullptr;
    discard(digest, Store::own,
            file.error() == cache::CacheError::not_found ? "is missing" : "is damaged");
    sweep();  // files are seldom deleted one at a time
  }
  if (const auto slice = deps_.inventory.slices().find(digest)) {
    auto file = deps_.payload.open_current(digest, slice->size, Store::slice);
    if (file) return *std::move(file);
    if (file.error() != cache::CacheError::exhausted)
      discard(slice->whole, Store::own, "is missing or damaged");
  }
  const auto other = deps_.inventory.other_store().find(digest);
  if (other == deps_.inventory.other_store().end()) return nullptr;
  auto file = deps_.payload.open_current(digest, other->second.size, Store::containerd);
  if (file) return *std::move(file);
  if (file.error() == cache::CacheError::corrupt) discard(digest, Store::containerd, "is damaged");
  return nullptr;
}

bool LocalBlobs::can_open(const Digest& digest) const {
  return are_reads_hung() || !deps_.inventory.size_here(digest) ||
         deps_.payload.can_open_at_once(digest);
}

void LocalBlobs::prepare_open(const Digest& digest, std::function<void()> then) {
  if (can_open(digest)) return then();
  // The worker's handle keeps the path in the kernel's cache until then.
  deps_.payload.read_disk<Result<cache::BlobHandle>>(
      [&payload = deps_.payload, digest, slice = deps_.payload.slice_of(digest)] {
        return payload.open_anywhere(digest, slice);
      },
      [alive = alive_, then = std::move(then)](const Result<cache::BlobHandle>&) {
        if (*alive) then();
      },
      cache::CacheError::hung, deps_.payload.disk_of(digest));
}

boost::asio::awaitable<cache::BlobHandle> LocalBlobs::open_later(Digest digest) {
  if (can_open(digest)) co_return open(digest);
  mirror::CallbackGate<cache::BlobHandle> gate(strand_);
  prepare_open(digest, [this, digest, done = gate.callback()] { done(open(digest)); });
  auto file = co_await gate.wait(std::chrono::steady_clock::time_point::max());
  co_return std::move(file).value();
}

boost::asio::awaitable<Bytes> LocalBlobs::read(Digest digest, std::uint64_t offset,
                                               std::uint64_t size) {
  const cache::BlobHandle file = co_await open_later(digest);
  if (!file || offset + size > file->size()) co_return Bytes();
  const auto bytes = std::make_shared<Bytes>(size);
  if (is_in_page_cache(file->fd(), file->file_offset() + offset, size))
    co_return file->read(offset, *bytes) ? std::move(*bytes) : Bytes();
  mirror::CallbackGate<void> gate(strand_);
  deps_.payload.read(file, offset, *bytes,
                     [bytes, done = gate.callback()](Result<void> result) { done(result); });
  const auto result = co_await gate.wait(std::chrono::steady_clock::time_point::max());
  co_return result ? std::move(*bytes) : Bytes();
}

boost::asio::awaitable<bool> LocalBlobs::verify(Digest digest) {
  const cache::BlobHandle file = co_await open_later(digest);
  if (!file) co_return false;
  const auto ahead = std::make_shared<CheckAhead>(deps_.payload, digest, file);
  for (std::uint64_t at = 0; at < file->size(); at += BlobLayout(file->size()).chunk_bytes()) {
    if (deps_.payload.is_checked(digest, *file, at, 1)) continue;
    ahead->reader_at(at, file->size());
    mirror::CallbackGate<void> gate(strand_);
    deps_.payload.check(digest, file, at, gate.callback());
    const auto sound = co_await gate.wait(std::chrono::steady_clock::time_point::max());
    if (sound.error() == cache::CacheError::corrupt) report_corrupt(digest, *file);
    if (!sound) co_return false;
  }
  co_return true;
}

void LocalBlobs::report_corrupt(const Digest& digest, const cache::BlobFile& file) {
  const cache::BlobHandle current = open(digest);
  if (!current || current->store() != file.store() || current->inode() != file.inode()) return;
  if (const auto& slice = file.slice())
    return discard(slice->whole, cache::BlobFile::Store::own, "is corrupt");
  discard(digest, file.store(), "is corrupt");
}

void LocalBlobs::report_lost(const Digest& digest) {
  deps_.payload.forget_blob(digest);
  if (replica_lost_ && deps_.inventory.may_be_replica(digest)) replica_lost_(digest);
  if (mounted_lost_ && deps_.inventory.holds().is_mounted(digest)) mounted_lost_(digest);
}

void LocalBlobs::discard(const Digest& digest, cache::BlobFile::Store store,
                         std::string_view problem) {
  deps_.metrics.count_verify_failure_disk();
  if (store == cache::BlobFile::Store::own && deps_.inventory.may_be_replica(digest)) {
    logger(LogModule::cache)
        .error("replica {} {} on disk; keeping what is left of it until it is repaired",
               digest.to_string(), problem);
    deps_.payload.set_aside(digest);
    deps_.input([&](TimePoint now) { deps_.inventory.content_damaged(now, digest); });
    if (replica_lost_) replica_lost_(digest);
  } else if (store == cache::BlobFile::Store::own) {
    logger(LogModule::cache)
        .error("blob {} {} on disk; removed it from the cache", digest.to_string(), problem);
    deps_.payload.remove_blob(digest);
    deps_.input([&](TimePoint now) { deps_.inventory.content_lost(now, digest); });
  } else {
    logger(LogModule::cache)
        .error("blob {} {} in containerd's store; no longer serving it from there",
               digest.to_string(), problem);
    deps_.payload.forget_blob(digest);
    deps_.input([&](TimePoint now) { deps_.inventory.other_store_lost(now, digest); });
  }
  if (mounted_lost_ && store == cache::BlobFile::Store::own &&
      deps_.inventory.holds().is_mounted(digest))
    mounted_lost_(digest);
}

void LocalBlobs::check_chunk(const Digest& digest, ChunkIndex chunk,
                             const std::function<void(bool)>& done) {
  if (peer_read_) peer_read_(digest);
  // This runs for every block, so a file that was checked lately is not looked up by path again.
  const cache::BlobHandle file = are_reads_hung() ? nullptr : deps_.payload.find_open(digest);
  if (file && file->size() > 0 && to_value(chunk) < BlobLayout(file->size()).chunk_count() &&
      deps_.payload.is_checked(digest, *file, BlobLayout(file->size()).chunk_offset(chunk), 1))
    return prepare_chunk(digest, file, chunk, done);
  prepare_open(digest, [this, digest, chunk, done] {
    const cache::BlobHandle opened = open(digest);
    if (!opened || to_value(chunk) >= BlobLayout(opened->size()).chunk_count()) return done(false);
    const std::uint64_t offset = BlobLayout(opened->size()).chunk_offset(chunk);
    deps_.payload.check(digest, opened, offset,
                        [this, digest, chunk, opened, done](Result<void> sound) {
                          if (sound.error() == cache::CacheError::corrupt)
                            report_corrupt(digest, *opened);
                          const cache::BlobHandle current = sound ? open(digest) : nullptr;
                          if (current && current->slice() != opened->slice())
                            return check_chunk(digest, chunk, done);
                          done(current && current->inode() == opened->inode());
                        });
  });
}

void LocalBlobs::prepare_chunk(const Digest& digest, const cache::BlobHandle& file,
                               ChunkIndex chunk, const std::function<void(bool)>& done) {
  const BlobLayout layout(file->size());
  const std::uint64_t offset = layout.chunk_offset(chunk);
  const std::uint64_t size = layout.chunk_size(chunk);
  if (is_in_page_cache(file->fd(), file->file_offset() + offset, size)) return done(true);
  deps_.payload.load(file, offset, size, [this, digest, file, done](Result<void> read) {
    if (!read && read.error() != cache::CacheError::hung) report_corrupt(digest, *file);
    done(read.has_value());
  });
}

std::vector<LocalBlobs::Expected> LocalBlobs::next_to_sweep() {
  const auto& copies = deps_.inventory.catalog().copies();
  std::vector<Expected> blobs;
  auto copy = copies.lower_bound(swept_until_);
  for (; copy != copies.end() && blobs.size() < sweep_blobs_max; ++copy) {
    if (!copy->first.origin)
      blobs.push_back({copy->first.digest, copy->second.size, copy->second.disk});
  }
  swept_until_ = copy == copies.end() ? cache::CopyKey{} : copy->first;
  return blobs;
}

void LocalBlobs::sweep(std::function<void()> done) {
  if (done) sweep_waiters_.push_back(std::move(done));
  if (std::exchange(is_sweeping_, true)) return;
  const auto discard_damaged = [this, alive = alive_, waiters = std::exchange(sweep_waiters_, {})](
                                   const std::vector<Expected>& damaged) {
    if (!*alive) return;
    // A blob may have been evicted or fetched again since: open() looks once more.
    const std::size_t count = deps_.inventory.catalog().blob_count();
    for (const Expected& blob : damaged) (void)open(blob.digest);
    is_sweeping_ = false;
    if (deps_.inventory.catalog().blob_count() < count || !sweep_waiters_.empty()) sweep();
    for (const auto& waiter : waiters) waiter();
  };
  find_damaged(next_to_sweep(), discard_damaged);
  for (cache::DiskId disk = 0; disk < deps_.inventory.disks().count(); ++disk) {
    if (!deps_.inventory.disks().status_of(disk).is_writable()) continue;
    post_task(deps_.payload.committers(disk), [&store = deps_.payload.disks().at(disk)] {
      (void)store.restore_layout();  // a failure shows when the next blob is stored
      store.limit_sidecars();
    });
  }
}

void LocalBlobs::find_damaged(const std::vector<Expected>& blobs,
                              const std::function<void(const std::vector<Expected>&)>& done) {
  const cache::DiskSet& disks = deps_.payload.disks();
  std::vector<std::vector<Expected>> by_disk(disks.count());
  for (const Expected& blob : blobs) by_disk[blob.disk].push_back(blob);
  const auto found = std::make_shared<std::pair<std::vector<Expected>, std::size_t>>();
  const auto collect = [found, done, count = disks.count()](const std::vector<Expected>& damaged) {
    found->first.insert(found->first.end(), damaged.begin(), damaged.end());
    if (++found->second == count) done(found->first);
  };
  for (cache::DiskId disk = 0; disk < disks.count(); ++disk) {
    const auto look = [&store = disks.at(disk), own = std::move(by_disk[disk])]() mutable {
      std::erase_if(own,
                    [&store](const Expected& blob) { return store.holds(blob.digest, blob.size); });
      return std::move(own);
    };
    deps_.payload.read_disk<std::vector<Expected>>(look, collect, {}, disk);
  }
}

}  // namespace waggle::node
