// Connects the jobs for images, models, objects and single blobs to the node's parts.
#include "control/jobs/content_jobs_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "config/config.hpp"
#include "control/engine/pin_owner.hpp"
#include "control/engine/user_rules.hpp"
#include "control/jobs/bench_fetch_driver.hpp"
#include "control/jobs/cache_jobs_driver.hpp"
#include "control/jobs/command_subject.hpp"
#include "control/jobs/pause_control_driver.hpp"
#include "control/jobs/removal_driver.hpp"
#include "control/snapshots/local_versions.hpp"
#include "control/snapshots/room_problem.hpp"
#include "control/sources/images/image_jobs_driver.hpp"
#include "control/sources/models/model_job_driver.hpp"
#include "control/sources/objects/object_source_driver.hpp"
#include "control/sources/publications/draft.hpp"
#include "control/sources/publications/publication_job_driver.hpp"
#include "http/auth/docker_config.hpp"
#include "node/access/provenance_store_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/names/cluster_lookups_driver.hpp"
#include "node/names/name_table_driver.hpp"
#include "node/object_server_driver.hpp"
#include "node/objects/segments/cached_segments_driver.hpp"
#include "objects/s3/grant.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <utility>
#include <variant>

namespace waggle::node {
namespace {

constexpr const char* too_many_jobs =
    "too many images, models and objects are being fetched; try again when some are done";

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
      inventory.space_of(size) + catalog.reserved() + inventory.uncommitted_bytes();
  if (needed > inventory.quota_room_bytes()) return start + room_problem(inventory, needed);
  if (needed > inventory.disk_room_bytes())
    return start + "the disk would have less than cache.min_free left; free some space";
  if (inventory.space_of(size) > inventory.blob_room_bytes())
    return start + "a file must fit on one of cache.disks, and the most room on one is " +
           format_bytes(inventory.blob_room_bytes());
  if (inventory.has_other_disk(size))
    return start + "its disk has failed; run the command again, which takes another";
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
  static_cast<void>(co_await jobs->cancel(id, caller_gone_problem));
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
            content.name_table(),
            content.name_doubts(),
            content.local_blobs(),
            content.writers(),
            cache.pins_driver(),
            cache.snapshots(),
            cache.mounts(),
            table_,
            content.payload().readers(),
            content.payload().disks(),
            [&core, &config](std::uint64_t size) { return why_not_kept(core, config, size); },
            content.provenance(),
            [this] {
              std::uint64_t bytes = 0;
              for (const auto& [id, worker] : workers_) {
                if (const auto job = worker.lock()) bytes += job->give_way();
              }
              return bytes;
            }},
      follower_(
          deps_, config.cluster.accept,
          [this](const ops::NodeCommand& command) { static_cast<void>(start(command, {})); },
          [this] { recheck_jobs(); }),
      pause_(std::make_unique<PauseControl>(content.state_writer(), core, content.activity(),
                                            config.node.data_dir + "/pause")) {
  core_.inventory().on_blob_changed([this](const Digest& digest) {
    for (const auto& [id, worker] : workers_) {
      if (const auto job = worker.lock()) job->blob_changed(digest);
    }
    cache_.mounts().blob_changed(digest);
  });
  cache_.on_refetch(std::bind_front(&ContentJobs::start_repair, this));
}

ContentJobs::~ContentJobs() {
  core_.inventory().on_blob_changed({});
  cache_.on_refetch({});
}

void ContentJobs::restore_pause() { pause_->restore(); }

std::string ContentJobs::drain_refusal(const ops::NodeCommand& command) const {
  const Distributor& distributor = core_.distributor();
  const gossip::Member* self = distributor.gossip().find(distributor.self());
  const bool refuses = command.pin && mirror::PublicationName::is_meant(command.what) &&
                       self != nullptr && self->draining;
  return refuses ? "this node is drained or stopping, so it pins no publication; use another node"
                 : "";
}

std::uint64_t ContentJobs::bytes_of_user(std::uint32_t uid) const {
  UserUsage usage(uid);
  for (const auto& [id, snapshot] : deps_.snapshots.all()) {
    if (!snapshot->files.empty() &&
        deps_.pins.table().holds_for({}, snapshot->pin, snapshot->files.back().digest))
      usage.add_pinned(*snapshot);
  }
  usage.add_volumes(deps_.mounts.table(), "");
  return usage.bytes();
}

JobStart ContentJobs::start(const ops::NodeCommand& command, std::string_view authorization,
                            const std::optional<CommandOrigin>& origin) {
  if (command.verb == Verb::bench && origin) return start_bench(command, origin->id);
  std::string refusal = command_problem(command);
  if (refusal.empty()) refusal = owner_problem(command);
  if (!refusal.empty()) return {nullptr, refusal};
  if (command.verb == Verb::pause || command.verb == Verb::resume)
    return switch_pause(command, origin ? origin->shown : "the local operator");
  if (command.verb == Verb::umount && core_.inventory().disk().state != DiskState::hung)
    return start_unmount(command);
  refusal = cache_.disk_refusal();
  if (!refusal.empty()) return {nullptr, refusal, true};
  if (command.verb == Verb::mount && origin)
    return {nullptr, "only this node's own operator can mount"};
  if (command.verb == Verb::warm && core_.is_paused())
    return {nullptr, std::string(paused_refusal)};
  const CommandSubject subject = subject_of(command);
  if (const auto* digest = std::get_if<Digest>(&subject)) return start_on_blob(command, *digest);
  const Caller caller{std::string(authorization), origin.has_value()};
  if (command.verb == Verb::rm) return start_removal(command, caller);
  if (command.verb == Verb::unpin)
    return start_unpinning(command, !origin && command.nodes.empty());
  return start_fetch(command, caller, {});
}

JobStart ContentJobs::publish(const ops::NodeCommand& command, Upload upload,
                              std::function<void(SnapshotPtr)> done) {
  std::string refusal = user_problem(command, config_);
  if (!refusal.empty()) return {nullptr, refusal};
  const auto name = mirror::PublicationName::parse(command.what);
  refusal = cache_.disk_refusal();
  if (core_.is_paused()) refusal = paused_refusal;
  if (!config_.mirror.share_unproven) refusal = "publications need mirror.share_unproven: true";
  if (command.caller.uid == ops::LocalCaller::unknown) refusal = ops::LocalCaller::unknown_problem;
  if (!name || !name->version.empty())
    refusal = "publish needs a name without a version, written waggle://NAME";
  const auto make = [name, command, upload = std::move(upload)](const JobContext& job) {
    JobSources sources;
    sources.push_back(make_upload_source(job, {*name, command}, upload));
    return sources;
  };
  JobStart started = refusal.empty()
                         ? start_fetch(command, {}, {{}, make, nullptr, std::move(done)})
                         : JobStart{nullptr, refusal};
  if (!started.progress) Draft(deps_.lookups, command.draft).end(std::nullopt);
  return started;
}

JobStart ContentJobs::get(const ops::NodeCommand& command, std::shared_ptr<JobTarget> target,
                          std::function<void(SnapshotPtr)> done) {
  const auto name = mirror::PublicationName::parse(command.what);
  std::string refusal = name ? user_problem(command, config_) : name.error().message;
  if (!refusal.empty()) return {nullptr, refusal};
  refusal = cache_.disk_refusal();
  if (!refusal.empty()) return {nullptr, refusal, true};
  return start_fetch(command, {}, {{}, {}, std::move(target), std::move(done)});
}

JobStart ContentJobs::order(const ops::NodeCommand& command, std::string authorization,
                            PinOrder order, std::function<void(SnapshotPtr)> done) {
  ops::NodeCommand plain = command;
  plain.as_caller = false;  // the API takes it only for a mount
  std::string refusal = command_problem(plain);
  if (refusal.empty() && !order.only_resolves)
    refusal = core_.is_paused() ? std::string(paused_refusal) : cache_.disk_refusal();
  if (!refusal.empty()) return {nullptr, refusal};
  FetchRequest request{{}, {}, nullptr, std::move(done)};
  request.options.order = std::move(order);
  return start_fetch(command, {std::move(authorization)}, std::move(request));
}

JobStart ContentJobs::add_job(
    const ops::NodeCommand& command, std::string caller,
    const std::function<std::shared_ptr<CacheJob>(JobId, std::shared_ptr<JobProgress>)>& make) {
  cancel_abandoned();  // the new job may need their room
  const auto id = table_.add(steady_now(), command, std::move(caller));
  if (!id) return {nullptr, too_many_jobs, true};
  const auto progress = table_.all().at(*id).progress;
  if (const auto job = make(*id, progress)) {
    workers_[*id] = job;
    job->start();
  }
  return {progress, "", false, *id};
}

bool ContentJobs::may_read(const ops::LocalCaller& caller, const std::string& name,
                           const std::string& version) const {
  const PublicationHistory history = publications().history({name, version});
  if (const auto versions = history.versions(version); !versions.empty() && !version.empty())
    return versions.front().publication.is_readable_by(caller);
  // Loose blobs, and a version that no node has whole, may be private.
  const auto owner = history.owner();
  return owner && Publication{.owner = *owner}.is_readable_by(caller);
}

std::string ContentJobs::owner_problem(const ops::NodeCommand& command) const {
  if (!command.caller.is_user || (command.verb != Verb::rm && command.verb != Verb::unpin))
    return {};
  const std::string name = std::get<mirror::PublicationName>(subject_of(command)).name;
  const auto owner = publications().history({name}).owner();
  if (owner && owner != command.caller.uid) return Publication{.owner = *owner}.refusal();
  const LocalVersions versions(deps_.snapshots.all(), name);
  for (const LocalVersions::Version& one : versions.all()) {
    if (one.publication.owner != command.caller.uid) return one.publication.refusal();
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
  const auto job = workers_[id].lock();
  if (!progress->has_ended() && (!job || !job->stop(cause))) {
    if (!needs_caller) co_return "this job downloads nothing any more, and ends by itself";
    // It is building its volume.
    const auto has_ended = [&progress] { return progress->has_ended(); };
    co_await core_.waits().until(has_ended);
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

void ContentJobs::cancel_abandoned() {
  const auto exists = [](int pid) { return ::kill(pid, 0) == 0 || errno != ESRCH; };
  for (const JobId id : table_.abandoned(steady_now(), exists)) cancel_unwanted(id);
}

void ContentJobs::upkeep() {
  cancel_abandoned();
  std::erase_if(workers_, [](const auto& entry) { return entry.second.expired(); });
  if (core_.is_ready()) content_.lookups().announce_pause();
  follower_.upkeep();
}

void ContentJobs::recheck_jobs() {
  for (const auto& [id, worker] : workers_) {
    if (const auto job = worker.lock()) job->recheck();
  }
}

JobStart ContentJobs::start_on_blob(const ops::NodeCommand& command, const Digest& digest) {
  const auto progress = std::make_shared<JobProgress>(steady_now(), command.what);
  if (command.verb == Verb::unpin) {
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
  JobStart job{command.verb == Verb::resume
                   ? pause_->resume(origin)
                   : pause_->pause(pause_duration(command), command.duration, origin)};
  content_.lookups().announce_pause();
  return job;
}

JobStart ContentJobs::start_bench(const ops::NodeCommand& command, const NodeId& sender) {
  const auto digest = Digest::parse(command.what);
  if (!digest || command.size == 0 || command.size > limits::blob_bytes_max)
    return {nullptr, "bench needs the digest and the size of a blob"};
  if (core_.is_paused()) return {nullptr, std::string(paused_refusal)};
  return add_job(command, "", [&](JobId, auto progress) {
    return make_bench_fetch(deps_, *digest, command.size, sender, progress);
  });
}

std::vector<ops::WarmInfo> ContentJobs::warm_infos() const {
  std::vector<ops::WarmInfo> infos;
  for (const auto& [id, entry] : table_.all()) {
    if (entry.command.verb == Verb::rm || entry.command.verb == Verb::bench) continue;
    const JobProgress& job = *entry.progress;
    infos.push_back(
        {job.what(), job.at(steady_now()), job.not_cached(), entry.command.caller.user()});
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
  options.is_get = command.verb == Verb::get;
  options.makes_version = command.verb == Verb::publish;
  options.asks_afresh = !caller.is_remote && command.nodes.empty() && !command.as_caller;
  if (!command.mount.empty()) {
    MountRequest& mount = options.mount.emplace(
        MountRequest{command.mount, command.layout.empty() ? "files" : command.layout});
    mount.replaces = command.replace;
    mount.user = options.user;
    mount.site = command.site;
    mount.is_for_pod = command.as_caller;
    if (command.verb == Verb::warm)
      mount.place = find_warm_directory(command.mount, allowed, refusal);
    if (mount.place) mount.directory = mount.place->path();
    if (mount.place && mount.place->relative.empty())
      refusal = "--mount needs a directory below " + mount.place->root + ", not that one itself";
  }
  return refusal.empty() ? std::optional(std::move(options)) : std::nullopt;
}

JobStart ContentJobs::start_fetch(const ops::NodeCommand& command, const Caller& caller,
                                  FetchRequest request) {
  const std::string credentials = sha256_of(as_bytes(caller.authorization)).hex();
  if (const auto id = table_.join(steady_now(), command, credentials))
    return {table_.all().at(*id).progress, "", false, *id};
  std::string refusal = grant_problem(command, caller);
  if (refusal.empty()) refusal = drain_refusal(command);
  if (command.pin && !mirror::PublicationName::is_meant(command.what) &&
      deps_.names.records().count(RecordKind::pin) >= NameRecords::pins_max)
    refusal = "the cluster has the limit of 65536 pinned versions; use `waggle unpin --all`";
  auto options = warm_options(command, caller, refusal);
  if (!options) return {nullptr, refusal};
  options->repaired = request.options.repaired;
  if (options->repaired) {
    options->mount = request.options.mount;
    options->pin = request.options.pin;
  }
  options->order = request.options.order;
  // One node asks the origin for all.
  if (options->order.only_resolves || !options->order.version.empty())
    options->asks_afresh = options->order.only_resolves;
  request.options = *std::move(options);
  if (!request.sources)
    request.sources = [this, command, caller](const JobContext& job) {
      return make_sources(job, command, caller);
    };
  return add_job(command, credentials, [&](JobId id, const auto& /*progress*/) {
    request.options.job = id;
    if (request.options.to)
      request.target = make_directory_target(*request.options.to, config_.node.data_dir);
    return make_fetch_job(deps_, std::move(request));
  });
}

void ContentJobs::start_repair(const Snapshot& snapshot, std::vector<std::string> paths) {
  constexpr std::size_t paths_max = 256;
  paths.resize(std::min(paths.size(), paths_max));
  for (std::string& path : paths) std::ranges::replace(path, '[', '?');  // they become globs
  const bool is_whole = paths.empty();
  ops::NodeCommand command{Verb::warm, is_whole
                                           ? snapshot.pin.name
                                           : exact_name_of(snapshot.pin.name, snapshot.version)};
  const CommandSubject subject = subject_of(command);
  const auto* objects = std::get_if<mirror::ObjectReference>(&subject);
  if (is_whole) {
    const mirror::FileFilter filter = WarmOptions::filter_of(snapshot.selection);
    command.include = filter.include;
    command.exclude = filter.exclude;
  } else if (objects == nullptr || !objects->is_url()) {
    command.include = std::move(paths);
  }
  const auto is_running = [&](const auto& job) {
    return job.second.is_open() && job.second.command == command;
  };
  if (std::holds_alternative<std::string>(subject) || std::ranges::any_of(table_.all(), is_running))
    return;
  FetchRequest request;
  request.options.repaired = std::make_shared<const Snapshot>(snapshot);
  request.options.pin = is_whole;
  if (!snapshot.files.empty()) request.options.mount.emplace();
  // A new object below a prefix changes its version, but not the objects that were lost.
  if (is_whole && objects == nullptr) request.options.order.version = snapshot.version;
  static_cast<void>(start_fetch(command, {}, std::move(request)));
}

JobStart ContentJobs::start_removal(const ops::NodeCommand& command, const Caller& caller) {
  RemovalRequest request{subject_of(command), [this](const Digest& digest, JobProgress& progress) {
                           const Inventory& inventory = core_.inventory();
                           // A running job holds it for other content.
                           if (inventory.holds().is_held(digest) && inventory.size_here(digest))
                             return;
                           remove_for_job(inventory, cache_, digest, progress);
                         }};
  if (const auto* model = std::get_if<mirror::ModelReference>(&request.name))
    request.find_blobs =
        std::bind_front(find_model_blobs, ModelJobDeps{deps_, content_.hub().client()},
                        ModelRequest{*model, hub_caller(command, caller), {}});
  return add_job(command, "", [&](JobId, auto progress) {
    when_removable(
        deps_.executor, cache_,
        [job = make_removal(deps_, cache_.named_content(), request, progress)] { job->start(); });
    return nullptr;
  });
}

JobStart ContentJobs::start_unpinning(const ops::NodeCommand& command, bool is_only_here) {
  return add_job(command, "", [&](JobId, auto progress) -> std::shared_ptr<CacheJob> {
    const CommandSubject subject = subject_of(command);
    const auto is_meant = pins_named(subject, deps_.snapshots.all());
    const std::set<std::string> owners = owners_matching(deps_.pins, is_meant);
    if (!owners.empty()) progress->warn("it stays pinned by " + shown_owners(owners));
    if (const auto* image = std::get_if<mirror::ImageName>(&subject))
      return make_image_unpinning(deps_, content_.registries(), *image, progress);
    const auto released = remove_pins(deps_.pins, is_meant);
    if (!released && owners.empty() && is_only_here &&
        std::holds_alternative<mirror::PublicationName>(subject))
      progress->warn("it is not pinned on this node; `waggle unpin --all` reaches all nodes");
    end_unpinning(deps_, released.value_or(std::set<Digest>()), progress);
    return nullptr;
  });
}

mirror::HubCaller ContentJobs::hub_caller(const ops::NodeCommand& command,
                                          const Caller& caller) const {
  const bool may_use_node = !needs_own_credentials(command, config_);
  mirror::HubCaller found = caller.authorization.empty() && may_use_node
                                ? content_.hub().node_caller()
                                : mirror::HubCaller{caller.authorization, true};
  found.is_offline = command.offline;
  found.keeps_public_access = command.offline && may_use_node;
  return found;
}

std::string ContentJobs::grant_problem(const ops::NodeCommand& command,
                                       const Caller& caller) const {
  const CommandSubject subject = subject_of(command);
  const auto* objects = std::get_if<mirror::ObjectReference>(&subject);
  if (objects == nullptr || objects->is_url() || !needs_own_credentials(command, config_))
    return {};
  const mirror::s3::Credentials keys = s3_keys_of(caller.authorization);
  if (!content_.objects().is_access_key(keys)) return {};
  const auto grant = content_.objects().grant_of(keys.access_key);
  const auto error = grant ? grant->check_prefix({objects->bucket, objects->key}) : std::nullopt;
  return error ? error->message : "";
}

JobSources ContentJobs::make_sources(const JobContext& job, const ops::NodeCommand& command,
                                     const Caller& caller) {
  const CommandSubject subject = subject_of(command);
  JobSources sources;
  if (const auto* image = std::get_if<mirror::ImageName>(&subject)) {
    sources.push_back(make_image_source(job, content_.registries(), *image));
  } else if (const auto* publication = std::get_if<mirror::PublicationName>(&subject)) {
    PublicationRequest request{*publication, command};
    if (!job.options.order.version.empty()) request.name.version = job.options.order.version;
    sources.push_back(make_publication_source(job, std::move(request)));
  } else if (const auto* model = std::get_if<mirror::ModelReference>(&subject)) {
    ModelRequest request{*model, hub_caller(command, caller), job.options, false, command.from};
    sources.push_back(make_model_source(job, content_.hub().client(), request));
    request.is_further = true;
    for (const std::string& name : command.with) {
      request.model = std::get<mirror::ModelReference>(mirror::read_content_name(name));
      sources.push_back(make_model_source(job, content_.hub().client(), request));
    }
  } else {
    ObjectRequest request{std::get<mirror::ObjectReference>(subject)};
    const mirror::s3::Credentials keys = s3_keys_of(caller.authorization);
    // A reload may have narrowed the key's grant since the command began.
    const bool is_granted =
        content_.objects().is_access_key(keys) && grant_problem(command, caller).empty();
    if (job.options.caller && !request.objects.is_url() && !is_granted) request.reader = keys;
    sources.push_back(make_object_source(job, content_.objects().reads(), content_.segments(),
                                         std::move(request)));
  }
  return sources;
}

}  // namespace waggle::node
