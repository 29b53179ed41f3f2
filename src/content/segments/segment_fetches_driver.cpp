// A segment's name, kept on disk and announced by its fetcher, leads later readers to its digest.
#include "content/segments/segment_fetches_driver.hpp"

#include "base/crypto/keys.hpp"
#include "base/io/async_driver.hpp"
#include "http/open_files_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;
using Reach = content::SharedLookups::Reach;

constexpr unsigned small_run_min = 4;

constexpr Duration fetch_sweep_period = std::chrono::milliseconds(250);
constexpr Duration cache_full_for = std::chrono::seconds(5);

/// Not by SHA-256, so that nobody can make a blob which has this digest.
Digest stand_in_for(const SourcedVersion& object, std::uint64_t index) {
  std::array<std::byte, 32> hash{};
  blake2b(hash, as_bytes(segment_name(object.name(), index)));
  return {DigestAlgorithm::sha256, hash};
}

}  // namespace

SegmentFetches::SegmentFetches(asio::any_io_executor executor, Deps deps)
    : executor_(std::move(executor)), deps_(std::move(deps)), read_ahead_(open_files_max) {}

std::optional<content::Piece> SegmentFetches::held(const SourcedVersion& object,
                                                   std::uint64_t index) {
  const std::string name = segment_name(object.source->identity, index);
  const auto named = SegmentRecord::last(deps_.lookups, name);
  if (!named || named->version_tag != object.known->tag ||
      named->piece.size != object.known->version.segment(index).size())
    return std::nullopt;
  const auto known = deps_.store.known(named->piece.digest);
  if (!known || (known->source != content::Source::local && deps_.store.paused()))
    return std::nullopt;
  if (known->source != content::Source::local)
    deps_.lookups.keep(name, named->encode(), Reach::node);
  deps_.copies.supersede(stand_in_for(object, index), named->piece.digest);
  return named->piece;
}

asio::awaitable<bool> SegmentFetches::locate(SourcedVersion object, std::uint64_t index) {
  if (held(object, index)) co_return true;
  const std::string name = segment_name(object.source->identity, index);
  const auto found = co_await deps_.records.locate(name);
  if (!found || found->value.media_type != object.known->tag) co_return false;
  deps_.store.expect_holder(found->value.digest, found->value.size, found->holder);
  deps_.lookups.keep(name, found->value, Reach::node);
  co_return held(object, index).has_value();
}

asio::awaitable<Result<content::Piece>> SegmentFetches::store(
    std::shared_ptr<const ObjectSource> source, std::shared_ptr<const Bytes> bytes) {
  auto writing = writes_.write(writers_of(*source).create({}), std::move(bytes), source->supply);
  const auto piece = co_await std::move(writing);
  if (piece) source->on_segment(piece->digest);
  co_return piece;
}

asio::awaitable<Result<UploadedPiece>> SegmentFetches::store_upload(
    std::shared_ptr<const ObjectSource> source, std::shared_ptr<const Bytes> bytes) {
  auto writing =
      writes_.write(deps_.copies.create_upload_writer(), std::move(bytes), source->supply);
  const auto piece = co_await std::move(writing);
  if (!piece) co_return piece.error();
  source->on_segment(piece->digest);
  co_return UploadedPiece{*piece, deps_.copies.lease_upload(piece->digest)};
}

void SegmentFetches::name(const SourcedVersion& object, std::uint64_t index,
                          const content::Piece& piece) {
  deps_.copies.link(object.source->subject.item, piece.digest);
  deps_.copies.supersede(stand_in_for(object, index), piece.digest);
  deps_.lookups.keep(segment_name(object.source->identity, index),
                     SegmentRecord{piece, object.known->tag}.encode(), Reach::cluster);
}

bool SegmentFetches::expects_small(const ObjectSource& source) const {
  const auto run = small_runs_.find(source.server);
  return source.is_dataset && run != small_runs_.end() && run->second >= small_run_min;
}

void SegmentFetches::note_size(const ObjectSource& source, bool is_small) {
  if (!source.is_dataset) return;
  unsigned& run = small_runs_[source.server];
  run = is_small ? std::min(run + 1, small_run_min) : 0;
}

content::BlobWriters& SegmentFetches::writers_of(const ObjectSource& source) const {
  return source.is_dataset ? deps_.dataset_writers : deps_.writers;
}

bool SegmentFetches::is_named(const ObjectSource& source, std::uint64_t index) const {
  return deps_.lookups.last(segment_name(source.identity, index)).has_value();
}

std::shared_ptr<SegmentFetch> SegmentFetches::running(const SourcedVersion& object,
                                                      std::uint64_t index) const {
  if (fetches_.empty()) return nullptr;
  const auto found = fetches_.find(segment_name(object.name(), index));
  return found == fetches_.end() ? nullptr : found->second;
}

