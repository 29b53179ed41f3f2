// Reads objects like any client. All nodes read them in the same order, so they fetch each one
// together.
#include "control/sources/objects/object_source_driver.hpp"

#include "control/snapshots/snapshots_driver.hpp"
#include "control/sources/objects/joined_object_driver.hpp"
#include "control/sources/objects/object_files_driver.hpp"
#include "control/sources/objects/read_plan.hpp"
#include "control/sources/objects/warm_packs_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "trees/file_names.hpp"

namespace waggle::node {

namespace {

constexpr std::size_t small_objects_at_once = 64;
/// A piece that this node has fetched is absent from the cache until it is on disk.
constexpr Duration piece_write_time_max = std::chrono::seconds(15);

class ObjectsSource final : public JobSource {
 public:
  ObjectsSource(const JobContext& job, mirror::s3::ObjectReads& reads, CachedSegments& copies,
                ObjectRequest request)
      : job_(job),
        reads_(reads),
        listing_(job, reads, std::move(request)),
        whole_files_(job.deps, job.core, copies) {
    // The root stands for what was asked; a URL's query enters only this hash.
    const mirror::ObjectReference& name = listing_.name();
    snapshot_.pin = {sha256_of(as_bytes(name.to_string() + job.options.filter_text())),
                     name.shown()};
    if (const auto source = listing_.source_of(name.key))
      pinned_ = std::make_unique<PinnedObjects>(job.deps, snapshot_.pin, source->supply);
  }

  JobStep resolve(JobVersion* version) override {
    const PinOrder& order = job_.options.order;
    auto finding = job_.options.is_offline ? find_pinned(version) : listing_.list();
    JobOutcome outcome = co_await std::move(finding);
    if (!order.version.empty() && (outcome || listing_.version() != order.version))
      outcome = co_await find_ordered(std::move(outcome));
    if (outcome) co_return outcome;
    if (const SnapshotPtr& repaired = job_.options.repaired;
        repaired && job_.options.pin && !listing_.name().is_url() &&
        listing_.version() != repaired->version)
      listing_.drop_later(*repaired);
    if (snapshot_.version.empty() && (listing_.is_fixed() || order.only_resolves))
      snapshot_.version = listing_.version();
    version->outline = snapshot_;
    for (const mirror::SelectedObject& object : listing_.objects()) job_.core.add(object.size);
    packs_->plan(snapshot_.pin, listing_.objects(), reads_.has_packs(listing_.name().bucket));
    co_return std::nullopt;
  }

  std::uint64_t other_missing_bytes() override {
    if (!job_.options.needs_cache()) return 0;
    const Inventory& inventory = job_.deps.core.inventory();
    const mirror::ObjectReference& name = listing_.name();
    if (job_.options.mount)
      whole_files_.find_earlier(name.is_url() ? name.shown() : "s3://" + name.bucket);
    std::vector<const mirror::SelectedObject*> unpacked;
    std::set<std::pair<std::string_view, std::uint64_t>> contents;
    std::uint64_t twin_bytes = 0;  // they take room only while they are written
    std::uint64_t bytes = 0;
    for (const mirror::SelectedObject& object : listing_.objects()) {
      if (job_.options.mount && whole_files_.take(listing_.file_of(object).hash, object.size))
        continue;
      if (!job_.options.mount && is_in_table(object.size)) continue;
      // Equal objects share their blobs. A shorter ETag is no hash, but may be a time.
      constexpr std::size_t md5_digits = 32;
      if (!packs_->takes(object) && object.etag.size() >= md5_digits &&
          !contents.emplace(object.etag, object.size).second) {
        twin_bytes += object.size;
        continue;
      }
      if (!packs_->takes(object)) unpacked.push_back(&object);
      bytes += packs_->takes(object) ? object.size : space_of(object.size);
    }
    if (job_.options.mount) plan_ = ReadPlan::within(bytes + twin_bytes, inventory.room_bytes());
    // Finding the cached pieces costs a lookup for each, so it is left out if it decides nothing.
    const bool is_tight =
        bytes > inventory.room_bytes() / 2 || job_.options.user || job_.deps.core.is_paused();
    if (!is_tight || bytes > inventory.room_bytes() + inventory.catalog().disk_bytes())
      return bytes;
    // While segments are joined into a file, they take their room twice.
    std::uint64_t joined_bytes_max = 0;
    for (const mirror::SelectedObject* object : unpacked) {
      const Pieces pieces = listing_.known_pieces(*object);
      const bool is_joined =
          job_.options.mount && std::ranges::any_of(pieces, [object](const auto& piece) {
            return piece.size < object->size;
          });
      const std::uint64_t cached = is_joined
                                       ? std::min(protected_bytes(pieces), space_of(object->size))
                                       : hold_cached(pieces);
      if (is_joined) joined_bytes_max = std::max(joined_bytes_max, cached);
      bytes -= std::min(bytes, cached);
    }
    return bytes + joined_bytes_max;
  }

