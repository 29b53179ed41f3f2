// A blob gets its provenance before it is stored, so it is never open to the wrong callers.
#include "control/publications/publication_job_driver.hpp"

#include "base/io/async_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core_loop_driver.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <array>

namespace waggle::node {

namespace asio = boost::asio;

PublicationBlobs::PublicationBlobs(const PublicationDeps& deps, std::string name,
                                   SnapshotBuilder& builder, JobProgress& progress)
    : deps_(deps),
      builder_(builder),
      progress_(progress),
      reads_(deps.job, progress, BlobPrefetcher::Sizes::known, builder.options().mount.has_value()),
      owner_{content::Protocol::object, std::move(name)} {}

asio::awaitable<void> PublicationBlobs::wait_until_ready() {
  const TimePoint deadline = steady_now() + std::chrono::seconds(30);
  while (!is_over() && !deps_.job.core.is_ready()) {
    if (steady_now() > deadline)
      progress_.fail({}, "this node is starting or shutting down; try again later");
    co_await sleep_for(std::chrono::milliseconds(20));
  }
}

asio::awaitable<void> PublicationBlobs::set_publication(Publication publication) {
  owner_.supply = publication.supply(owner_.name);
  if (publication.is_public) co_return;
  const std::function<bool()> close = [root = deps_.data_dir] {
    return std::ranges::all_of(
        std::array{"/blobs", "/partial", "/midstates", "/pins"},
        [&root](const char* folder) { return ::chmod((root + folder).c_str(), 0700) == 0; });
  };
  const bool is_closed = co_await on_worker(close);
  if (!is_closed)
    progress_.fail(
        {},
        "cannot close the cache to other users; waggled must own the directories in node.data_dir");
}

void PublicationBlobs::adopt(const Digest& digest) {
  builder_.hold(digest);
  deps_.job.store.note_supplier(digest, owner_.supply);
}

std::shared_ptr<WholeBlob> PublicationBlobs::create() {
  const auto place = writers_->emplace(writers_->end(), deps_.job.executor, deps_.writers);
  return {&*place, [weak = std::weak_ptr(writers_), place](WholeBlob*) {
            if (const auto writers = weak.lock()) writers->erase(place);
          }};
}

asio::awaitable<void> PublicationBlobs::end_write(WholeBlob* blob) {
  if (is_over()) co_return;
  const bool is_written = co_await blob->end_write();
  if (!is_written && !is_over()) fail(deps_.job.why_not_kept(blob->written().size + limits::MiB));
}

asio::awaitable<content::Piece> PublicationBlobs::commit(WholeBlob* blob) {
  if (is_over()) co_return content::Piece();
  const content::Piece piece = blob->written();
  adopt(piece.digest);
  const Inventory& inventory = deps_.job.core.inventory();
  if (inventory.catalog().find_blob(piece.digest) == nullptr) written_.push_back(piece.digest);
  // This replaces an earlier copy, which may be damaged, unless a mount shares its file.
  const auto committed =
      co_await blob->commit(is_here(piece.digest) && inventory.holds().is_mounted(piece.digest));
  if (!committed && !is_over()) progress_.fail({}, deps_.job.why_not_kept(piece.size));
  co_return piece;
}

asio::awaitable<content::Piece> PublicationBlobs::store(ByteView bytes) {
  if (is_over()) co_return content::Piece();
  const auto blob = create();
  const content::BodyPart part = content::BodyPart::of(bytes);
  const bool is_written = co_await blob->append(part);
  if (!is_written && !is_over()) fail(deps_.job.why_not_kept(bytes.size()));
  co_return co_await commit(blob.get());
}

asio::awaitable<std::string> PublicationBlobs::fetch(content::Piece blob) {
  constexpr int attempts_max = 3;
  const content::BlobRef held = mirror::blob_of_holders(blob.digest, blob.size, owner_);
  for (int attempt = 0; attempt < attempts_max && !is_over(); ++attempt) {
    const TimePoint announced_by = steady_now() + std::chrono::seconds(1);
    while (!is_over() && !deps_.job.store.is_available(blob.digest) && steady_now() < announced_by)
      co_await sleep_for(std::chrono::milliseconds(5));
    if (is_over()) break;
    adopt(blob.digest);
    const auto read = co_await reads_.read(held, std::nullopt);
    if (!read) continue;
    const bool is_stored = co_await reads_.wait_stored(blob.digest);
    if (is_stored || is_over()) co_return "";
    progress_.take_back(blob.size);
    co_return deps_.job.why_not_kept(blob.size);
  }
  co_return "no live node has all of this version; start or resume the node that published it, or publish it again";
}

asio::awaitable<cache::BlobHandle> PublicationBlobs::fetch_again(content::Piece blob,
                                                                 cache::BlobHandle damaged) {
  if (is_over()) co_return nullptr;
  if (damaged) deps_.local.report_corrupt(blob.digest, *damaged);
  progress_.take_back(blob.size);
  const std::string problem = co_await fetch(blob);
  if (!problem.empty()) fail(problem);
  const cache::BlobHandle file = co_await open(blob.digest, blob.size);
  if (!file) fail("a file was lost from the cache meanwhile; run the command again");
  co_return file;
}

asio::awaitable<cache::BlobHandle> PublicationBlobs::open(Digest digest, std::uint64_t size) {
  if (is_over()) co_return nullptr;
  const cache::BlobHandle file = co_await deps_.local.open_later(digest);
  co_return file && file->size() == size ? file : nullptr;
}

asio::awaitable<std::shared_ptr<const mirror::TreeManifest>> PublicationBlobs::read_manifest(
    content::Piece blob) {
  const cache::BlobHandle file = co_await open(blob.digest, blob.size);
  if (!file) co_return nullptr;
  const auto manifest = std::make_shared<mirror::TreeManifest>();
  const auto is_damaged = std::make_shared<bool>();
  const std::function<bool()> decode = [file, blob, manifest, is_damaged] {
    Bytes bytes(blob.size);
    *is_damaged = !file->read(0, bytes) || sha256_of(bytes) != blob.digest;
    if (*is_damaged) return false;
    auto decoded = mirror::TreeManifest::decode(as_text(bytes));
    if (decoded) *manifest = std::move(*decoded);
    return decoded.has_value();
  };
  const bool is_read = co_await on_worker(decode);
  if (*is_damaged && !is_over()) deps_.local.report_corrupt(blob.digest, *file);
  co_return is_read ? manifest : nullptr;
}

asio::awaitable<bool> PublicationBlobs::on_worker(std::function<bool()> work) const {
  return run_blocking(deps_.workers, std::move(work));
}

std::uint64_t PublicationBlobs::room_bytes() const {
  return deps_.job.core.inventory().room_bytes();
}

bool PublicationBlobs::may_hold(const content::Piece& base, std::uint64_t needed_bytes) const {
  return deps_.job.core.inventory().holds().is_protected(base.digest) ||
         base.size + needed_bytes <= room_bytes();
}

void PublicationBlobs::discard_written() {
  CoreLoop& core = deps_.job.core;
  for (const Digest& digest : std::exchange(written_, {}))
    core.inventory().discard(core.now(), digest);
  core.pump();
}

void PublicationBlobs::cancel() {
  reads_.cancel();
  writers_.reset();
}

}  // namespace waggle::node
