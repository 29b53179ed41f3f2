// The result depends on the state alone, so it does not matter which command or fault has led
// there.
#include "control/sources/publications/publication_rules.hpp"

#include "base/assert.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

PublicationUpkeep PublicationUpkeep::of(const PublicationHistory& history,
                                        const std::vector<LocalVersions::Version>& local,
                                        const cache::PinTable& pins,
                                        const std::function<bool(const Snapshot&)>& is_complete,
                                        std::uint64_t now_ms) {
  PublicationUpkeep upkeep;
  const auto record = [&upkeep](NameChanges changes) {
    std::ranges::move(changes, std::back_inserter(upkeep.records));
  };
  bool is_newest = true;
  for (const LocalVersions::Version& one : local) {
    const Snapshot& snapshot = *one.snapshot;
    PublishedVersion own = PublishedVersion::of(snapshot);
    const bool is_gone = history.is_gone(own);
    const bool is_public = !is_gone && history.is_public(own);
    const Pinner pinner = pinner_of(snapshot, pins);
    const std::uint64_t end_ms =
        pinner == Pinner::nobody ? own.pins_end_ms : history.pin_end_of(own, pinner);
    if (is_public != own.publication.is_public || end_ms != own.pins_end_ms) {
      Snapshot changed = snapshot;
      changed.pins_end_ms = end_ms;
      upkeep.changed.push_back(with_visibility(std::move(changed), is_public));
    }
    if (is_gone) {
      upkeep.gone.push_back(snapshot.version);
      continue;
    }
    if (is_public)
      std::ranges::copy(own_blobs_of(snapshot),
                        std::inserter(upkeep.open_blobs, upkeep.open_blobs.end()));
    if (pinner != Pinner::nobody && ((end_ms != 0 && end_ms <= now_ms) ||
                                     (pinner == Pinner::publish && history.is_outdated(own))))
      upkeep.ended_pins.insert(snapshot.pin);
    record(history.settle_access(own));
    own.publication.is_public = is_public;
    if (!one.is_selection() && is_complete(snapshot))
      record(history.adopt(own, std::exchange(is_newest, false)));
  }
  WAGGLE_ASSERT(upkeep.gone.size() < local.size() || upkeep.open_blobs.empty());
  return upkeep;
}

cache::PinTable::Filter pins_replaced_by(const PublishedVersion& chosen, Pinner pinner,
                                         const PublicationHistory& history,
                                         const LocalVersions& local, const cache::PinTable& pins) {
  const Digest version = Digest::parse(chosen.version).value();
  const bool is_pinned = std::ranges::any_of(local.all(), [&](const LocalVersions::Version& one) {
    return one.snapshot->pin.root == version && pinner_of(*one.snapshot, pins) != Pinner::nobody;
  });
  if (pinner == Pinner::name && !is_pinned)
    return local.left_for(version, chosen.publication, pins);
  // The `--keep` of an earlier version, which a drain hands over, counts no more.
  const std::vector<PublishedVersion> versions = history.versions();
  if (pinner != Pinner::publish || chosen.keep == 0 || versions.empty() ||
      !versions.front().is_same_version(chosen))
    return {};
  return local.outdated_by_copy(version, chosen.publication, chosen.keep, pins);
}

PinTerms PinTerms::after(const PublicationHistory& history, const Snapshot* present,
                         const cache::PinTable& pins, Pinner pinner, std::uint64_t ttl_end_ms,
                         std::uint64_t now_ms) {
  const Pinner earlier = present == nullptr ? Pinner::nobody : pinner_of(*present, pins);
  PinTerms terms;
  if (present != nullptr) terms = {present->pins_end_ms, present->follows_keep};
  if (earlier != Pinner::nobody)
    terms.end_ms = history.pin_end_of(PublishedVersion::of(*present), earlier);
  const bool lasts = earlier != Pinner::nobody && (terms.end_ms == 0 || terms.end_ms > now_ms);
  if (pinner == Pinner::nobody) return terms;
  if (pinner == Pinner::publish) {
    if (!lasts || earlier == Pinner::publish) return {ttl_end_ms, true};
    return {later_pin_end(terms.end_ms, ttl_end_ms), terms.follows_keep};
  }
  // An operator can pin a version whose time has run out.
  if (!lasts) terms = {ttl_end_ms > now_ms ? ttl_end_ms : 0, false};
  WAGGLE_ASSERT(terms.end_ms == 0 || terms.end_ms > now_ms);
  return terms;
}

}  // namespace waggle::node
