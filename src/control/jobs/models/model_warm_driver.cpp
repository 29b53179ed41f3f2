// Fetches several files of a model at a time, and copies each to the target directory as soon as it
// is in the cache.
#include "control/jobs/models/model_job_driver.hpp"

#include "base/io/async_driver.hpp"
#include "control/jobs/models/file_window_driver.hpp"
#include "control/jobs/models/model_import_driver.hpp"
#include "control/jobs/models/model_pins.hpp"
#include "control/jobs/models/model_snapshot_driver.hpp"
#include "control/jobs/snapshot_writer_driver.hpp"
#include "control/jobs/whole_blob_driver.hpp"
#include "http/error.hpp"
#include "mirror/huggingface/file_hasher_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core_loop_driver.hpp"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr std::size_t model_files_at_once = 16;
constexpr int model_attempts_max = 3;
/// Pauses that the Hub asks for do not count as attempts.
constexpr int model_pauses_max = 10;
constexpr Duration model_room_poll_period = std::chrono::milliseconds(5);

class ModelWarm final : public CacheJob, public std::enable_shared_from_this<ModelWarm> {
 public:
  ModelWarm(const ModelJobDeps& deps, ModelRequest request, std::shared_ptr<JobProgress> progress)
      : deps_(deps),
        request_(std::move(request)),
        progress_(std::move(progress)),
        blobs_(deps.job, *progress_, BlobPrefetcher::Sizes::known,
               request_.options.mount.has_value()),
        builder_(deps.job, request_.options, progress_),
        snapshots_(deps_, request_) {
    if (request_.options.is_offline) blobs_.avoid_origins();
  }

  void start() override { spawn(&ModelWarm::begin); }

  void cancel() override {
    writer_.reset();  // first, because its threads may be copying from a reader
    blobs_.cancel();
    builder_.cancel();
  }

  bool stop(const std::string& problem) override {
    if (!builder_.stop(problem)) return false;
    blobs_.interrupt();
    return true;
  }

 private:
  using GitFile = std::optional<Result<mirror::HubAnswer>>;
  using Step = asio::awaitable<void> (ModelWarm::*)();

  static asio::awaitable<void> run(std::shared_ptr<ModelWarm> job, Step step) {
    if (!job->blobs_.is_canceled()) co_await ((*job).*step)();
  }

  void spawn(Step step) { waggle::spawn(deps_.job.executor, run(shared_from_this(), step)); }

  [[nodiscard]] bool is_over() const { return blobs_.is_canceled() || progress_->has_failed(); }
  void note(const std::string& subject, const std::string& problem) {
    if (problem.empty()) return;
    const std::string model = next_model_ > 0 ? request_.model.to_string() : "";
    progress_->fail(model + (model.empty() || subject.empty() ? "" : ": ") + subject, problem);
  }

  asio::awaitable<void> begin() {
    // A warm or a pin prepares the cluster for clients, which may ask about any file.
    if (request_.options.mount && !request_.options.pin)
      request_.caller.folder = request_.model.path;
    if (!request_.from.empty()) {
      import_ = std::make_unique<ModelImport>(request_.from);
      note({}, co_await import_->check());
    }
    if (!is_over()) note({}, co_await resolve_model(&deps_, &request_, &listed_));
    if (listed_.is_not_found) progress_->note_not_found();
    if (is_over()) co_return co_await builder_.finish();
    if (next_model_ == 0) progress_->set_commit(listed_.listing.commit);
    if (listed_.is_last_known)
      builder_.warn_last_known(request_.model.repository + "@" + listed_.listing.commit, "the Hub");
    snapshot_ = snapshots_.outline(listed_.listing);
    SnapshotPtr stored;
    if (!request_.options.to) stored = co_await snapshots_.find_stored(snapshot_);
    if (stored && !is_over()) {
      for (const Digest& blob : stored->blobs()) builder_.hold(blob);
      progress_->add_size(stored->bytes);
      progress_->add_present(stored->bytes);
      co_return co_await end_with(stored);
    }
    if (!is_over()) note({}, co_await list_model_files(&deps_, &request_, &listed_));
    for (const mirror::ModelFile& file : listed_.files) {
      if (const auto digest = file.digest()) builder_.hold(*digest);
    }
    const SnapshotBuilder::Missing missing = [this] { return missing_bytes(); };
    co_await builder_.reserve(&snapshot_, missing);
    if (!is_over()) co_await snapshots_.add_refs(&listed_);
    if (is_over()) co_return co_await builder_.finish();
    co_await begin_fetching();
  }

