// A volume may be released during any wait, so each step looks it up again.
#include "control/snapshots/mounts_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "content/blob_reader_driver.hpp"
#include "control/snapshots/mount_watch_driver.hpp"
#include "control/snapshots/publication.hpp"
#include "control/snapshots/room_problem.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/log_limiter.hpp"
#include "node/system/state_files_driver.hpp"
#include "trees/mount_point_driver.hpp"
#include "trees/mount_tables_driver.hpp"
#include "trees/tree_layers_driver.hpp"

#include <sodium.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <utility>
#include <vector>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr mode_t closed_folder_mode = 0710;
constexpr mode_t open_folder_mode = 0711;
constexpr Duration mount_sweep_time_max = std::chrono::seconds(2);
constexpr Duration tree_removal_wait_max = std::chrono::seconds(2);

/// The result of a call that may never return.
template <typename T>
struct LateResult {
  T value{};  ///< may be read once it is set
  std::atomic<bool> is_set = false;

  void set(T result) {
    value = std::move(result);
    is_set = true;
  }
};

struct Watched {
  VolumeState volume;
  std::string tree;
  bool is_changing = false;
};
using Sightings = std::map<std::string, MountSighting>;

/// Blocks, but not for a hung file system.
Sightings look_at_all(const std::map<std::string, Watched>& places, DirectoryCalls& looks) {
  const auto watch = std::make_shared<const MountWatch>();
  std::map<std::string, std::shared_ptr<LateResult<MountSighting>>> results;
  std::vector<DirectoryCalls::Call> calls;
  for (const auto& [id, place] : places) {
    const auto result = results[id] = std::make_shared<LateResult<MountSighting>>();
    const std::string& directory = place.volume.record.directory;
    if (place.volume.is_unmounted) {
      result->set(watch->look_at("", place.tree, id));
    } else if (!place.is_changing) {
      calls.push_back({directory, [watch, result, directory, tree = place.tree, volume = id] {
                         result->set(watch->look_at(directory, tree, volume));
                       }});
    }
  }
  looks.run(std::move(calls));
  Sightings sightings;
  mirror::MountUsers absent;
  for (const auto& [id, result] : results) {
    const VolumeState& volume = places.at(id).volume;
    const MountSighting& sighting = sightings[id] =
        result->is_set ? result->value : MountSighting();
    const bool may_end =
        volume.is_unmounted || volume.record.kind == "detached" || volume.is_visible(sighting);
    if (may_end && sighting.state == MountSighting::State::absent) absent[id] = volume.process;
  }
  for (const auto& [id, process] : mirror::find_mount_users(absent)) {
    sightings[id].process = process;
    if (process) sightings[id].state = MountSighting::State::elsewhere;
  }
  return sightings;
}

/// The files' times give the order of eviction after a restart.
void touch_blobs(const cache::DiskSet& disks, cache::DiskId disk,
                 const std::vector<SnapshotPtr>& snapshots) {
  for (const SnapshotPtr& snapshot : snapshots) {
    for (const Digest& blob : snapshot->blobs()) {
      if (disks.of(blob).disk() == disk) static_cast<void>(disks.at(disk).touch(blob));
    }
  }
}

/// Each disk does it in the order of its evictions, and none waits for another. Thread-safe.
void remove_layers(PayloadDriver& payload, const std::vector<SnapshotPtr>& snapshots) {
  const cache::DiskSet& disks = payload.disks();
  for (cache::DiskId disk = 1; disk < disks.count(); ++disk) {
    if (disks.access(disk) != cache::DiskSet::Access::write) continue;
    post_task(payload.ordered_workers(disk), [&disks, disk, snapshots] {
      VolumeFolders::remove_ended_layers(disks, disk);
      touch_blobs(disks, disk, snapshots);
    });
  }
}