  [[nodiscard]] std::size_t files_at_once() const override {
    const auto is_packed = [this](const auto& object) { return packs_->takes(object); };
    return std::ranges::all_of(listing_.objects(), is_packed) ? small_objects_at_once
                                                              : plan_.object_count;
  }

  JobStep fetch(FileFetch* file) override {
    Reading reading{*file, listing_.objects()[file->index()]};
    reading.is_packed = file->is_first_attempt() && packs_->takes(reading.object);
    if (job_.options.needs_cache()) reads_.expect_room();
    JobOutcome outcome = co_await open(&reading);
    if (!outcome && job_.options.mount) outcome = co_await make_whole(&reading);
    if (!outcome && !job_.options.mount && !file->is_needless())
      outcome = co_await read(&reading, nullptr);
    if (!outcome && keeps_pieces()) outcome = co_await keep(&reading);
    if (!outcome) record(reading);
    co_return about(reading.object.key.empty() ? "" : mirror::quote_name(reading.object.key),
                    outcome);
  }

  JobStep describe(JobVersion* version) override {
    if (version->snapshot) co_return std::nullopt;
    co_await reads_.flush();
    for (const auto& [digest, size] : packs_->packs())
      snapshot_.parts.push_back({"", size, digest});
    if (snapshot_.version.empty()) snapshot_.version = listing_.version();
    const SnapshotPtr old = job_.deps.snapshots.find(snapshot_.id());
    const bool pins = job_.options.pin || (old && job_.deps.snapshots.state_of(*old).is_pinned);
    if (pins && pinned_ && pinned_->all().size() == listing_.objects().size())
      co_await pinned_->store(&snapshot_, &job_.blobs);
    version->snapshot = job_.seal(std::move(snapshot_));
    co_return std::nullopt;
  }

 private:
  using Pieces = std::vector<content::Piece>;

  /// One attempt to read one object.
  struct Reading {
    FileFetch& fetch;
    const mirror::SelectedObject& object;
    bool is_packed = false;
    mirror::s3::OpenObject opened{};
    mirror::TreeFile file{};  ///< if the job makes files
    Pieces pieces{};
    std::optional<content::Piece> whole{};  ///< the blob that is the whole object, for a mount
  };

  /// A mount needs the pieces only until each object is one blob.
  [[nodiscard]] bool keeps_pieces() const {
    return job_.options.pin || (job_.options.needs_cache() && !job_.options.mount);
  }
  [[nodiscard]] bool is_in_table(std::uint64_t size) const {
    return !pinned_ && size <= content::StoredObject::inline_bytes_max;
  }
  /// True if the object's file stands for its pieces.
  [[nodiscard]] bool is_joined(const Reading& reading) const {
    return reading.whole && !whole_files_.pieces_of(*reading.whole).empty();
  }

  [[nodiscard]] std::uint64_t space_of(std::uint64_t size) const {
    const Inventory& inventory = job_.deps.core.inventory();
    size = std::min(size, limits::blob_bytes_max);
    if (job_.options.mount || !pinned_) return inventory.space_of(size);
    return size / mirror::segment_bytes * inventory.space_of(mirror::segment_bytes) +
           inventory.space_of(size % mirror::segment_bytes);
  }

  /// The space of the segments that cannot be evicted. Their file takes their place.
  [[nodiscard]] std::uint64_t protected_bytes(const Pieces& pieces) const {
    const Inventory& inventory = job_.deps.core.inventory();
    std::uint64_t bytes = 0;
    for (const content::Piece& piece : pieces) {
      if (pinned_ && inventory.holds().is_protected(piece.digest) &&
          job_.deps.is_here(piece.digest))
        bytes += inventory.space_of(piece.size);
    }
    return bytes;
  }

  /// @return the space of those that are cached
  std::uint64_t hold_cached(const Pieces& pieces) {
    std::uint64_t bytes = 0;
    for (const content::Piece& piece : pieces) {
      if (!job_.deps.is_here(piece.digest)) continue;
      job_.core.hold(piece.digest);
      bytes += job_.deps.core.inventory().space_of(piece.size);
    }
    return bytes;
  }

