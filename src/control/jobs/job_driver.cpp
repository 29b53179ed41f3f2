// Every step checks for cancellation after it has waited.
#include "control/jobs/job_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/user_text.hpp"
#include "content/origin_driver.hpp"
#include "control/jobs/pins_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "mirror/huggingface/file_hasher_driver.hpp"
#include "node/core_loop_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <utility>
#include <vector>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr auto commit_poll_period = std::chrono::milliseconds(10);

std::chrono::steady_clock::time_point stall_deadline() {
  return std::chrono::steady_clock::now() + warm_stall_time_max;
}

}  // namespace

std::string full_cache_problem(const cache::Catalog& catalog, std::uint64_t size) {
  return "the cache is full; " + format_bytes(catalog.pinned_disk_bytes() + catalog.reserved()) +
         " of its " + format_bytes(catalog.quota_bytes()) + " cannot be evicted, and this needs " +
         format_bytes(size) + "; raise cache.max_bytes";
}

void end_when_pins_are_saved(PinsDriver& pins, std::shared_ptr<JobProgress> progress) {
  pins.save([progress = std::move(progress)](const Result<void>& saved) {
    if (!saved) progress->fail("cannot write the pins to disk", saved.error().message());
    progress->end(steady_now());
  });
}

std::optional<std::set<Digest>> remove_pins(PinsDriver& pins,
                                            const cache::PinTable::Filter& matches) {
  const std::vector<Digest> before = pins.table().blobs();
  bool found = false;
  pins.change([&](cache::PinTable& table) { found = table.remove(matches); });
  if (!found) return std::nullopt;
  std::set<Digest> released(before.begin(), before.end());
  std::erase_if(released, [&](const Digest& blob) { return pins.table().is_pinned(blob); });
  return released;
}

void unpin_matching(const JobDeps& deps, const cache::PinTable::Filter& matches,
                    std::shared_ptr<JobProgress> progress) {
  std::set<Digest> released = remove_pins(deps.pins, matches).value_or(std::set<Digest>());
  for (const auto& [id, snapshot] : deps.snapshots.all()) {
    if (const auto list = snapshot->object_list()) released.erase(*list);
  }
  for (const Digest& blob : released) {
    const auto known = deps.store.known(blob);
    if (!known || deps.storage_of(blob) == BlobStorage::absent) continue;
    progress->add_size(known->size);
    progress->add_present(known->size);
  }
  end_when_pins_are_saved(deps.pins, std::move(progress));
}

std::shared_ptr<content::BlobReader> BlobPrefetcher::keep_open(
    std::unique_ptr<content::BlobReader> reader) {
  const auto place = readers_.insert(readers_.end(), std::move(reader));
  return {place->get(), [this, place](content::BlobReader*) {
            if (!is_canceled_) readers_.erase(place);
          }};
}

asio::awaitable<Result<std::string>> BlobPrefetcher::read(
    content::BlobRef blob, std::optional<std::uint64_t> text_bytes_max, Sink sink) {
  auto text = co_await read_to_end(blob, text_bytes_max, std::move(sink));
  if (!is_canceled_ && progress_.has_ended()) {
    deps_.core.input([&](TimePoint now, transfer::Exchange& exchange) {
      exchange.close_unread(now, blob.digest);
    });
  }
  co_return text;
}

asio::awaitable<Result<std::string>> BlobPrefetcher::read_to_end(
    content::BlobRef blob, std::optional<std::uint64_t> text_bytes_max, Sink sink) {
  if (is_canceled_ || progress_.has_ended()) co_return mirror::MirrorError::canceled;
  if (avoids_origins_ && !deps_.store.is_available(blob.digest))
    co_return mirror::MirrorError::not_found;
  blob.policy.needs_copy = text_bytes_max.has_value();
  blob.policy.is_prefetch = !is_awaited_;
  const auto reader = keep_open(deps_.store.open(blob, std::nullopt));
  const auto info = co_await reader->open(stall_deadline());
  if (!info) co_return info.error();
  if (text_bytes_max && info->size > *text_bytes_max) co_return mirror::MirrorError::too_large;
  if (sizes_ == Sizes::known && blob.size != info->size) co_return mirror::MirrorError::rejected;
  std::string text;
  if (blob.policy.size_only) co_return text;
  if (sizes_ == Sizes::added_on_open) progress_.add_size(info->size);
  // A blob that is complete here need not be read.
  if (!text_bytes_max && !sink && reader->complete_file_descriptor()) {
    progress_.add_present(info->size);
    co_return text;
  }
  for (std::uint64_t at = 0; at < info->size;) {
    const auto part = co_await reader->next({at, info->size - 1}, stall_deadline());
    if (!part) {
      progress_.take_back(at);
      co_return part.error();
    }
    bool goes_on = true;
    if (sink) goes_on = co_await sink(*part);
    if (!goes_on || is_canceled_ || progress_.has_ended()) co_return mirror::MirrorError::canceled;
    if (text_bytes_max) text += as_text(part->memory);
    at += part->size;
    progress_.add_fetched(steady_now(), part->size);
  }
  co_return text;
}

asio::awaitable<boost::system::error_code> BlobPrefetcher::prove_origin(content::BlobRef blob,
                                                                        std::uint64_t size) {
  if (is_canceled_) co_return mirror::MirrorError::canceled;
  const content::Supply supply = blob.origin->supply();
  if (deps_.has_delivered(supply.place, blob.digest)) co_return boost::system::error_code();
  const auto reader =
      keep_open(deps_.store.pass_through(blob.origin, blob.policy.protocol, std::nullopt));
  const auto info = co_await reader->open(stall_deadline());
  if (!info) co_return info.error();
  if (info->size != size) co_return mirror::MirrorError::rejected;
  const mirror::ModelFile file{"", size, blob.digest.hex()};
  mirror::FileHasher hasher(file);
  for (std::uint64_t at = 0; at < size && !is_canceled_;) {
    const mirror::ByteRange rest{at, size - 1};
    const auto part = co_await reader->next(rest, stall_deadline());
    if (!part) co_return part.error();
    hasher.update(part->memory);
    at += part->size;
  }
  if (is_canceled_ || !hasher.matches()) co_return mirror::MirrorError::rejected;
  deps_.store.note_supplier(blob.digest, supply);
  co_return boost::system::error_code();
}

asio::awaitable<bool> BlobPrefetcher::wait_stored(Digest digest) {
  asio::steady_timer timer(deps_.executor);
  const TimePoint deadline = steady_now() + warm_stall_time_max;
  while (!is_canceled_ && deps_.storage_of(digest) == BlobStorage::committing &&
         steady_now() < deadline) {
    timer.expires_after(commit_poll_period);
    co_await timer.async_wait(no_throw);
  }
  if (is_canceled_ || deps_.storage_of(digest) != BlobStorage::complete) co_return false;
  stored_.insert(digest);
  co_return true;
}

void BlobPrefetcher::fail_if_lost(std::string_view whole) {
  for (const Digest& digest : stored_) {
    if (deps_.storage_of(digest) != BlobStorage::absent) continue;
    progress_.fail(digest.to_string(), "this part of the " + std::string(whole) +
                                           " was lost during the download; run the command again");
  }
}

void BlobPrefetcher::interrupt() {
  for (const auto& reader : readers_) reader->cancel();
}

void BlobPrefetcher::cancel() {
  is_canceled_ = true;
  readers_.clear();
}

}  // namespace waggle::node
