// Fetches several files of a model at a time, keeps the pins, and copies each file to the target
// directory as soon as it is in the cache.
#include "control/jobs/model_job_driver.hpp"

#include "base/io/async_driver.hpp"
#include "control/jobs/model_pins.hpp"
#include "control/jobs/pins_driver.hpp"
#include "control/jobs/snapshot_writer_driver.hpp"
#include "http/error.hpp"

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

class ModelWarm final : public CacheJob, public std::enable_shared_from_this<ModelWarm> {
 public:
  ModelWarm(const ModelJobDeps& deps, ModelRequest request, std::shared_ptr<JobProgress> progress)
      : deps_(deps),
        request_(std::move(request)),
        progress_(std::move(progress)),
        blobs_(deps.job, *progress_, BlobPrefetcher::Sizes::known) {}

  void start() override { spawn(&ModelWarm::begin); }

  void cancel() override {
    blobs_.cancel();
    writer_.reset();
  }

 private:
  using Step = asio::awaitable<void> (ModelWarm::*)();

  static asio::awaitable<void> run(std::shared_ptr<ModelWarm> job, Step step) {
    if (!job->blobs_.is_canceled()) co_await ((*job).*step)();
  }

  void spawn(Step step) { waggle::spawn(deps_.job.executor, run(shared_from_this(), step)); }

  [[nodiscard]] bool is_over() const { return blobs_.is_canceled() || progress_->has_failed(); }

  asio::awaitable<void> begin() {
    auto listed = co_await list_model(&deps_, &request_);
    if (!listed) progress_->fail({}, listed.error().message);
    if (is_over()) co_return progress_->end(steady_now());
    snapshot_ = std::move(*listed);
    // Largest first: the link is busy from the start, and all nodes want the same files at once.
    std::ranges::sort(snapshot_.files, [](const auto& a, const auto& b) {
      return std::tie(b.size, a.path) < std::tie(a.size, b.path);
    });
    progress_->set_commit(snapshot_.commit);
    for (const mirror::ModelFile& file : snapshot_.files) progress_->add_size(file.size);
    pin_ = model_pin(request_.model, snapshot_.commit, request_.filter);
    was_pinned_ = deps_.job.pins.table().contains(pin_);
    if (request_.to) {
      writer_ = std::make_unique<SnapshotWriter>();
      const auto failure = co_await writer_->open(*request_.to);
      if (failure) progress_->fail({}, failure->message);
    }
    const auto documents = std::exchange(snapshot_.documents, {});
    for (const auto& document : documents) {
      const std::string problem = co_await keep_small_blob(document.first, document.second);
      if (!problem.empty()) progress_->fail("the list of files", problem);
    }
    progress_->begin_fetching();
    worker_count_ = model_files_at_once;
    for (std::size_t i = 0; i < model_files_at_once; ++i) spawn(&ModelWarm::work);
  }

  asio::awaitable<void> work() {
    while (!is_over() && next_file_ < snapshot_.files.size()) {
      mirror::ModelFile* const file = &snapshot_.files[next_file_++];
      const std::string problem = co_await warm_file(file);
      if (!problem.empty()) progress_->fail(mirror::quote_name(file->path), problem);
    }
    if (--worker_count_ == 0) co_await finish();
  }

  /// Corrects `file` to what the mirror serves under its path. @return the problem, or empty
  asio::awaitable<std::string> warm_file(mirror::ModelFile* file) {
    const mirror::HubRoute route = request_.model.file_route(snapshot_.commit, file->path);
    const auto described = co_await deps_.hub.describe(route, request_.caller, warm_stall_time_max);
    std::string problem = hub_problem(described, route, deps_, request_.caller);
    if (is_over() || !problem.empty()) co_return problem;
    const mirror::HubRecord record = described->record;
    file->hash = record.entity_tag();
    if (file->hash.empty() || (!record.digest && record.size > mirror::hub_git_file_bytes_max))
      co_return "the file cannot be cached: the Hub gives no hash, or it is a git file over 32 MiB";
    if (record.size != file->size) co_return "the Hub reports two different sizes for the file";
    for (int attempt = 1;; ++attempt) {
      mirror::ModelResult<Digest> digest = sha256_of({});
      if (file->size > 0 && record.digest) digest = co_await fetch_lfs_file(route, record);
      if (file->size > 0 && !record.digest) digest = co_await fetch_git_file(route, record);
      if (!digest) co_return digest.error().message;
      if (is_over() || !writer_) co_return "";
      const cache::BlobHandle blob = file->size > 0 ? deps_.open(*digest) : nullptr;
      if (file->size > 0 && !blob) co_return std::string(warm_not_kept_problem);
      const auto failure = co_await writer_->add(*file, blob);
      if (!failure) co_return "";
      if (is_over() || !failure->is_corrupt || !blob || attempt == model_attempts_max)
        co_return failure->message;
      deps_.report_corrupt(*digest, *blob);
      progress_->take_back(file->size);
    }
  }

