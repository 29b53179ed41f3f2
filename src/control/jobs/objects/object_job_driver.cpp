// Lists the objects, then reads several at a time like any client. All nodes read them in the same
// order, so they fetch each one together.
#include "control/jobs/objects/object_job_driver.hpp"

#include "base/crypto/sha256.hpp"
#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "content/segments/object_version.hpp"
#include "control/jobs/objects/object_files_driver.hpp"
#include "control/jobs/objects/pinned_objects_driver.hpp"
#include "control/jobs/objects/read_plan.hpp"
#include "control/jobs/objects/warm_packs_driver.hpp"
#include "control/jobs/snapshot_writer_driver.hpp"
#include "control/jobs/whole_blob_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "http/error.hpp"
#include "mirror/huggingface/file_hasher_driver.hpp"
#include "node/core_loop_driver.hpp"
#include "objects/api/object_reads_driver.hpp"
#include "objects/s3/conditions.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr std::size_t warm_small_objects_at_once = 64;
constexpr int object_attempts_max = 3;
/// A reader bypasses the cache when a peer stalls. If so little is missing, it is read again.
constexpr std::uint64_t reread_bytes_max = 64 * limits::MiB;
/// A piece that this node has fetched is absent from the cache until it is on disk.
constexpr Duration piece_write_time_max = std::chrono::seconds(15);
constexpr Duration piece_poll_period = std::chrono::milliseconds(5);
constexpr std::string_view objects_lost_problem =
    "a part of the objects was lost during the download; run the command again";

constexpr std::string_view objects_refused_problem =
    "the caller's keys may not read these objects; it needs an AWS_ACCESS_KEY_ID and an "
    "AWS_SECRET_ACCESS_KEY of the store, or of objects.access_keys_file";

constexpr std::string_view objects_changed_problem =
    "it has changed since it was listed, so the files would be of two versions; run the command "
    "again when the writer has finished";

std::string version_of(const std::vector<mirror::SelectedObject>& objects) {
  Sha256 versions;
  for (const mirror::SelectedObject& object : objects)
    versions.update(as_bytes(object.key + "\n" + mirror::s3::quote_etag(object.etag) + "\n"));
  return versions.finish().hex().substr(0, 40);
}

/// The root stands for what was asked; a URL's query enters only this hash.
cache::ImagePin object_pin(const ObjectWarmRequest& request) {
  return {sha256_of(as_bytes(request.objects.to_string() + request.options.filter_text())),
          request.objects.shown()};
}

class ObjectWarm final : public CacheJob, public std::enable_shared_from_this<ObjectWarm> {
 public:
  ObjectWarm(const ObjectJobDeps& deps, ObjectWarmRequest request,
             std::shared_ptr<JobProgress> progress)
      : deps_(deps.job),
        reads_(deps.reads),
        writers_(deps.writers),
        request_(std::move(request)),
        progress_(std::move(progress)),
        builder_(deps_, request_.options, progress_),
        snapshot_{object_pin(request_), {}},
        whole_files_(deps_, builder_, deps.copies) {
    if (const auto source = source_of(request_.objects.key))
      pinned_ = std::make_unique<PinnedObjects>(deps_, snapshot_.pin, source->supply);
  }

  void start() override {
    spawn(request_.options.is_offline ? &ObjectWarm::begin_offline : &ObjectWarm::begin);
  }

  void cancel() override {
    is_canceled_ = true;
    builder_.cancel();
    packs_.reset();
    writer_.reset();
  }

  bool stop(const std::string& problem) override {
    if (!builder_.stop(problem)) return false;
    for (const auto& weak : bodies_) {
      if (const auto body = weak.lock()) body->cancel();
    }
    return true;
  }

 private:
  using Step = asio::awaitable<void> (ObjectWarm::*)();
  using Pieces = std::vector<content::Piece>;
  using ReadPurpose = mirror::s3::ReadPurpose;

