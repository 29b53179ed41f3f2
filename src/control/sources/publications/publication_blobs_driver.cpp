// A blob gets its provenance before it is stored, so it is never open to the wrong callers.
#include "control/sources/publications/publication_blobs_driver.hpp"

#include "control/snapshots/snapshots_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/name_doubts_driver.hpp"
#include "node/names/name_table_driver.hpp"

namespace waggle::node {

JobStep PublicationBlobs::wait_until_ready() {
  const auto is_ready = [this] { return job_.deps.core.is_ready() && job_.deps.names.is_synced(); };
  const bool is_in_time = co_await job_.blobs.until(is_ready, std::chrono::seconds(30));
  // A member may have returned just now.
  const auto has_caught_up = [this] {
    return job_.deps.doubts.is_complete() || job_.deps.names.has_caught_up();
  };
  if (is_in_time) co_await job_.blobs.until(has_caught_up, std::chrono::seconds(2));
  co_return trouble_if(is_in_time ? "" : "this node is starting or shutting down; try again later");
}

JobStep PublicationBlobs::close_cache(bool is_public) {
  if (is_closed_) co_return std::nullopt;
  const std::function<bool()> close =
      std::bind_front(close_to_users, job_.deps.disks.home().data_dir());
  is_closed_ = co_await on_worker(close);
  co_return trouble_if(is_closed_ || is_public
                           ? ""
                           : "cannot close the cache to other users; waggled must own the "
                             "directories in node.data_dir");
}

content::BlobRef PublicationBlobs::adopt(const content::Piece& blob) {
  job_.core.hold(blob.digest);
  job_.deps.store.note_supplier(blob.digest, owner_.supply);
  return mirror::blob_of_holders(blob.digest, blob.size, owner_);
}

JobStep PublicationBlobs::commit(WholeBlob* blob) {
  const Digest digest = adopt(blob->written()).digest;
  const Inventory& inventory = job_.deps.core.inventory();
  if (inventory.catalog().find_blob(digest) == nullptr) written_.push_back(digest);
  // This replaces an earlier copy, which may be damaged, unless a mount shares its file.
  if (job_.deps.is_here(digest) && inventory.holds().is_mounted(digest)) co_return std::nullopt;
  co_return co_await blob->commit();
}

JobStep PublicationBlobs::store(ByteView bytes, content::Piece* stored) {
  // A full cache has no room for a second copy of what it must keep.
  const Inventory& inventory = job_.deps.core.inventory();
  if (bytes.size() > inventory.room_bytes() / 2) {
    const std::function<bool()> hash = [&] {
      *stored = {sha256_of(bytes), bytes.size()};
      return true;
    };
    const bool is_hashed = co_await on_worker(hash);
    if (!is_hashed) co_return job_.blobs.stopped();
    bool is_here = false;
    if (inventory.holds().is_protected(stored->digest))
      is_here = co_await job_.deps.local.verify(adopt(*stored).digest);
    if (is_here) co_return std::nullopt;
  }
  WholeBlob blob(job_.deps);
  if (auto trouble = co_await blob.append(bytes)) co_return trouble;
  *stored = blob.written();
  co_return co_await commit(&blob);
}

void PublicationBlobs::discard_written() {
  CoreLoop& core = job_.deps.core;
  for (const Digest& digest : std::exchange(written_, {}))
    core.inventory().discard(core.now(), digest);
  core.pump();
}

boost::asio::awaitable<cache::BlobHandle> PublicationBlobs::open(Digest digest) {
  return job_.deps.local.open_later(digest);
}

content::Async<PublicationBlobs::Manifest> PublicationBlobs::read_manifest(content::Piece blob) {
  const content::BlobRef held = mirror::blob_of_holders(blob.digest, blob.size, owner_);
  const auto text = co_await job_.blobs.read_text(held, blob.size);
  if (!text) co_return text.error();
  Manifest manifest;
  const std::function<bool()> decode = [&] {
    if (auto decoded = mirror::TreeManifest::decode(*text))
      manifest = std::make_shared<mirror::TreeManifest>(std::move(*decoded));
    return true;
  };
  co_await on_worker(decode);
  co_return manifest;
}

boost::asio::awaitable<bool> PublicationBlobs::on_worker(std::function<bool()> work) const {
  if (job_.core.has_failed()) co_return false;
  co_return co_await run_blocking(job_.deps.workers, std::move(work));
}

}  // namespace waggle::node
