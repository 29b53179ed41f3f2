// Connects the jobs for images, models, objects and single blobs to the node's parts.
#include "control/jobs/content_jobs_driver.hpp"

#include "base/io/async_driver.hpp"
#include "control/jobs/bench_fetch_driver.hpp"
#include "control/jobs/cache_jobs_driver.hpp"
#include "control/jobs/command_subject.hpp"
#include "control/jobs/model_job_driver.hpp"
#include "control/jobs/object_job_driver.hpp"
#include "control/jobs/pause_control_driver.hpp"
#include "control/jobs/warm_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core_loop_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/objects/object_server_driver.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace waggle::node {
namespace {

constexpr const char* too_many_jobs =
    "too many images, models and objects are being fetched; try again when some are done";

BlobStorage storage_of(const Inventory& inventory, const Digest& digest) {
  if (inventory.size_here(digest)) return BlobStorage::complete;
  for (const auto& [key, copy] : inventory.catalog().copies_of(digest)) {
    if (copy.users > 0 && copy.held.all()) return BlobStorage::committing;
  }
  return BlobStorage::absent;
}

/// A blob that is not here is no failure, because the command is for many nodes or many blobs.
void remove_for_job(const Inventory& inventory, CacheJobs& cache, const Digest& digest,
                    JobProgress& progress) {
  const ops::CacheChange change = cache.remove_blob(digest);
  progress.add_size(change.freed_bytes);
  progress.add_present(change.freed_bytes);
  if (change.problem.empty()) return;
  if (inventory.size_here(digest)) {
    progress.fail(digest.to_string(), change.problem);
  } else if (inventory.catalog().is_being_downloaded(digest)) {
    progress.fail(digest.to_string(), "the blob is being downloaded; try again afterwards");
  }
}

void when_removable(const boost::asio::any_io_executor& executor, CacheJobs& cache,
                    std::function<void()> remove) {
  spawn(executor, cache.wait_until_removable(), std::move(remove));
}

ModelJobDeps model_job_deps(const JobDeps& job, CoreLoop& core, ContentPath& content,
                            CacheJobs& cache) {
  LocalBlobs& local = content.local_blobs();
  ModelJobDeps deps{job, content.hub().client(), {}, {}, {}, {}, {}};
  deps.open = [&local](const Digest& digest) { return local.open(digest); };
  deps.report_corrupt = [&local](const Digest& digest, const cache::BlobFile& file) {
    local.report_corrupt(digest, file);
  };
  deps.cached_blobs = [&core] {
    std::multimap<std::uint64_t, Digest> blobs;
    for (const auto& [key, copy] : core.inventory().catalog().copies()) {
      if (!key.origin) blobs.emplace(copy.size, key.digest);
    }
    return blobs;
  };
  deps.is_downloading = [&core](const Digest& digest) {
    return core.inventory().catalog().is_being_downloaded(digest);
  };
  deps.remove = [&core, &cache](const Digest& digest, JobProgress& progress) {
    remove_for_job(core.inventory(), cache, digest, progress);
  };
  return deps;
}

}  // namespace

ContentJobs::ContentJobs(const boost::asio::any_io_executor& executor, CoreLoop& core,
                         ContentPath& content, CacheJobs& cache,
                         std::vector<std::string> warm_directories)
    : core_(core),
      content_(content),
      cache_(cache),
      warm_directories_(std::move(warm_directories)),
      deps_{executor, content.store(), cache.pins_driver(),
            [&core](const Digest& digest) { return storage_of(core.inventory(), digest); }},
      pause_(std::make_unique<PauseControl>(executor, core, content.activity())) {}

ContentJobs::~ContentJobs() {
  for (const Entry& entry : jobs_) {
    if (entry.job) entry.job->cancel();
  }
}

