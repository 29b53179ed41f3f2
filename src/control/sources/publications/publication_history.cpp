// A removal is a tombstone whose key says what it removes. Nobody ever writes a value under such a
// key, so no later write of an uninformed node can undo it.
#include "control/sources/publications/publication_history.hpp"

#include "base/assert.hpp"
#include "base/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <tuple>

namespace waggle::node {

namespace {

bool is_same_version(const PublishedVersion& a, const PublishedVersion& b) {
  return a.publication.owner == b.publication.owner &&
         (a.publication.manifest == b.publication.manifest ||
          (!a.version.empty() && a.version == b.version));
}

std::string version_selector(std::string_view version) {
  return "v" + std::string(version.substr(version.find(':') + 1,
                                          mirror::PublicationName::version_digits_min));
}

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

Bytes PublishedVersion::encode() const {
  MsgWriter out;
  out.array(12).bin(publication.manifest.digest.to_wire()).uint(publication.manifest.size);
  out.uint(publication.sequence).uint(publication.owner).uint(publication.is_public ? 1 : 0);
  out.str(version).uint(bytes).uint(pins_end_ms).uint(keep).bin(publisher.bytes).uint(claimed_ms);
  out.uint(awaits_copy ? 1 : 0);
  return to_bytes(out.bytes());
}

std::optional<PublishedVersion> PublishedVersion::decode(ByteView value) {
  MsgReader in = NameRecords::fields_of(value);
  PublishedVersion read{{NameRecords::read_piece(in), in.uint(INT64_MAX),
                         static_cast<std::uint32_t>(in.uint(UINT32_MAX - 1)), in.uint(1) == 1},
                        std::string(in.str()),
                        in.uint(),
                        in.uint(),
                        in.uint(),
                        NameRecords::read_node(in),
                        in.uint(INT64_MAX),
                        in.uint(1) == 1,
                        true};
  if (!in.ok() || !Digest::parse(read.version) ||
      read.publication.manifest.size > mirror::TreeManifest::bytes_max)
    return std::nullopt;
  return read;
}

PublishedVersion PublishedVersion::of(const Snapshot& snapshot) {
  return {Publication::of(snapshot).value(), snapshot.version, snapshot.bytes,
          snapshot.pins_end_ms};
}

PublicationHistory::PublicationHistory(NameRecords records, std::string name, IsHeld is_held,
                                       const std::vector<PublishedVersion>& others)
    : records_(records), name_(std::move(name)), is_held_(std::move(is_held)) {
  std::set<std::string> keys;
  records_.scan(RecordKind::version, name_ + " ", [&](std::string_view key, ByteView value) {
    const auto version = PublishedVersion::decode(value);
    if (!version) return;
    keys.emplace(key);
    if (version->publication.sequence > removed_through(*version)) return all_.push_back(*version);
    removed_.push_back({RecordKind::version, std::string(key)});
  });
  std::vector<PublishedVersion> unrecorded;
  for (PublishedVersion other : others) {
    const Publication& publication = other.publication;
    const std::string key = key_of(publication);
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
  std::set<std::string_view> closed;  // published again as private
  for (const PublishedVersion& one : all_) {
    const bool is_meant =
        prefix.empty() ? one.publication.owner == user : one.version.starts_with(prefix);
    if (!is_meant || !manifests.insert(one.publication.manifest.digest).second) continue;
    if (!one.publication.is_public) closed.insert(one.version);
    found.emplace_back(one).publication.is_public = !closed.contains(one.version);
  }
  return found;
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
  changes.insert(changes.end(), removed_.begin(), removed_.end());
  std::vector<Publication> others;
  for (const PublishedVersion& one : all_) {
    if (one.is_recorded && key_of(one.publication) != key) others.push_back(one.publication);
  }
  // In a full table, a version takes the place of its name's oldest.
  const bool is_full = records_.count(RecordKind::version) >= NameRecords::versions_max;
  std::size_t kept = others.size() - (is_full && !others.empty() ? 1 : 0);
  if (others.size() >= 2 * recorded_min) kept = recorded_min;
  std::set<NodeId> served;
  for (std::size_t i = 0; i < others.size() && kept < others.size(); ++i) {
    const std::size_t before = served.size();
    if (holders_of && !is_full)
      std::ranges::copy(holders_of(others[i].manifest.digest), std::inserter(served, served.end()));
    if (i >= kept && served.size() == before)
      changes.push_back({RecordKind::version, key_of(others[i])});
  }
  return changes;
}

NameChanges PublicationHistory::note_copy(const Publication& copied) const {
  const auto found = std::ranges::find(all_, copied, &PublishedVersion::publication);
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
    if (one.version.starts_with(prefix) && !is_held_(one.publication.manifest.digest) &&
        (one.publisher.is_zero() || is_live(one.publisher)))
      changes.push_back({RecordKind::version, key_of(one.publication)});
  }
  return changes;
}

bool PublicationHistory::is_gone(const PublishedVersion& own) const {
  return own.publication.sequence <= removed_through(own) &&
         std::ranges::none_of(all_, [&own](const PublishedVersion& one) {
           return one.version == own.version ||
                  one.publication.manifest == own.publication.manifest;
         });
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

std::optional<bool> PublicationHistory::changed_visibility(const PublishedVersion& own) const {
  std::optional<bool> newest;
  for (const PublishedVersion& one : all_) {
    if (!is_same_version(one, own)) continue;
    if (!newest) newest = one.publication.is_public;
    if (one.publication.is_public != own.publication.is_public) return newest;
  }
  return std::nullopt;
}

bool PublicationHistory::have_pins_ended(const PublishedVersion& own, std::uint64_t now_ms) const {
  if (own.pins_end_ms == 0 || now_ms < own.pins_end_ms) return false;
  // To publish it again can extend the time.
  return std::ranges::none_of(all_, [&](const PublishedVersion& one) {
    return one.publication.sequence > own.publication.sequence && is_same_version(one, own) &&
           (one.pins_end_ms == 0 || now_ms < one.pins_end_ms);
  });
}

bool PublicationHistory::is_outdated(const PublishedVersion& own) const {
  std::set<std::string_view> newer;
  std::uint64_t keep = 0;
  for (const PublishedVersion& one : all_) {
    if (one.publication.sequence <= own.publication.sequence || is_same_version(one, own)) break;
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
