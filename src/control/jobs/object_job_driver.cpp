// Lists the objects, then reads several at a time like any client. All nodes read them in the same
// order, so they fetch each one together.
#include "control/jobs/object_job_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "control/jobs/pins_driver.hpp"
#include "control/jobs/snapshot_writer_driver.hpp"
#include "http/error.hpp"
#include "mirror/huggingface/file_hasher_driver.hpp"
#include "objects/api/object_reads_driver.hpp"

#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr std::size_t warm_objects_at_once = 16;
constexpr int object_attempts_max = 3;
/// A reader bypasses the cache when a peer stalls. If so little is missing, it is read again.
constexpr std::uint64_t reread_bytes_max = 64 * limits::MiB;
/// A piece that this node has fetched is absent from the cache until it is on disk.
constexpr Duration piece_write_time_max = std::chrono::seconds(15);
constexpr Duration piece_poll_period = std::chrono::milliseconds(5);
constexpr std::string_view objects_evicted_problem =
    "evicted during the download, because the objects do not fit into the cache; raise "
    "cache.max_bytes";

/// The root stands for what was asked; a URL's query enters only this hash.
cache::ImagePin object_pin(const ObjectWarmRequest& request) {
  std::string asked = request.objects.to_string();
  for (const std::string& glob : request.filter.include) asked += "\n+" + glob;
  for (const std::string& glob : request.filter.exclude) asked += "\n-" + glob;
  return {sha256_of(as_bytes(asked)), request.objects.shown()};
}

class ObjectWarm final : public CacheJob, public std::enable_shared_from_this<ObjectWarm> {
 public:
  ObjectWarm(JobDeps deps, mirror::s3::ObjectReads& reads, ObjectWarmRequest request,
             std::shared_ptr<JobProgress> progress)
      : deps_(std::move(deps)),
        reads_(reads),
        request_(std::move(request)),
        progress_(std::move(progress)),
        pin_(object_pin(request_)) {}

  void start() override { spawn(&ObjectWarm::begin); }

  void cancel() override {
    is_canceled_ = true;
    writer_.reset();
  }

 private:
  using Step = asio::awaitable<void> (ObjectWarm::*)();
  using Pieces = std::vector<content::Piece>;

  /// One attempt to read one object.
  struct Reading {
    mirror::s3::OpenObject object;
    mirror::ModelFile file;
    std::unique_ptr<content::BlobReader> body;
    std::shared_ptr<Pieces> pieces = std::make_shared<Pieces>();
    std::size_t seen_count = 0;  ///< of `pieces`: the first so many were seen in the cache
    std::uint64_t read_bytes = 0;
    int attempt = 1;
    bool may_retry = false;
  };

  static asio::awaitable<void> run(std::shared_ptr<ObjectWarm> job, Step step) {
    if (!job->is_canceled_) co_await ((*job).*step)();
  }

  void spawn(Step step) { waggle::spawn(deps_.executor, run(shared_from_this(), step)); }

  [[nodiscard]] bool is_over() const { return is_canceled_ || progress_->has_failed(); }
  /// A directory that is complete needs the cache no more.
  [[nodiscard]] bool needs_cache() const { return request_.pin || !request_.to; }

  asio::awaitable<void> begin() {
    if (request_.objects.is_url()) {
      objects_.push_back({"", request_.objects.file_name(), 0, ""});
    } else {
      const std::string problem = co_await list();
      if (!problem.empty()) progress_->fail({}, problem);
    }
    if (!is_over() && request_.to) {
      writer_ = std::make_unique<SnapshotWriter>();
      const auto failure = co_await writer_->open(*request_.to);
      if (failure) progress_->fail({}, failure->message);
    }
    for (const mirror::SelectedObject& object : objects_) progress_->add_size(object.size);
    progress_->begin_fetching();
    worker_count_ = warm_objects_at_once;
    for (std::size_t i = 0; i < warm_objects_at_once; ++i) spawn(&ObjectWarm::work);
  }