  /// Of LFS files only; the digests of the others are not known yet.
  [[nodiscard]] std::optional<std::uint64_t> missing_bytes() const {
    std::set<Digest> seen;
    std::uint64_t bytes = 0;
    for (const mirror::ModelFile& file : listed_.files) {
      const auto digest = file.digest();
      if (digest && deps_.job.storage_of(*digest) == BlobStorage::absent &&
          seen.insert(*digest).second)
        bytes += file.size;
    }
    return bytes > 0 ? std::optional(bytes) : std::nullopt;
  }

  asio::awaitable<void> begin_fetching() {
    // Largest first: the link is busy from the start, and all nodes want the same files at once.
    std::ranges::sort(listed_.files, [](const auto& a, const auto& b) {
      return std::tie(b.size, a.path) < std::tie(a.size, b.path);
    });
    for (const mirror::ModelFile& file : listed_.files) snapshot_.bytes += file.size;
    progress_->add_size(snapshot_.bytes);
    if (!request_.options.needs_cache()) room_bytes_ = deps_.job.core.inventory().room_bytes();
    if (snapshot_.bytes > room_bytes_)
      window_ =
          std::make_unique<FileWindowDriver>(deps_.job, builder_, snapshot_.id(), room_bytes_);
    if (request_.options.to) {
      writer_ = std::make_unique<SnapshotWriter>();
      const auto failure = co_await writer_->open(*request_.options.to);
      if (failure) progress_->fail({}, failure->message);
    }
    const auto documents = std::exchange(listed_.documents, {});
    for (const auto& document : documents) {
      snapshot_.parts.push_back({"", document.second->size(), document.first});
      co_await keep_metadata(document.first, document.second);
    }
    progress_->begin_fetching();
    worker_count_ = model_files_at_once;
    for (std::size_t i = 0; i < model_files_at_once; ++i) spawn(&ModelWarm::work);
  }

  asio::awaitable<void> work() {
    while (!is_over() && next_file_ < listed_.files.size()) {
      mirror::ModelFile* const file = &listed_.files[next_file_];
      const auto number = window_ ? window_->open(*file) : next_file_;
      if (!number) {
        co_await sleep_for(model_room_poll_period);
        continue;
      }
      ++next_file_;
      const std::string problem = co_await warm_file(file);
      if (window_ && !is_over()) window_->close(*number);
      note(mirror::quote_name(file->path), problem);
    }
    if (--worker_count_ == 0) co_await finish();
  }

  /// Corrects `file` to what the mirror serves under its path. @return the problem, or empty
  asio::awaitable<std::string> warm_file(mirror::ModelFile* file) {
    const mirror::HubRoute route = request_.model.file_route(snapshot_.version, file->path);
    if (!file->digest()) {
      const mirror::HubRecord listed{
          .commit = snapshot_.version, .git_sha1 = file->hash, .size = file->size};
      const auto fetched =
          co_await deps_.hub.new_git_file(route, request_.caller, listed, warm_stall_time_max);
      if (is_over()) co_return "";
      if (fetched) co_return co_await fetch_and_copy(file, route, listed, fetched);
    }
    auto described = co_await deps_.hub.describe(route, request_.caller, warm_stall_time_max);
    if (!is_over() && described && described->record.status == 200 &&
        !described->record.is_cacheable()) {
      if (!described->record.git_sha1.empty() && !file->digest())
        file->hash = described->record.git_sha1;
      described = co_await find_sha256(*file, route);
    }
    if (is_over()) co_return "";
    if (!described && described.error() == mirror::MirrorError::not_stored)
      co_return deps_.job.why_not_kept(file->size);
    std::string problem = hub_problem(described, route, deps_, request_.caller);
    if (!problem.empty()) co_return problem;
    const mirror::HubRecord record = described->record;
    file->hash = record.entity_tag();
    if (record.size != file->size) co_return "the Hub reports two different sizes for the file";
    if (record.digest) builder_.hold_briefly(*record.digest);
    problem = co_await fetch_and_copy(file, route, record, std::nullopt);
    if (record.digest) builder_.release(*record.digest);
    co_return problem;
  }

  /// Describes a file whose hash is not enough for the cache.
  asio::awaitable<Result<mirror::HubAnswer>> find_sha256(mirror::ModelFile file,
                                                         mirror::HubRoute route) {
    const decltype(mirror::HubQuestion::fetch) download = [job = shared_from_this(), file, route] {
      return job->store_unhashed(file, route);
    };
    Result<mirror::HubAnswer> answer = mirror::MirrorError::canceled;
    // Another job may have begun the download, and may be canceled.
    while (!is_over() && !answer && answer.error() == mirror::MirrorError::canceled)
      answer = co_await deps_.hub.hash_file(route, request_.caller, download);
    if (!answer || !answer->record.digest || file.size == 0) co_return answer;
    const TimePoint announced_by = steady_now() + std::chrono::seconds(1);
    while (!is_over() && !deps_.job.store.known(*answer->record.digest) &&
           steady_now() < announced_by)
      co_await sleep_for(model_room_poll_period);
    co_return answer;
  }

