// In doubt a volume is kept: that costs space, whereas a wrong release takes a model's files away.
#include "control/snapshots/volume_table.hpp"

#include "base/assert.hpp"
#include "base/crypto/sha256.hpp"
#include "control/snapshots/publication.hpp"
#include "node/core/inventory.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

/// To have seen the directory says nothing about the mounts that are left.
void mark_detached(Volume& volume) {
  volume.record.kind = "detached";
  volume.record.parent_inode = 0;
  volume.was_seen = volume.is_unmounted = false;
}

/// @param was_visible  as of before the look
VolumeTable::Verdict judge_volume(Volume& volume, const MountSighting& sighting, bool was_visible,
                                  TimePoint looked_at) {
  using State = MountSighting::State;
  using Verdict = VolumeTable::Verdict;
  MountRecord& record = volume.record;
  if (volume.is_unmounted) {
    if (sighting.state != State::elsewhere) return Verdict::release;
    mark_detached(volume);
    volume.was_seen = true;
    return Verdict::save;
  }
  if (record.kind.empty()) {
    const Duration age = looked_at - volume.ready_at.value_or(looked_at);
    return age > VolumeTable::unconfirmed_time_max ? Verdict::release : Verdict::keep;
  }
  if (record.kind == "detaching") return Verdict::keep;
  const bool is_detached = record.kind == "detached";
  if (sighting.state == (is_detached ? State::elsewhere : State::shown)) volume.was_seen = true;
  if (volume.is_shown && !is_detached &&
      std::exchange(record.parent_inode, sighting.parent_inode) != sighting.parent_inode)
    return Verdict::save;
  return sighting.state == State::absent && was_visible ? Verdict::release : Verdict::keep;
}

}  // namespace

std::string volume_prefix_of(const std::string& cluster, const std::string& node) {
  return sha256_of(as_bytes(cluster + "\n" + node)).hex().substr(0, 8);
}

std::optional<std::uint32_t> sole_reader_of(const Volume& volume) {
  for (const SnapshotPtr& snapshot : volume.snapshots) {
    const auto publication = Publication::of(*snapshot);
    if (publication ? publication->is_public : snapshot->scope == "public") continue;
    return publication ? publication->owner : volume.record.user;
  }
  return std::nullopt;
}

VolumeTable::VolumeTable(Inventory& inventory) : inventory_(inventory) {
  inventory_.set_use_test([this](const Digest& blob) {
    return std::ranges::any_of(previous_, [&blob](const auto& tree) {
      return tree.second.successor.empty() && tree.second.blobs.contains(blob);
    });
  });
}

VolumeTable::~VolumeTable() { inventory_.set_use_test({}); }

void VolumeTable::add(TimePoint now, const std::string& id, MountRecord record,
                      std::vector<SnapshotPtr> snapshots, const std::string& site) {
  WAGGLE_ASSERT(!volumes_.contains(id));
  const std::uint64_t bytes = bytes_of_further_trees(snapshots);
  inventory_.disk_taken(bytes);
  Volume& volume = volumes_[id];
  set_unwritten(volume, bytes);
  volume.record = std::move(record);
  volume.site = site.empty() ? id : site;
  set_snapshots(now, volume, std::move(snapshots));
}

std::string VolumeTable::reuse(TimePoint now, const MountRecord& wanted,
                               const std::vector<SnapshotPtr>& snapshots, const std::string& site) {
  const auto is_same = [](const SnapshotPtr& a, const SnapshotPtr& b) {
    return a->has_same_files(*b);
  };
  for (auto& [id, volume] : volumes_) {
    const MountRecord& record = volume.record;
    if (!volume.is_at(wanted.directory, site) || record.layout != wanted.layout ||
        record.user != wanted.user || record.is_ending() || volume.is_unmounted)
      continue;
    if (record.snapshot_ids() == wanted.snapshot_ids() &&
        volume.snapshots.size() < snapshots.size())
      set_snapshots(now, volume, snapshots);
    if (!std::ranges::equal(volume.snapshots, snapshots, is_same)) continue;
    // A publication may have been made public or private since.
    if (volume.snapshots.front()->scope != snapshots.front()->scope &&
        record.snapshot_ids() == wanted.snapshot_ids())
      set_snapshots(now, volume, snapshots);
    volume.ready_at = now;
    return id;
  }
  return {};
}