JobStart ContentJobs::start(const ops::NodeCommand& command, std::string_view authorization,
                            const std::optional<CommandOrigin>& origin) {
  if (command.verb == "bench" && origin) return start_bench(command, origin->id);
  std::string refusal = command_problem(command);
  if (!refusal.empty()) return {nullptr, refusal};
  if (command.verb == "pause" || command.verb == "resume")
    return switch_pause(command, origin ? origin->shown : "the local operator");
  if (command.verb == "warm" && core_.is_paused()) return {nullptr, std::string(paused_refusal)};
  Entry entry{std::make_shared<JobProgress>(steady_now(), command.shown_what()), nullptr,
              command.verb != "rm"};
  const CommandSubject subject = subject_of(command);
  if (const auto* digest = std::get_if<Digest>(&subject)) {
    if (command.verb == "unpin") {
      cache_.drop_pins(*digest);
      entry.progress->end(steady_now());
    } else {
      when_removable(deps_.executor, cache_, [this, blob = *digest, progress = entry.progress] {
        remove_for_job(core_.inventory(), cache_, blob, *progress);
        progress->end(steady_now());
      });
    }
    return {entry.progress};
  }
  if (!make_room()) return {nullptr, too_many_jobs};
  if (const auto* image = std::get_if<mirror::ImageName>(&subject)) {
    ImageJobMode mode = command.pin ? ImageJobMode::fetch_and_pin : ImageJobMode::fetch;
    if (command.verb == "unpin") mode = ImageJobMode::unpin;
    entry.job = make_image_job(deps_, content_.registries(), *image, mode, entry.progress);
  } else {
    refusal = std::holds_alternative<mirror::ObjectReference>(subject)
                  ? make_object_job(command, entry)
                  : make_model_job(command, authorization, entry);
    if (!refusal.empty()) return {nullptr, refusal};
  }
  jobs_.push_back(entry);
  if (command.verb == "rm") {
    when_removable(deps_.executor, cache_, [job = entry.job] { job->start(); });
  } else if (entry.job) {
    entry.job->start();
  }
  return {entry.progress};
}

JobStart ContentJobs::switch_pause(const ops::NodeCommand& command, const std::string& origin) {
  if (command.verb == "pause") {
    pause_->pause(pause_duration(command), command.duration, origin);
  } else {
    pause_->resume(origin);
  }
  const auto progress = std::make_shared<JobProgress>(steady_now(), "");
  progress->end(steady_now());
  return {progress};
}

JobStart ContentJobs::start_bench(const ops::NodeCommand& command, const NodeId& sender) {
  const auto digest = Digest::parse(command.what);
  if (!digest || command.size == 0 || command.size > limits::blob_bytes_max)
    return {nullptr, "bench needs the digest and the size of a blob"};
  if (core_.is_paused()) return {nullptr, std::string(paused_refusal)};
  if (!make_room()) return {nullptr, too_many_jobs};
  const auto progress = std::make_shared<JobProgress>(steady_now(), command.what);
  jobs_.push_back({progress, make_bench_fetch(deps_, *digest, command.size, sender, progress)});
  jobs_.back().job->start();
  return {progress};
}

std::vector<ops::WarmInfo> ContentJobs::warm_infos() const {
  std::vector<ops::WarmInfo> infos;
  for (const Entry& entry : jobs_) {
    if (!entry.is_listed) continue;
    const JobProgress& job = *entry.progress;
    infos.push_back({job.what(), job.at(steady_now()), job.not_cached()});
  }
  return infos;
}

bool ContentJobs::make_room() {
  if (jobs_.size() < jobs_max) return true;
  const auto ended =
      std::ranges::find_if(jobs_, [](const Entry& entry) { return entry.progress->has_ended(); });
  if (ended == jobs_.end()) return false;
  jobs_.erase(ended);
  return true;
}

std::string ContentJobs::make_model_job(const ops::NodeCommand& command,
                                        std::string_view authorization, Entry& entry) {
  ModelRequest request{std::get<mirror::ModelReference>(subject_of(command)),
                       {command.include, command.exclude},
                       authorization.empty() ? content_.hub().node_caller()
                                             : mirror::HubCaller{std::string(authorization), true},
                       command.pin};
  std::string refusal;
  if (!command.to.empty()) request.to = find_warm_directory(command.to, warm_directories_, refusal);
  if (!refusal.empty()) return refusal;
  const ModelJobDeps deps = model_job_deps(deps_, core_, content_, cache_);
  if (command.verb == "warm") {
    entry.job = make_model_warm(deps, std::move(request), entry.progress);
  } else if (command.verb == "rm") {
    entry.job = make_model_removal(deps, std::move(request), entry.progress);
  } else {
    unpin_model(deps_, request.model, entry.progress);
  }
  return {};
}

std::string ContentJobs::make_object_job(const ops::NodeCommand& command, Entry& entry) {
  ObjectWarmRequest request{std::get<mirror::ObjectReference>(subject_of(command)),
                            {command.include, command.exclude},
                            command.pin};
  std::string refusal;
  if (!command.to.empty()) request.to = find_warm_directory(command.to, warm_directories_, refusal);
  if (!refusal.empty()) return refusal;
  if (command.verb == "warm") {
    entry.job =
        make_object_warm(deps_, content_.objects().reads(), std::move(request), entry.progress);
  } else {
    unpin_objects(deps_, request.objects, entry.progress);
  }
  return {};
}

}  // namespace waggle::node
