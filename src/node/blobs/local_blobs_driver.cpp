// Opening, discarding and sweeping complete blobs.
#include "node/blobs/local_blobs_driver.hpp"

#include "base/io/async_driver.hpp"
#include "node/system/log_driver.hpp"

#include <utility>

namespace waggle::node {

LocalBlobs::LocalBlobs(boost::asio::any_io_executor strand, Deps deps)
    : strand_(std::move(strand)), deps_(std::move(deps)) {}

cache::BlobHandle LocalBlobs::open(const Digest& digest) {
  using Store = cache::BlobFile::Store;
  if (const cache::CopyEntry* own = deps_.inventory.catalog().find_blob(digest)) {
    const std::uint64_t size = own->size;
    auto file = deps_.payload.open_current(digest, size, Store::own);
    if (file) return *std::move(file);
    if (file.error() == cache::CacheError::exhausted) return nullptr;
    discard(digest, Store::own,
            file.error() == cache::CacheError::not_found ? "is missing" : "is damaged");
    sweep();  // files are seldom deleted one at a time
  }
  const auto other = deps_.inventory.other_store().find(digest);
  if (other == deps_.inventory.other_store().end()) return nullptr;
  auto file = deps_.payload.open_current(digest, other->second.size, Store::containerd);
  if (file) return *std::move(file);
  if (file.error() == cache::CacheError::corrupt) discard(digest, Store::containerd, "is damaged");
  return nullptr;
}

void LocalBlobs::report_corrupt(const Digest& digest, const cache::BlobFile& file) {
  const cache::BlobHandle current = open(digest);
  if (current && current->store() == file.store() && current->inode() == file.inode())
    discard(digest, file.store(), "is corrupt");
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
  const auto offset_in = [chunk](const cache::BlobFile& file) {
    const BlobLayout layout(file.size());
    return to_value(chunk) < layout.chunk_count() ? std::optional(layout.chunk_offset(chunk))
                                                  : std::nullopt;
  };
  // This runs for every block, so a file that was checked lately is not looked up by path again.
  if (const auto open_file = deps_.payload.open_blob(digest);
      open_file && (*open_file)->size() > 0) {
    const auto offset = offset_in(**open_file);
    if (offset && deps_.payload.is_checked(digest, **open_file, *offset, 1)) return done(true);
  }
  const cache::BlobHandle file = open(digest);
  const auto offset = file ? offset_in(*file) : std::nullopt;
  if (!offset) return done(false);
  deps_.payload.check(digest, file, *offset, [this, digest, file, done](Result<void> sound) {
    if (!sound) report_corrupt(digest, *file);
    const cache::BlobHandle current = sound ? open(digest) : nullptr;
    done(current && current->inode() == file->inode());
  });
}

std::vector<LocalBlobs::Expected> LocalBlobs::next_to_sweep() {
  const auto& copies = deps_.inventory.catalog().copies();
  std::vector<Expected> blobs;
  auto copy = copies.lower_bound(swept_until_);
  for (; copy != copies.end() && blobs.size() < sweep_blobs_max; ++copy) {
    if (!copy->first.origin) blobs.push_back({copy->first.digest, copy->second.size});
  }
  swept_until_ = copy == copies.end() ? cache::CopyKey{} : copy->first;
  return blobs;
}

void LocalBlobs::sweep(std::function<void()> done) {
  if (done) sweep_waiters_.push_back(std::move(done));
  if (std::exchange(is_sweeping_, true)) return;
  auto job = [this, alive = alive_, strand = strand_, &store = deps_.store, blobs = next_to_sweep(),
              waiters = std::exchange(sweep_waiters_, {})]() mutable {
    (void)store.restore_layout();  // a failure shows when the next blob is stored
    std::erase_if(blobs,
                  [&store](const Expected& blob) { return store.holds(blob.digest, blob.size); });
    post_task(strand, [this, alive, damaged = std::move(blobs), waiters = std::move(waiters)] {
      if (!*alive) return;
      // A blob may have been evicted or fetched again since: open() looks once more.
      const std::size_t count = deps_.inventory.catalog().blob_count();
      for (const Expected& blob : damaged) (void)open(blob.digest);
      is_sweeping_ = false;
      if (deps_.inventory.catalog().blob_count() < count || !sweep_waiters_.empty()) sweep();
      for (const auto& waiter : waiters) waiter();
    });
  };
  post_task(deps_.payload.workers(), std::move(job));
  post_task(deps_.payload.committers(), [&store = deps_.store] { store.limit_sidecars(); });
}

}  // namespace waggle::node