  asio::awaitable<mirror::ModelResult<Digest>> fetch_lfs_file(mirror::HubRoute route,
                                                              mirror::HubRecord record) {
    const content::BlobRef blob = deps_.hub.lfs_file(route, request_.caller, record);
    hold(blob.digest);
    for (int failures = 0, pauses = 0;;) {
      const auto read = co_await blobs_.read(blob, std::nullopt);
      if (read) break;
      if (is_over()) co_return mirror::ModelError{read.error().message()};
      const Duration pause = deps_.hub.endpoint().pause_left(request_.caller.scope());
      if (pause > Duration::zero() ? ++pauses > model_pauses_max : ++failures == model_attempts_max)
        co_return mirror::ModelError{deps_.hub.endpoint().url() + ": " + read.error().message()};
      co_await sleep_for(std::max<Duration>(pause, std::chrono::seconds(failures)));
    }
    const bool is_stored = co_await blobs_.wait_stored(blob.digest);
    if (!is_stored) co_return mirror::ModelError{std::string(warm_not_kept_problem)};
    co_return blob.digest;
  }

  asio::awaitable<mirror::ModelResult<Digest>> fetch_git_file(mirror::HubRoute route,
                                                              mirror::HubRecord record) {
    const auto answer =
        co_await deps_.hub.git_file(route, request_.caller, record, warm_stall_time_max);
    std::string problem = hub_problem(answer, route, deps_, request_.caller);
    if (!problem.empty()) co_return mirror::ModelError{problem};
    const Digest digest = answer->record.digest.value();
    problem = co_await keep_small_blob(digest, answer->body);
    if (!problem.empty()) co_return mirror::ModelError{problem};
    if (answer->source == content::Source::local) {
      progress_->add_present(record.size);
    } else {
      progress_->add_fetched(steady_now(), record.size);
    }
    co_return digest;
  }

  /// The Hub client answers before it has stored the bytes, and does not tell if that fails.
  /// @return the problem, or empty
  asio::awaitable<std::string> keep_small_blob(Digest digest, mirror::SharedText bytes) {
    hold(digest);
    for (int attempt = 0; !is_over(); ++attempt) {
      const bool is_stored = co_await blobs_.wait_stored(digest);
      if (is_stored || is_over()) break;
      if (attempt == model_attempts_max) co_return std::string(warm_not_kept_problem);
      const mirror::BlobOwner owner{content::Protocol::huggingface};
      co_await mirror::store_small_blob(&deps_.job.store, owner, bytes);
    }
    co_return "";
  }

  /// Pins before the download, so that the model's later files do not evict its earlier ones.
  void hold(const Digest& digest) {
    if (is_over() || !request_.pin) return;
    deps_.job.pins.change([&](cache::PinTable& table) { table.add(pin_, digest); });
  }

  asio::awaitable<void> finish() {
    if (!is_over() && writer_) {
      const auto failure = co_await writer_->publish(std::move(snapshot_.files));
      if (failure) progress_->fail({}, failure->message);
    }
    if (blobs_.is_canceled()) co_return;
    writer_.reset();
    snapshot_ = {};
    // A directory that is complete needs the cache no more.
    if (request_.pin || !request_.to) blobs_.fail_if_evicted("model");
    if (!request_.pin) co_return progress_->end(steady_now());
    settle_pins();
    end_when_pins_are_saved(deps_.job.pins, progress_);
  }

  void settle_pins() {
    const bool has_failed = progress_->has_failed();
    deps_.job.pins.change([&](cache::PinTable& table) {
      // The pin is built anew, because the Hub's documents about one commit change.
      table.remove([&](const cache::ImagePin& pin) {
        return has_failed ? pin == pin_ && !was_pinned_ : pin == pin_ || is_outdated_by(pin, pin_);
      });
      if (has_failed) return;
      for (const Digest& digest : blobs_.stored()) table.add(pin_, digest);
    });
  }

  ModelJobDeps deps_;
  ModelRequest request_;
  std::shared_ptr<JobProgress> progress_;
  BlobPrefetcher blobs_;
  std::unique_ptr<SnapshotWriter> writer_;  ///< with a target directory
  ModelSnapshot snapshot_;
  cache::ImagePin pin_;
  bool was_pinned_ = false;  ///< pin_ existed before this job
  std::size_t next_file_ = 0;
  std::size_t worker_count_ = 0;
};

}  // namespace

std::shared_ptr<CacheJob> make_model_warm(const ModelJobDeps& deps, ModelRequest request,
                                          std::shared_ptr<JobProgress> progress) {
  return std::make_shared<ModelWarm>(deps, std::move(request), std::move(progress));
}

}  // namespace waggle::node