std::shared_ptr<SegmentFetch> SegmentFetches::fetch(const SourcedVersion& object,
                                                    std::uint64_t index) {
  if (auto present = running(object, index)) return present;
  const auto added = std::make_shared<SegmentFetch>(
      SegmentFetch{object, index, deps_.copies.lease_object(object.source->subject.item)});
  added->blob = deps_.store.open_provisional(
      [this, weak = std::weak_ptr(added)](const Result<Digest>& digest) {
        post_task(executor_, [this, weak, digest] {
          if (const auto ended = weak.lock()) conclude(ended, digest);
        });
      });
  if (!added->blob) return nullptr;
  if (fetches_.empty()) sweep_later();
  return fetches_[segment_name(object.name(), index)] = added;
}

std::unique_ptr<PieceReader> SegmentFetches::read(SegmentFetch& fetch, const SourcedVersion& object,
                                                  BlobOwner owner, const ByteRange& range,
                                                  std::uint64_t reach) {
  owner.fallback = segment_origin(object, fetch.index, parked_, reach);
  content::BlobRef blob =
      blob_of_holders(stand_in_for(object, fetch.index),
                      object.known->version.segment(fetch.index).size(), std::move(owner));
  if (!content::is_sparse(blob.policy.kind)) {
    blob.policy.kind = content::ReadKind::part;  // the digest will prove nothing
  } else {                                       // only such a reader leaves a partial file
    object.source->on_segment(blob.digest);
    deps_.copies.open_segment(object.source->subject.item, fetch.lease, blob.digest);
  }
  auto reader = std::make_unique<PieceReader>(executor_, *fetch.blob, blob, range);
  fetch.opener.reset();
  fetch.was_idle = false;
  return reader;
}

void SegmentFetches::keep_open(SegmentFetch& fetch, const ByteRange& range) {
  const SourcedVersion& object = fetch.object;
  const ByteRange segment = object.known->version.segment(fetch.index);
  fetch.opener =
      read(fetch, object,
           {.protocol = object.source->label.protocol, .is_sparse = range.size() < segment.size()},
           {range.first - segment.first, range.last - segment.first}, 0);
}

void SegmentFetches::begin_early(const SourcedVersion& object, const ByteRange& range) {
  const std::uint64_t index = range.first / segment_bytes;
  if (!has_room() || running(object, index) || held(object, index)) return;
  // At a quota, the request would take the turn of one that a client waits for.
  if (object.source->has_quota()) return;
  const auto begun = fetch(object, index);
  if (!begun) return;
  keep_open(*begun, range);
  begun->blob->mark_continued();
}

// At once, so that this node has the claim before it tells others the version.
void SegmentFetches::adopt(const SourcedVersion& object, ByteRange range,
                           std::unique_ptr<UpstreamRequest> response) {
  const ObjectVersion& version = object.known->version;
  const std::uint64_t index = range.first / segment_bytes;
  const ByteRange segment = version.segment(index);
  range.last = std::min(range.last, segment.last);
  if (version.chunks_around(range).size() != range.size() || running(object, index)) return;
  const auto begun = fetch(object, index);
  if (!begun) return;
  parked_->park(object, {std::move(response), range});
  keep_open(*begun, range);
  begun->blob->feed({range.first - segment.first, range.last - segment.first});
}

bool SegmentFetches::has_room() const {
  return steady_now() >= full_until_ && !deps_.store.paused() && deps_.store.can_store();
}

void SegmentFetches::conclude(const std::shared_ptr<SegmentFetch>& fetch,
                              const Result<Digest>& digest) {
  if (std::exchange(fetch->is_ended, true)) return;
  const SourcedVersion& object = fetch->object;
  fetches_.erase(segment_name(object.name(), fetch->index));
  if (digest.error() == MirrorError::not_stored) full_until_ = steady_now() + cache_full_for;
  if (digest) {
    fetch->piece = {*digest, object.known->version.segment(fetch->index).size()};
    object.source->on_segment(*digest);
    deps_.copies.open_segment(object.source->subject.item, fetch->lease, *digest);
    deps_.copies.supersede(*digest, *digest);  // ranges that came from an earlier holder
    deps_.lookups.keep(segment_name(object.source->identity, fetch->index),
                       SegmentRecord{*fetch->piece, object.known->tag}.encode(),
                       fetch->blob->is_fetched_here() ? Reach::cluster : Reach::node);
  }
  for (const auto& watcher : std::exchange(fetch->watchers, {})) watcher(digest.has_value());
}

// A fetch must be idle twice, which outlasts the gap between two ranges of a client.
void SegmentFetches::sweep_later() {
  sweep_.expires_after(fetch_sweep_period);
  on_timer(sweep_, [this, alive = std::weak_ptr(parked_)](boost::system::error_code stopped) {
    if (stopped || alive.expired()) return;
    std::vector<std::shared_ptr<SegmentFetch>> idle;
    for (const auto& [name, fetch] : fetches_) {
      const bool has_readers = fetch.use_count() > 1 && fetch->watchers.empty();
      const bool is_idle = !has_readers && !fetch->blob->is_under_way();
      if (std::exchange(fetch->was_idle, is_idle) && is_idle) idle.push_back(fetch);
    }
    for (const auto& fetch : idle) conclude(fetch, MirrorError::unavailable);
    if (!fetches_.empty()) sweep_later();
  });
}

}  // namespace waggle::mirror
