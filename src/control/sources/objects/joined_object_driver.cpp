// Shared midstates are only hints: wrong ones cost time, and are replaced.
#include "control/sources/objects/joined_object_driver.hpp"

#include "base/crypto/sha256_steps.hpp"
#include "base/io/async_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "trees/file_hasher_driver.hpp"

#include <algorithm>

namespace waggle::node {

namespace {

/// A smaller object is hashed in about the time that its midstates take to arrive.
constexpr std::uint64_t stepped_bytes_min = 32 * limits::MiB;
/// Its midstates take 32 MiB.
constexpr std::uint64_t stepped_bytes_max = 64 * limits::GiB;
/// The blocks of a job's objects share this. Each MiB of a block has a worker of its own.
constexpr std::uint64_t parallel_mib_max = 16;

bool has_steps(const mirror::TreeFile& file) {
  return file.size >= stepped_bytes_min && file.size <= stepped_bytes_max;
}
std::string steps_name(const mirror::TreeFile& file) { return "object-steps:" + file.hash; }

}  // namespace

std::optional<content::NamedBlob> JoinedObject::find_steps(const JobDeps& deps,
                                                           const mirror::TreeFile& file) {
  auto named = has_steps(file) ? deps.lookups.last(steps_name(file)) : std::nullopt;
  if (!named || named->size != file.size / sha256_step_bytes * sizeof(Midstate) ||
      !deps.store.is_available(named->digest))
    return std::nullopt;
  return named;
}

boost::asio::awaitable<void> JoinedObject::begin(bool waits) {
  if (const auto named = find_steps(job_.deps, file_)) {
    const auto blob = co_await mirror::read_small_blob(&job_.deps.store, owner_, *named, false);
    if (blob) {
      hints_.resize(named->size / sizeof(Midstate));
      std::ranges::copy(as_bytes(*blob->bytes), std::as_writable_bytes(std::span(hints_)).begin());
      block_bytes_ =
          std::max<std::uint64_t>(parallel_mib_max / job_.core.running_count(), 1) * limits::MiB;
    }
  }
  if (waits) block_bytes_ = UINT64_MAX;
}

JobStep JoinedObject::take(content::BodyPart part) {
  for (std::uint64_t done = 0; done < part.size;) {
    const std::uint64_t count = std::min(part.size - done, block_bytes_ - buffer_->size());
    if (block_bytes_ != UINT64_MAX) buffer_->reserve(std::min(block_bytes_, file_.size));
    if (part.descriptor < 0) {
      append(*buffer_, part.memory.subspan(done, count));
    } else {
      const std::function<bool()> read = [&] {
        buffer_->resize(buffer_->size() + count);
        return mirror::read_piece(part.descriptor, part.file_offset + done,
                                  MutableByteView(*buffer_).last(count));
      };
      const bool is_read = co_await run_blocking(job_.deps.workers, read);
      if (!is_read) co_return Trouble("cannot read its cached copy", Trouble::Retry::later);
    }
    done += count;
    if (buffer_->size() < block_bytes_) continue;
    if (auto trouble = co_await write_next()) co_return trouble;
  }
  co_return std::nullopt;
}

JobStep JoinedObject::write_next() {
  if (auto trouble = co_await blob_.end_write()) co_return trouble;
  if (is_writing_ && has_steps(file_))
    std::ranges::copy(blob_.last_steps(), std::back_inserter(steps_));
  is_writing_ = !buffer_->empty();
  if (!is_writing_) co_return std::nullopt;
  const auto rest = std::span(hints_).subspan(std::min(hints_.size(), steps_.size()));
  const auto hints = rest.first(std::min(rest.size(), buffer_->size() / sha256_step_bytes));
  blob_.begin_write(std::exchange(buffer_, std::make_shared<Bytes>()), hints);
  co_return std::nullopt;
}

JobStep JoinedObject::flush() {
  if (auto trouble = co_await write_next()) co_return trouble;
  co_return co_await write_next();
}

JobStep JoinedObject::commit() {
  const Digest whole = written().digest;
  if (job_.deps.storage_of(whole) == BlobStorage::absent ||
      job_.deps.core.inventory().slices().find(whole)) {
    if (auto trouble = co_await blob_.commit()) co_return trouble;
  }
  if (steps_.empty()) co_return co_await job_.blobs.kept(whole, file_.size);
  const auto text = std::make_shared<const std::string>(as_text(std::as_bytes(std::span(steps_))));
  const Digest digest = sha256_of(as_bytes(*text));
  const JobOutcome unstored = co_await job_.blobs.keep_small(owner_, digest, text);
  if (!unstored && steps_ != hints_)
    job_.deps.lookups.keep(steps_name(file_), {digest, text->size(), ""},
                           content::SharedLookups::Reach::cluster);
  co_return co_await job_.blobs.kept(whole, file_.size);
}

}  // namespace waggle::node
