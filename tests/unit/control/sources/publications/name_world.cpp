// Each command calls the cores in the order in which its driver does.
#include "name_world.hpp"

#include "control/sources/publications/bundler.hpp"
#include "node/names/unpin_records.hpp"
#include "trees/file_ranges.hpp"

namespace waggle::node::test {

std::vector<std::size_t> NameWorld::side_of(std::size_t at) {
  std::vector<std::size_t> nodes;
  for (std::size_t i = 0; i < world.nodes().size(); ++i) {
    if (world.node(i).is_up() && world.node(i).side == world.node(at).side) nodes.push_back(i);
  }
  return nodes;
}

bool NameWorld::is_held(std::size_t at, const Digest& blob) {
  return std::ranges::any_of(side_of(at), [&](std::size_t other) {
    return machines[other].blobs.contains(blob) ||
           std::ranges::any_of(machines[other].tags,
                               [&](const auto& pin) { return pin.second.root.digest == blob; });
  });
}

std::function<bool(const NodeId&)> NameWorld::is_live(std::size_t at) {
  return [this, at](const NodeId& id) {
    return std::ranges::any_of(side_of(at),
                               [&](std::size_t other) { return world.node(other).id() == id; });
  };
}

PublicationHistory NameWorld::history(std::size_t at, const std::string& name) {
  std::vector<PublishedVersion> indexed;
  if (machines[at].indexed.contains(name)) indexed.push_back(machines[at].indexed.at(name));
  return {records(at), name, std::bind_front(&NameWorld::is_held, this, at), indexed};
}

LocalVersions NameWorld::local(std::size_t at, const std::string& name) {
  LocalVersions versions(machines[at].snapshots, name);
  const PublicationHistory known = history(at, name);
  versions.rank_by([&](const Snapshot& one) { return known.rank_of(PublishedVersion::of(one)); });
  return versions;
}

std::uint64_t NameWorld::now_ms(std::size_t at) {
  std::uint64_t time = 0;
  world.node(at).input(
      [&](objects::TableCore& core, TimePoint now) { time = core.agreed_ms(now); });
  return time;
}

bool NameWorld::is_complete(std::size_t at, const Snapshot& snapshot) {
  return std::ranges::all_of(snapshot.blobs(),
                             [&](const Digest& blob) { return machines[at].blobs.contains(blob); });
}

std::string NameWorld::stream_of(const PublishedVersion& version) const {
  const mirror::TreeManifest& manifest = *manifests_.at(version.publication.manifest.digest);
  const auto placed = manifest.files_by_blob();
  std::string stream;
  for (std::size_t i = 0; i < placed.size(); ++i) {
    stream += as_text(mirror::FileRanges(placed[i]).only_files(
        0, as_bytes(blobs_.at(manifest.blobs[i].whole.digest))));
  }
  return stream;
}

Files NameWorld::files_of(const PublishedVersion& version) const {
  const mirror::TreeManifest& manifest = *manifests_.at(version.publication.manifest.digest);
  const std::string stream = stream_of(version);
  Files files;
  for (const mirror::TreeEntry& entry : manifest.entries) {
    std::uint64_t offset = entry.offset;
    for (std::size_t i = 0; i < entry.blob; ++i) offset += manifest.blobs[i].whole.size;
    files[entry.path] = stream.substr(offset, entry.size);
  }
  return files;
}

void NameWorld::write(std::size_t at, const NameChanges& changes) {
  bool is_done = false;
  world.node(at).input([&](objects::TableCore& core, TimePoint now) {
    NameRecords::write(core, now, changes, [&](const auto& failure) { is_done = !failure; });
  });
  world.run_until([&] { return is_done; }, std::chrono::seconds(30));
  WAGGLE_ASSERT(is_done);
}

content::Piece NameWorld::store(std::size_t at, const std::string& bytes) {
  const Digest digest = sha256_of(as_bytes(bytes));
  blobs_[digest] = bytes;
  machines[at].blobs.insert(digest);
  return {digest, bytes.size()};
}

mirror::TreeManifest NameWorld::build(std::size_t at, const std::string& name, const Files& files,
                                      const PublishOptions& options) {
  mirror::TreeManifest manifest{.entries = {}, .name = name};
  for (const auto& [path, bytes] : files) {
    manifest.entries.push_back({.path = path,
                                .size = bytes.size(),
                                .modified_seconds = options.modified_seconds,
                                .digest = sha256_of(as_bytes(bytes))});
  }
  Bundler bundler(manifest);
  if (const LocalVersions earlier = local(at, name); !earlier.all().empty())
    bundler.offer(*manifests_.at(earlier.all().front().publication.manifest.digest),
                  [&](const Digest& bundle) { return machines[at].blobs.contains(bundle); });
  for (mirror::TreeEntry& entry : manifest.entries) {
    if (entry.path.starts_with("large")) {
      bundler.add_large(entry, {store(at, files.at(entry.path))});
    } else {
      bundler.add_small(entry, as_bytes(files.at(entry.path)));
    }
  }
  if (!bundler.open_bundle().empty())
    bundler.close_bundle(store(at, std::string(as_text(bundler.open_bundle()))));
  return manifest;
}

void NameWorld::add(std::size_t at, Snapshot snapshot, Pinner pinner,
                    const cache::PinTable::Filter& replaced) {
  Machine& machine = machines[at];
  const SnapshotPtr old = machine.snapshots[snapshot.id()];
  const Pinner earlier = old ? pinner_of(*old, machine.pins) : Pinner::nobody;
  snapshot.created_ms = UnpinRecords(records(at)).time_for_pin(now_ms(at));
  std::ranges::copy(snapshot.blobs(), std::inserter(machine.blobs, machine.blobs.end()));
  if (pinner != Pinner::nobody || earlier != Pinner::nobody) {
    machine.pins.remove([&](const cache::ImagePin& pin) {
      return pin == snapshot.pin || (replaced && replaced(pin));
    });
    for (const Digest& blob : snapshot.blobs()) machine.pins.add(snapshot.pin, blob);
    if (pinner == Pinner::version || earlier == Pinner::version)
      machine.pins.fix(snapshot.pin, snapshot.files.front().digest, snapshot.version);
  }
  const std::string id = snapshot.id();
  machine.snapshots[id] = std::make_shared<const Snapshot>(std::move(snapshot));
}

std::optional<PublishedVersion> NameWorld::publish(std::size_t at, const std::string& name,
                                                   std::uint32_t user, const Files& files,
                                                   const PublishOptions& options) {
  PublishedVersion next{.publication = {.is_public = options.is_public},
                        .keep = options.keep,
                        .publisher = world.node(at).id()};
  const ops::LocalCaller caller{user, user == 0, user != 0};
  if (!history(at, name).admit(next, caller, std::nullopt, now_ms(at)).empty()) return std::nullopt;
  const auto manifest =
      std::make_shared<const mirror::TreeManifest>(build(at, name, files, options));
  Publication& publication = next.publication;
  publication.manifest = store(at, manifest->encode());
  manifests_[publication.manifest.digest] = manifest;
  next.version = manifest->version().to_string();
  next.pins_end_ms = options.ttl_ms == 0 ? 0 : now_ms(at) + options.ttl_ms;
  WAGGLE_ASSERT(history(at, name).admit(next, caller, std::nullopt, now_ms(at)).empty());
  Snapshot made = publication.snapshot(name, manifest->version(), *manifest, publication.manifest);
  const auto present = machines[at].snapshots.find(made.id());
  PinTerms::after(history(at, name),
                  present == machines[at].snapshots.end() ? nullptr : present->second.get(),
                  machines[at].pins, Pinner::publish, next.pins_end_ms, now_ms(at))
      .apply_to(made);
  add(at, made, Pinner::publish,
      local(at, name).outdated_by(made.pin.root, publication.owner, next.keep, machines[at].pins));
  for (const std::size_t other : side_of(at)) machines[other].indexed[name] = {publication};
  const auto holders_of = [&](const Digest& blob) {
    std::vector<NodeId> holders;
    for (const std::size_t other : side_of(at)) {
      if (other != at && machines[other].blobs.contains(blob))
        holders.push_back(world.node(other).id());
    }
    return holders;
  };
  write(at, history(at, name).record(next, holders_of));
  return next;
}

std::optional<Resolved> NameWorld::resolve(std::size_t at, const std::string& name,
                                           const std::string& prefix) {
  auto versions = history(at, name).versions(prefix);
  if (!prefix.empty()) {  // the index has a name for each version that a node holds
    for (const std::size_t other : side_of(at)) {
      const LocalVersions held(machines[other].snapshots, name);
      for (const LocalVersions::Version& one : held.all()) {
        if (one.snapshot->version == prefix) versions.push_back({one.publication, prefix});
      }
    }
  }
  if (versions.empty()) return std::nullopt;
  content::VersionChoice choice(versions.size());
  while (const auto index = choice.next()) {
    const Digest& root = versions[*index].publication.manifest.digest;
    const bool is_whole =
        is_held(at, root) &&
        std::ranges::all_of(manifests_.at(root)->blobs, [&](const mirror::TreeBlob& blob) {
          return is_held(at, blob.whole.digest);
        });
    choice.tell(is_whole ? content::Holding::whole : content::Holding::lacking);
  }
  if (!choice.is_whole()) return std::nullopt;
  Resolved resolved{versions[choice.chosen()]};
  const mirror::TreeManifest& chosen = *manifests_.at(resolved.version.publication.manifest.digest);
  resolved.version.version = chosen.version().to_string();
  resolved.version.publication.is_public = history(at, name).is_public(resolved.version);
  mirror::TreeGuard::Manifests newer;
  mirror::TreeGuard::Manifests older;
  std::size_t newer_count = 0;
  for (std::size_t i = 0; i < versions.size(); ++i) {
    if (versions[i].is_same_version(resolved.version)) continue;
    newer_count += i < choice.chosen() ? 1 : 0;
    if (const Digest& root = versions[i].publication.manifest.digest; is_held(at, root))
      (i < choice.chosen() ? newer : older).push_back(manifests_.at(root));
  }
  if (newer_count > 0)
    resolved.guard = newer.size() == newer_count
                         ? mirror::TreeGuard::keeping(newer, chosen)
                         : mirror::TreeGuard::keeping_all_but(older, chosen);
  follow_members(at);
  resolved.warns = newer_count > 0 || !machines[at].members.value().doubt().empty();
  return resolved;
}

std::string NameWorld::fetch(std::size_t at, const std::string& name,
                             const PublishedVersion& version, Pinner pinner) {
  const Publication& publication = version.publication;
  const mirror::TreeManifest& manifest = *manifests_.at(publication.manifest.digest);
  Snapshot made = publication.snapshot(name, manifest.version(), manifest, publication.manifest);
  const cache::PinTable& pins = machines[at].pins;
  const auto found = machines[at].snapshots.find(made.id());
  const Snapshot* present = found == machines[at].snapshots.end() ? nullptr : found->second.get();
  PinTerms::after(history(at, name), present, pins, pinner, version.pins_end_ms, now_ms(at))
      .apply_to(made);
  add(at, made, pinner,
      pins_replaced_by(version, pinner, history(at, name), local(at, name), pins));
  return made.id();
}

void NameWorld::unpin(std::size_t at, const std::string& name, bool is_everywhere) {
  const std::uint64_t time_ms = now_ms(at);
  for (const std::size_t node : is_everywhere ? side_of(at) : std::vector{at})
    machines[node].pins.remove(local(node, name).pins_of(""));
  if (is_everywhere) write(at, UnpinRecords(records(at)).record({name, std::nullopt, time_ms}));
}

void NameWorld::delete_copies(std::size_t at, const std::string& name, const std::string& version) {
  Machine& machine = machines[at];
  machine.pins.remove(LocalVersions(machine.snapshots, name).pins_of(version));
  std::erase_if(machine.snapshots, [&](const auto& entry) {
    return entry.second->pin.name == name && entry.second->version.starts_with(version);
  });
  std::set<Digest> listed;
  for (const auto& [id, snapshot] : machine.snapshots)
    std::ranges::copy(snapshot->blobs(), std::inserter(listed, listed.end()));
  std::erase_if(machine.blobs, [&](const Digest& blob) { return !listed.contains(blob); });
}

void NameWorld::remove_here(std::size_t at, const std::string& name, const std::string& version) {
  delete_copies(at, name, version);
  write(at, history(at, name).forget(version, is_live(at)));
}

void NameWorld::remove(std::size_t at, const std::string& name, const std::string& version) {
  const NameChanges removal = history(at, name).remove(version, std::nullopt, now_ms(at));
  for (const std::size_t other : side_of(at)) delete_copies(other, name, version);
  write(at, removal);
  write(at, history(at, name).forget(version, is_live(at)));
}

bool NameWorld::drain(std::size_t at) {
  for (const auto& [name, versions] : LocalVersions::by_name(machines[at].snapshots)) {
    std::vector<SnapshotPtr> pinned;
    for (const LocalVersions::Version& one : versions) {
      if (pinner_of(*one.snapshot, machines[at].pins) != Pinner::nobody &&
          !history(at, name).is_gone(PublishedVersion::of(*one.snapshot)))
        pinned.push_back(one.snapshot);
    }
    for (const SnapshotPtr& snapshot : handover_order({pinned})) {
      const Pinner pinner = pinner_of(*snapshot, machines[at].pins);
      std::vector<Taker> takers;
      std::map<NodeId, std::size_t> indexes;
      for (const std::size_t other : side_of(at)) {
        const auto its = machines[other].snapshots.find(snapshot->id());
        const bool has_copy = its != machines[other].snapshots.end();
        indexes[world.node(other).id()] = other;
        if (other != at)
          takers.push_back(
              {world.node(other).id(), "", has_copy,
               has_copy && pinner_of(*its->second, machines[other].pins) != Pinner::nobody});
      }
      const auto steps = plan_handover(*snapshot, pinner, pinner == Pinner::publish, takers);
      if (steps.empty()) return false;
      const std::size_t taker = indexes.at(steps.front().to);
      fetch(taker, name, resolve(taker, name, snapshot->version).value().version,
            steps.front().command.is_copy ? Pinner::publish : Pinner::version);
    }
  }
  return true;
}

void NameWorld::evict(std::size_t at, double chance) {
  Machine& machine = machines[at];
  std::set<Digest> mounted;
  for (const std::string& id : machine.mounted)
    std::ranges::copy(machine.snapshots.at(id)->blobs(), std::inserter(mounted, mounted.end()));
  std::erase_if(machine.blobs, [&](const Digest& blob) {
    return !machine.pins.is_pinned(blob) && !mounted.contains(blob) && world.prng().chance(chance);
  });
  std::erase_if(machine.snapshots,
                [&](const auto& entry) { return !is_complete(at, *entry.second); });
}

PinRecords& NameWorld::tag_records(std::size_t at) {
  auto& tags = machines[at].tag_records;
  if (!tags) tags.emplace(records(at), world.node(at).id());
  return *tags;
}

void NameWorld::pin_tag(std::size_t at, const Digest& root) {
  machines[at].tags = {{"tag", {{root, 1, ""}, now_ms(at)}}};
  write(at, {tag_records(at).pin("tag", {root, 1, ""}, now_ms(at))});
}

std::optional<Digest> NameWorld::resolve_tag(std::size_t at) {
  const auto pin = content::last_pin_of(content::in_order(tag_records(at).of("tag")),
                                        std::bind_front(&NameWorld::is_held, this, at));
  return pin ? std::optional(pin->root.digest) : std::nullopt;
}

void NameWorld::follow_members(std::size_t at) {
  Machine& machine = machines[at];
  if (!machine.members) machine.members.emplace(world.now(), machine.members_file);
  std::vector<KnownMembers::Sighting> live;
  for (const std::size_t other : side_of(at)) {
    machine.epoch = std::max(machine.epoch, machines[other].epoch);
    if (other != at) live.push_back({world.node(other).id(), "n" + std::to_string(other)});
  }
  machine.members->update(world.now(), live, machine.epoch, true);
  if (machine.members->is_complete() && machine.epoch == 0)
    machine.epoch = machine.members->epoch() != 0 ? machine.members->epoch() : ++digest_count_;
  machine.members_file = machine.members->encode();
}

void NameWorld::upkeep(std::size_t at) {
  follow_members(at);
  Machine& machine = machines[at];
  NameChanges changes = tag_records(at).reconcile(machine.tags, is_live(at));
  machine.open_blobs.clear();
  for (const auto& [name, versions] : LocalVersions::by_name(machine.snapshots)) {
    std::vector<PublishedVersion> own;
    for (const LocalVersions::Version& one : versions)
      own.push_back(PublishedVersion::of(*one.snapshot));
    const PublicationUpkeep work = PublicationUpkeep::of(
        {records(at), name, std::bind_front(&NameWorld::is_held, this, at), own}, versions,
        machine.pins, std::bind_front(&NameWorld::is_complete, this, at), now_ms(at));
    for (const SnapshotPtr& snapshot : work.changed) machine.snapshots[snapshot->id()] = snapshot;
    machine.open_blobs[name] = work.open_blobs;
    machine.pins.remove([&](const cache::ImagePin& pin) { return work.ended_pins.contains(pin); });
    std::ranges::copy(work.records, std::back_inserter(changes));
    for (const LocalVersions::Version& one : versions) {
      const Snapshot& snapshot = *one.snapshot;
      if (std::ranges::count(work.gone, snapshot.version) > 0 &&
          !machine.mounted.contains(snapshot.id()))
        delete_copies(at, name, snapshot.version);
      for (const Unpin& unpin : UnpinRecords(records(at)).all()) {
        if (unpin.what == name && unpin.ends(snapshot.created_ms, one.publication.owner))
          machine.pins.remove([&](const cache::ImagePin& pin) { return pin == snapshot.pin; });
      }
    }
  }
  write(at, changes);
}

void NameWorld::crash(std::size_t at) {
  Machine& machine = machines[at];
  machine.open_blobs.clear();
  machine.members.reset();
  machine.tag_records.reset();
  machine.epoch = 0;
  if (world.node(at).is_up()) world.node(at).crash();
}

}  // namespace waggle::node::test