  /// Downloads the file into the cache, and checks it against its hash if it has one.
  asio::awaitable<Result<mirror::HubAnswer>> store_unhashed(mirror::ModelFile file,
                                                            mirror::HubRoute route) {
    if (is_over()) co_return mirror::MirrorError::canceled;
    const auto origin = deps_.hub.origin_of(route, request_.caller);
    WholeBlob blob(deps_.job.executor, deps_.writers);
    boost::system::error_code error;
    if (file.size > 0) error = co_await copy_unhashed(&file, origin, &blob);
    if (is_over()) co_return mirror::MirrorError::canceled;
    const content::Piece piece = blob.written();
    progress_->take_back(piece.size);  // fetch_and_copy() counts the file
    if (error) co_return error;
    mirror::HubAnswer answer;
    answer.record = {.commit = route.revision,
                     .error_code = {},
                     .git_sha1 = {},
                     .digest = piece.digest,
                     .size = piece.size};
    if (file.size == 0) co_return answer;
    builder_.hold(piece.digest);
    deps_.job.store.note_supplier(piece.digest, origin->supply());
    const bool is_cached = deps_.job.storage_of(piece.digest) != BlobStorage::absent;
    const auto committed = co_await blob.commit(is_cached);
    if (!committed) co_return mirror::MirrorError::not_stored;
    co_return answer;
  }

  asio::awaitable<boost::system::error_code> copy_unhashed(
      const mirror::ModelFile* file, std::shared_ptr<const content::Origin> origin,
      WholeBlob* blob) {
    const auto deadline = [] { return std::chrono::steady_clock::now() + warm_stall_time_max; };
    const auto reader = blobs_.keep_open(
        deps_.job.store.pass_through(origin, content::Protocol::huggingface, std::nullopt));
    const auto info = co_await reader->open(deadline());
    if (!info) co_return info.error();
    if (info->size != file->size) co_return mirror::MirrorError::rejected;
    mirror::FileHasher hasher(*file);
    for (mirror::ByteRange rest{0, file->size - 1}; rest.first <= rest.last && !is_over();) {
      const auto part = co_await reader->next(rest, deadline());
      if (!part) co_return part.error();
      if (is_over()) break;
      if (!file->hash.empty()) hasher.update(part->memory);
      const bool is_written = co_await blob->append(*part);
      if (!is_written) co_return mirror::MirrorError::not_stored;
      progress_->add_fetched(steady_now(), part->size);
      rest.first += part->size;
    }
    if (!file->hash.empty() && !hasher.matches()) co_return mirror::MirrorError::rejected;
    co_return boost::system::error_code();
  }

  /// @param fetched  a git file, if it is at hand
  asio::awaitable<std::string> fetch_and_copy(mirror::ModelFile* file, mirror::HubRoute route,
                                              mirror::HubRecord record, GitFile fetched) {
    for (int attempt = 1;; ++attempt) {
      mirror::ModelResult<Digest> digest = sha256_of({});
      if (file->size > 0 && record.digest) digest = co_await fetch_lfs_file(file, route, record);
      if (file->size > 0 && !record.digest)
        digest = co_await fetch_git_file(file, route, record, fetched);
      if (!digest) co_return digest.error().message;
      file->hash = digest->hex();
      if (attempt == 1) snapshot_.files.push_back({file->path, file->size, *digest});
      if (is_over() || !writer_) co_return "";
      const cache::BlobHandle blob = file->size > 0 ? deps_.local.open(*digest) : nullptr;
      const auto failure = co_await writer_->add(*file, blob);
      if (!failure || is_over()) co_return "";
      if (!failure->is_corrupt || attempt == model_attempts_max) co_return failure->message;
      if (blob) deps_.local.report_corrupt(*digest, *blob);
      progress_->take_back(file->size);
    }
  }