void VolumeTable::set_ready(TimePoint now, const std::string& id) {
  Volume* volume = find(id);
  if (volume == nullptr) return;
  volume->ready_at = now;
  set_unwritten(*volume, 0);
}

void VolumeTable::set_unwritten(Volume& volume, std::uint64_t bytes) {
  unwritten_bytes_ += bytes - std::exchange(volume.unwritten_bytes, bytes);
  inventory_.set_unwritten(unwritten_bytes_);
}

std::optional<VolumeTable::Verdict> VolumeTable::confirm(const std::string& id,
                                                         const std::string& kind) {
  Volume* volume = find(id);
  if (volume == nullptr || volume->is_unmounted) return std::nullopt;
  // A switch back reuses a volume that another mount has kept.
  const bool is_switch = volume->record.kind.empty() || !volume->replaced_by.empty();
  if (std::exchange(volume->replaces, false) && is_switch) {
    volume->replaced_by.clear();
    for (auto& [other_id, other] : volumes_) {
      if (other_id != id && is_attached(other_id) && !is_attached(other.replaced_by) &&
          (!volume->record.user || other.record.user == volume->record.user) &&
          other.is_at(volume->record.directory, volume->site == id ? "" : volume->site))
        other.replaced_by = id;
    }
  }
  // "detaching" is not written, so that a full disk does not prevent an unmount.
  if (std::exchange(volume->record.kind, kind) == kind || kind == "detaching") return Verdict::keep;
  if (kind == "detached") mark_detached(*volume);
  return Verdict::save;
}

void VolumeTable::set_unmounted(const std::string& id, bool is_known_unused) {
  Volume* volume = find(id);
  if (volume == nullptr) return;
  volume->is_unmounted = true;
  volume->is_known_unused = is_known_unused;
}

void VolumeTable::set_unmounted_at(const std::string& directory) {
  for (auto& [id, volume] : volumes_) {
    if (volume.record.directory == directory && volume.ready_at) set_unmounted(id);
  }
}

VolumeTable::Verdict VolumeTable::judge(TimePoint looked_at, const std::string& id,
                                        const VolumeState& before, const MountSighting& sighting) {
  Volume* volume = find(id);
  if (volume == nullptr || volume->record.kind != before.record.kind ||
      volume->is_unmounted != before.is_unmounted)
    return Verdict::keep;
  volume->process = sighting.process;
  volume->is_shown = sighting.state == MountSighting::State::shown;
  const Verdict verdict = judge_volume(*volume, sighting, before.is_visible(sighting), looked_at);
  if (verdict == Verdict::release) volume->is_unmounted = true;  // so that nobody reuses it
  return verdict;
}

bool VolumeTable::release(TimePoint now, const std::string& id, bool is_blind) {
  const auto volume = volumes_.extract(id);
  if (!volume) return false;
  Volume& ended = volume.mapped();
  set_unwritten(ended, 0);
  if (is_blind && !ended.is_known_unused && !ended.record.kind.empty()) {
    add_previous(id, {"", ended.snapshots});
  } else if (is_attached(ended.replaced_by) && ended.lost.empty()) {
    add_previous(id, {ended.replaced_by, ended.snapshots});
  } else {
    return_space(ended.snapshots);
  }
  set_snapshots(now, ended, {});
  return true;
}

std::vector<std::string> VolumeTable::follow_scope(const Snapshot& snapshot) {
  const auto differs = [&, is_public = Publication::of(snapshot).value().is_public](
                           const std::vector<SnapshotPtr>& shown) {
    return !shown.empty() && shown.front()->pin == snapshot.pin &&
           Publication::of(*shown.front()).value().is_public != is_public;
  };
  for (auto& [id, tree] : previous_) tree.is_dropped = tree.is_dropped || differs(tree.snapshots);
  std::vector<std::string> ids;
  for (auto& [id, volume] : volumes_) {
    if (!volume.ready_at || !differs(volume.snapshots)) continue;
    // Its files may lie in other bundles than those of `snapshot`.
    volume.snapshots.front() =
        with_visibility(*volume.snapshots.front(), Publication::of(snapshot)->is_public);
    ids.push_back(id);
  }
  return ids;
}

