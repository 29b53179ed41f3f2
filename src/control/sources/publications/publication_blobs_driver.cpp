// A blob gets its provenance before it is stored, so it is never open to the wrong callers.
#include "control/sources/publications/publication_blobs_driver.hpp"

#include "node/blobs/local_blobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/name_table_driver.hpp"

#include <sys/stat.h>

#include <array>

namespace waggle::node {

bool close_cache(const std::string& data_dir) {
  return std::ranges::all_of(
      std::array{"/blobs", "/partial", "/midstates", "/pins"},
      [&data_dir](const char* folder) { return ::chmod((data_dir + folder).c_str(), 0700) == 0; });
}

JobStep PublicationBlobs::wait_until_ready() {
  const auto is_ready = [this] { return job_.deps.core.is_ready() && job_.deps.names.is_synced(); };
  const bool is_in_time = co_await job_.blobs.until(is_ready, std::chrono::seconds(30));
  co_return trouble_if(is_in_time ? "" : "this node is starting or shutting down; try again later");
}

JobStep PublicationBlobs::set_publication(Publication publication) {
  owner_.supply = publication.supply(owner_.name);
  if (publication.is_public) co_return std::nullopt;
  const std::function<bool()> close = std::bind_front(close_cache, job_.deps.data_dir);
  const bool is_closed = co_await on_worker(close);
  co_return trouble_if(is_closed ? ""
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
