// The ends of the jobs that remove pins.
#include "control/engine/job_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/shared_lookups.hpp"
#include "control/engine/pins_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "node/core/core_loop_driver.hpp"

namespace waggle::node {

std::optional<content::NamedBlob> JobDeps::last_pin_of(const std::string& name) const {
  const auto pin = content::last_pin_of(
      lookups.versions(name), [this](const Digest& root) { return store.is_available(root); });
  return pin ? std::optional(pin->root) : std::nullopt;
}

BlobStorage JobDeps::storage_of(const Digest& digest) const {
  if (core.inventory().size_here(digest)) return BlobStorage::complete;
  return core.inventory().is_committing(digest) ? BlobStorage::committing : BlobStorage::absent;
}

void end_when_pins_are_saved(PinsDriver& pins, std::shared_ptr<JobProgress> progress) {
  pins.save([progress = std::move(progress)](const Result<void>& saved) {
    if (!saved) progress->fail("cannot write the pins to disk", saved.error().message());
    progress->end(steady_now());
  });
}

std::optional<std::set<Digest>> remove_pins(PinsDriver& pins,
                                            const cache::PinTable::Filter& matches,
                                            const std::string& owner) {
  const std::vector<Digest> before = pins.table().blobs();
  bool found = false;
  pins.change([&](cache::PinTable& table) { found = table.remove(matches, owner); });
  if (!found) return std::nullopt;
  std::set<Digest> released(before.begin(), before.end());
  std::erase_if(released, [&](const Digest& blob) { return pins.table().is_pinned(blob); });
  return released;
}

std::set<std::string> owners_matching(const PinsDriver& pins,
                                      const cache::PinTable::Filter& matches) {
  std::set<std::string> owners;
  for (const auto& [owner, image] : pins.table().owners()) {
    if (matches(image)) owners.insert(owner);
  }
  return owners;
}

void end_unpinning(const JobDeps& deps, std::set<Digest> released,
                   std::shared_ptr<JobProgress> progress) {
  for (const auto& [id, snapshot] : deps.snapshots.all()) {
    if (const auto list = snapshot->object_list()) released.erase(*list);
  }
  for (const Digest& blob : released) {
    const auto known = deps.store.known(blob);
    if (!known || deps.storage_of(blob) == BlobStorage::absent) continue;
    progress->add_size(known->size);
    progress->add_present(known->size);
  }
  deps.snapshots.share_names();
  end_when_pins_are_saved(deps.pins, std::move(progress));
}

}  // namespace waggle::node
