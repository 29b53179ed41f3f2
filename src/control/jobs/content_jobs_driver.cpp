// Connects the jobs for images, models, objects and single blobs to the node's parts.
#include "control/jobs/content_jobs_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "config/config.hpp"
#include "control/jobs/bench_fetch_driver.hpp"
#include "control/jobs/cache_jobs_driver.hpp"
#include "control/jobs/command_subject.hpp"
#include "control/jobs/models/model_job_driver.hpp"
#include "control/jobs/objects/object_job_driver.hpp"
#include "control/jobs/pause_control_driver.hpp"
#include "control/jobs/removal_driver.hpp"
#include "control/jobs/warm_driver.hpp"
#include "control/publications/draft.hpp"
#include "control/publications/local_versions.hpp"
#include "control/publications/publication_job_driver.hpp"
#include "control/users/user_rules.hpp"
#include "http/auth/docker_config.hpp"
#include "node/access/provenance_store_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core_loop_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/names/cluster_lookups_driver.hpp"
#include "node/objects/object_server_driver.hpp"
#include "node/store/cached_segments_driver.hpp"
#include "objects/s3/grant.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace waggle::node {
namespace {

constexpr const char* too_many_jobs =
    "too many images, models and objects are being fetched; try again when some are done";

BlobStorage storage_of(const Inventory& inventory, const Digest& digest) {
  if (inventory.size_here(digest)) return BlobStorage::complete;
  return inventory.is_committing(digest) ? BlobStorage::committing : BlobStorage::absent;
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

std::string why_not_kept(CoreLoop& core, const Config& config, std::uint64_t size) {
  const Inventory& inventory = core.inventory();
  const cache::Catalog& catalog = inventory.catalog();
  const std::string start = "downloaded but not cached: ";
  if (core.is_paused()) return start + "this node was paused; run `waggle resume`";
  if (!inventory.disk().is_writable())
    return start + "this node's disk is " + std::string(to_text(inventory.disk().state));
  const std::uint64_t needed =
      size + catalog.overhead_of(size) + catalog.reserved() + inventory.uncommitted_bytes();
  if (needed > inventory.quota_room_bytes()) return start + full_cache_problem(catalog, size);
  if (needed > inventory.disk_room_bytes())
    return start + "the disk would have less than cache.min_free left; free some space";
  if (!config.mirror.share_unproven)
    return start + "objects are cached only if mirror.share_unproven is true";
  return start + "the cache could not store it; `waggle doctor` and waggled's log name the cause";
}

/// S3 keys travel as Basic credentials, with a session token after a line feed in the password.
mirror::s3::Credentials s3_keys_of(const std::string& authorization) {
  const auto login = mirror::parse_authorization(authorization);
  if (!login) return {};
  std::string_view password = login->password;
  const std::string secret(mirror::take_until(password, '\n'));
  mirror::s3::Credentials keys{login->username, secret, std::string(password)};
  // These two go into headers.
  const std::string sent = keys.access_key + keys.session_token;
  return printable_text(sent) == sent ? keys : mirror::s3::Credentials();
}

boost::asio::awaitable<void> unmount_for_job(Mounts* mounts, WarmDirectory place,
                                             std::shared_ptr<JobProgress> progress) {
  const std::string problem = co_await mounts->unmount(std::move(place));
  if (!problem.empty()) progress->fail({}, problem);
  progress->end(steady_now());
}

boost::asio::awaitable<void> cancel_for_nobody(ContentJobs* jobs, JobId id) {
  static_cast<void>(co_await jobs->cancel(id, "canceled, because its caller is gone"));
}

}  // namespace

ContentJobs::ContentJobs(const boost::asio::any_io_executor& executor, CoreLoop& core,
                         ContentPath& content, CacheJobs& cache, const Config& config)
    : core_(core),
      content_(content),
      cache_(cache),
      config_(config),
      deps_{executor,
            core,
            content.store(),
            content.lookups(),
            cache.pins_driver(),
            cache.snapshots(),
            cache.mounts(),
            table_,
            [&core](const Digest& digest) { return storage_of(core.inventory(), digest); },
            [&core, &config](std::uint64_t size) { return why_not_kept(core, config, size); },
            [&content](const content::Place& place, const Digest& digest) {
              return content.provenance().of(digest).has(place);
            }},
      pause_(std::make_unique<PauseControl>(content.state_writer(), core, content.activity(),
                                            config.node.data_dir + "/pause")) {}

ContentJobs::~ContentJobs() {
  for (const auto& [id, worker] : workers_) {
    if (const auto job = worker.lock()) job->cancel();
  }
}

void ContentJobs::restore_pause() { pause_->restore(); }

JobStart ContentJobs::start(const ops::NodeCommand& command, std::string_view authorization,
                            const std::optional<CommandOrigin>& origin) {
  if (command.verb == "bench" && origin) return start_bench(command, origin->id);
  std::string refusal = command_problem(command);
  if (refusal.empty()) refusal = owner_problem(command);
  if (!refusal.empty()) return {nullptr, refusal};
  if (command.verb == "pause" || command.verb == "resume")
    return switch_pause(command, origin ? origin->shown : "the local operator");
  if (command.verb == "umount" && core_.inventory().disk().state != DiskState::hung)
    return start_unmount(command);
  refusal = cache_.disk_refusal();
  if (!refusal.empty()) return {nullptr, refusal, true};
  if (command.verb == "mount" && origin)
    return {nullptr, "only this node's own operator can mount"};
  if (command.verb == "warm" && core_.is_paused()) return {nullptr, std::string(paused_refusal)};
  const CommandSubject subject = subject_of(command);
  if (const auto* digest = std::get_if<Digest>(&subject)) return start_on_blob(command, *digest);
  const std::string caller = sha256_of(as_bytes(authorization)).hex();
  auto id = table_.join(steady_now(), command, caller);
  if (!id) {
    id = table_.add(steady_now(), command, caller);
    if (!id) return {nullptr, too_many_jobs, true};
    refusal = run(*id, {std::string(authorization), origin.has_value()}, true);
  }
  if (refusal.empty()) return {table_.all().at(*id).progress, "", false, *id};
  table_.remove(*id);
  return {nullptr, refusal};
}

JobStart ContentJobs::publish(const ops::NodeCommand& command, Upload upload) {
  std::string refusal = user_problem(command, config_);
  if (!refusal.empty()) return {nullptr, refusal};
  const auto name = mirror::PublicationName::parse(command.what);
  refusal = cache_.disk_refusal();
  if (core_.is_paused()) refusal = paused_refusal;
  if (!config_.mirror.share_unproven) refusal = "publications need mirror.share_unproven: true";
  if (command.caller.uid == ops::LocalCaller::unknown) refusal = ops::LocalCaller::unknown_problem;
  if (!name || !name->version.empty())
    refusal = "publish needs a name without a version, written waggle://NAME";
  auto options = warm_options(command, {}, refusal);
  const auto id = options ? table_.add(steady_now(), command, "") : std::nullopt;
  if (!options || !id) {
    Draft(deps_.lookups, command.draft).end(std::nullopt);
    return {nullptr, refusal.empty() ? too_many_jobs : refusal};
  }
  options->job = *id;
  options->makes_version = true;
  const auto progress = table_.all().at(*id).progress;
  const auto job = make_publish(publication_deps(), {*name, command, std::move(*options)},
                                std::move(upload), progress);
  workers_[*id] = job;
  job->start();
  return {progress, "", false, *id};
}

PublicationDeps ContentJobs::publication_deps() const {
  return {deps_, content_.local_blobs(), content_.writers(), content_.payload().readers(),
          config_.node.data_dir};
}

bool ContentJobs::may_read(const ops::LocalCaller& caller, const std::string& name,
                           const std::string& version) const {
  const auto publication = Publication::find(deps_.lookups, {name, version});
  if (publication && !version.empty()) return publication->is_readable_by(caller);
  // Loose blobs, and a version that no node has whole, may be private.
  const auto newest = Publication::find(deps_.lookups, {name});
  return newest && Publication{.owner = newest->owner}.is_readable_by(caller);
}

std::string ContentJobs::owner_problem(const ops::NodeCommand& command) const {
  if (!command.caller.is_user || (command.verb != "rm" && command.verb != "unpin")) return {};
  const std::string name = std::get<mirror::PublicationName>(subject_of(command)).name;
  const auto newest = Publication::find(deps_.lookups, {name});
  if (newest && newest->owner != command.caller.uid) return newest->refusal();
  const LocalVersions versions(deps_.snapshots.all(), name);
  for (const auto& [publication, snapshot] : versions.all()) {
    if (publication.owner != command.caller.uid) return publication.refusal();
  }
  return {};
}

void ContentJobs::polled(JobId id) { table_.polled(steady_now(), id); }

boost::asio::awaitable<std::string> ContentJobs::cancel(JobId id, std::string cause) {
  const auto found = table_.all().find(id);
  if (found == table_.all().end() || !found->second.is_open())
    co_return "no job with this id is running; `waggle jobs` lists them";
  const std::shared_ptr<const JobProgress> progress = found->second.progress;
  const bool needs_caller = found->second.needs_caller();
  table_.discard(id);
  // A job that is building its volume cannot be stopped, but may yet run once more.
  while (!progress->has_ended()) {
    if (const auto job = workers_[id].lock(); job && job->stop(cause)) break;
    if (!needs_caller) co_return "this job downloads nothing any more, and ends by itself";
    co_await sleep_for(std::chrono::milliseconds(20));
  }
  if (needs_caller) co_await cache_.mounts().release_unconfirmed(progress->at(steady_now()).volume);
  co_return "";
}

void ContentJobs::cancel_unwanted(JobId id) { spawn(deps_.executor, cancel_for_nobody(this, id)); }

void ContentJobs::cancel_mounts_at(const std::string& directory) {
  for (const auto& [id, job] : table_.all()) {
    if (job.needs_caller() && job.is_open() && job.command.mount == directory) cancel_unwanted(id);
  }
}

void ContentJobs::upkeep() {
  for (const JobId id : table_.abandoned(steady_now())) cancel_unwanted(id);
  std::erase_if(workers_, [](const auto& entry) { return entry.second.expired(); });
}

JobStart ContentJobs::start_on_blob(const ops::NodeCommand& command, const Digest& digest) {
  const auto progress = std::make_shared<JobProgress>(steady_now(), command.what);
  if (command.verb == "unpin") {
    cache_.drop_pins(digest);
    progress->end(steady_now());
  } else {
    when_removable(deps_.executor, cache_, [this, digest, progress] {
      remove_for_job(core_.inventory(), cache_, digest, *progress);
      progress->end(steady_now());
    });
  }
  return {progress};
}

JobStart ContentJobs::start_unmount(const ops::NodeCommand& command) {
  std::string refusal;
  const auto place = find_warm_directory(command.what, config_.cluster.warm_directories, refusal);
  if (!place) return {nullptr, refusal};
  const auto progress = std::make_shared<JobProgress>(steady_now(), command.what);
  spawn(deps_.executor, unmount_for_job(&cache_.mounts(), *place, progress));
  return {progress};
}

JobStart ContentJobs::switch_pause(const ops::NodeCommand& command, const std::string& origin) {
  if (command.verb == "resume") return {pause_->resume(origin)};
  return {pause_->pause(pause_duration(command), command.duration, origin)};
}

JobStart ContentJobs::start_bench(const ops::NodeCommand& command, const NodeId& sender) {
  const auto digest = Digest::parse(command.what);
  if (!digest || command.size == 0 || command.size > limits::blob_bytes_max)
    return {nullptr, "bench needs the digest and the size of a blob"};
  if (core_.is_paused()) return {nullptr, std::string(paused_refusal)};
  const auto id = table_.add(steady_now(), command, "");
  if (!id) return {nullptr, too_many_jobs};
  const auto progress = table_.all().at(*id).progress;
  const auto job = make_bench_fetch(deps_, *digest, command.size, sender, progress);
  workers_[*id] = job;
  job->start();
  return {progress};
}

std::vector<ops::WarmInfo> ContentJobs::warm_infos() const {
  std::vector<ops::WarmInfo> infos;
  for (const auto& [id, entry] : table_.all()) {
    if (entry.command.verb == "rm" || entry.command.verb == "bench") continue;
    const JobProgress& job = *entry.progress;
    infos.push_back({job.what(), job.at(steady_now()), job.not_cached()});
  }
  return infos;
}

std::optional<WarmOptions> ContentJobs::warm_options(const ops::NodeCommand& command,
                                                     const Caller& caller,
                                                     std::string& refusal) const {
  WarmOptions options{{command.include, command.exclude}, command.pin};
  const std::vector<std::string>& allowed = config_.cluster.warm_directories;
  if (!command.to.empty()) options.to = find_warm_directory(command.to, allowed, refusal);
  options.user = command.caller.user();
  options.user_bytes_max =
      config_.cache.max_user_bytes.resolve(core_.inventory().catalog().quota_bytes());
  if (needs_own_credentials(command, config_)) options.caller = caller.authorization;
  if (!command.from.empty() && caller.is_remote)
    static_cast<void>(find_warm_directory(command.from, allowed, refusal));
  options.is_offline = command.offline;
  options.asks_afresh = !caller.is_remote && command.nodes.empty() && !command.as_caller;
  if (!command.mount.empty()) {
    MountRequest& mount = options.mount.emplace(
        MountRequest{command.mount, command.layout.empty() ? "files" : command.layout});
    mount.replaces = command.replace;
    mount.user = options.user;
    mount.site = command.site;
    mount.is_for_pod = command.as_caller;
    if (command.verb == "warm") mount.place = find_warm_directory(command.mount, allowed, refusal);
    if (mount.place) mount.directory = mount.place->path();
    if (mount.place && mount.place->relative.empty())
      refusal = "--mount needs a directory below " + mount.place->root + ", not that one itself";
  }
  return refusal.empty() ? std::optional(std::move(options)) : std::nullopt;
}

void ContentJobs::start_again(JobId id, const Caller& caller) {
  JobProgress& progress = *table_.all().at(id).progress;
  progress.start_again();
  if (run(id, caller, false).empty()) return;
  progress.fail({}, "a cached file was damaged; run the command again");
  progress.end(steady_now());
}

std::string ContentJobs::run(JobId id, const Caller& caller, bool is_first_run) {
  const JobTable::Job& entry = table_.all().at(id);
  std::string refusal;
  auto options = warm_options(entry.command, caller, refusal);
  if (!options) return refusal;
  options->job = id;
  if (is_first_run) options->start_again = [this, id, caller] { start_again(id, caller); };
  const auto job = make_job(entry, *std::move(options), caller.authorization, refusal);
  workers_[id] = job;
  if (entry.command.verb == "rm") {
    when_removable(deps_.executor, cache_, [job] { job->start(); });
  } else if (job) {
    job->start();
  }
  return refusal;
}

std::shared_ptr<CacheJob> ContentJobs::make_job(const JobTable::Job& entry, WarmOptions options,
                                                const std::string& authorization,
                                                std::string& refusal) {
  const ops::NodeCommand& command = entry.command;
  const CommandSubject subject = subject_of(command);
  const auto* image = std::get_if<mirror::ImageName>(&subject);
  const auto* model = std::get_if<mirror::ModelReference>(&subject);
  const ModelJobDeps model_deps{deps_, content_.hub().client(), content_.local_blobs(),
                                content_.writers()};
  const bool is_nodes = authorization.empty() && !options.caller;
  mirror::HubCaller caller =
      is_nodes ? content_.hub().node_caller() : mirror::HubCaller{authorization, true};
  caller.is_offline = command.offline;
  caller.keeps_public_access = command.offline && !options.caller;
  if (command.verb == "rm") {
    RemovalRequest request{subject, [this](const Digest& digest, JobProgress& progress) {
                             const Inventory& inventory = core_.inventory();
                             // A running job holds it for other content.
                             if (inventory.holds().is_held(digest) && inventory.size_here(digest))
                               return;
                             remove_for_job(inventory, cache_, digest, progress);
                           }};
    if (model != nullptr) {
      request.find_blobs = [model_deps, asked = ModelRequest{*model, caller, {}}](
                               std::set<Digest>* blobs, std::string* commit) {
        return find_model_blobs(model_deps, asked, blobs, commit);
      };
    }
    return make_removal(deps_, cache_.named_content(), std::move(request), entry.progress);
  }
  if (image != nullptr) {
    return make_image_job(deps_, content_.registries(), *image,
                          command.verb == "unpin" ? std::nullopt : std::optional(options),
                          entry.progress);
  }
  if (command.verb == "unpin") {
    unpin_matching(deps_, pins_named(subject, deps_.snapshots.all()), entry.progress);
    return nullptr;
  }
  if (const auto* publication = std::get_if<mirror::PublicationName>(&subject))
    return make_publication_warm(publication_deps(), {*publication, command, std::move(options)},
                                 entry.progress);
  if (model != nullptr) {
    ModelRequest request{*model, caller, std::move(options), {}, command.from};
    for (const std::string& name : command.with)
      request.with.push_back(std::get<mirror::ModelReference>(mirror::read_content_name(name)));
    return make_model_warm(model_deps, std::move(request), entry.progress);
  }
  ObjectWarmRequest request{std::get<mirror::ObjectReference>(subject), std::move(options)};
  const mirror::s3::Credentials keys = s3_keys_of(authorization);
  if (request.options.caller && !request.objects.is_url()) {
    if (!content_.objects().is_access_key(keys)) {
      request.reader = keys;
    } else if (const auto grant = content_.objects().grant_of(keys.access_key)) {
      const auto error = grant->check_prefix({request.objects.bucket, request.objects.key});
      if (error) refusal = error->message;
      if (error) return nullptr;
    }
  }
  return make_object_warm(
      {deps_, content_.objects().reads(), content_.writers(), content_.segments()},
      std::move(request), entry.progress);
}

}  // namespace waggle::node
