// A volume may be released during any wait, so each step looks it up again.
#include "control/snapshots/mount_repairs_driver.hpp"

#include "content/blob_reader_driver.hpp"
#include "control/snapshots/publication.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/log_limiter.hpp"
#include "node/system/state_files_driver.hpp"

#include <unistd.h>

#include <filesystem>

namespace waggle::node {

namespace asio = boost::asio;

MountRepairs::MountRepairs(CoreLoop& core, ContentPath& content, VolumeTable& table,
                           VolumeFolders& folders)
    : core_(core), content_(content), table_(table), folders_(folders) {
  content_.local_blobs().on_mounted_lost([this](const Digest& digest) { note_lost(digest); });
}

MountRepairs::~MountRepairs() { content_.local_blobs().on_mounted_lost({}); }

void MountRepairs::restore_marks(const std::string& id) {
  std::set<std::string> marks;
  std::error_code error;
  for (std::filesystem::directory_iterator file(folders_.folder_of(id), error), end;
       !error && file != end; file.increment(error))
    marks.insert(file->path().string());
  for (const SnapshotPtr& snapshot : table_.all().at(id).snapshots) {
    for (const SnapshotEntry& file : snapshot->files) {
      if (marks.contains(folders_.mark_of(id, file.digest))) table_.set_lost(id, file.digest, true);
    }
  }
}

void MountRepairs::mark_missing() {
  for (const auto& [id, volume] : table_.all()) {
    for (const SnapshotPtr& snapshot : volume.snapshots) {
      for (const SnapshotEntry& file : snapshot->files) {
        if (file.size > 0 && !core_.inventory().size_here(file.digest)) mark_lost(id, file.digest);
      }
    }
  }
}

bool MountRepairs::mark_lost(const std::string& id, const Digest& digest) {
  if (!table_.set_lost(id, digest, true)) return false;
  post_task(folders_.ordered(), [path = folders_.mark_of(id, digest)] {
    static_cast<void>(write_file_atomically(path, "", 0600));
  });
  return true;
}

void MountRepairs::note_lost(const Digest& digest) {
  for (const auto& [id, volume] : table_.all()) {
    for (const SnapshotPtr& snapshot : volume.snapshots) {
      const auto file = std::ranges::find(snapshot->files, digest, &SnapshotEntry::digest);
      if (file == snapshot->files.end() || !mark_lost(id, digest) || volume.record.is_for_copy())
        continue;
      logger(LogModule::cache)
          .error(
              "{} in {} is lost or damaged; it is replaced from a peer or the origin, or else "
              "after `waggle warm {}`",
              loggable(file->path), loggable(volume.record.directory),
              loggable(exact_name_of(snapshot->pin.name, snapshot->version)));
    }
  }
}

asio::awaitable<std::set<Digest>> MountRepairs::check_copies(Digest manifest) {
  if (!core_.inventory().holds().is_mounted(manifest)) co_return std::set<Digest>();
  std::map<std::string, VolumeTree> trees;
  for (const auto& [id, volume] : table_.all()) {
    if (!volume.ready_at || volume.snapshots.empty()) continue;
    const Snapshot& first = *volume.snapshots.front();
    // With several disks, any tree may have copies. Its first blob stands for them.
    const auto leader = std::ranges::find_if(first.files, &SnapshotEntry::size);
    if (leader != first.files.end() && leader->digest == manifest &&
        (Publication::of(first) || content_.payload().disks().count() > 1))
      trees.emplace(id, folders_.open_tree(id, table_.all().at(id)));
  }
  const auto sound_inodes = std::make_shared<std::map<cache::DiskId, std::set<std::uint64_t>>>();
  std::set<Digest> damaged;
  for (const auto& entry : trees) {
    const std::function<std::set<Digest>()> job = [tree = entry.second, sound_inodes] {
      return tree.damaged_copies(*sound_inodes);
    };
    const std::set<Digest> blobs = co_await result_on(folders_.threads(Pool::copies), job);
    if (blobs.empty() || !table_.all().contains(entry.first)) continue;
    logger(LogModule::cache)
        .error("files in {} have wrong bytes; they are repaired from the cache",
               loggable(table_.all().at(entry.first).record.directory));
    for (const Digest& blob : blobs) mark_lost(entry.first, blob);
    damaged.insert(blobs.begin(), blobs.end());
  }
  co_return damaged;
}

asio::awaitable<void> MountRepairs::fetch_lost(std::string id) {
  if (!table_.all().contains(id)) co_return;
  const std::set<Digest> lost = table_.all().at(id).lost;
  for (const Digest& digest : lost) {
    if (core_.inventory().catalog().find_blob(digest) == nullptr)
      co_await fetch_from_holders(&core_, &content_.store(), digest);
  }
  refetch(id);
}

asio::awaitable<void> MountRepairs::replace_files(std::string id, bool checks_layers) {
  if (!table_.all().contains(id)) co_return;
  std::set<Digest> back = table_.all().at(id).lost;
  std::erase_if(back, [this](const Digest& digest) {
    return core_.inventory().catalog().find_blob(digest) == nullptr;
  });
  if (back.empty() && !checks_layers) co_return;
  const std::function<VolumeTree::Outcome()> job =
      [tree = folders_.open_tree(id, table_.all().at(id)), back,
       kind = table_.all().at(id).record.kind] { return tree.repair(back, kind == "overlay"); };
  const VolumeTree::Outcome outcome = co_await result_on(folders_.threads(Pool::trees), job);
  const auto volume = table_.all().find(id);
  if (volume == table_.all().end() || !outcome.problem.empty() || back.empty()) co_return;
  for (const Digest& digest : back) {
    table_.set_lost(id, digest, false);
    post_task(folders_.ordered(),
              [path = folders_.mark_of(id, digest)] { ::unlink(path.c_str()); });
  }
  logger(LogModule::cache)
      .info("repaired {}; processes that had its files open must open them again",
            loggable(volume->second.record.directory));
}

void MountRepairs::refetch(const std::string& id) {
  if (!table_.all().contains(id) || !refetch_) return;
  const Volume& volume = table_.all().at(id);
  std::map<SnapshotPtr, std::vector<std::string>> paths;
  for (const SnapshotPtr& snapshot : volume.snapshots) {
    for (const SnapshotEntry& file : snapshot->files) {
      if (volume.lost.contains(file.digest) && !content_.store().is_available(file.digest) &&
          !Publication::of(*snapshot))
        paths[snapshot].push_back(file.path);
    }
  }
  if (paths.empty() || !table_.take_refetch(core_.now(), id)) return;
  for (auto& [snapshot, files] : paths) refetch_(*snapshot, std::move(files));
}

asio::awaitable<void> MountRepairs::repair_all() {
  const bool checks_layers = std::exchange(have_disks_changed_, false);
  std::vector<std::string> damaged;
  for (const auto& [id, volume] : table_.all()) {
    if ((checks_layers || !volume.lost.empty()) && !volume.record.kind.empty())
      damaged.push_back(id);
  }
  for (const std::string& id : damaged) {
    co_await fetch_lost(id);
    co_await replace_files(id, checks_layers);
  }
}

}  // namespace waggle::node