  /// Puts the file into the cache, if the directory of --from has it with the right hash.
  asio::awaitable<void> import_file(const mirror::ModelFile* file, const content::BlobRef* blob) {
    const auto paths = co_await import_->find(request_.model, snapshot_.version, *file);
    has_import_candidate_ = has_import_candidate_ || !paths.empty();
    for (const std::string& path : paths) {
      if (is_over() || deps_.job.storage_of(blob->digest) != BlobStorage::absent) break;
      WholeBlob copy(deps_.job.executor, deps_.writers);
      std::uint64_t counted = 0;
      const std::function<bool(std::uint64_t)> goes_on = [&](std::uint64_t bytes) {
        progress_->add_fetched(steady_now(), bytes);
        counted += bytes;
        return !is_over();
      };
      co_await import_->copy(path, file->size, &copy, goes_on);
      progress_->take_back(counted);  // the read that follows counts the file
      if (is_over()) break;
      if (counted < file->size || copy.written().digest != blob->digest) {
        progress_->warn(mirror::quote_name(file->path) + " was not taken from --from, because " +
                        (counted < file->size ? "it could not be copied" : "its hash differs"));
        continue;
      }
      deps_.job.store.note_supplier(blob->digest, blob->origin->supply());
      static_cast<void>(co_await copy.commit(false));
    }
  }

  /// A file that the cache cannot take goes straight to the target directory.
  asio::awaitable<mirror::ModelResult<Digest>> fetch_lfs_file(const mirror::ModelFile* file,
                                                              mirror::HubRoute route,
                                                              mirror::HubRecord record) {
    const content::BlobRef blob = deps_.hub.lfs_file(route, request_.caller, record);
    builder_.hold(blob.digest);
    bool streams = file->size > room_bytes_;
    if (import_ && !streams) co_await import_file(file, &blob);
    for (int failures = 0, pauses = 0; !is_over();) {
      Result<std::string> read = std::string();
      if (streams) read = co_await stream_file(file, blob);
      if (!streams) read = co_await blobs_.read(blob, std::nullopt);
      if (read && streams && !read->empty()) co_return mirror::ModelError{*read};
      if (read && streams) break;
      if (read) {
        const bool is_stored = co_await blobs_.wait_stored(blob.digest);
        if (is_stored || is_over()) break;
        if (request_.options.needs_cache())
          co_return mirror::ModelError{deps_.job.why_not_kept(file->size)};
        progress_->take_back(file->size);
        streams = true;
        continue;
      }
      if (is_over()) co_return mirror::ModelError{read.error().message()};
      if (request_.options.is_offline) co_return mirror::ModelError{std::string(unpinned_problem)};
      const Duration pause = deps_.hub.endpoint().pause_left(request_.caller.scope());
      if (pause > Duration::zero() ? ++pauses > model_pauses_max : ++failures == model_attempts_max)
        co_return mirror::ModelError{deps_.hub.endpoint().url() + ": " + read.error().message()};
      co_await sleep_for(std::max<Duration>(pause, std::chrono::seconds(failures)));
    }
    co_return blob.digest;
  }

  /// @return the error of the download; else the problem of the directory, or empty
  asio::awaitable<Result<std::string>> stream_file(const mirror::ModelFile* file,
                                                   content::BlobRef blob) {
    SnapshotWriter::Stream stream;
    SnapshotWriter::Outcome failure = co_await writer_->begin(*file, &stream);
    if (failure) co_return failure->message;
    if (!stream) progress_->add_present(file->size);
    if (!stream || is_over()) co_return std::string();
    const BlobPrefetcher::Sink sink = [this, &stream](content::BodyPart part) {
      return append_part(&stream, part);
    };
    auto read = co_await blobs_.read(blob, std::nullopt, sink);
    if (is_over()) co_return std::string();
    if (!read) co_return read;
    failure = co_await writer_->finish(&stream);
    co_return failure ? failure->message : std::string();
  }

  asio::awaitable<bool> append_part(SnapshotWriter::Stream* stream, content::BodyPart part) {
    const auto failure = co_await writer_->append(stream, part);
    if (failure) progress_->fail({}, failure->message);
    co_return !is_over();
  }

