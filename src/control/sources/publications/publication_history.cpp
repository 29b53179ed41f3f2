// A removal is a tombstone whose key says what it removes. Nobody ever writes a value under such a
// key, so no later write of an uninformed node can undo it.
#include "control/sources/publications/publication_history.hpp"

#include "base/assert.hpp"
#include "base/text.hpp"
#include "naming/version_digits.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <tuple>

namespace waggle::node {

namespace {

std::string version_selector(std::string_view version) { return "v" + key_digits_of(version); }

std::string manifest_selector(const Publication& publication) {
  return "m" + publication.manifest.digest.hex().substr(0, 16);
}

std::string owner_selector(std::optional<std::uint32_t> user) {
  return user ? "u" + std::to_string(*user) : "all";
}

bool has_all_names(NameRecords records, std::uint32_t user) {
  if (records.count(RecordKind::version) < PublicationHistory::names_per_user_max) return false;
  std::set<std::string_view> names;
  records.scan(RecordKind::version, "",
               [&, owner = std::to_string(user)](std::string_view key, ByteView) {
                 const std::string_view name = mirror::take_until(key, ' ');
                 if (mirror::take_until(key, ' ') == owner) names.insert(name);
               });
  return names.size() >= PublicationHistory::names_per_user_max;
}

}  // namespace

PublicationHistory::PublicationHistory(NameRecords records, std::string name, IsHeld is_held,
                                       const std::vector<PublishedVersion>& others)
    : records_(records),
      name_(std::move(name)),
      is_held_(std::move(is_held)),
      access_(records, name_) {
  std::set<std::string> keys;
  records_.scan(RecordKind::version, name_ + " ", [&](std::string_view key, ByteView value) {
    const auto version = PublishedVersion::decode(value);
    if (!version) return;
    keys.emplace(key);
    access_.add(*version);
    if (version->publication.sequence > removed_through(*version)) return all_.push_back(*version);
    removed_.push_back({RecordKind::version, std::string(key)});
  });
  std::vector<PublishedVersion> unrecorded;
  for (PublishedVersion other : others) {
    const Publication& publication = other.publication;
    const std::string key = key_of(publication);
    access_.add(other);
    if (!keys.insert(key).second || publication.sequence <= removed_through(other)) continue;
    // The index may remember a version whose record was deleted.
    if (records_.last_tombstone(RecordKind::version, key) && !is_held_(publication.manifest.digest))
      continue;
    other.claimed_ms = claim_for(publication);
    other.is_recorded = false;
    unrecorded.push_back(std::move(other));
  }
  all_.insert(all_.end(), unrecorded.begin(), unrecorded.end());
  std::ranges::sort(all_, std::greater(), [](const PublishedVersion& one) {
    return std::tie(one.publication.sequence, one.publication.manifest.digest);
  });
}

std::string PublicationHistory::key_of(const Publication& publication) const {
  return fmt::format("{} {} {:016} {}", name_, publication.owner, publication.sequence,
                     manifest_selector(publication));
}

std::uint64_t PublicationHistory::removed_through(const PublishedVersion& version) const {
  std::uint64_t through = 0;
  for (const std::string& selector :
       {owner_selector(std::nullopt), owner_selector(version.publication.owner),
        version_selector(version.version), manifest_selector(version.publication)}) {
    const auto digits =
        records_.last_tombstone(RecordKind::removal, fmt::format("{} {} ", name_, selector));
    if (unsigned long long sequence = 0; digits && mirror::parse_decimal(*digits, sequence))
      through = std::max<std::uint64_t>(through, sequence);
  }
  return through;
}

// Without a recorded claim, the newest version's user owns the name, as in 0.4.0.
const PublishedVersion* PublicationHistory::first_claim() const {
  const auto first = std::ranges::min_element(all_, {}, [](const PublishedVersion& one) {
    return std::tuple(one.claimed_ms, one.claimed_ms == 0 ? ~one.publication.sequence : 0,
                      one.publication.owner);
  });
  return first == all_.end() ? nullptr : &*first;
}

std::uint64_t PublicationHistory::claim_for(const Publication& publication) const {
  const PublishedVersion* first = first_claim();
  if (first == nullptr || first->claimed_ms == 0) return 0;
  return first->publication.owner == publication.owner
             ? first->claimed_ms
             : std::max(publication.sequence, first->claimed_ms + 1);
}

std::optional<std::uint32_t> PublicationHistory::owner() const {
  return all_.empty() ? std::nullopt : std::optional(first_claim()->publication.owner);
}

std::vector<PublishedVersion> PublicationHistory::versions(std::string_view prefix) const {
  const auto user = owner();
  std::vector<PublishedVersion> found;
  std::set<Digest> manifests;
  for (const PublishedVersion& one : all_) {
    const bool is_meant =
        prefix.empty() ? one.publication.owner == user : one.version.starts_with(prefix);
    if (!is_meant || !manifests.insert(one.publication.manifest.digest).second) continue;
    const auto same = std::ranges::find_if(
        found.rbegin(), found.rend(), std::bind_front(&PublishedVersion::is_same_version, &one));
    found.insert(same == found.rend() ? found.end() : same.base(), one)->publication.is_public =
        is_public(one);
  }
  return found;
}

bool PublicationHistory::has_existed() const {
  return !all_.empty() || !removed_.empty() ||
         records_.last_tombstone(RecordKind::version, name_ + " ");
}

std::string PublicationHistory::admit(PublishedVersion& next, const ops::LocalCaller& caller,
                                      std::optional<std::uint32_t> prefix_owner,
                                      std::uint64_t now_ms) const {
  Publication& publication = next.publication;
  publication.owner = owner().value_or(prefix_owner.value_or(caller.uid));
  if (publication.owner != caller.uid && !caller.is_privileged)
    return publication.refusal() + "; choose one that begins with your user name";
  publication.sequence = std::max({now_ms, removed_through(next) + 1,
                                   all_.empty() ? 0 : all_.front().publication.sequence + 1});
  next.claimed_ms = all_.empty() ? publication.sequence : first_claim()->claimed_ms;
  if (!all_.empty()) return {};
  const char* advice = "; remove names with `waggle rm --all`";
  // The last quarter is for operators.
  const std::size_t records_max = NameRecords::versions_max / 4 * (caller.is_user ? 3 : 4);
  if (records_.count(RecordKind::version) >= records_max)
    return fmt::format("the cluster has the limit of {} published versions{}", records_max, advice);
  if (caller.is_user && has_all_names(records_, publication.owner))
    return fmt::format("a user has the limit of {} published names{}", names_per_user_max, advice);
  return {};
}

NameChanges PublicationHistory::record(
    const PublishedVersion& next,
    const std::function<std::vector<NodeId>(const Digest&)>& holders_of) const {
  WAGGLE_ASSERT(Digest::parse(next.version).has_value());
  const std::string key = key_of(next.publication);
  NameChanges changes{{RecordKind::version, key, next.encode()}};
  std::ranges::move(settle_access(next), std::back_inserter(changes));
  changes.insert(changes.end(), removed_.begin(), removed_.end());
  std::vector<PublishedVersion> others;
  for (const PublishedVersion& one : all_) {
    if (one.is_recorded && key_of(one.publication) != key) others.push_back(one);
  }
  // In a full table, a version takes the place of its name's oldest.
  const bool is_full = records_.count(RecordKind::version) >= NameRecords::versions_max;
  std::size_t kept = others.size() - (is_full && !others.empty() ? 1 : 0);
  if (others.size() >= 2 * recorded_min) kept = recorded_min;
  std::set<NodeId> served;
  std::set<std::string_view> counted{next.version};  // is_outdated() needs `keep` of them
  for (std::size_t i = 0; i < others.size() && kept < others.size(); ++i) {
    const Publication& other = others[i].publication;
    const std::size_t before = served.size();
    if (holders_of && !is_full)
      std::ranges::copy(holders_of(other.manifest.digest), std::inserter(served, served.end()));
    const bool counts =
        !is_full && counted.size() < next.keep && counted.insert(others[i].version).second;
    if (i >= kept && served.size() == before && !counts)
      changes.push_back({RecordKind::version, key_of(other)});
  }
  return changes;
}

NameChanges PublicationHistory::note_copy(const Publication& copied) const {
  const auto found = std::ranges::find_if(
      all_, [&](const PublishedVersion& one) { return key_of(one.publication) == key_of(copied); });
  if (found == all_.end() || !found->awaits_copy) return {};
  PublishedVersion changed = *found;
  changed.awaits_copy = false;
  return {{RecordKind::version, key_of(copied), changed.encode()}};
}

NameChanges PublicationHistory::remove(std::string_view prefix, std::optional<std::uint32_t> user,
                                       std::uint64_t now_ms) const {
  if (user && user != owner()) return {};
  std::set<std::string> selectors;
  if (prefix.empty()) {
    selectors.insert(owner_selector(user));
  } else {
    // Only a node that is away may know the version.
    if (versions(prefix).empty()) selectors.insert(version_selector(prefix));
    for (const PublishedVersion& one : versions(prefix)) {
      if (!user || one.publication.owner == user)
        selectors.insert({version_selector(prefix), manifest_selector(one.publication)});
    }
  }
  const std::uint64_t through =
      std::max(now_ms, all_.empty() ? 0 : all_.front().publication.sequence);
  NameChanges changes;
  for (const std::string& selector : selectors)
    changes.push_back({RecordKind::removal, fmt::format("{} {} {:016}", name_, selector, through)});
  return changes;
}

NameChanges PublicationHistory::forget(std::string_view prefix,
                                       const std::function<bool(const NodeId&)>& is_live) const {
  NameChanges changes = removed_;
  for (const PublishedVersion& one : all_) {
    const auto is_copy = [&](const PublishedVersion& other) {
      return other.is_same_version(one) && is_held_(other.publication.manifest.digest);
    };
    if (one.version.starts_with(prefix) && std::ranges::none_of(all_, is_copy) &&
        (one.publisher.is_zero() || is_live(one.publisher)))
      changes.push_back({RecordKind::version, key_of(one.publication)});
  }
  return changes;
}

bool PublicationHistory::is_gone(const PublishedVersion& own) const {
  return own.publication.sequence <= removed_through(own) &&
         std::ranges::none_of(all_, std::bind_front(&PublishedVersion::is_same_version, &own));
}

NameChanges PublicationHistory::adopt(const PublishedVersion& own, bool is_newest_here) const {
  const Publication& publication = own.publication;
  if (publication.sequence <= removed_through(own) ||
      records_.count(RecordKind::version) >= NameRecords::versions_max)
    return {};
  std::size_t newer_count = 0;
  for (const PublishedVersion& one : all_) {
    if (one.publication.sequence < publication.sequence) break;
    if (one.is_recorded && one.publication.manifest == publication.manifest) return {};
    if (++newer_count > recorded_min && !is_newest_here) return {};
  }
  PublishedVersion adopted = own;
  adopted.claimed_ms = claim_for(publication);
  return {{RecordKind::version, key_of(publication), adopted.encode()}};
}

NameChanges PublicationHistory::settle_access(const PublishedVersion& own) const {
  NameChanges changes = access_.marks_for(own);
  if (is_public(own)) return changes;
  // Members of 0.5.0 know no marks.
  for (PublishedVersion one : all_) {
    if (one.is_recorded && one.is_same_version(own) &&
        std::exchange(one.publication.is_public, false))
      changes.push_back({RecordKind::version, key_of(one.publication), one.encode()});
  }
  return changes;
}

std::uint64_t PublicationHistory::rank_of(const PublishedVersion& own) const {
  if (is_gone(own)) return 0;
  const auto latest =
      std::ranges::find_if(all_, std::bind_front(&PublishedVersion::is_same_version, &own));
  return std::max(own.publication.sequence,
                  latest == all_.end() ? 0 : latest->publication.sequence);
}

std::uint64_t PublicationHistory::pin_end_of(const PublishedVersion& own, Pinner pinner) const {
  // Only the publisher's own record has `keep`, and the terms of the command.
  const auto latest = std::ranges::find_if(all_, [&own](const PublishedVersion& one) {
    return one.keep > 0 && one.is_same_version(own);
  });
  if (latest == all_.end() || latest->publication.sequence < own.publication.sequence)
    return own.pins_end_ms;
  if (pinner == Pinner::publish) return latest->pins_end_ms;
  return latest->publication.sequence == own.publication.sequence
             ? own.pins_end_ms
             : later_pin_end(own.pins_end_ms, latest->pins_end_ms);
}

bool PublicationHistory::is_outdated(const PublishedVersion& own) const {
  std::set<std::string_view> newer;
  std::uint64_t keep = 0;
  for (const PublishedVersion& one : all_) {
    if (one.publication.sequence <= own.publication.sequence || one.is_same_version(own)) break;
    if (one.publication.owner != own.publication.owner || one.awaits_copy ||
        !is_held_(one.publication.manifest.digest))
      continue;
    if (newer.empty()) keep = one.keep;
    newer.insert(one.version);
  }
  return keep > 0 && newer.size() >= keep;
}

NameChanges PublicationHistory::expired_of(NameRecords records, std::uint32_t user,
                                           std::uint64_t now_ms, const IsHeld& is_held) {
  constexpr std::size_t changes_max = 256;
  NameChanges changes;
  if (!has_all_names(records, user)) return changes;
  records.scan(RecordKind::version, "", [&](std::string_view key, ByteView value) {
    const auto one = changes.size() < changes_max ? PublishedVersion::decode(value) : std::nullopt;
    if (one && one->publication.owner == user && one->pins_end_ms != 0 &&
        one->pins_end_ms <= now_ms && !is_held(one->publication.manifest.digest))
      changes.push_back({RecordKind::version, std::string(key)});
  });
  return changes;
}

}  // namespace waggle::node