  /// One attempt to read one object.
  struct Reading {
    mirror::s3::OpenObject object;
    mirror::ModelFile file;
    std::shared_ptr<content::BlobReader> body;
    std::shared_ptr<Pieces> pieces = std::make_shared<Pieces>();
    std::optional<content::Piece> whole;  ///< the blob that is the whole object, for a mount
    std::size_t seen_count = 0;           ///< of `pieces`: the first so many were seen in the cache
    std::uint64_t read_bytes = 0;
    int attempt = 1;
    bool may_retry = false;

    [[nodiscard]] bool is_packed() const { return attempt == 0; }
  };

  static asio::awaitable<void> run(std::shared_ptr<ObjectWarm> job, Step step) {
    if (!job->is_canceled_) co_await ((*job).*step)();
  }

  void spawn(Step step) { waggle::spawn(deps_.executor, run(shared_from_this(), step)); }

  [[nodiscard]] bool is_over() const { return is_canceled_ || progress_->has_failed(); }
  [[nodiscard]] bool makes_files() const { return request_.options.to || request_.options.mount; }
  /// A mount needs the pieces only until each object is one blob.
  [[nodiscard]] bool keeps_pieces() const {
    return request_.options.pin || (request_.options.needs_cache() && !request_.options.mount);
  }

  [[nodiscard]] std::shared_ptr<const mirror::ObjectSource> source_of(
      const std::string& key) const {
    return reads_.source_of({request_.objects.bucket, key}, request_.objects.url);
  }

  asio::awaitable<void> begin_offline() {
    if (pinned_) snapshot_.version = co_await pinned_->load();
    if (is_canceled_) co_return;
    if (snapshot_.version.empty()) co_return co_await mount_stored();
    const std::size_t folder_size = request_.objects.key.rfind('/') + 1;
    for (const auto& [key, object] : pinned_->all()) {
      const std::string path =
          key.size() > folder_size ? key.substr(folder_size) : request_.objects.file_name();
      objects_.push_back({key, path, object.size, std::string(mirror::unquote_etag(object.etag))});
    }
    co_await begin_fetching();
  }

  /// Without the list of a pin, only this node's own snapshots know which objects make a version.
  asio::awaitable<void> mount_stored() {
    const auto newest = [this](bool needs_pin) {
      return deps_.snapshots.newest([&](const Snapshot& other) {
        return other.pin == snapshot_.pin &&
               (needs_pin ? deps_.snapshots.state_of(other).is_pinned : !other.files.empty());
      });
    };
    const SnapshotPtr pinned = newest(true);
    if (pinned && pinned->files.empty() && !pinned_) {
      required_version_ = pinned->version;
      co_return co_await begin();
    }
    const SnapshotPtr stored = pinned ? pinned : newest(false);
    if (!stored || stored->files.empty() || !deps_.snapshots.state_of(*stored).is_complete) {
      progress_->fail({}, std::string(unpinned_problem));
    } else {
      for (const Digest& blob : stored->blobs()) builder_.hold(blob);
      progress_->add_size(stored->bytes);
      progress_->add_present(stored->bytes);
      builder_.add(stored, [](const cache::ImagePin&) { return false; });
    }
    co_await builder_.finish();
  }

  asio::awaitable<void> begin() {
    if (request_.objects.is_url()) {
      objects_.push_back({"", request_.objects.file_name(), 0, ""});
    } else {
      const std::string problem = co_await list();
      // The node's listing must tell a caller nothing about the bucket.
      if (!problem.empty())
        progress_->fail({}, request_.reader
                                ? "nothing matches, or " + std::string(objects_refused_problem)
                                : problem);
      // Before the progress tells sizes.
      if (!is_over() && !objects_.empty()) co_await check_reader(objects_.front().key);
      if (is_over()) objects_.clear();
      const std::string warning = mirror::sibling_warning(request_.objects, objects_);
      if (!warning.empty() && !request_.reader) progress_->warn(warning);
      if (!objects_.empty() && !objects_.front().etag.empty() && makes_files())
        snapshot_.version = version_of(objects_);
      if (!required_version_.empty() && snapshot_.version != required_version_)
        progress_->fail(
            {}, "the local bucket has changed since the pin; pin it again, or leave out --offline");
    }
    co_await begin_fetching();
  }