  asio::awaitable<mirror::ModelResult<Digest>> fetch_git_file(mirror::ModelFile* file,
                                                              mirror::HubRoute route,
                                                              mirror::HubRecord record,
                                                              GitFile fetched) {
    if (!fetched)
      fetched = co_await deps_.hub.git_file(route, request_.caller, record, warm_stall_time_max);
    const Result<mirror::HubAnswer>& answer = *fetched;
    const std::string problem = hub_problem(answer, route, deps_, request_.caller);
    if (!problem.empty()) co_return mirror::ModelError{problem};
    const Digest digest = answer->record.digest.value();
    file->hash = digest.hex();  // the ETag may have been no hash
    const bool is_kept = co_await keep_small_blob(digest, answer->body);
    if (is_over()) co_return digest;
    if (!is_kept && request_.options.needs_cache())
      co_return mirror::ModelError{deps_.job.why_not_kept(file->size)};
    if (!request_.options.needs_cache()) {
      // The cache may lose the file at any moment.
      SnapshotWriter::Stream stream;
      const content::BodyPart part = content::BodyPart::of(as_bytes(*answer->body));
      SnapshotWriter::Outcome failure = co_await writer_->begin(*file, &stream);
      if (!failure && !is_over()) failure = co_await writer_->append(&stream, part);
      if (!failure && !is_over()) failure = co_await writer_->finish(&stream);
      if (failure) co_return *failure;
    }
    if (answer->source == content::Source::local) {
      progress_->add_present(record.size);
    } else {
      progress_->add_fetched(steady_now(), record.size);
    }
    co_return digest;
  }

  asio::awaitable<bool> keep_small_blob(Digest digest, mirror::SharedText bytes) {
    if (is_over()) co_return false;
    const mirror::BlobOwner owner =
        deps_.hub.owner_of(request_.model.info_route(), request_.caller);
    const bool is_kept = co_await builder_.keep_small_blob(owner, digest, std::move(bytes));
    if (!is_kept) co_return false;
    co_return co_await blobs_.wait_stored(digest);
  }

  asio::awaitable<void> keep_metadata(Digest digest, mirror::SharedText bytes) {
    const bool is_kept = co_await keep_small_blob(digest, bytes);
    if (!is_kept && !is_over() && request_.options.needs_cache())
      progress_->fail("the list of files", deps_.job.why_not_kept(bytes->size()));
  }

  asio::awaitable<void> finish() {
    if (window_ && !blobs_.is_canceled()) window_->end();
    if (import_ && !is_over() && !has_import_candidate_)
      progress_->warn("--from has none of the large files of " + request_.model.repository);
    if (!is_over() && writer_) {
      const auto failure = co_await writer_->publish(std::move(listed_.files));
      if (failure) progress_->fail({}, failure->message);
    }
    std::ranges::sort(snapshot_.files, {}, &SnapshotEntry::path);
    if (!is_over()) co_await snapshots_.add_stored_files(snapshot_.scope, &listed_.listing);
    const mirror::SharedText listing =
        is_over() ? nullptr : snapshots_.describe(snapshot_, listed_.listing);
    if (listing) co_await keep_metadata(snapshot_.parts.back().digest, listing);
    if (blobs_.is_canceled()) co_return;
    writer_.reset();
    if (request_.options.needs_cache()) blobs_.fail_if_lost("model");
    // GCC 12 corrupts an aggregate that is a temporary of a co_await expression.
    const SnapshotPtr sealed = builder_.seal(std::exchange(snapshot_, {}));
    co_await end_with(sealed);
  }

  asio::awaitable<void> end_with(SnapshotPtr snapshot) {
    listed_ = {};
    if (!is_over() && !request_.options.is_offline) co_await snapshots_.announce(snapshot);
    const cache::PinTable::Filter replaced = [own = snapshot->pin](const cache::ImagePin& pin) {
      return is_outdated_by(pin, own);
    };
    builder_.add(std::move(snapshot), replaced);
    if (is_over() || next_model_ == request_.with.size()) co_return co_await builder_.finish();
    request_.model = request_.with[next_model_++];
    next_file_ = 0;
    spawn(&ModelWarm::begin);
  }

  ModelJobDeps deps_;
  ModelRequest request_;
  std::shared_ptr<JobProgress> progress_;
  BlobPrefetcher blobs_;
  SnapshotBuilder builder_;
  ModelSnapshots snapshots_;
  std::unique_ptr<SnapshotWriter> writer_;  ///< with a target directory
  std::unique_ptr<ModelImport> import_;     ///< with --from
  std::size_t next_model_ = 0;              ///< of ModelRequest::with
  bool has_import_candidate_ = false;
  ListedModel listed_;
  Snapshot snapshot_;
  /// What the cache can take, if the files only pass through it.
  std::uint64_t room_bytes_ = UINT64_MAX;
  std::unique_ptr<FileWindowDriver> window_;  ///< if they exceed that
  std::size_t next_file_ = 0;
  std::size_t worker_count_ = 0;
};

}  // namespace

std::shared_ptr<CacheJob> make_model_warm(const ModelJobDeps& deps, ModelRequest request,
                                          std::shared_ptr<JobProgress> progress) {
  return std::make_shared<ModelWarm>(deps, std::move(request), std::move(progress));
}

}  // namespace waggle::node
