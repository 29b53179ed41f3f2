// A failed job opens no further reader, so a source only has to pass its errors on.
#include "control/engine/job_blobs_driver.hpp"

#include "base/io/async_driver.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "cache/store_paths.hpp"
#include "content/origin_driver.hpp"
#include "control/engine/pins_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"

namespace waggle::node {

namespace {

/// A reader bypasses the cache when a peer stalls. If so little is missing, it is read again.
constexpr std::uint64_t reread_bytes_max = 64 * limits::MiB;

content::Deadline stall_deadline() {
  return std::chrono::steady_clock::now() + warm_stall_time_max;
}

Trouble trouble_of_read(const content::BlobReader& reader, boost::system::error_code error) {
  Trouble trouble(error);
  if (mirror::is_passing(error) && mirror::is_passing(reader.upstream_error()))
    trouble.retry = Trouble::Retry::passing;
  return trouble;
}

}  // namespace

JobBlobs::Reader JobBlobs::adopt(std::unique_ptr<content::BlobReader> reader,
                                 std::optional<Digest> blob) {
  readers_.insert(reader.get());
  return {reader.release(), [this, blob](content::BlobReader* ended) {
            readers_.erase(ended);
            delete ended;
            if (!blob || !core_.has_failed()) return;
            deps_.core.input([&](TimePoint now, transfer::Exchange& exchange) {
              exchange.close_unread(now, *blob);
            });
          }};
}

content::Async<JobBlobs::OpenBlob> JobBlobs::open(content::BlobRef blob) {
  OpenBlob opened;
  const JobOutcome outcome = co_await open(std::move(blob), &opened);
  if (outcome) co_return outcome->error;
  co_return opened;
}

JobStep JobBlobs::open(content::BlobRef blob, OpenBlob* opened) {
  if (core_.has_failed()) co_return stopped();
  if (options_.is_offline && !deps_.store.is_available(blob.digest))
    co_return Trouble(mirror::MirrorError::not_found);
  blob.policy.urgency = content::urgency_of(!options_.is_awaited(), false);
  if (!can_fall_back(blob.policy.client)) blob.policy.client = content::ReadClient::job;
  const Reader reader = adopt(deps_.store.open(blob, std::nullopt), blob.digest);
  const auto info = co_await reader->open(stall_deadline());
  if (!info) {
    Trouble trouble = trouble_of_read(*reader, info.error());
    if (blob.origin->is_server() && retry_after_origin(info.error()) == Trouble::Retry::once)
      trouble.retry = Trouble::Retry::once;
    co_return trouble;
  }
  *opened = {reader, *info};
  co_return std::nullopt;
}

JobStep JobBlobs::persist(std::function<JobStep()> step) {
  for (Retries retries({});;) {
    JobOutcome outcome = co_await step();
    const bool is_repeated =
        outcome && !core_.has_failed() &&
        (outcome->retry == Trouble::Retry::passing || outcome->retry == Trouble::Retry::once);
    const auto delay =
        is_repeated ? core_.delay_after(deps_.core.now(), retries, *outcome) : std::nullopt;
    if (!delay) co_return outcome;
    const auto never = [] { return false; };
    co_await until(never, *delay);
  }
}

JobStep JobBlobs::read_origin(std::shared_ptr<const content::Origin> origin,
                              content::Protocol protocol, std::uint64_t size, Sink sink) {
  if (core_.has_failed()) co_return stopped();
  const Reader reader = adopt(deps_.store.pass_through(origin, protocol, std::nullopt));
  const auto info = co_await reader->open(stall_deadline());
  if (!info) co_return trouble_of_read(*reader, info.error());
  if (info->size != size) co_return Trouble(mirror::MirrorError::rejected);
  co_return co_await drain(reader, 0, size, sink);
}

JobStep JobBlobs::drain(Reader reader, std::uint64_t begin, std::uint64_t end, Sink sink) {
  while (begin < end && !core_.has_failed()) {
    const mirror::ByteRange rest{begin, end - 1};
    const auto part = co_await reader->next(rest, stall_deadline());
    if (!part) co_return trouble_of_read(*reader, part.error());
    if (part->size == 0) co_return "it is shorter than its size";
    if (auto trouble = co_await sink(*part)) co_return trouble;
    begin += part->size;
  }
  co_return stopped();
}

content::Async<std::string> JobBlobs::read_text(content::BlobRef blob, std::uint64_t bytes_max) {
  core_.hold(blob.digest);
  blob.policy.delivery = content::Delivery::memory;
  OpenBlob opened;
  const std::function<JobStep()> attempt = [&] { return open(blob, &opened); };
  const JobOutcome outcome = co_await persist(attempt);
  if (outcome) co_return outcome->error;
  if (opened.info.size > bytes_max) co_return mirror::MirrorError::too_large;
  co_return co_await content::read_text(opened.reader.get(), 0, opened.info.size, stall_deadline());
}

// The store does not tell if a write fails, and may be busy with an earlier one of the same blob.
JobStep JobBlobs::keep_small(mirror::BlobOwner owner, Digest digest, mirror::SharedText bytes) {
  core_.hold(digest);
  bool is_stored = false;
  for (int attempt = 0; !is_stored && attempt < JobCore::attempts_max; ++attempt) {
    if (core_.has_failed()) co_return stopped();
    if (options_.mount) deps_.core.inventory().allow_overdraft(digest, bytes->size());
    co_await mirror::store_small_blob(&deps_.store, owner, bytes, digest);
    is_stored = co_await stored(digest);
  }
  co_return co_await kept(digest, bytes->size());
}

boost::asio::awaitable<bool> JobBlobs::stored(Digest digest, Duration arrival) {
  const auto has_arrived = [&] {
    return core_.has_failed() || core_.is_lost(digest) ||
           deps_.storage_of(digest) != BlobStorage::absent;
  };
  const auto has_settled = [&] {
    return core_.has_failed() || deps_.storage_of(digest) != BlobStorage::committing;
  };
  co_await commits_.until(has_arrived, arrival);
  co_await commits_.until(has_settled, warm_stall_time_max);
  co_return deps_.is_here(digest);
}

JobStep JobBlobs::kept(Digest digest, std::uint64_t size) {
  const bool is_stored = co_await stored(digest);
  co_return is_stored || !core_.keeps_blobs() ? JobOutcome() : not_kept(size);
}

Trouble JobBlobs::not_kept(std::uint64_t bytes) const {
  // If one of several disks has failed, the next attempt takes another.
  const Inventory& inventory = deps_.core.inventory();
  const bool may_work = (bytes <= reread_bytes_max || inventory.disks().count() > 1) &&
                        bytes <= inventory.blob_room_bytes() && !deps_.core.is_paused();
  return {deps_.why_not_kept(bytes), FailureCause::no_room,
          may_work ? Trouble::Retry::later : Trouble::Retry::never};
}

boost::asio::awaitable<void> JobBlobs::check_cached(std::vector<Digest> blobs, bool doubts_all) {
  // A mount checks its files at the end, and what goes to a target is read.
  if (options_.has_target() || (options_.mount && !options_.pin)) co_return;
  std::vector<Digest> doubtful;
  std::vector<Digest> others;
  for (const Digest& blob : blobs) {
    const bool is_doubtful = doubts_all || (options_.pin && !deps_.pins.table().is_pinned(blob));
    if (deps_.is_here(blob)) (is_doubtful ? doubtful : others).push_back(blob);
  }
  const std::function<bool()> add_unmarked = [&] {
    std::ranges::copy_if(others, std::back_inserter(doubtful), [this](const Digest& blob) {
      const auto status = cache::posix_file_ops().stat(deps_.disks.path_of(blob));
      return !status || !status->is_unchanged();
    });
    return true;
  };
  if (!others.empty()) co_await run_blocking(deps_.workers, add_unmarked);
  for (const Digest& blob : doubtful) {
    if (!core_.has_failed()) co_await deps_.local.verify(blob);
  }
}

boost::asio::awaitable<void> JobBlobs::check_for_mount(SnapshotPtr snapshot) {
  for (const SnapshotEntry& file : snapshot->files) {
    if (file.size == 0 || core_.has_failed() ||
        deps_.core.inventory().holds().is_mounted(file.digest))
      continue;
    core_.hold(file.digest);
    co_await deps_.local.verify(file.digest);
  }
}

boost::asio::awaitable<bool> JobBlobs::until(Waits::Condition condition, Duration patience) {
  const auto has_ended = [&] { return core_.has_failed() || condition(); };
  const bool is_in_time = co_await deps_.core.waits().until(has_ended, patience);
  co_return is_in_time && !core_.has_failed();
}

boost::asio::awaitable<bool> JobBlobs::announced(Digest digest) {
  return until([this, digest] { return deps_.store.is_available(digest); },
               std::chrono::seconds(1));
}

JobOutcome JobBlobs::stopped() const {
  return core_.has_failed() ? Trouble(mirror::MirrorError::canceled) : JobOutcome();
}

void JobBlobs::interrupt() {
  for (content::BlobReader* reader : readers_) reader->cancel();
  commits_.notify();
  deps_.core.waits().notify();
}

}  // namespace waggle::node
