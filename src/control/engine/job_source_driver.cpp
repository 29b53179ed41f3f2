// The way of a file's bytes to the progress and to the target.
#include "control/engine/job_source_driver.hpp"

#include "base/io/async_driver.hpp"
#include "node/core/core_loop_driver.hpp"

namespace waggle::node {

void JobContext::warn_last_known(const std::string& version, std::string_view origin) const {
  if (options.is_offline) return;
  progress.note_unconfirmed();
  progress.warn(content::last_known_warning(version, origin));
}

SnapshotPtr JobContext::seal(Snapshot snapshot, std::optional<std::uint64_t> known_ms) const {
  snapshot.selection = options.selection();
  snapshot.created_ms = known_ms.value_or(unix_now_ms());
  return std::make_shared<const Snapshot>(std::move(snapshot));
}

JobStep FileFetch::begin(std::vector<mirror::PlacedFile> placed) {
  if (target_ == nullptr || job_.core.has_failed()) co_return job_.blobs.stopped();
  co_return co_await target_->begin(index_, std::move(placed));
}

void FileFetch::count(std::uint64_t bytes, content::Source source) const {
  job_.core.count(job_.deps.core.now(), index_, bytes, source != content::Source::local);
}

JobStep FileFetch::take(content::BodyPart part) {
  count(part.size, part.source);
  if (!is_copied()) co_return std::nullopt;
  co_return co_await target_->write(index_, part);
}

JobStep FileFetch::read(content::BlobRef blob) {
  JobOutcome outcome = co_await read_blob(blob);
  if (outcome && outcome->error && outcome->cause == FailureCause::other &&
      outcome->retry != Trouble::Retry::passing && job_.deps.store.is_tainted(blob))
    outcome->cause = FailureCause::corrupt;
  co_return outcome;
}

JobStep FileFetch::read_blob(content::BlobRef blob) {
  hold(blob.digest);
  if (is_needless()) co_return std::nullopt;
  // The admission counts all disks together, but each file must fit on one.
  const Inventory& inventory = job_.deps.core.inventory();
  if (job_.core.keeps_blobs() && blob.size && inventory.disks().count() > 1 &&
      job_.deps.storage_of(blob.digest) == BlobStorage::absent &&
      !inventory.catalog().is_being_downloaded(blob.digest) &&
      inventory.space_of(*blob.size) > inventory.blob_room_bytes())
    co_return job_.blobs.not_kept(*blob.size);
  // A chunked response cannot use sendfile.
  if (job_.options.is_get) blob.policy.delivery = content::Delivery::memory;
  JobBlobs::OpenBlob opened;
  if (auto trouble = co_await job_.blobs.open(blob, &opened)) co_return trouble;
  const content::BlobInfo info = opened.info;
  if (blob.size.value_or(info.size) != info.size) co_return Trouble(mirror::MirrorError::rejected);
  if (!blob.size) job_.core.resize(index_, info.size);
  // It is here, and was verified lately.
  if (!is_copied() && opened.reader->complete_file_descriptor()) co_return std::nullopt;
  const JobBlobs::Sink sink = [this, info](content::BodyPart part) {
    part.source = info.source;
    return take(part);
  };
  if (auto trouble = co_await job_.blobs.drain(std::move(opened.reader), 0, info.size, sink))
    co_return trouble;
  co_return co_await job_.blobs.kept(blob.digest, info.size);
}

}  // namespace waggle::node