void VolumeTable::expect_to_replace(const std::string& id) {
  if (Volume* volume = find(id)) volume->replaces = true;
}

void VolumeTable::add_unplanned(const std::string& id, std::uint64_t bytes) {
  if (Volume* volume = find(id)) volume->unplanned_bytes += bytes;
  inventory_.disk_taken(bytes);
}

void VolumeTable::add_previous(const std::string& id, PreviousTree tree) {
  WAGGLE_ASSERT(!volumes_.contains(id));
  for (const SnapshotPtr& snapshot : tree.snapshots) {
    for (const SnapshotEntry& file : snapshot->files) {
      if (file.size > 0) tree.blobs.insert(file.digest);
    }
  }
  tree.serial = ++previous_count_;
  tree.is_dropped =
      tree.snapshots.empty() || std::ranges::any_of(tree.blobs, [this](const Digest& blob) {
        return !inventory_.size_here(blob);
      });
  previous_[id] = std::move(tree);
  if (const auto unknown = unknown_trees(); unknown.size() > unknown_trees_max)
    unknown.back()->is_dropped = true;
}

std::vector<PreviousTree*> VolumeTable::unknown_trees() {
  std::vector<PreviousTree*> trees;
  for (auto& [id, tree] : previous_) {
    if (tree.successor.empty() && !tree.is_dropped) trees.push_back(&tree);
  }
  std::ranges::sort(trees, std::greater(), &PreviousTree::serial);
  return trees;
}

void VolumeTable::touch_unknown_trees(TimePoint now) {
  if (now < next_touch_) return;
  next_touch_ = now + std::chrono::minutes(1);
  std::set<Digest> touched;
  std::uint64_t bytes = 0;
  for (const PreviousTree* tree : unknown_trees()) {
    if (bytes > inventory_.catalog().quota_bytes() / 2) break;
    for (const Digest& blob : tree->blobs) {
      if (!touched.insert(blob).second) continue;
      inventory_.touch(now, blob);
      bytes += inventory_.size_here(blob).value_or(0);
    }
  }
}

bool VolumeTable::take_refetch(TimePoint now, const std::string& id) {
  Volume* volume = find(id);
  if (volume == nullptr || now < volume->next_refetch) return false;
  volume->next_refetch = now + volume->refetches.next_delay();
  return true;
}

bool VolumeTable::blob_changed(const Digest& blob) {
  bool ends_one = false;
  for (auto& [id, tree] : previous_) {
    if (tree.blobs.contains(blob) && !inventory_.size_here(blob)) ends_one = tree.is_dropped = true;
  }
  return ends_one;
}

bool VolumeTable::end_previous_for_room(std::uint64_t bytes) {
  // Replaced trees go before those that a container may use, and large ones first.
  std::set<std::tuple<bool, std::uint64_t, std::string>, std::greater<>> order;
  for (const auto& [id, tree] : previous_) {
    const TreeSpace space =
        tree.snapshots.empty() ? TreeSpace() : tree_space_of(*tree.snapshots.front());
    order.emplace(!tree.successor.empty(), space.shared + space.own, id);
  }
  // Each is taken out for the count, because shared copies are freed with their last tree.
  std::map<std::string, PreviousTree> taken;
  std::uint64_t freed = 0;
  for (auto next = order.begin(); next != order.end() && freed < bytes; ++next) {
    const auto tree = taken.insert(previous_.extract(std::get<std::string>(*next))).position;
    freed += bytes_of_further_trees(tree->second.snapshots);
  }
  const bool is_enough = !taken.empty() && freed >= bytes;
  for (auto& [id, tree] : taken) tree.is_dropped = tree.is_dropped || is_enough;
  previous_.merge(taken);
  return is_enough;
}

std::vector<std::string> VolumeTable::take_ended_previous() {
  std::vector<std::string> ids;
  for (const auto& [id, tree] : previous_) {
    if (tree.is_dropped || (!tree.successor.empty() && !is_attached(tree.successor)))
      ids.push_back(id);
  }
  for (const std::string& id : ids) return_space(previous_.extract(id).mapped().snapshots);
  return ids;
}