  asio::awaitable<void> begin_fetching() {
    if (!request_.objects.is_url()) co_await reserve();
    if (!is_over() && request_.options.to) {
      writer_ = std::make_unique<SnapshotWriter>();
      const auto failure = co_await writer_->open(*request_.options.to);
      if (failure) progress_->fail({}, failure->message);
    }
    for (const mirror::SelectedObject& object : objects_) progress_->add_size(object.size);
    progress_->begin_fetching();
    if (is_canceled_) co_return;
    packs_ =
        std::make_shared<WarmPacks>(WarmPacks::Deps{deps_, builder_, *progress_, reads_.records()});
    if (!is_over())
      packs_->plan(snapshot_.pin, objects_, reads_.has_packs(request_.objects.bucket));
    const bool are_all_packed =
        std::ranges::all_of(objects_, [this](const auto& object) { return packs_->takes(object); });
    worker_count_ = are_all_packed ? warm_small_objects_at_once : plan_.object_count;
    for (std::size_t i = worker_count_; i > 0; --i) spawn(&ObjectWarm::work);
  }

  asio::awaitable<void> reserve() {
    std::uint64_t bytes = 0;
    for (const mirror::SelectedObject& object : objects_) bytes += object.size;
    co_await builder_.wait_until_evictable(bytes);
    const SnapshotBuilder::Missing missing = [this] { return find_whole_blobs(); };
    if (request_.options.mount || request_.options.user)
      co_await builder_.reserve(&snapshot_, missing);
  }

  /// Fills objects_. @return the problem, or empty
  asio::awaitable<std::string> list() {
    const mirror::s3::ObjectName prefix{request_.objects.bucket, request_.objects.key};
    mirror::ObjectSelection selection(prefix.key, request_.options.filter);
    for (std::string token; !is_canceled_;) {
      const auto page = co_await reads_.list(prefix, token);
      if (const auto* error = std::get_if<mirror::s3::Error>(&page)) {
        // Credentials may allow reading without listing; the prefix is then tried as a key.
        if (error->status != 403 || request_.objects.is_directory()) co_return text_of(*error);
        static_cast<void>(selection.add(prefix.key, 0, ""));
        break;
      }
      const auto& listing = std::get<mirror::s3::Listing>(page);
      for (const mirror::s3::ListedObject& object : listing.objects) {
        const auto added = selection.add(object.key, object.size, object.etag);
        if (!added) co_return added.error().message;
      }
      if (token.empty() && listing.objects.empty() && listing.next_token.empty() &&
          !request_.reader)
        progress_->note_not_found();
      if (listing.next_token.empty()) break;
      if (listing.next_token == token) co_return "the store repeats one page of the listing";
      token = listing.next_token;
    }
    auto selected = selection.take(makes_files());
    if (!selected) co_return selected.error().message;
    objects_ = std::move(*selected);
    co_return "";
  }

  static std::string text_of(const mirror::s3::Error& error) {
    return error.code + ": " + error.message;
  }

  asio::awaitable<void> work() {
    while (!is_over() && next_object_ < objects_.size()) {
      mirror::SelectedObject* const object = &objects_[next_object_++];
      if (next_object_ > 1) co_await check_reader(object->key);
      if (is_over()) break;
      const std::string problem = co_await warm_object(object);
      if (problem.empty()) continue;
      progress_->fail(object->key.empty() ? "" : mirror::quote_name(object->key), problem);
    }
    if (--worker_count_ == 0) co_await finish();
  }