MountRecord record_for(const std::vector<SnapshotPtr>& snapshots, const MountRequest& request) {
  MountRecord record{request.directory, request.layout, snapshots.front()->id()};
  record.user = request.user;
  for (std::size_t i = 1; i < snapshots.size(); ++i)
    record.further_ids.push_back(snapshots[i]->id());
  return record;
}

}  // namespace

Mounts::Mounts(asio::any_io_executor executor, CoreLoop& core, ContentPath& content,
               std::string volume_prefix)
    : executor_(std::move(executor)),
      core_(core),
      content_(content),
      volume_prefix_(std::move(volume_prefix)),
      table_(core.inventory()),
      folders_(content.payload().disks()) {}

void Mounts::load(Snapshots& snapshots) {
  std::error_code error;
  for (std::filesystem::directory_iterator file(folders_.directory(), error), end;
       !error && file != end; file.increment(error)) {
    const std::string id = file->path().filename().string();
    if (!mirror::is_lower_hex(id, 2 * VolumeFolders::id_bytes)) continue;
    const auto text = read_file(folders_.record_of(id), limits::MiB, PipeTimeouts{});
    const auto record = text ? MountRecord::decode(*text) : std::nullopt;
    const auto site = read_file(folders_.site_file_of(id), Volume::site_bytes_max, PipeTimeouts{});
    const bool is_on_tmpfs = site && site->ends_with(mirror::tmpfs_site_suffix);
    if (record && ((record->kind == "link" && !is_on_tmpfs) || !has_rebooted_since(*record))) {
      restore(id, *record, snapshots);
    } else if (record ||
               (!text && text.error() == boost::system::errc::no_such_file_or_directory)) {
      if (!record && restore_previous(id, snapshots)) continue;
      ::unlink(folders_.record_of(id).c_str());
      post_task(folders_.threads(Pool::trees),
                [folder = folders_.folder_of(id)] { TreeLayer::remove(folder); });
    } else {
      logger(LogModule::cache)
          .warn("{} is damaged, or of a newer waggled; delete it when {} is no longer mounted",
                folders_.record_of(id), tree_of(id));
    }
  }
}

void Mounts::restore(const std::string& id, const MountRecord& record, Snapshots& snapshots) {
  std::vector<SnapshotPtr> found;
  for (const std::string& snapshot_id : record.snapshot_ids()) {
    SnapshotPtr snapshot = snapshots.find(snapshot_id);
    if (!snapshot) snapshot = snapshots.load_file(folders_.folder_of(id) + "/" + snapshot_id);
    if (snapshot) found.push_back(std::move(snapshot));
  }
  const auto site = read_file(folders_.site_file_of(id), Volume::site_bytes_max, PipeTimeouts{});
  table_.add(core_.now(), id, record, found, site ? *site : "");
  table_.set_ready(core_.now(), id);
  repairs_.restore_marks(id);
  // A crash may have come between the change of a version's visibility and that of its tree.
  if (!found.empty() && Publication::of(*found.front())) set_readers(id);
}

bool Mounts::restore_previous(const std::string& id, Snapshots& snapshots) {
  const auto successor = read_file(folders_.successor_file_of(id), limits::MiB, PipeTimeouts{});
  if (!successor) return false;
  const auto record = MountRecord::decode(*successor);
  if (record && has_rebooted_since(*record)) return false;
  PreviousTree tree{record ? "" : *successor, {}};
  std::error_code error;
  for (std::filesystem::directory_iterator file(folders_.folder_of(id), error), end;
       !error && file != end; file.increment(error)) {
    if (SnapshotPtr snapshot = snapshots.find(file->path().filename()))
      tree.snapshots.push_back(std::move(snapshot));
  }
  if (tree.snapshots.empty()) return false;
  table_.add_previous(id, std::move(tree));
  return true;
}

// In the order of evictions, so that a download which needs the room finds it free.
void Mounts::remove_previous_trees() {
  for (const std::string& id : table_.take_ended_previous())
    post_task(content_.payload().ordered_workers(),
              [folder = folders_.folder_of(id)] { TreeLayer::remove(folder); });
  if (const std::uint64_t bytes = table_.take_returned_bytes(); bytes > 0)
    start_removal(content_.payload().ordered_workers(), [] { return true; }, bytes);
}

