// The job's own holds end only after those of the pin or the mount have begun.
#include "control/engine/snapshot_builder_driver.hpp"

#include "base/io/async_driver.hpp"
#include "control/engine/pins_driver.hpp"
#include "control/engine/user_rules.hpp"
#include "control/snapshots/mounts_driver.hpp"
#include "control/snapshots/publication.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "gossip/announce/log_barrier.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/name_table_driver.hpp"
#include "node/names/unpin_records.hpp"
#include "trees/mount_point_driver.hpp"

namespace waggle::node {

std::vector<SnapshotPtr> SnapshotBuilder::shown() const {
  if (!options_.mount) return {};
  return deps_.mounts.table().shown_at(options_.mount->directory, options_.mount->site);
}

JobStep SnapshotBuilder::check_directory(const Snapshot* outline) {
  if (!shown().empty()) co_await deps_.mounts.sweep();
  const std::vector<SnapshotPtr> snapshots = shown();
  if (snapshots.empty() || options_.mount->replaces) co_return std::nullopt;
  const Snapshot& other = *snapshots[std::min(made_.size(), snapshots.size() - 1)];
  if (other.pin.name == outline->pin.name && other.selection == options_.selection() &&
      (outline->version.empty() || other.version == outline->version))
    co_return std::nullopt;
  co_return mirror::already_mounted(options_.mount->directory, other.pin.name, other.version)
      .message;
}

bool SnapshotBuilder::needs_tree(const Snapshot& snapshot) const {
  const std::vector<SnapshotPtr> snapshots = shown();
  return options_.mount && !has_volume_ &&
         (snapshots.empty() || !snapshots.front()->has_same_files(snapshot));
}

std::uint64_t SnapshotBuilder::tree_bytes(const Snapshot& snapshot) const {
  return needs_tree(snapshot) ? deps_.mounts.table().bytes_of_further_tree(snapshot) : 0;
}

JobOutcome SnapshotBuilder::check_user_quota(const JobVersion& version,
                                             std::uint64_t more_bytes) const {
  if (!options_.user || !options_.needs_cache()) return std::nullopt;
  UserUsage usage(*options_.user);
  UserUsage of_all(*options_.user);
  for (const auto& [id, snapshot] : deps_.snapshots.all()) {
    if (!snapshot->files.empty() &&
        deps_.pins.table().holds_for({}, snapshot->pin, snapshot->files.back().digest) &&
        (!version.replaced || !version.replaced(snapshot->pin))) {
      usage.add_pinned(*snapshot);
      const auto publication = Publication::of(*snapshot);
      if (publication && publication->owner != 0) of_all.add(*snapshot);
    }
  }
  for (const JobVersion& made : made_) {
    usage.add(*made.snapshot);
    of_all.add(*made.snapshot);
  }
  usage.add_volumes(deps_.mounts.table(),
                    options_.mount && options_.mount->replaces ? options_.mount->directory : "");
  if (needs_tree(version.outline)) usage.add_tree(version.outline);
  usage.add_jobs(deps_.table, options_.job);
  std::string problem = usage.problem(more_bytes, options_.user_bytes_max);
  if (!problem.empty() && options_.pin) problem += ", or publish with --keep 1";
  if (problem.empty() && options_.pin)
    problem = of_all.common_problem(more_bytes, options_.user_bytes_max,
                                    deps_.core.inventory().catalog().quota_bytes());
  return trouble_if(problem);
}

std::string SnapshotBuilder::room_advice(const JobVersion& version) const {
  if (!options_.order.owner.empty()) return {};
  const bool has_earlier = std::ranges::any_of(deps_.snapshots.all(), [&](const auto& entry) {
    return entry.second->pin.name == version.outline.pin.name &&
           deps_.snapshots.state_of(*entry.second).is_pinned;
  });
  return options_.pin && has_earlier ? ", or `waggle unpin` the previous version, which stays "
                                       "pinned until this one is complete"
                                     : "";
}

JobOutcome SnapshotBuilder::check_order() const {
  if (options_.makes_version || !options_.order.owner.empty()) return std::nullopt;
  std::string versions;
  for (const JobVersion& made : made_) {
    const Snapshot& snapshot = *made.snapshot;
    versions += snapshot.version;
    if (options_.pin && !made.is_pin_fixed &&
        !deps_.table.may_set(options_.job, snapshot.pin.name + snapshot.selection,
                             snapshot.version))
      return "a later command has pinned another version, which stays";
  }
  if (options_.mount && options_.mount->replaces &&
      !deps_.table.may_set(
          options_.job,
          (options_.user ? std::to_string(*options_.user) : "") + options_.mount->directory,
          versions))
    return "a later command has mounted another version, which stays";
  return std::nullopt;
}

JobStep SnapshotBuilder::record() {
  for (JobVersion& made : made_) {
    const std::string id = made.snapshot->id();
    const SnapshotPtr old = deps_.snapshots.find(id);
    // The same version may come with newer metadata, which the pin has to cover.
    if (old && !old->files.empty() &&
        deps_.pins.table().is_fixed(old->pin, old->files.front().digest))
      made.is_pin_fixed = true;
    // The snapshot has the time of its pin, which an earlier `unpin --all` does not end.
    if (pins_anew()) {
      auto renewed = std::make_shared<Snapshot>(*made.snapshot);
      renewed->created_ms = UnpinRecords(deps_.names.records()).time_for_pin(unix_now_ms());
      made.snapshot = std::move(renewed);
    }
    std::set<std::string> owners;
    if (old && old != made.snapshot) {
      std::vector<Digest> blobs = old->blobs();
      if (!options_.repaired)
        std::erase_if(blobs, [this](const Digest& blob) { return !deps_.is_here(blob); });
      owners = deps_.pins.table().holders_of(old->pin, blobs);
    }
    if (pins_anew()) owners.insert(options_.order.owner);
    if (!owners.empty()) to_pin_.emplace_back(&made, std::move(owners));
    deps_.snapshots.add(made.snapshot);
    const bool is_saved = co_await deps_.snapshots.is_saved(id);
    if (!is_saved && options_.mount)
      co_return "cannot write the snapshot to disk; see waggled's log";
  }
  co_return std::nullopt;
}

JobStep SnapshotBuilder::mount() {
  std::vector<SnapshotPtr> snapshots;
  snapshots.reserve(made_.size());
  for (const JobVersion& made : made_) snapshots.push_back(made.snapshot);
  const Mounts::Created created = co_await deps_.mounts.create(snapshots, *options_.mount);
  if (created.id.empty())
    co_return Trouble(created.problem,
                      created.may_retry ? Trouble::Retry::at_once : Trouble::Retry::never);
  has_volume_ = true;
  // The user's other mounts may have been built at the same time.
  if (auto trouble = check_user_quota(made_.front(), 0)) {
    co_await deps_.mounts.release_unconfirmed(created.id);
    co_return trouble;
  }
  for (const SnapshotPtr& snapshot : snapshots) deps_.snapshots.note_mounted(snapshot->id());
  progress_.set_volume(created.id);
  co_return std::nullopt;
}

void SnapshotBuilder::pin_for(const std::string& owner, const JobVersion& made,
                              cache::PinTable& table) const {
  const Snapshot& snapshot = *made.snapshot;
  // An owner stands for one version, and its job leaves the pins of commands as they are.
  const bool replaces = made.replaced && owner.empty() && options_.order.owner.empty();
  table.remove(
      [&](const cache::ImagePin& pin) {
        return pin == snapshot.pin || (replaces && made.replaced(pin));
      },
      owner);
  for (const Digest& blob : snapshot.blobs()) table.add(snapshot.pin, blob, owner);
  if (made.is_pin_fixed && owner.empty())
    table.fix(snapshot.pin, snapshot.files.front().digest, snapshot.version);
}

JobStep SnapshotBuilder::pin() {
  for (const auto& [made, owners] : to_pin_) {
    deps_.pins.change([&](cache::PinTable& table) {
      for (const std::string& owner : owners) pin_for(owner, *made, table);
    });
    deps_.snapshots.note_pinned(*made->snapshot);
  }
  mirror::CallbackGate<void> gate(deps_.executor);
  deps_.pins.save(gate.callback());
  if (pins_anew()) {
    // Any member can serve the pin once it knows this node's blobs and names.
    deps_.core.distributor().sync_log(deps_.core.now());
    deps_.core.pump();
    const auto is_announced = [this] {
      return !deps_.core.distributor().gossip().is_log_syncing();
    };
    co_await deps_.core.waits().until(is_announced, gossip::LogBarrier::time_max);
    co_await deps_.names.written();
  }
  const auto saved = co_await gate.wait(content::no_deadline);
  co_return trouble_if(saved ? "" : "cannot write the pins to disk: " + saved.error().message());
}

JobStep SnapshotBuilder::renew(JobVersion version) {
  const SnapshotPtr old = deps_.snapshots.find(version.snapshot->id());
  if (version.snapshot->version != options_.repaired->version)
    co_return "the origin has another version by now; `waggle unpin` it, and pin it again";
  if (!old || old->scope != version.snapshot->scope || old->files != version.snapshot->files ||
      old->blobs() == version.snapshot->blobs())
    co_return std::nullopt;
  auto renewed = std::make_shared<Snapshot>(*version.snapshot);
  renewed->created_ms = old->created_ms;
  version.snapshot = std::move(renewed);
  version.replaced = nullptr;
  add(std::move(version));
  JobOutcome outcome = co_await record();
  if (!outcome && !to_pin_.empty()) outcome = co_await pin();
  co_return outcome;
}

JobStep SnapshotBuilder::finish() {
  JobOutcome outcome;
  if (options_.pin || options_.mount) outcome = check_user_quota(made_.front(), 0);
  if (!outcome) outcome = check_order();
  if (!outcome) outcome = co_await record();
  if (!outcome && options_.mount) outcome = co_await mount();
  if (!outcome && !to_pin_.empty()) outcome = co_await pin();
  co_return outcome;
}

}  // namespace waggle::node
