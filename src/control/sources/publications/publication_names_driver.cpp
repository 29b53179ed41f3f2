// The index has the versions of 0.4.0, and those that are older than the recorded history.
#include "control/sources/publications/publication_names_driver.hpp"

#include "control/engine/pins_driver.hpp"
#include "control/snapshots/local_versions.hpp"
#include "control/snapshots/mounts_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "node/access/provenance_store_driver.hpp"
#include "node/names/name_table_driver.hpp"

namespace waggle::node {

PublicationHistory::IsHeld PublicationNames::is_held() const {
  return [&core = deps_.core](const Digest& manifest) {
    return core.distributor().is_in_cluster(manifest);
  };
}

PublicationHistory PublicationNames::history(const mirror::PublicationName& name) const {
  std::vector<PublishedVersion> indexed;
  if (const auto named = Publication::find(deps_.lookups, name))
    indexed.push_back({*named, name.version});
  if (const auto newest = Publication::find(deps_.lookups, {name.name}))
    indexed.push_back({*newest});
  return {deps_.names.records(), name.name, is_held(), indexed};
}

boost::asio::awaitable<void> PublicationNames::forget(mirror::PublicationName name) const {
  static_cast<void>(reconcile(name.name));
  const std::vector<PublishedVersion> versions = history(name).versions(name.version);
  const auto has_no_holder = [&] {
    return versions.empty() || !is_held()(versions.front().publication.manifest.digest);
  };
  co_await deps_.core.waits().until(has_no_holder, std::chrono::milliseconds(500));
  deps_.names.change(history(name).forget(
      name.version, [this](const NodeId& node) { return deps_.core.distributor().is_live(node); }));
  const mirror::PublicationName plain{name.name};
  const auto newest = Publication::find(deps_.lookups, plain);
  if (newest && !is_held()(newest->manifest.digest) &&
      (name.version.empty() || (!versions.empty() && versions.front().publication == newest))) {
    deps_.lookups.keep(Publication::shared_name(plain), {}, content::SharedLookups::Reach::cluster);
    deps_.snapshots.share_names();
  }
  co_await deps_.names.written();
}

PublicationHistory PublicationNames::history_of(
    const std::string& name, const std::vector<LocalVersions::Version>& own) const {
  std::vector<PublishedVersion> known;
  known.reserve(own.size());
  for (const LocalVersions::Version& one : own)
    known.push_back(PublishedVersion::of(*one.snapshot));
  for (const LocalVersions::Version& one : own) {
    const std::string& version = one.snapshot->version;
    if (const auto named = Publication::find(deps_.lookups, {name, version}))
      known.push_back({*named, version});
  }
  return {deps_.names.records(), name, is_held(), known};
}

LocalVersions PublicationNames::local(const std::string& name) const {
  LocalVersions versions(deps_.snapshots.all(), name);
  const PublicationHistory history = history_of(name, versions.all());
  versions.rank_by([&](const Snapshot& one) { return history.rank_of(PublishedVersion::of(one)); });
  return versions;
}

void PublicationNames::set_terms(Snapshot& snapshot, Pinner pinner,
                                 std::uint64_t ttl_end_ms) const {
  PinTerms::after(history({snapshot.pin.name}), deps_.snapshots.find(snapshot.id()).get(),
                  deps_.pins.table(), pinner, ttl_end_ms, deps_.names.agreed_ms())
      .apply_to(snapshot);
}

void PublicationNames::carry_out(const std::string& name, PublicationUpkeep upkeep,
                                 NameChanges& records) const {
  for (const SnapshotPtr& snapshot : upkeep.changed) {
    deps_.snapshots.add(snapshot);
    deps_.mounts.follow_scope(*snapshot);
  }
  deps_.provenance.open_publication(name, std::move(upkeep.open_blobs));
  if (!upkeep.ended_pins.empty()) {
    static_cast<void>(remove_pins(
        deps_.pins, [&](const cache::ImagePin& pin) { return upkeep.ended_pins.contains(pin); }));
    deps_.pins.save();
  }
  std::ranges::move(upkeep.records, std::back_inserter(records));
}

std::vector<mirror::PublicationName> PublicationNames::reconcile(const std::string& only) const {
  std::vector<mirror::PublicationName> gone;
  if (!deps_.core.is_ready() || !deps_.names.is_synced()) return gone;
  const auto names =
      only.empty() ? LocalVersions::by_name(deps_.snapshots.all())
                   : std::map{std::pair(only, LocalVersions(deps_.snapshots.all(), only).all())};
  for (const std::string& name : deps_.provenance.open_publications()) {
    if (only.empty() && !names.contains(name)) deps_.provenance.open_publication(name, {});
  }
  NameChanges records;
  for (const auto& [name, own] : names) {
    PublicationUpkeep upkeep = PublicationUpkeep::of(
        history_of(name, own), own, deps_.pins.table(),
        std::bind_front(&Snapshots::was_complete, &deps_.snapshots), deps_.names.agreed_ms());
    for (const std::string& version : upkeep.gone) gone.push_back({name, version});
    carry_out(name, std::move(upkeep), records);
  }
  // A mount may have been under way when its version changed.
  for (const auto& [id, volume] : deps_.mounts.all()) {
    const auto shown = volume.snapshots.empty() ? nullptr : volume.snapshots.front();
    if (!shown || !names.contains(shown->pin.name)) continue;
    const SnapshotPtr current = deps_.snapshots.find(shown->id());
    if (current && current->scope != shown->scope) deps_.mounts.follow_scope(*current);
  }
  if (deps_.names.is_current()) deps_.names.change(records);
  return gone;
}

}  // namespace waggle::node