void Mounts::start_removal(asio::any_io_executor threads, std::function<bool()> work,
                           std::uint64_t bytes) {
  ++removal_count_;
  spawn(executor_, run_removal(std::move(threads), std::move(work), bytes));
}

asio::awaitable<void> Mounts::run_removal(asio::any_io_executor threads, std::function<bool()> work,
                                          std::uint64_t bytes) {
  co_await run_blocking(threads, work);
  remove_layers(content_.payload(), {});
  core_.inventory().disk_deleted(bytes);
  --removal_count_;
  turns_.notify();
}

bool Mounts::make_disk_room(std::uint64_t bytes) {
  const std::uint64_t room = core_.inventory().disk_room_bytes();
  const bool has_freed = bytes > room && table_.end_previous_for_room(bytes - room);
  remove_previous_trees();
  return has_freed;
}

asio::awaitable<Mounts::Created> Mounts::create(std::vector<SnapshotPtr> snapshots,
                                                MountRequest request) {
  const auto is_free = [&] { return !creating_.contains(request.directory); };
  co_await turns_.until(is_free);
  creating_.insert(request.directory);
  Created created = co_await create_alone(std::move(snapshots), request);
  creating_.erase(request.directory);
  turns_.notify();
  co_return created;
}

asio::awaitable<Mounts::Created> Mounts::create_alone(std::vector<SnapshotPtr> snapshots,
                                                      MountRequest request) {
  co_await sweep();
  Created created{
      table_.reuse(core_.now(), record_for(snapshots, request), snapshots, request.site)};
  const bool is_new = created.id.empty();
  if (is_new) {
    created = co_await build(snapshots, request);
  } else {
    const std::string id = created.id;
    // A repair after this command would outdate the overlay that it is about to mount.
    co_await repairs_.replace_files(id);
    if (!all().contains(id)) co_return Created{"", "the mount was ended meanwhile", true};
    created = co_await fill(id, false, request.is_for_pod);
  }
  if (request.replaces) table_.expect_to_replace(created.id);
  if (created.id.empty() || !request.place) co_return created;
  created.problem = co_await attach(created.id, *request.place, request.replaces);
  if (created.problem.empty()) co_return created;
  if (is_new) co_await release(created.id);
  created.id.clear();
  co_return created;
}

asio::awaitable<Mounts::Created> Mounts::build(std::vector<SnapshotPtr> snapshots,
                                               MountRequest request) {
  // A further mount of a version waits for the first, whose copies it links to.
  const auto can_begin = [&] {
    if (removal_count_ > 0) return false;  // the new tree may need that space
    const auto first = all().find(table_.tree_with_copies(*snapshots.front()));
    return first == all().end() || first->second.ready_at;
  };
  co_await turns_.until(can_begin);
  const std::uint64_t tree_bytes =
      Publication::of(*snapshots.front()) ? table_.bytes_of_further_tree(*snapshots.front()) : 0;
  if (tree_bytes > core_.inventory().disk_room_bytes())
    co_return Created{"", room_problem(core_.inventory(), 0, tree_bytes)};
  if (all().size() >= VolumeTable::volumes_max)
    co_return Created{"", "this node has the limit of 4096 mounts; see `waggle mount`"};
  // Whoever can guess the id could read the files.
  std::array<std::byte, VolumeFolders::id_bytes> random{};
  randombytes_buf(random.data(), random.size());
  const std::string id = volume_prefix_ + to_hex(random).substr(volume_prefix_.size());
  table_.add(core_.now(), id, record_for(snapshots, request), snapshots, request.site);
  core_.inventory().upkeep(core_.now());
  core_.pump();
  Created created = co_await fill(id, true, request.is_for_pod);
  turns_.notify();
  co_return created;
}

