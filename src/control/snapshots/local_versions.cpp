// The pin of a selection lasts as long as that of its version.
#include "control/snapshots/local_versions.hpp"

#include "base/assert.hpp"

#include <algorithm>
#include <set>

namespace waggle::node {

namespace {

void sort_newest_first(std::vector<LocalVersions::Version>& versions) {
  std::ranges::sort(versions, std::greater(), &LocalVersions::Version::rank);
}

}  // namespace

Pinner pinner_of(const Snapshot& snapshot, const cache::PinTable& pins) {
  const Digest& first = snapshot.files.front().digest;
  if (!pins.holds_for({}, snapshot.pin, first)) return Pinner::nobody;
  if (pins.is_fixed(snapshot.pin, first)) return Pinner::version;
  return snapshot.follows_keep ? Pinner::publish : Pinner::name;
}

void LocalVersions::rank_by(const std::function<std::uint64_t(const Snapshot&)>& rank_of) {
  for (Version& one : versions_) one.rank = rank_of(*one.snapshot);
  sort_newest_first(versions_);
}

LocalVersions::LocalVersions(const std::map<std::string, SnapshotPtr>& snapshots, std::string name)
    : name_(std::move(name)) {
  for (const auto& [id, snapshot] : snapshots) {
    if (snapshot->pin.name != name_) continue;
    if (const auto publication = Publication::of(*snapshot))
      versions_.push_back({*publication, snapshot});
  }
  sort_newest_first(versions_);
}

std::map<std::string, std::vector<LocalVersions::Version>> LocalVersions::by_name(
    const std::map<std::string, SnapshotPtr>& snapshots) {
  std::map<std::string, std::vector<Version>> names;
  for (const auto& [id, snapshot] : snapshots) {
    if (const auto publication = Publication::of(*snapshot))
      names[snapshot->pin.name].push_back({*publication, snapshot});
  }
  for (auto& [name, versions] : names) sort_newest_first(versions);
  return names;
}

std::set<Digest> LocalVersions::superseded_blobs(
    const std::map<std::string, SnapshotPtr>& snapshots, std::set<Digest> blobs,
    const std::function<bool(const Snapshot&)>& is_complete) {
  std::set<SnapshotPtr> superseded;
  for (const auto& [name, versions] : by_name(snapshots)) {
    const auto newest = std::ranges::find_if(versions, [&](const Version& one) {
      return !one.is_selection() && is_complete(*one.snapshot);
    });
    for (auto older = newest; older != versions.end(); ++older) {
      if (older->publication.sequence == newest->publication.sequence ||
          older->publication.owner != newest->publication.owner)
        continue;
      superseded.insert(older->snapshot);
      for (const Digest& blob : older->snapshot->blobs()) blobs.insert(blob);
    }
  }
  for (const auto& [id, snapshot] : snapshots) {
    if (blobs.empty() || superseded.contains(snapshot)) continue;
    for (const auto* entries : {&snapshot->files, &snapshot->parts}) {
      for (const SnapshotEntry& entry : *entries) blobs.erase(entry.digest);
    }
  }
  return blobs;
}

std::vector<LocalVersions::Version> LocalVersions::of_owner(std::uint32_t owner) const {
  std::vector<Version> found = versions_;
  std::erase_if(found, [owner](const Version& one) {
    return one.publication.owner != owner || one.is_selection();
  });
  return found;
}

cache::PinTable::Filter LocalVersions::outdated_by(const Digest& version, std::uint32_t owner,
                                                   std::size_t keep,
                                                   const cache::PinTable& pins) const {
  WAGGLE_ASSERT(keep > 0);
  std::set<std::string> kept{version.to_string()};
  for (const Version& earlier : of_owner(owner)) {
    if (kept.size() < keep) kept.insert(earlier.snapshot->version);
  }
  return all_but(version, pins,
                 [&](const Version& one) { return kept.contains(one.snapshot->version); });
}

cache::PinTable::Filter LocalVersions::outdated_by_copy(const Digest& version,
                                                        const Publication& copied, std::size_t keep,
                                                        const cache::PinTable& pins) const {
  const auto is_outdated = outdated_by(version, copied.owner, keep, pins);
  return all_but(version, pins, [&](const Version& one) {
    return !one.snapshot->follows_keep || one.rank >= copied.sequence ||
           !is_outdated(one.snapshot->pin);
  });
}

cache::PinTable::Filter LocalVersions::left_for(const Digest& version, const Publication& pinned,
                                                const cache::PinTable& pins) const {
  return all_but(version, pins, [&](const Version& one) {
    return one.publication.owner == pinned.owner &&
           (one.snapshot->follows_keep || one.rank >= pinned.sequence);
  });
}

cache::PinTable::Filter LocalVersions::all_but(
    const Digest& version, const cache::PinTable& pins,
    const std::function<bool(const Version&)>& stays) const {
  std::set<Digest> roots{version};
  for (const Version& one : versions_) {
    if (pinner_of(*one.snapshot, pins) == Pinner::version || stays(one))
      roots.insert(one.snapshot->pin.root);
  }
  return [roots, name = name_](const cache::ImagePin& pin) {
    return pin.name == name && !roots.contains(pin.root);
  };
}

std::vector<SnapshotPtr> LocalVersions::spare(const cache::PinTable::Filter& outdated,
                                              const cache::PinTable& pins) const {
  std::vector<SnapshotPtr> found;
  bool has_newer = false;
  for (const Version& one : versions_) {
    const Pinner pinner = pinner_of(*one.snapshot, pins);
    if (has_newer && pinner == Pinner::publish && outdated(one.snapshot->pin))
      found.insert(found.begin(), one.snapshot);
    has_newer = has_newer || (pinner != Pinner::nobody && !one.is_selection());
  }
  return found;
}

cache::PinTable::Filter LocalVersions::pins_of(const std::string& version) const {
  std::set<Digest> roots;
  for (const Version& one : versions_) {
    if (one.snapshot->version.starts_with(version)) roots.insert(one.snapshot->pin.root);
  }
  return [roots, version, name = name_](const cache::ImagePin& pin) {
    return std::string_view(pin.name).substr(0, pin.name.find('@')) == name &&
           (roots.contains(pin.root) || pin.root.to_string().starts_with(version));
  };
}

}  // namespace waggle::node