  /// The store is down or has moved on, so the ordered version can only come from its holders.
  /// @param listed  the outcome of the listing
  JobStep find_ordered(JobOutcome listed) {
    // No store approves a caller of a URL, except by its answer.
    if (listed && job_.options.caller && listing_.name().is_url()) co_return listed;
    bool is_held = false;
    if (pinned_ && !job_.core.has_failed())
      is_held = co_await pinned_->load_version(job_.options.order.version);
    if (!is_held)
      co_return listed ? listed
                       : Trouble("the objects have changed, and no node has this version",
                                 FailureCause::changed);
    snapshot_.version = job_.options.order.version;
    listing_.take(*pinned_);
    co_return std::nullopt;
  }

  JobStep find_pinned(JobVersion* version) {
    if (pinned_) snapshot_.version = co_await pinned_->load();
    if (!snapshot_.version.empty()) {
      listing_.take(*pinned_);
      co_return std::nullopt;
    }
    // Without the list of a pin, only this node's own snapshots know which objects make a version.
    const Snapshots& snapshots = job_.deps.snapshots;
    SnapshotPtr stored = snapshots.newest([&](const Snapshot& other) {
      return other.pin == snapshot_.pin && snapshots.state_of(other).is_pinned;
    });
    if (stored && stored->files.empty() && !pinned_) {
      // A local bucket has no origin to avoid.
      if (auto trouble = co_await listing_.list()) co_return trouble;
      co_return trouble_if(
          listing_.version() == stored->version
              ? ""
              : "the local bucket has changed since the pin; pin it again, or leave out --offline");
    }
    if (!stored)
      stored = snapshots.newest([&](const Snapshot& other) {
        return other.pin == snapshot_.pin && !other.files.empty();
      });
    if (!stored || stored->files.empty() || !snapshots.state_of(*stored).is_complete)
      co_return std::string(unpinned_problem);
    for (const Digest& blob : stored->blobs()) job_.core.hold(blob);
    job_.progress.add_size(stored->bytes);
    job_.progress.add_present(stored->bytes);
    version->snapshot = stored;
    co_return std::nullopt;
  }

  JobStep open(Reading* reading) {
    using mirror::s3::ReadPurpose;
    const std::size_t index = reading->fetch.index();
    if (auto trouble = co_await listing_.open(
            index, reading->is_packed ? ReadPurpose::pack : ReadPurpose::keep, &reading->opened))
      co_return trouble;
    job_.core.resize(index, reading->object.size);
    if (!job_.options.mount && !job_.options.to) co_return std::nullopt;
    for (const content::Piece& piece :
         job_.options.is_offline ? listing_.known_pieces(reading->object) : Pieces())
      whole_files_.attribute(piece.digest, reading->opened.version.source.get());
    reading->file = listing_.file_of(reading->object);
    co_return co_await reading->fetch.begin(reading->file);
  }

  JobStep make_whole(Reading* reading) {
    const mirror::ObjectSource* source = reading->opened.version.source.get();
    reading->whole = whole_files_.take(reading->file.hash, reading->file.size);
    JobOutcome outcome;
    if (!reading->whole) {
      JoinedObject joined(job_, reading->file,
                          {content::Protocol::object, snapshot_.pin.name,
                           source != nullptr ? source->supply : content::Supply()});
      co_await joined.begin(plan_of(*reading).buffers());
      if (auto trouble = co_await read(reading, &joined)) co_return trouble;
      reading->whole = joined.written();
      job_.core.hold(reading->whole->digest);
      whole_files_.attribute(reading->whole->digest, source);
      outcome = co_await joined.commit();
    } else if (reading->fetch.is_copied() || (keeps_pieces() && !is_joined(*reading))) {
      outcome = co_await read(reading, nullptr);
    } else {
      reading->pieces = whole_files_.pieces_of(*reading->whole);
      if (reading->pieces.empty() && reading->file.size > 0)
        reading->pieces.push_back(*reading->whole);
    }
    if (!outcome) co_await whole_files_.join(*reading->whole, reading->pieces, source);
    co_return outcome;
  }

  /// The pieces of a local bucket have any size.
  [[nodiscard]] ReadPlan plan_of(const Reading& reading) const {
    return reading.opened.version.source ? plan_ : ReadPlan();
  }

  static JobStep take_part(FileFetch* fetch, JoinedObject* joined, content::BodyPart part) {
    JobOutcome outcome = co_await fetch->take(part);
    if (!outcome && joined != nullptr) outcome = co_await joined->take(part);
    co_return outcome;
  }