asio::awaitable<Mounts::Created> Mounts::fill(std::string id, bool is_new, bool is_for_pod) {
  const std::vector<SnapshotPtr> snapshots = all().at(id).snapshots;
  LocalBlobs& local = content_.local_blobs();
  std::map<Digest, cache::BlobHandle> foreign;
  for (const SnapshotPtr& snapshot : snapshots) {
    for (const SnapshotEntry& file : snapshot->files) {
      if (file.size == 0 || core_.inventory().catalog().find_blob(file.digest) != nullptr) continue;
      auto blob = co_await local.open_later(file.digest);
      if (blob) foreign[file.digest] = std::move(blob);
    }
  }
  if (!all().contains(id)) co_return Created{"", "the mount was ended meanwhile"};
  const std::string other = table_.tree_with_copies(*snapshots.front(), id);
  const std::function<VolumeTree::Outcome()> job = [tree = folders_.open_tree(id, all().at(id)),
                                                    foreign, is_new, sibling = other, snapshots,
                                                    is_for_pod, directory = folders_.directory(),
                                                    site = all().at(id).site,
                                                    site_file = folders_.site_file_of(id),
                                                    folder = folders_.folder_of(id)] {
    if (::mkdir(directory.c_str(), 0711) == 0) ::chmod(directory.c_str(), 0711);
    if (::mkdir(folder.c_str(), 0700) == 0) ::chmod(folder.c_str(), closed_folder_mode);
    // Without a spare copy, one damaged file would cost the mount its name and its holds.
    for (const SnapshotPtr& snapshot : snapshots) {
      const std::string spare = folder + "/" + snapshot->id();
      if (::access(spare.c_str(), F_OK) != 0)
        static_cast<void>(write_file_atomically(spare, snapshot->encode(), 0600));
    }
    if (is_new) static_cast<void>(write_file_atomically(site_file, site, 0600));
    VolumeTree::Outcome built = tree.build(foreign, sibling);
    const std::string problem =
        is_for_pod && built.problem.empty() ? tree.label_for_containers() : "";
    if (!problem.empty())
      logger(LogModule::cache)
          .warn("cannot give a pod's volume its SELinux label: {}; run waggled as spc_t", problem);
    return built;
  };
  const asio::any_io_executor executor =
      folders_.threads(all().at(id).record.is_for_copy() ? Pool::copies : Pool::trees);
  const std::uint64_t room = core_.inventory().disk_room_bytes();
  VolumeTree::Outcome outcome = co_await result_on(executor, job);
  if (is_new && outcome.unplanned_bytes > room)
    outcome.problem = room_problem(core_.inventory(), 0, outcome.unplanned_bytes);
  // Another job has dropped a damaged blob meanwhile. The tree may have that file or its
  // replacement.
  const bool has_lost = is_new && all().contains(id) && !all().at(id).lost.empty();
  if (has_lost && outcome.problem.empty())
    outcome.problem = "a cached file was damaged; run the command again";
  if (all().contains(id) && outcome.problem.empty()) {
    table_.add_unplanned(id, outcome.unplanned_bytes);
    table_.set_ready(core_.now(), id);
    co_return Created{id};
  }
  // A release during the build may have missed files.
  if (!all().contains(id))
    post_task(folders_.ordered(), [folder = folders_.folder_of(id)] { TreeLayer::remove(folder); });
  // Opened before the release, after which a new file could get the inode. A missing one is dropped
  // here.
  std::map<Digest, cache::BlobHandle> damaged;
  for (const auto& [digest, inode] : outcome.damaged) {
    if (auto blob = local.open(digest); blob && blob->inode() == inode)
      damaged[digest] = std::move(blob);
  }
  if (is_new) co_await release(id);
  for (const auto& [digest, blob] : damaged) local.report_corrupt(digest, *blob);
  co_return Created{"", outcome.problem.empty() ? "the mount was ended meanwhile" : outcome.problem,
                    has_lost || !outcome.damaged.empty()};
}