  /// Fills objects_. @return the problem, or empty
  asio::awaitable<std::string> list() {
    const mirror::s3::ObjectName prefix{request_.objects.bucket, request_.objects.key};
    mirror::ObjectSelection selection(prefix.key, request_.filter);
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
      if (listing.next_token.empty()) break;
      if (listing.next_token == token) co_return "the store repeats one page of the listing";
      token = listing.next_token;
    }
    auto selected = selection.take(request_.to.has_value());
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
      const std::string problem = co_await warm_object(object);
      if (problem.empty()) continue;
      progress_->fail(object->key.empty() ? "" : mirror::quote_name(object->key), problem);
    }
    if (--worker_count_ == 0) co_await finish();
  }

  /// @return the problem, or empty
  asio::awaitable<std::string> warm_object(mirror::SelectedObject* object) {
    for (int attempt = 1;; ++attempt) {
      Reading reading;
      reading.attempt = attempt;
      std::string problem = co_await open(object, &reading);
      if (problem.empty() && !is_over()) problem = co_await read(&reading);
      if (problem.empty() && !is_over() && needs_cache()) problem = co_await keep(&reading);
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

  /// Corrects the size of `object` to that of the version which is read.
  asio::awaitable<std::string> open(mirror::SelectedObject* object, Reading* reading) {
    mirror::ObjectReference reference = request_.objects;
    reference.key = object->key;
    const mirror::s3::ObjectName name{reference.bucket, reference.key};
    const std::optional<mirror::RangeSpec> from_start = mirror::RangeSpec();
    auto opening =
        reference.is_url() ? reads_.open_url(reference.url) : reads_.open(name, from_start);
    auto opened = co_await std::move(opening);
    if (const auto* error = std::get_if<mirror::s3::Error>(&opened)) {
      reading->may_retry = error->status >= 500 && error->code != "NotShareable";
      co_return text_of(*error);
    }
    reading->object = std::get<mirror::s3::OpenObject>(std::move(opened));
    progress_->correct_size(std::exchange(object->size, reading->object.size),
                            reading->object.size);
    reading->file = {object->path, object->size,
                     mirror::version_as_hash(reference.to_string(), reading->object.etag)};
    co_return "";
  }

  asio::awaitable<std::string> read(Reading* reading) {
    SnapshotWriter::Stream stream;
    SnapshotWriter::Outcome failure;
    if (writer_) failure = co_await writer_->begin(reading->file, &stream);
    if (failure) co_return failure->message;
    if (!is_over() && reading->file.size > 0)
      reading->body = reading->object.read({0, reading->file.size - 1}, piece_listener(*reading));
    while (reading->body && !is_over()) {
      const mirror::ByteRange rest{reading->read_bytes, reading->file.size - 1};
      const auto part = co_await reading->body->next(rest, content::no_deadline);
      reading->may_retry = part.has_error();
      if (!part) co_return part.error().message();
      if (part->size == 0 || is_over()) break;
      if (writer_) failure = co_await writer_->append(&stream, *part);
      if (failure) co_return failure->message;
      reading->read_bytes += part->size;
      note_stored_pieces(*reading);
      if (part->source == content::Source::local) {
        progress_->add_present(part->size);
      } else {
        progress_->add_fetched(steady_now(), part->size);
      }
    }
    if (writer_ && !is_over()) failure = co_await writer_->finish(&stream);
    co_return failure ? failure->message : std::string();
  }

  /// Tells a piece that was evicted from one that is still being written.
  void note_stored_pieces(Reading& reading) {
    for (; !is_over() && reading.seen_count < reading.pieces->size(); ++reading.seen_count) {
      const Digest& digest = (*reading.pieces)[reading.seen_count].digest;
      if (deps_.storage_of(digest) != BlobStorage::complete) return;
      stored_.insert(digest);
    }
  }

  /// Pins each piece at once, so that later pieces do not evict it.
  mirror::s3::OpenObject::PieceListener piece_listener(const Reading& reading) {
    return [job = weak_from_this(), pieces = reading.pieces](const content::Piece& piece) {
      pieces->push_back(piece);
      if (const auto self = job.lock()) self->hold(piece.digest);
    };
  }

  void hold(const Digest& digest) {
    if (is_over() || !request_.pin) return;
    const cache::PinTable& pins = deps_.pins.table();
    if (pins.images_of(digest).contains(pin_)) return;
    newly_pinned_.insert(digest);
    deps_.pins.change([&](cache::PinTable& table) { table.add(pin_, digest); });
  }

  /// Waits until the object's pieces are in the cache. @return the problem, or empty
  asio::awaitable<std::string> keep(Reading* reading) {
    const Pieces pieces = *reading->pieces;
    const TimePoint began = steady_now();
    std::uint64_t kept_bytes = 0;
    for (const content::Piece& piece : pieces) {
      if (!is_over() && stored_.contains(piece.digest) &&
          deps_.storage_of(piece.digest) == BlobStorage::absent)
        co_return std::string(objects_evicted_problem);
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
    co_return "downloaded but not cached: the cache is full, the disk is failing, the node was paused, "
              "or mirror.share_unproven is false";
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
    if (is_canceled_) co_return;
    writer_.reset();
    for (const Digest& digest : stored_) {
      if (deps_.storage_of(digest) == BlobStorage::absent)
        progress_->fail({}, std::string(objects_evicted_problem));
    }
    if (request_.pin) settle_pin();
    // The job is remembered for its progress, which needs none of these.
    objects_ = std::vector<mirror::SelectedObject>();
    files_ = std::vector<mirror::ModelFile>();
    stored_.clear();
    newly_pinned_.clear();
    if (!request_.pin) co_return progress_->end(steady_now());
    end_when_pins_are_saved(deps_.pins, progress_);
  }

  void settle_pin() {
    deps_.pins.change([&](cache::PinTable& table) {
      if (progress_->has_failed()) {
        stored_.clear();
        for (const Digest& blob : table.blobs()) {
          if (!newly_pinned_.contains(blob) && table.images_of(blob).contains(pin_))
            stored_.insert(blob);
        }
      }
      table.remove([&](const cache::ImagePin& pin) { return pin == pin_; });
      for (const Digest& blob : stored_) table.add(pin_, blob);
    });
  }

  JobDeps deps_;
  mirror::s3::ObjectReads& reads_;
  ObjectWarmRequest request_;
  std::shared_ptr<JobProgress> progress_;
  cache::ImagePin pin_;
  std::unique_ptr<SnapshotWriter> writer_;  ///< with a target directory
  std::vector<mirror::SelectedObject> objects_;
  std::vector<mirror::ModelFile> files_;  ///< that the writer has staged
  std::set<Digest> stored_;               ///< the pieces that were seen in the cache
  std::set<Digest> newly_pinned_;         ///< not held by pin_ before this job
  std::size_t next_object_ = 0;
  std::size_t worker_count_ = 0;
  bool is_canceled_ = false;
};

}  // namespace

std::shared_ptr<CacheJob> make_object_warm(const JobDeps& deps, mirror::s3::ObjectReads& reads,
                                           ObjectWarmRequest request,
                                           std::shared_ptr<JobProgress> progress) {
  return std::make_shared<ObjectWarm>(deps, reads, std::move(request), std::move(progress));
}

void unpin_objects(const JobDeps& deps, const mirror::ObjectReference& objects,
                   std::shared_ptr<JobProgress> progress) {
  const std::string name = objects.shown();
  const auto matches = [&](const cache::ImagePin& pin) {
    return objects.is_url() ? pin.name == name : pin.name.starts_with(name);
  };
  unpin_matching(deps, matches, std::move(progress));
}

}  // namespace waggle::node
