// Connects the jobs for images, models, objects and single blobs to the node's parts.
#include "node/jobs/content_jobs_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/text.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core_loop_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/jobs/cache_jobs_driver.hpp"
#include "node/jobs/model_job_driver.hpp"
#include "node/jobs/object_job_driver.hpp"
#include "node/jobs/warm_driver.hpp"
#include "node/objects/object_server_driver.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace waggle::node {
namespace {

/// What a command is about, or why its text names nothing.
using CommandSubject = std::variant<std::string, Digest, mirror::ImageName, mirror::ModelReference,
                                    mirror::ObjectReference>;

CommandSubject object_subject_of(const ops::NodeCommand& command) {
  if (command.verb == "rm")
    return std::string("rm takes no objects: use unpin, or delete them with an S3 client");
  const auto objects = mirror::ObjectReference::parse(command.what);
  if (!objects) return objects.error().message;
  // A pin's name is one line of a file.
  if (std::ranges::any_of(command.what, [](unsigned char letter) { return letter < ' '; }))
    return std::string("the prefix has a control character; give the part before it");
  if (objects->is_url() && (!command.include.empty() || !command.exclude.empty()))
    return std::string("--include and --exclude do not apply to a URL");
  if (objects->is_url() && !command.to.empty() && objects->file_name().empty())
    return std::string("--to needs a URL that ends in a file's name");
  return *objects;
}

CommandSubject subject_of(const ops::NodeCommand& command) {
  if (const auto digest = Digest::parse(command.what); digest && command.verb != "warm")
    return *digest;
  if (mirror::ObjectReference::is_meant(command.what)) return object_subject_of(command);
  std::string problem;
  const auto image = mirror::ImageName::parse(command.what, &problem);
  if (mirror::iequals(command.what.substr(0, 3), "hf:")) {
    const auto model = mirror::ModelReference::parse(command.what);
    if (model && (!image || model->path.empty())) return *model;
    if (!image) return model.error().message;  // else a registry named hf, with a port
  }
  if (command.verb == "rm") return std::string("rm takes a digest or hf:REPO[@REV]");
  if (!image) return "not an image name: " + problem;
  return *image;
}

BlobStorage storage_of(const Distributor& distributor, const Digest& digest) {
  if (distributor.size_here(digest)) return BlobStorage::complete;
  const auto& copies = distributor.catalog().copies();
  for (auto copy = copies.lower_bound({digest, std::nullopt});
       copy != copies.end() && copy->first.digest == digest; ++copy) {
    if (copy->second.users > 0 && copy->second.held.all()) return BlobStorage::committing;
  }
  return BlobStorage::absent;
}

/// True while a partial copy is in use, which may be a moment longer than its commit takes.
bool is_being_downloaded(const Distributor& distributor, const Digest& digest) {
  const auto& copies = distributor.catalog().copies();
  for (auto copy = copies.lower_bound({digest, std::nullopt});
       copy != copies.end() && copy->first.digest == digest; ++copy) {
    if (copy->first.origin && copy->second.users > 0) return true;
  }
  return false;
}

/// A blob that is not here is no failure, because the command is for many nodes or many blobs.
void remove_for_job(const Distributor& distributor, CacheJobs& cache, const Digest& digest,
                    JobProgress& progress) {
  const ops::CacheChange change = cache.remove_blob(digest);
  progress.add_size(change.freed_bytes);
  progress.add_present(change.freed_bytes);
  if (change.problem.empty()) return;
  if (distributor.size_here(digest)) {
    progress.fail(digest.to_string(), change.problem);
  } else if (is_being_downloaded(distributor, digest)) {
    progress.fail(digest.to_string(), "it is being downloaded; try again afterwards");
  }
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
    for (const auto& [key, copy] : core.distributor().catalog().copies()) {
      if (!key.origin) blobs.emplace(copy.size, key.digest);
    }
    return blobs;
  };
  deps.is_downloading = [&core](const Digest& digest) {
    return is_being_downloaded(core.distributor(), digest);
  };
  deps.remove = [&core, &cache](const Digest& digest, JobProgress& progress) {
    remove_for_job(core.distributor(), cache, digest, progress);
  };
  return deps;
}

}  // namespace

std::string command_problem(const ops::NodeCommand& command) {
  if (command.verb != "warm" && command.verb != "unpin" && command.verb != "rm")
    return "this version of waggled does not know the command '" + command.verb + "'";
  const CommandSubject subject = subject_of(command);
  if (const auto* problem = std::get_if<std::string>(&subject)) return *problem;
  const bool is_about_files =
      !command.to.empty() || !command.include.empty() || !command.exclude.empty();
  if (command.verb != "warm" && (is_about_files || command.pin))
    return "--pin, --to, --include and --exclude are options of warm";
  if (is_about_files && std::holds_alternative<mirror::ImageName>(subject))
    return "--to, --include and --exclude need a model, written hf:REPO[@REV], or objects";
  if (!command.to.empty() && !command.to.starts_with('/')) return "--to needs an absolute path";
  return {};
}

ContentJobs::ContentJobs(const boost::asio::any_io_executor& executor, CoreLoop& core,
                         ContentPath& content, CacheJobs& cache,
                         std::vector<std::string> warm_directories)
    : core_(core),
      content_(content),
      cache_(cache),
      warm_directories_(std::move(warm_directories)),
      deps_{executor, content.store(), cache.pins_driver(),
            [&core](const Digest& digest) { return storage_of(core.distributor(), digest); }} {}

ContentJobs::~ContentJobs() {
  for (const Entry& entry : jobs_) {
    if (entry.job) entry.job->cancel();
  }
}

JobStart ContentJobs::start(const ops::NodeCommand& command, std::string_view authorization) {
  std::string refusal = command_problem(command);
  if (!refusal.empty()) return {nullptr, refusal};
  Entry entry{std::make_shared<JobProgress>(steady_now(), command.shown_what()), nullptr,
              command.verb != "rm"};
  const CommandSubject subject = subject_of(command);
  if (const auto* digest = std::get_if<Digest>(&subject)) {
    if (command.verb == "unpin") {
      cache_.drop_pins(*digest);
    } else {
      remove_for_job(core_.distributor(), cache_, *digest, *entry.progress);
    }
    entry.progress->end(steady_now());
    return {entry.progress};
  }
  if (!make_room()) return {nullptr, "too many images, models and objects are being fetched"};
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
  if (entry.job) entry.job->start();
  return {entry.progress};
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