asio::awaitable<std::string> Mounts::attach(std::string id, WarmDirectory place, bool replaces) {
  const auto volume = all().find(id);
  const std::string earlier = volume == all().end() ? "" : volume->second.record.kind;
  std::string problem = co_await confirm(id, "link");
  if (!problem.empty()) co_return problem;
  std::vector<std::string> rivals;  // their trees
  for (const auto& [other, its] : all()) {
    if (replaces && its.record.directory == place.path()) rivals.push_back(tree_of(other));
  }
  const std::function<Changed()> job = [place, earlier, rivals, tree = tree_of(id)] {
    const auto point = mirror::MountPoint::open_below(place.root, place.relative,
                                                      mirror::MountPoint::Parents::create);
    if (!point) return Changed{point.error().message};
    if (point->shows(tree)) return Changed{"", earlier.empty() ? "link" : earlier};
    const std::string warning = point->exposure_warning();
    const bool shows_rival =
        std::ranges::any_of(rivals, [&](const auto& rival) { return point->shows(rival); });
    const auto kind = shows_rival ? point->replace(tree) : point->attach(tree, !rivals.empty());
    return kind ? Changed{"", *kind, warning} : Changed{kind.error().message};
  };
  const Changed attached = co_await change(place.path(), job);
  if (!attached.problem.empty()) co_return attached.problem;
  if (!attached.warning.empty()) logger(LogModule::cache).warn("{}", loggable(attached.warning));
  co_return co_await confirm(id, attached.kind);
}

asio::awaitable<Mounts::Changed> Mounts::change(std::string directory,
                                                std::function<Changed()> work) {
  const auto is_free = [&] { return !changing_.contains(directory); };
  co_await turns_.until(is_free);
  changing_.insert(directory);
  mirror::CallbackGate<Changed> gate(executor_);
  // The gate's timer must not end on that thread.
  const auto call = [executor = executor_, work,
                     done = std::make_shared<content::Callback<Changed>>(gate.callback())] {
    post_task(executor, [result = work(), tell = std::exchange(*done, nullptr)] { tell(result); });
  };
  if (!DirectoryCalls::start({directory, call}))
    gate.callback()(Changed{"waggled cannot start a thread; raise its limit of tasks"});
  const auto result = co_await gate.wait(content::no_deadline);
  changing_.erase(directory);
  turns_.notify();
  co_return *result;
}

asio::awaitable<std::string> Mounts::confirm(std::string id, std::string kind) {
  const auto verdict = table_.confirm(id, kind);
  if (!verdict)
    co_return "waggled has no such volume: it was restarted, or the content was removed; mount it again";
  std::string problem;
  if (verdict == VolumeTable::Verdict::save) problem = co_await save(id);
  co_await sweep();
  co_return problem;
}

asio::awaitable<bool> Mounts::lend(std::string id) {
  if (!all().contains(id) || !all().at(id).record.kind.empty()) co_return false;
  table_.set_ready(core_.now(), id);
  const std::function<bool()> open = [this, id] {
    return folders_.set_folder_mode(id, open_folder_mode);
  };
  co_return co_await run_blocking(folders_.ordered(), open);
}

asio::awaitable<std::string> Mounts::save(std::string id) {
  const std::function<std::string()> job = [this, id, path = folders_.record_of(id),
                                            record = all().at(id).record]() mutable {
    note_boot(record);
    static_cast<void>(folders_.set_folder_mode(
        id, record.kind == "link" || record.user ? open_folder_mode : closed_folder_mode));
    const auto written = write_file_atomically(path, record.encode(), 0600);
    return written ? std::string() : "cannot write " + path + ": " + written.error().message();
  };
  co_return co_await result_on(folders_.ordered(), job);
}

