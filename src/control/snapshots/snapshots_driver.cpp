// One file for each snapshot, named by its id.
#include "control/snapshots/snapshots_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "control/snapshots/local_versions.hpp"
#include "control/snapshots/volume_tree_driver.hpp"
#include "mirror/huggingface/hub_route.hpp"
#include "mirror/huggingface/offline/stored_listings_driver.hpp"
#include "mirror/oci/image.hpp"
#include "mirror/oci/tag_resolver_driver.hpp"
#include "node/core/inventory.hpp"
#include "node/names/cluster_lookups_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <utility>

namespace waggle::node {
namespace {

/// True for a name such as a branch's, for which the cluster remembers what was pinned last.
bool has_last_pin(const std::string& name, const Snapshot& snapshot) {
  return !name.ends_with(snapshot.version) && !name.starts_with(ClusterLookups::ordered_prefix);
}

/// Empty unless the pin is that of a whole image, made by its tag.
ClusterLookups::Names tag_names_of(const cache::ImagePin& pin, const Inventory& inventory) {
  const auto size = inventory.size_here(pin.root);
  const auto image = size ? mirror::ImageName::parse(pin.name) : std::nullopt;
  if (!size || !image || image->is_by_digest()) return {};
  return {{mirror::cluster_name_of(image->to_string()), {pin.root, *size, ""}}};
}

}  // namespace

bool close_to_users(const std::string& data_dir) {
  return std::ranges::all_of(
      std::array{"/blobs", "/partial", "/midstates", "/pins"},
      [&data_dir](const char* folder) { return ::chmod((data_dir + folder).c_str(), 0700) == 0; });
}

Snapshots::Snapshots(const boost::asio::any_io_executor& disk, const cache::DiskSet& disks,
                     Inventory& inventory, const cache::PinTable& pins, ClusterLookups& lookups)
    : disk_(strand_of(disk)),
      disks_(disks),
      directory_(data_dir() + "/snapshots"),
      inventory_(inventory),
      pins_(pins),
      lookups_(lookups) {}

SnapshotPtr Snapshots::load_file(const std::string& path) {
  constexpr std::size_t file_bytes_max = 1024 * limits::MiB;
  const auto text = read_file(path, file_bytes_max, PipeTimeouts{});
  auto snapshot = text ? Snapshot::decode(*text) : std::nullopt;
  if (!snapshot) return nullptr;
  if (needs_upgrade(*snapshot)) {
    const auto shown = read_stored_manifest(disks_, snapshot->files.front().digest);
    if (shown) snapshot = upgraded(*std::move(snapshot), *shown);
    if (shown) static_cast<void>(write_file_atomically(path, snapshot->encode(), 0600));
  }
  const std::string id = snapshot->id();
  return snapshots_[id] = std::make_shared<const Snapshot>(*std::move(snapshot));
}

void Snapshots::load() {
  std::error_code error;
  for (std::filesystem::directory_iterator file(directory_, error), end; !error && file != end;
       file.increment(error)) {
    if (!mirror::is_lower_hex(file->path().filename().string(), 32)) continue;
    if (!load_file(file->path())) {
      logger(LogModule::cache)
          .warn(
              "{} is damaged, or of a newer waggled; its blobs stay cached, and `waggle warm` "
              "lists them again",
              file->path().string());
    }
  }
  if (!LocalVersions::by_name(snapshots_).empty()) static_cast<void>(close_to_users(data_dir()));
}

void Snapshots::add(const SnapshotPtr& snapshot) {
  const std::string id = snapshot->id();
  const bool was_listed = std::exchange(snapshots_[id], snapshot) == snapshot;
  incomplete_.erase(id);
  share_names();
  if (Publication::of(*snapshot)) mark_superseded();
  post_task(disk_, [snapshot, was_listed, path = directory_ + "/" + id] {
    if (was_listed && ::access(path.c_str(), F_OK) == 0) return;
    make_parent_directory(path);
    if (const auto written = write_file_atomically(path, snapshot->encode(), 0600); !written)
      logger(LogModule::cache)
          .warn("cannot write {}: {}; a restart forgets this snapshot", path,
                written.error().message());
  });
}

boost::asio::awaitable<bool> Snapshots::is_saved(std::string id) {
  const std::function<bool()> exists = [path = directory_ + "/" + id] {
    return ::access(path.c_str(), F_OK) == 0;
  };
  co_return co_await run_blocking(disk_, exists);
}

void Snapshots::remove(const std::string& id) {
  snapshots_.erase(id);
  incomplete_.erase(id);
  post_task(disk_, [path = directory_ + "/" + id] { ::unlink(path.c_str()); });
}

void Snapshots::upkeep(const std::set<std::string>& mounted) {
  mounted_ = mounted;
  const auto now = std::tuple(inventory_.eviction_count(), inventory_.catalog().blob_count(),
                              inventory_.other_store().size(), snapshots_.size());
  if (std::exchange(examined_, now) == now) return share_names();
  const std::vector<SnapshotPtr> ordered = by_age();
  std::map<std::string_view, const Snapshot*> newest_by_name;
  for (const SnapshotPtr& snapshot : ordered) newest_by_name[snapshot->pin.name] = snapshot.get();
  incomplete_.clear();
  for (const SnapshotPtr& snapshot : ordered) {
    const std::string id = snapshot->id();
    const State state = state_of(*snapshot);
    if (!state.is_complete) incomplete_.insert(id);
    if (state.is_pinned || mounted.contains(id)) continue;
    // A pin that has lost all its blobs with a disk is repaired by its snapshot.
    const auto is_held = [&](const Digest& blob) { return pins_.holds(snapshot->pin, blob); };
    if (!state.has_all_blobs && inventory_.disks().count() > 1 &&
        std::ranges::all_of(snapshot->blobs(), is_held))
      continue;
    const bool is_outdated = newest_by_name.at(snapshot->pin.name)->version != snapshot->version;
    if (snapshots_.size() > snapshots_max ||
        (!state.is_complete && (is_outdated || !state.has_any_blob)))
      remove(id);
  }
  share_names();
  mark_superseded();
}

void Snapshots::mark_superseded() {
  // The rest of a version stays superseded when its first eviction has ended its snapshot.
  std::set<Digest> rest = inventory_.superseded();
  std::erase_if(rest, [&](const Digest& blob) { return !inventory_.size_here(blob); });
  inventory_.set_superseded(LocalVersions::superseded_blobs(
      snapshots_, std::move(rest),
      [this](const Snapshot& one) { return state_of(one).is_complete; }));
}

void Snapshots::share_names() {
  ClusterLookups::Names names;
  using Reason = content::HeldVersion::Reason;
  ClusterLookups::Versions versions;
  std::map<cache::ImagePin, std::uint64_t> image_times;
  std::set<std::string> refusals;  // a listing must not outlast the refusal that closes it
  for (const SnapshotPtr& snapshot : by_age()) {
    const std::string id = snapshot->id();
    if (incomplete_.contains(id)) continue;
    for (const auto& [name, root] : tag_names_of(snapshot->pin, inventory_)) {
      image_times[snapshot->pin] = snapshot->created_ms;
      if (!pins_.holds(snapshot->pin, root.digest))
        versions.insert({name, {root, snapshot->created_ms}});
    }
    for (const auto& [name, blob] : snapshot->names) {
      if (!inventory_.size_here(blob.digest)) continue;
      content::NamedBlob& shared = names[name];
      const bool is_ordered = name.starts_with(ClusterLookups::ordered_prefix);
      if (!is_ordered || blob.media_type > shared.media_type) shared = blob;
      if (is_ordered) continue;
      refusals.insert(mirror::StoredListings::refusal_name_for(name));
      const bool is_pinned = pins_.holds(snapshot->pin, blob.digest);
      const bool can_move = has_last_pin(name, *snapshot);
      Reason reason = mounted_.contains(id) ? Reason::mounted : Reason::cached;
      if (is_pinned) reason = Reason::pinned;
      if (is_pinned && can_move) names[ClusterLookups::last_pin_name(name)] = blob;
      if (can_move || reason != Reason::cached)
        versions.insert({name, {{blob.digest, blob.size, ""}, snapshot->created_ms, reason}});
    }
  }
  for (const auto& [pin, blobs] : pins_.images()) {
    for (const auto& [name, root] : tag_names_of(pin, inventory_)) {
      versions.insert({name, {root, image_times[pin], Reason::pinned}});
      names[ClusterLookups::last_pin_name(name)] = root;
    }
  }
  lookups_.hold(std::move(names), versions, refusals);
}

void Snapshots::note_pinned(const Snapshot& snapshot) {
  ClusterLookups::Names names = tag_names_of(snapshot.pin, inventory_);
  for (const auto& [name, listing] : snapshot.names) {
    if (has_last_pin(name, snapshot)) names[name] = listing;
  }
  share_names();  // first, because it leaves the records alone while one is being written
  for (const auto& [name, blob] : names) lookups_.pin(name, blob);
}

void Snapshots::note_mounted(const std::string& id) {
  if (mounted_.insert(id).second) share_names();
}

SnapshotPtr Snapshots::find(const std::string& id) const {
  const auto found = snapshots_.find(id);
  return found == snapshots_.end() ? nullptr : found->second;
}

SnapshotPtr Snapshots::newest(const std::function<bool(const Snapshot&)>& matches) const {
  SnapshotPtr best;
  for (const auto& [id, snapshot] : snapshots_) {
    if ((!best || snapshot->created_ms > best->created_ms) && matches(*snapshot)) best = snapshot;
  }
  return best;
}

std::optional<Digest> Snapshots::newest_root(const std::string& image) const {
  const SnapshotPtr stored = newest([&](const Snapshot& other) { return other.pin.name == image; });
  const auto digest = Digest::parse(stored ? stored->version : "");
  return digest ? std::optional(*digest) : std::nullopt;
}

std::vector<SnapshotPtr> Snapshots::by_age() const {
  std::vector<SnapshotPtr> ordered;
  ordered.reserve(snapshots_.size());
  for (const auto& [id, snapshot] : snapshots_) ordered.push_back(snapshot);
  std::ranges::stable_sort(ordered, {},
                           [](const SnapshotPtr& snapshot) { return snapshot->created_ms; });
  return ordered;
}

Snapshots::State Snapshots::state_of(const Snapshot& snapshot) const {
  State state;
  state.have_bytes = snapshot.bytes;
  bool has_unpinned_blob = false;
  for (const auto* entries : {&snapshot.files, &snapshot.parts}) {
    const bool is_content = entries == &snapshot.files || snapshot.files.empty();
    for (const SnapshotEntry& entry : *entries) {
      if (entry.size == 0) continue;
      if (inventory_.size_here(entry.digest)) {
        state.has_any_blob = state.has_any_blob || is_content;
        (pins_.holds(snapshot.pin, entry.digest) ? state.is_pinned : has_unpinned_blob) = true;
        continue;
      }
      state.has_all_blobs = false;
      if (!is_content) continue;
      state.is_complete = false;
      state.have_bytes -= std::min(state.have_bytes, entry.size);
    }
  }
  state.is_pinned = state.is_pinned && !has_unpinned_blob;
  return state;
}

}  // namespace waggle::node