  /// @param joined  may be null
  JobStep read(Reading* reading, JoinedObject* joined) {
    const ReadPlan plan = plan_of(*reading);
    const std::uint64_t size = reading->object.size;
    for (std::uint64_t at = 0; at < size; at += plan.range_bytes) {
      if (auto trouble =
              co_await read_range(reading, at, std::min(size, at + plan.range_bytes), joined))
        co_return trouble;
      if (joined == nullptr) continue;
      // Once the last segment is committed, it can be evicted for its file.
      if (plan.buffers() && !reading->pieces.empty())
        co_await job_.blobs.stored(reading->pieces.back().digest, piece_write_time_max);
      if (auto trouble = co_await joined->flush()) co_return trouble;
    }
    co_return std::nullopt;
  }

  JobStep read_range(Reading* reading, std::uint64_t begin, std::uint64_t end,
                     JoinedObject* joined) {
    // Each piece is held at once, so that later ones do not evict it. A mounted file has their
    // bytes.
    mirror::s3::OpenObject::PieceListener on_piece = [this, reading](const content::Piece& piece) {
      reading->pieces.push_back(piece);
      if (!job_.options.mount) reading->fetch.hold(piece.digest);
    };
    if (reading->is_packed) on_piece = nullptr;
    const JobBlobs::Reader body =
        job_.blobs.adopt(reading->opened.read({begin, end - 1}, on_piece));
    body->set_prefetch(!job_.options.is_awaited());
    const JobBlobs::Sink sink = std::bind_front(take_part, &reading->fetch, joined);
    if (auto trouble = co_await job_.blobs.drain(body, begin, end, sink)) {
      const bool has_server = reading->opened.version.source != nullptr;
      if (has_server && mirror::is_passing(trouble->error))
        trouble->retry = Trouble::Retry::passing;
      co_return trouble;
    }
    // The listener learns of the last piece in the call after its last byte.
    const mirror::ByteRange nothing{end, end - 1};
    const auto last = co_await body->next(nothing, content::no_deadline);
    co_return last ? JobOutcome() : Trouble(last.error());
  }

  /// Waits until the object's pieces are in the cache.
  JobStep keep(Reading* reading) {
    const mirror::SourcedVersion& version = reading->opened.version;
    if (reading->is_packed) {
      // The next attempt reads it as a blob.
      const bool is_kept = co_await packs_->keep_object(version);
      co_return is_kept ? JobOutcome() : Trouble("it is in no pack", Trouble::Retry::at_once);
    }
    if (version.known && version.source->is_s3) co_await packs_->keep_description(version);
    if (reading->pieces.empty() && reading->object.size <= content::StoredObject::inline_bytes_max)
      co_return std::nullopt;
    const TimePoint deadline = steady_now() + piece_write_time_max;
    std::uint64_t missing_bytes = reading->object.size;
    for (const content::Piece& piece : reading->pieces) {
      const bool is_stored = co_await job_.blobs.stored(piece.digest, deadline - steady_now());
      if (is_stored) missing_bytes -= std::min(missing_bytes, piece.size);
    }
    co_return missing_bytes == 0 ? JobOutcome() : job_.blobs.not_kept(missing_bytes);
  }

  void record(const Reading& reading) {
    const mirror::SelectedObject& object = reading.object;
    snapshot_.bytes += object.size;
    if (reading.whole) {
      snapshot_.files.push_back(
          {object.path, object.size, reading.whole->digest, reading.file.hash});
      const auto steps = JoinedObject::find_steps(job_.deps, reading.file);
      if (steps && job_.deps.is_here(steps->digest))
        snapshot_.parts.push_back({object.key, steps->size, steps->digest});
    }
    if (pinned_ && packs_->is_pinning())
      pinned_->add(object.key, {object.size, reading.opened.etag, reading.pieces});
    if (job_.options.mount && (!keeps_pieces() || is_joined(reading))) return;
    // The pieces of an object that was not read are listed too, or the snapshot would pass for
    // complete.
    const bool is_unread = reading.pieces.empty() && !reading.is_packed;
    for (const content::Piece& piece : is_unread ? listing_.known_pieces(object) : reading.pieces)
      snapshot_.parts.push_back({object.key, piece.size, piece.digest});
  }

  const JobContext& job_;
  mirror::s3::ObjectReads& reads_;
  ObjectListing listing_;
  ObjectFiles whole_files_;
  std::shared_ptr<WarmPacks> packs_ = std::make_shared<WarmPacks>(job_, reads_.records());
  std::unique_ptr<PinnedObjects> pinned_;  ///< null in a local bucket
  ReadPlan plan_;
  Snapshot snapshot_;
};

}  // namespace

std::unique_ptr<JobSource> make_object_source(const JobContext& job, mirror::s3::ObjectReads& reads,
                                              CachedSegments& copies, ObjectRequest request) {
  return std::make_unique<ObjectsSource>(job, reads, copies, std::move(request));
}

}  // namespace waggle::node