asio::awaitable<void> Mounts::release(std::string id, bool is_blind) {
  if (!all().contains(id)) co_return;
  const std::vector<SnapshotPtr> snapshots = all().at(id).snapshots;
  table_.release(core_.now(), id, is_blind);
  std::vector<std::string> ended = table_.take_ended_previous();
  const std::uint64_t bytes = table_.take_returned_bytes();
  std::optional<std::string> successor;
  if (table_.previous().contains(id)) successor = table_.previous().at(id).successor;
  if (!successor) ended.push_back(id);
  const std::function<bool()> end_record = [successor, record = folders_.record_of(id),
                                            successor_file = folders_.successor_file_of(id)] {
    if (successor == "") {
      ::rename(record.c_str(), successor_file.c_str());
    } else if (successor) {
      static_cast<void>(write_file_atomically(successor_file, *successor, 0600));
    }
    ::unlink(record.c_str());
    return true;
  };
  std::function<bool()> delete_files = [snapshots, ended, &payload = content_.payload(),
                                        directory = folders_.directory() + "/"] {
    for (const std::string& folder : ended) TreeLayer::remove(directory + folder);
    touch_blobs(payload.disks(), cache::home_disk, snapshots);
    remove_layers(payload, snapshots);
    return true;
  };
  co_await run_blocking(folders_.ordered(), end_record);
  // The mount has ended, so its caller does not wait for a large tree or a busy disk.
  const bool is_only_one = removal_count_ == 0;
  start_removal(folders_.threads(Pool::trees), std::move(delete_files), bytes);
  const auto is_deleted = [this] { return removal_count_ == 0; };
  if (is_only_one) co_await turns_.until(is_deleted, tree_removal_wait_max);
}

asio::awaitable<void> Mounts::release_unconfirmed(std::string id) {
  const auto volume = all().find(id);
  if (volume != all().end() && volume->second.record.kind.empty()) co_await release(id);
}

asio::awaitable<void> Mounts::release_unless_shown(std::string id) {
  table_.set_unmounted(id);
  co_await sweep_until(content::no_deadline);
}

asio::awaitable<void> Mounts::release_at(std::string directory) {
  table_.set_unmounted_at(directory);
  co_await sweep();
}

asio::awaitable<std::string> Mounts::unmount(WarmDirectory place) {
  const std::string directory = place.path();
  std::vector<std::string> ids;
  for (const auto& [id, volume] : all()) {
    // A detached volume may have mounts that only `waggle umount` on this node can see.
    if (volume.record.directory == directory && volume.record.kind != "detached") ids.push_back(id);
  }
  for (const std::string& id : ids) {
    const std::function<Changed()> job = [place, tree = tree_of(id)] {
      const auto point = mirror::MountPoint::open_below(place.root, place.relative,
                                                        mirror::MountPoint::Parents::existing);
      if (!point || !point->shows(tree)) return Changed();
      const auto unmounted = point->detach();
      return unmounted ? Changed() : Changed{unmounted.error().message};
    };
    const Changed changed = co_await change(directory, job);
    if (!changed.problem.empty()) co_return changed.problem;
    table_.set_unmounted(id, false);
    co_await sweep_until(content::no_deadline);
  }
  co_return "";
}

asio::awaitable<void> Mounts::sweep() {
  return sweep_until(std::chrono::steady_clock::now() + mount_sweep_time_max);
}

asio::awaitable<void> Mounts::sweep_until(std::chrono::steady_clock::time_point deadline) {
  if (all().empty() && !is_sweeping_) co_return;
  mirror::CallbackGate<void> gate(executor_);
  next_sweep_.emplace_back([done = gate.callback()] { done({}); });
  if (!std::exchange(is_sweeping_, true)) spawn(executor_, run_sweeps());
  static_cast<void>(co_await gate.wait(deadline));
}

asio::awaitable<void> Mounts::run_sweeps() {
  while (!next_sweep_.empty()) {
    const auto waiters = std::exchange(next_sweep_, {});
    co_await release_ended();
    for (const auto& done : waiters) done();
  }
  is_sweeping_ = false;
}