  /// @return the problem, or empty
  asio::awaitable<std::string> warm_object(mirror::SelectedObject* object) {
    const std::string listed_etag = object->etag;
    // An object that does not get into a pack is read again as a blob.
    for (int attempt = packs_->takes(*object) ? 0 : 1;; ++attempt) {
      Reading reading;
      reading.attempt = attempt;
      std::string problem = co_await open(object, &reading);
      if (problem.empty() && !is_over() && makes_files() && !listed_etag.empty() &&
          object->etag != listed_etag)
        problem = co_await check_unchanged(object->key, listed_etag);
      if (problem.empty() && request_.objects.is_url())
        co_await reserve();  // its size is known now
      if (problem.empty() && !is_over()) problem = co_await read(&reading);
      if (problem.empty() && !is_over() && reading.whole)
        co_await whole_files_.join(*reading.whole, *reading.pieces,
                                   reading.object.version.source.get());
      if (problem.empty() && !is_over() && keeps_pieces()) problem = co_await keep(&reading);
      if (problem.empty() && !is_over()) record(*object, reading);
      if (problem.empty() && writer_) files_.push_back(std::move(reading.file));
      if (problem.empty() || is_over() || !reading.may_retry || attempt == object_attempts_max)
        co_return problem;
      progress_->take_back(reading.read_bytes);
      reading.body.reset();
      const Duration pause = std::chrono::seconds(attempt);
      co_await sleep_for(pause);
      if (is_over()) co_return problem;
    }
  }

  /// Asks for a listing, in which a store may spell ETags differently. @return the problem, or
  /// empty
  asio::awaitable<std::string> check_unchanged(std::string key, std::string listed_etag) {
    const mirror::s3::ObjectName name{request_.objects.bucket, std::move(key)};
    const auto page = co_await reads_.list(name, std::string());
    if (const auto* error = std::get_if<mirror::s3::Error>(&page)) co_return text_of(*error);
    for (const mirror::s3::ListedObject& object : std::get<mirror::s3::Listing>(page).objects) {
      if (object.key == name.key && object.etag == listed_etag) co_return "";
    }
    co_return std::string(objects_changed_problem);
  }

  /// An ETag tells versions apart only within one store, and a bucket's endpoint may change.
  [[nodiscard]] std::string hash_of(const std::string& key, const std::string& quoted_etag) const {
    mirror::ObjectReference reference = request_.objects;
    reference.key = key;
    return mirror::version_as_hash(
        reference.to_string() + reads_.identity_of({reference.bucket, key}), quoted_etag);
  }

  /// Corrects the size and ETag of `object` to those of the version which is read.
  asio::awaitable<std::string> open(mirror::SelectedObject* object, Reading* reading) {
    const mirror::ObjectReference& reference = request_.objects;
    const mirror::s3::ObjectName name{reference.bucket, object->key};
    const std::optional<mirror::RangeSpec> from_start = mirror::RangeSpec();
    if (request_.options.is_offline && pinned_) co_return open_pinned(*object, *reading);
    auto opening = reference.is_url()
                       ? reads_.open_url(reference.url)
                       : reads_.open(name, from_start,
                                     reading->is_packed() ? ReadPurpose::pack : ReadPurpose::keep,
                                     object->etag);
    auto opened = co_await std::move(opening);
    if (const auto* error = std::get_if<mirror::s3::Error>(&opened)) {
      reading->may_retry = error->status >= 500 && error->code != "NotShareable";
      if (error->status == 404 && reference.is_url()) progress_->note_not_found();
      co_return text_of(*error);
    }
    reading->object = std::get<mirror::s3::OpenObject>(std::move(opened));
    progress_->correct_size(std::exchange(object->size, reading->object.size),
                            reading->object.size);
    object->etag = mirror::unquote_etag(reading->object.etag);
    reading->file = {object->path, object->size, hash_of(object->key, reading->object.etag)};
    co_return "";
  }

  /// @return the problem, or empty
  std::string open_pinned(const mirror::SelectedObject& object, Reading& reading) {
    const PinnedObjects::Object& pinned = pinned_->all().at(object.key);
    const auto source = reading.object.version.source = source_of(object.key);
    reading.object.etag = pinned.etag;
    reading.object.read = [this, source, pieces = pinned.pieces](const mirror::ByteRange&,
                                                                 auto on_piece) {
      return reads_.read_pieces(*source, pieces, std::move(on_piece));
    };
    reading.file = {object.path, object.size, hash_of(object.key, pinned.etag)};
    for (const content::Piece& piece : pinned.pieces) {
      if (!deps_.store.is_available(piece.digest)) return "no node has all of the pinned version";
      whole_files_.attribute(piece.digest, source.get());
    }
    return {};
  }

