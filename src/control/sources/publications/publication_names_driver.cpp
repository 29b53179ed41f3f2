// The index has the versions of 0.4.0, and those that are older than the recorded history.
#include "control/sources/publications/publication_names_driver.hpp"

#include "control/engine/pins_driver.hpp"
#include "control/snapshots/local_versions.hpp"
#include "control/snapshots/mounts_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "control/sources/publications/publication_blobs_driver.hpp"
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

void PublicationNames::set_visibility(SnapshotPtr snapshot, bool is_public) const {
  Publication publication = Publication::of(*snapshot).value();
  if (std::exchange(publication.is_public, is_public) != is_public) {
    snapshot = with_visibility(*snapshot, is_public);
    if (!is_public)
      post_task(deps_.workers, [root = deps_.data_dir] { static_cast<void>(close_cache(root)); });
    deps_.snapshots.add(snapshot);
  }
  deps_.mounts.follow_scope(*snapshot);
  const std::vector<Digest> all = snapshot->blobs();
  std::set<Digest> blobs(all.begin(), all.end());
  const LocalVersions local(deps_.snapshots.all(), snapshot->pin.name);
  for (const auto& [other, its] : local.all()) {
    if (is_public || !other.is_public) continue;
    for (const Digest& blob : its->blobs()) blobs.erase(blob);
  }
  deps_.provenance.replace(blobs, publication.supply(snapshot->pin.name));
}

void PublicationNames::end_pins(const PublicationHistory& history, const Snapshot& snapshot) const {
  const cache::PinTable& pins = deps_.pins.table();
  const Digest& first = snapshot.files.front().digest;
  if (!pins.holds(snapshot.pin, first)) return;
  const PublishedVersion own = PublishedVersion::of(snapshot);
  if (!history.have_pins_ended(own, deps_.names.agreed_ms()) &&
      (!snapshot.follows_keep || pins.is_fixed(snapshot.pin, first) || !history.is_outdated(own)))
    return;
  static_cast<void>(remove_pins(
      deps_.pins, [&snapshot](const cache::ImagePin& pin) { return pin == snapshot.pin; }));
  deps_.pins.save();
}

std::vector<mirror::PublicationName> PublicationNames::reconcile(const std::string& only) const {
  std::vector<mirror::PublicationName> gone;
  if (!deps_.core.is_ready() || !deps_.names.is_synced()) return gone;
  NameChanges changes;
  for (const auto& [name, local] : LocalVersions::by_name(deps_.snapshots.all())) {
    if (!only.empty() && name != only) continue;
    std::vector<PublishedVersion> own;
    for (const LocalVersions::Version& one : local)
      own.push_back(PublishedVersion::of(*one.snapshot));
    const PublicationHistory history(deps_.names.records(), name, is_held(), own);
    bool is_newest = true;
    for (std::size_t i = 0; i < own.size(); ++i) {
      const Snapshot& snapshot = *local[i].snapshot;
      if (history.is_gone(own[i])) {
        gone.push_back({name, snapshot.version});
        continue;
      }
      end_pins(history, snapshot);
      if (const auto is_public = history.changed_visibility(own[i]))
        set_visibility(local[i].snapshot, *is_public);
      if (!local[i].is_selection() && deps_.snapshots.was_complete(snapshot))
        std::ranges::move(history.adopt(own[i], std::exchange(is_newest, false)),
                          std::back_inserter(changes));
    }
  }
  if (deps_.names.is_current()) deps_.names.change(changes);
  return gone;
}

}  // namespace waggle::node