asio::awaitable<void> Mounts::release_ended() {
  std::map<std::string, Watched> places;
  for (const auto& [id, volume] : all())
    places[id] = {static_cast<const VolumeState&>(volume), tree_of(id),
                  changing_.contains(volume.record.directory)};
  const std::function<Sightings()> look = [this, places] { return look_at_all(places, looks_); };
  const TimePoint looked_at = core_.now();
  const Sightings sightings = co_await result_on(folders_.threads(Pool::records), look);
  std::vector<std::string> ended;
  std::vector<std::string> changed;
  for (const auto& [id, sighting] : sightings) {
    const VolumeState& before = places.at(id).volume;
    if (!before.is_unmounted && changing_.contains(before.record.directory)) continue;
    const VolumeTable::Verdict verdict = table_.judge(looked_at, id, before, sighting);
    if (verdict == VolumeTable::Verdict::save) changed.push_back(id);
    if (verdict != VolumeTable::Verdict::release) continue;
    if (!before.is_unmounted && !before.record.kind.empty())
      logger(LogModule::cache)
          .info("{} is no longer mounted; its files may be evicted again",
                loggable(before.record.directory));
    ended.push_back(id);
  }
  for (const std::string& id : ended) co_await release(id, !mirror::sees_all_processes());
  for (const std::string& id : changed) {
    if (all().contains(id)) static_cast<void>(co_await save(id));
  }
}

asio::awaitable<void> Mounts::refresh_overlays() {
  std::map<std::string, std::string> trees;
  for (const auto& [id, volume] : all()) trees[id] = tree_of(id);
  const std::function<std::set<std::string>()> look = [trees] {
    const std::string table = mirror::own_mount_table();
    std::set<std::string> ids;
    for (const auto& [id, tree] : trees) {
      const auto layers = mirror::TreeLayers::read(tree);
      if (layers && layers->is_outdated_in(table, tree)) ids.insert(id);
    }
    return ids;
  };
  const std::set<std::string> found = co_await result_on(folders_.threads(Pool::records), look);
  std::erase_if(outdated_, [&](const std::string& id) { return !found.contains(id); });
  for (const std::string& id : found) {
    if (!all().contains(id) || outdated_.contains(id)) continue;
    const std::string directory = all().at(id).record.directory;
    const std::function<Changed()> job = [directory, tree = tree_of(id)] {
      const auto point = mirror::MountPoint::open(directory, mirror::MountPoint::Parents::existing);
      const bool is_done = point && point->shows(tree) && point->refresh(tree);
      return Changed{is_done ? "" : "outdated"};
    };
    const Changed changed = co_await change(directory, job);
    if (changed.problem.empty()) continue;
    outdated_.insert(id);
    logger(LogModule::cache)
        .warn(
            "the files of {} have changed on the disks, and waggled may not mount; run its `waggle "
            "mount` command again",
            loggable(directory));
  }
}

asio::awaitable<void> Mounts::run_upkeep() {
  co_await sweep_until(content::no_deadline);
  co_await repairs_.repair_all();
  if (content_.payload().disks().count() > 1 || !outdated_.empty()) co_await refresh_overlays();
  is_in_upkeep_ = false;
}

void Mounts::follow_scope(const Snapshot& snapshot) {
  for (const std::string& id : table_.follow_scope(snapshot)) set_readers(id);
  remove_previous_trees();
}

void Mounts::set_readers(const std::string& id) {
  post_task(folders_.ordered(), [tree = folders_.open_tree(id, all().at(id)),
                                 directory = all().at(id).record.directory] {
    if (!tree.set_readers())
      logger(LogModule::cache)
          .warn(
              "cannot change who may read {}; unless a failed disk is the cause and will return, "
              "unmount it",
              loggable(directory));
  });
}

void Mounts::upkeep() {
  table_.touch_unknown_trees(core_.now());
  make_disk_room(1);
  remove_layers(content_.payload(), {});
  if (!all().empty() && !std::exchange(is_in_upkeep_, true)) spawn(executor_, run_upkeep());
}

}  // namespace waggle::node