  asio::awaitable<std::string> read(Reading* reading) {
    SnapshotWriter::Stream stream;
    SnapshotWriter::Outcome failure;
    if (writer_) failure = co_await writer_->begin(reading->file, &stream);
    if (failure) co_return failure->message;
    std::optional<WholeBlob> whole;
    if (request_.options.mount && !is_over()) {
      reading->whole = whole_files_.take(reading->file.hash, reading->file.size);
      if (!reading->whole) whole.emplace(deps_.executor, writers_);
      if (reading->whole && !writer_ && (!keeps_pieces() || is_joined(*reading))) {
        *reading->pieces = is_joined(*reading) ? whole_files_.pieces_of(*reading->whole) : Pieces();
        if (reading->pieces->empty() && reading->file.size > 0)
          reading->pieces->push_back(*reading->whole);
        progress_->add_present(reading->file.size);
        co_return "";
      }
    }
    while (!is_over() && reading->read_bytes < reading->file.size) {
      const std::string problem = co_await read_range(reading, &stream, whole ? &*whole : nullptr);
      if (!problem.empty()) co_return problem;
    }
    if (whole && !is_over()) {
      builder_.hold(whole->written().digest);
      whole_files_.attribute(whole->written().digest, reading->object.version.source.get());
      const bool is_here = deps_.storage_of(whole->written().digest) != BlobStorage::absent &&
                           !deps_.core.inventory().slices().find(whole->written().digest);
      reading->whole = co_await whole->commit(is_here);
      if (!reading->whole && !is_over()) co_return deps_.why_not_kept(reading->file.size);
    }
    if (writer_ && !is_over()) failure = co_await writer_->finish(&stream);
    co_return failure ? failure->message : std::string();
  }

  /// @param whole  may be null  @return the problem, or empty
  asio::awaitable<std::string> read_range(Reading* reading, SnapshotWriter::Stream* stream,
                                          WholeBlob* whole) {
    // The pieces of a local bucket have any size.
    const ReadPlan plan = reading->object.version.source ? plan_ : ReadPlan();
    mirror::ByteRange rest{
        reading->read_bytes,
        std::min(reading->file.size, reading->read_bytes + plan.range_bytes) - 1};
    reading->body = reading->object.read(rest, piece_listener(*reading));
    reading->body->set_prefetch(!request_.options.mount);
    std::erase_if(bodies_, [](const auto& body) { return body.expired(); });
    bodies_.push_back(reading->body);
    bool is_written = true;
    while (is_written && !is_over()) {
      const auto part = co_await reading->body->next(rest, content::no_deadline);
      reading->may_retry = part.has_error();
      if (!part) co_return part.error().message();
      if (part->size == 0 || is_over()) break;
      SnapshotWriter::Outcome failure;
      if (writer_) failure = co_await writer_->append(stream, *part);
      if (failure) co_return failure->message;
      if (whole != nullptr && plan.buffers()) is_written = whole->buffer(*part);
      if (whole != nullptr && !plan.buffers()) is_written = co_await whole->append(*part);
      count(*reading, *part);
      rest.first = reading->read_bytes;
    }
    if (is_written && !is_over() && rest.first <= rest.last)
      co_return "it is shorter than its size";
    if (is_written && whole != nullptr && plan.buffers())
      is_written = co_await write_buffered(reading, whole);
    co_return is_written || is_over() ? "" : deps_.why_not_kept(reading->file.size);
  }

  /// Waits until the last segment can be evicted.
  asio::awaitable<bool> write_buffered(Reading* reading, WholeBlob* whole) {
    reading->body.reset();
    const TimePoint began = steady_now();
    do {
      co_await sleep_for(piece_poll_period);
    } while (!is_over() && reading->seen_count < reading->pieces->size() &&
             may_still_arrive(reading->pieces->back().digest, steady_now() - began));
    note_stored_pieces(*reading);
    if (is_over()) co_return false;
    co_return co_await whole->flush();
  }