void VolumeTable::return_space(const std::vector<SnapshotPtr>& snapshots) {
  const std::uint64_t bytes = bytes_of_further_trees(snapshots);
  inventory_.disk_returned(bytes);
  returned_bytes_ += bytes;
}

std::uint64_t VolumeTable::take_returned_bytes() { return std::exchange(returned_bytes_, 0); }

bool VolumeTable::is_attached(const std::string& id) const {
  const auto volume = volumes_.find(id);
  return volume != volumes_.end() && !volume->second.record.kind.empty() &&
         volume->second.record.kind != "detached";
}

std::string VolumeTable::tree_with_copies(const Snapshot& snapshot, const std::string& own) const {
  if (!Publication::of(snapshot)) return {};
  const auto has_manifest = [&snapshot](const std::vector<SnapshotPtr>& its) {
    return !its.empty() && Publication::of(*its.front()) &&
           its.front()->files.front().digest == snapshot.files.front().digest;
  };
  std::string unfinished;
  for (const auto& [id, volume] : volumes_) {
    if (id == own || !has_manifest(volume.snapshots)) continue;
    if (volume.ready_at) return id;
    unfinished = id;
  }
  for (const auto& [id, tree] : previous_) {
    if (has_manifest(tree.snapshots)) return id;
  }
  return unfinished;
}

std::uint64_t VolumeTable::bytes_of_further_tree(const Snapshot& snapshot) const {
  const TreeSpace space = tree_space_of(snapshot);
  return space.own + (tree_with_copies(snapshot).empty() ? space.shared : 0);
}

std::uint64_t VolumeTable::bytes_of_further_trees(const std::vector<SnapshotPtr>& snapshots) const {
  std::uint64_t bytes = 0;
  for (const SnapshotPtr& snapshot : snapshots) bytes += bytes_of_further_tree(*snapshot);
  return bytes;
}

bool VolumeTable::set_lost(const std::string& id, const Digest& blob, bool is_lost) {
  Volume* volume = find(id);
  if (volume == nullptr) return false;
  return is_lost ? volume->lost.insert(blob).second : volume->lost.erase(blob) > 0;
}

std::vector<SnapshotPtr> VolumeTable::shown_at(const std::string& directory,
                                               const std::string& site) const {
  for (const auto& [id, volume] : volumes_) {
    if (volume.is_shown && volume.is_at(directory, site)) return volume.snapshots;
  }
  return {};
}

std::set<std::string> VolumeTable::snapshot_ids() const {
  std::set<std::string> ids;
  for (const auto& [id, volume] : volumes_) {
    for (const std::string& snapshot : volume.record.snapshot_ids()) ids.insert(snapshot);
  }
  return ids;
}

std::set<std::string> VolumeTable::unwatched_links(std::optional<std::uint32_t> user) const {
  std::set<std::string> changing;
  for (const auto& [id, volume] : volumes_) {
    if (volume.record.kind == "detaching") changing.insert(volume.record.directory);
  }
  std::set<std::string> ids;
  for (const auto& [id, volume] : volumes_) {
    const MountRecord& record = volume.record;
    if (record.kind == "link" && record.user == user && record.parent_inode == 0 &&
        volume.site != id && !changing.contains(record.directory))
      ids.insert(id);
  }
  return ids;
}

Volume* VolumeTable::find(const std::string& id) {
  const auto found = volumes_.find(id);
  return found == volumes_.end() ? nullptr : &found->second;
}

void VolumeTable::set_snapshots(TimePoint now, Volume& volume, std::vector<SnapshotPtr> snapshots) {
  for (const SnapshotPtr& snapshot : snapshots) {
    for (const Digest& blob : snapshot->blobs()) inventory_.hold(blob, cache::Hold::mount);
  }
  for (const SnapshotPtr& snapshot : std::exchange(volume.snapshots, std::move(snapshots))) {
    for (const Digest& blob : snapshot->blobs()) {
      inventory_.touch(now, blob);
      inventory_.release_hold(now, blob, cache::Hold::mount);
    }
  }
}

}  // namespace waggle::node
