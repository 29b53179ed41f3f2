// `waggle unpin` and `waggle rm` for a model. No file is downloaded to learn what to delete.
#include "control/jobs/model_job_driver.hpp"

#include "base/io/async_driver.hpp"
#include "control/jobs/model_pins.hpp"
#include "control/jobs/pins_driver.hpp"

#include <chrono>
#include <set>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

cache::PinTable::Filter pins_of_model(const mirror::ModelReference& model) {
  return [model](const cache::ImagePin& pin) { return is_pin_of(pin, model); };
}

class ModelRemoval final : public CacheJob, public std::enable_shared_from_this<ModelRemoval> {
 public:
  ModelRemoval(ModelJobDeps deps, ModelRequest request, std::shared_ptr<JobProgress> progress)
      : deps_(std::move(deps)), request_(std::move(request)), progress_(std::move(progress)) {}

  void start() override { spawn(deps_.job.executor, run(shared_from_this())); }
  void cancel() override { is_canceled_ = true; }

 private:
  static asio::awaitable<void> run(std::shared_ptr<ModelRemoval> job) {
    if (!job->is_canceled_) co_await job->remove();
  }

  asio::awaitable<void> remove() {
    const std::string problem = co_await find_blobs();
    if (is_canceled_) co_return;
    auto released = remove_pins(deps_.job.pins, pins_of_model(request_.model));
    // A pin knows its blobs without the Hub.
    if (released) blobs_.merge(*released);
    if (!released && !problem.empty()) progress_->fail({}, problem);
    for (const Digest& blob : blobs_) {
      if (!deps_.job.pins.table().is_pinned(blob)) deps_.remove(blob, *progress_);
    }
    end_when_pins_are_saved(deps_.job.pins, progress_);
  }

  /// @return why blobs_ may be incomplete, or empty
  asio::awaitable<std::string> find_blobs() {
    const auto listed = co_await list_model(&deps_, &request_);
    if (is_canceled_) co_return "";
    if (!listed) co_return listed.error().message;
    progress_->set_commit(listed->commit);
    std::set<std::string> git_hashes;
    std::set<std::uint64_t> git_sizes;
    for (const mirror::ModelFile& file : listed->files) {
      if (file.hash.empty())
        co_return "the Hub names this model's files only for a token with access";
      if (const auto digest = file.digest()) {
        blobs_.insert(*digest);
      } else if (file.size <= mirror::hub_git_file_bytes_max) {
        git_hashes.insert(file.hash);
        git_sizes.insert(file.size);
      }
    }
    const mirror::BlobOwner owner{content::Protocol::huggingface};
    for (const auto& document : listed->documents) {
      // The listing may have stored it just now, and a download under way cannot be deleted.
      co_await mirror::store_small_blob(&deps_.job.store, owner, document.second);
      const TimePoint deadline = steady_now() + warm_stall_time_max;
      while (!is_canceled_ && deps_.is_downloading(document.first) && steady_now() < deadline)
        co_await sleep_for(std::chrono::milliseconds(10));
      if (is_canceled_) co_return "";
      blobs_.insert(document.first);
    }
    // The cache knows git files by their sha256, which the listing lacks.
    const auto cached_blobs = deps_.cached_blobs();
    for (const auto& cached : cached_blobs) {
      if (is_canceled_ || !git_sizes.contains(cached.first)) continue;
      const content::NamedBlob name{cached.second, cached.first, ""};
      const auto blob = co_await mirror::read_small_blob(&deps_.job.store, owner, name, false);
      if (blob && git_hashes.contains(mirror::git_sha1_of(*blob->bytes)))
        blobs_.insert(name.digest);
    }
    co_return "";
  }

  ModelJobDeps deps_;
  ModelRequest request_;
  std::shared_ptr<JobProgress> progress_;
  std::set<Digest> blobs_;
  bool is_canceled_ = false;
};

}  // namespace

std::shared_ptr<CacheJob> make_model_removal(const ModelJobDeps& deps, ModelRequest request,
                                             std::shared_ptr<JobProgress> progress) {
  return std::make_shared<ModelRemoval>(deps, std::move(request), std::move(progress));
}

void unpin_model(const JobDeps& deps, const mirror::ModelReference& model,
                 std::shared_ptr<JobProgress> progress) {
  unpin_matching(deps, pins_of_model(model), std::move(progress));
}

}  // namespace waggle::node