  void count(Reading& reading, const content::BodyPart& part) {
    reading.read_bytes += part.size;
    note_stored_pieces(reading);
    if (part.source == content::Source::local) {
      progress_->add_present(part.size);
    } else {
      progress_->add_fetched(steady_now(), part.size);
    }
  }

  /// Tells a piece that was evicted from one that is still being written.
  void note_stored_pieces(Reading& reading) {
    for (; !is_over() && reading.seen_count < reading.pieces->size(); ++reading.seen_count) {
      const Digest& digest = (*reading.pieces)[reading.seen_count].digest;
      if (deps_.storage_of(digest) != BlobStorage::complete) return;
      stored_.insert(digest);
    }
  }

  /// Holds each piece at once, so that later pieces do not evict it. A mounted file has their
  /// bytes.
  mirror::s3::OpenObject::PieceListener piece_listener(const Reading& reading) {
    if (reading.is_packed()) return {};
    return [job = weak_from_this(), pieces = reading.pieces](const content::Piece& piece) {
      pieces->push_back(piece);
      if (const auto self = job.lock();
          self && !self->is_over() && self->keeps_pieces() && !self->request_.options.mount)
        self->builder_.hold(piece.digest);
    };
  }

  asio::awaitable<void> check_reader(std::string key) {
    if (!request_.reader) co_return;
    const mirror::s3::ObjectName name{request_.objects.bucket, std::move(key)};
    const auto error = co_await reads_.check_reader(name, *request_.reader);
    if (error == mirror::MirrorError::no_credential)
      progress_->fail({}, std::string(objects_refused_problem));
    if (error) progress_->fail("cannot check the caller's keys at the store", error.message());
  }

  /// Holds the files of earlier mounts that are still current. @return see SnapshotBuilder::Missing
  std::optional<std::uint64_t> find_whole_blobs() {
    const mirror::ObjectReference& name = request_.objects;
    whole_files_.find_earlier(name.is_url() ? name.shown() : "s3://" + name.bucket);
    std::uint64_t file_bytes = 0;
    std::optional<std::uint64_t> bytes;
    for (const mirror::SelectedObject& object : objects_) {
      if (whole_files_.take(hash_of(object.key, mirror::s3::quote_etag(object.etag)), object.size))
        continue;
      // An object of one segment may be in the cache as that segment, so it does not count.
      bytes = bytes.value_or(0) + (object.size > mirror::segment_bytes ? object.size : 0);
      file_bytes += object.size;
    }
    if (request_.options.mount)
      plan_ = ReadPlan::within(file_bytes, deps_.core.inventory().room_bytes());
    return bytes;
  }

  /// True if the object's file stands for its pieces.
  [[nodiscard]] bool is_joined(const Reading& reading) const {
    return reading.whole && !whole_files_.pieces_of(*reading.whole).empty();
  }

  void record(const mirror::SelectedObject& object, const Reading& reading) {
    snapshot_.bytes += object.size;
    if (reading.whole)
      snapshot_.files.push_back(
          {object.path, object.size, reading.whole->digest, reading.file.hash});
    if (pinned_ && packs_->is_pinning())
      pinned_->add(object.key, {object.size, reading.object.etag, *reading.pieces});
    if (request_.options.mount && (!keeps_pieces() || is_joined(reading))) return;
    for (const content::Piece& piece : *reading.pieces)
      snapshot_.parts.push_back({object.key, piece.size, piece.digest});
  }

  /// Waits until the object's pieces are in the cache. @return the problem, or empty
  asio::awaitable<std::string> keep(Reading* reading) {
    const mirror::SourcedVersion& version = reading->object.version;
    if (reading->is_packed()) {
      const bool is_kept = co_await packs_->keep_object(version);
      reading->may_retry = true;
      co_return is_kept ? "" : "it is in no pack";
    }
    if (version.known && version.source->is_s3) co_await packs_->keep_description(version);
    const Pieces pieces = *reading->pieces;
    const TimePoint began = steady_now();
    std::uint64_t kept_bytes = 0;
    for (const content::Piece& piece : pieces) {
      if (!is_over() && stored_.contains(piece.digest) &&
          deps_.storage_of(piece.digest) == BlobStorage::absent)
        co_return std::string(objects_lost_problem);
      while (!is_over() && may_still_arrive(piece.digest, steady_now() - began))
        co_await sleep_for(piece_poll_period);
      if (is_over() || deps_.storage_of(piece.digest) != BlobStorage::complete) continue;
      kept_bytes += piece.size;
      stored_.insert(piece.digest);
    }
    const bool is_in_table =
        pieces.empty() && reading->file.size <= content::StoredObject::inline_bytes_max;
    if (kept_bytes >= reading->file.size || is_in_table) co_return "";
    reading->may_retry =
        reading->file.size - kept_bytes <= reread_bytes_max && reading->attempt == 1;
    co_return is_over() ? "" : deps_.why_not_kept(reading->file.size - kept_bytes);
  }

  [[nodiscard]] bool may_still_arrive(const Digest& digest, Duration waited) const {
    const BlobStorage storage = deps_.storage_of(digest);
    if (storage == BlobStorage::complete) return false;
    return waited <
           (storage == BlobStorage::committing ? warm_stall_time_max : piece_write_time_max);
  }

  asio::awaitable<void> finish() {
    if (!is_over() && writer_) {
      const auto failure = co_await writer_->publish(std::move(files_));
      if (failure) progress_->fail({}, failure->message);
    }
    if (!is_over()) co_await reads_.flush();
    if (is_canceled_) co_return;
    writer_.reset();
    for (const auto& [digest, size] : packs_->packs()) {
      stored_.insert(digest);
      snapshot_.parts.push_back({"", size, digest});
    }
    packs_.reset();
    for (const Digest& digest : std::exchange(stored_, {})) {
      if (keeps_pieces() && deps_.storage_of(digest) == BlobStorage::absent)
        progress_->fail({}, std::string(objects_lost_problem));
    }
    if (snapshot_.version.empty()) snapshot_.version = version_of(objects_);
    const SnapshotPtr old = deps_.snapshots.find(snapshot_.id());
    if (pinned_ && !is_over() &&
        (request_.options.pin || (old && deps_.snapshots.state_of(*old).is_pinned)) &&
        pinned_->all().size() == objects_.size())
      co_await pinned_->store(&snapshot_, &builder_);
    builder_.add(builder_.seal(std::exchange(snapshot_, {})),
                 [](const cache::ImagePin&) { return false; });
    co_await builder_.finish();
  }

  JobDeps deps_;
  mirror::s3::ObjectReads& reads_;
  content::BlobWriters& writers_;
  ObjectWarmRequest request_;
  std::shared_ptr<JobProgress> progress_;
  SnapshotBuilder builder_;
  Snapshot snapshot_;
  std::shared_ptr<WarmPacks> packs_;  ///< null before the listing, and when the job is over
  ObjectFiles whole_files_;
  ReadPlan plan_;
  std::string required_version_;  ///< for --offline in a local bucket, which has no origin to avoid
  std::unique_ptr<PinnedObjects> pinned_;                   ///< null in a local bucket
  std::vector<std::weak_ptr<content::BlobReader>> bodies_;  ///< that are being read
  std::unique_ptr<SnapshotWriter> writer_;                  ///< with a target directory
  std::vector<mirror::SelectedObject> objects_;
  std::vector<mirror::ModelFile> files_;  ///< that the writer has staged
  std::set<Digest> stored_;               ///< the pieces and packs that were seen in the cache
  std::size_t next_object_ = 0;
  std::size_t worker_count_ = 0;
  bool is_canceled_ = false;
};

}  // namespace

std::shared_ptr<CacheJob> make_object_warm(const ObjectJobDeps& deps, ObjectWarmRequest request,
                                           std::shared_ptr<JobProgress> progress) {
  return std::make_shared<ObjectWarm>(deps, std::move(request), std::move(progress));
}

}  // namespace waggle::node
