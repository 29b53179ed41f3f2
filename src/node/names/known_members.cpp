// The file has a line with the epoch, and one for each member: its id, a space and its name.
#include "node/names/known_members.hpp"

#include "base/assert.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace waggle::node {

namespace {

using MemberSight = KnownMembers::Sighting::State;

std::string some_members(std::vector<std::string> names) {
  constexpr std::size_t named_max = 3;
  std::ranges::sort(names);
  std::string text;
  for (std::size_t i = 0; i < std::min(names.size(), named_max); ++i)
    text += (i == 0 ? "" : ", ") + names[i];
  if (names.size() > named_max)
    text += " and " + std::to_string(names.size() - named_max) + " more";
  return text;
}

}  // namespace

KnownMembers::KnownMembers(TimePoint now, std::string_view file) {
  if (unsigned long long epoch = 0; mirror::parse_decimal(mirror::take_until(file, '\n'), epoch))
    epoch_ = epoch;
  is_new_ = epoch_ == 0;
  while (!file.empty() && members_.size() < members_max) {
    std::string_view line = mirror::take_until(file, '\n');
    if (const auto id = NodeId::parse(mirror::take_until(line, ' ')))
      members_[*id] = {printable_text(line), now};
  }
}

bool KnownMembers::update(TimePoint now, const std::vector<Sighting>& members, std::uint64_t epoch,
                          bool has_caught_up) {
  bool has_changed = false;
  std::set<std::string> live_names;
  for (auto& [id, member] : members_) {
    if (member.state == MemberSight::live) member = {member.name, now, MemberSight::failed, true};
  }
  for (const Sighting& seen : members) {
    const auto known = members_.find(seen.id);
    if (known != members_.end()) known->second.state = seen.state;
    if (seen.state != MemberSight::live ||
        (known == members_.end() && members_.size() >= members_max))
      continue;
    has_changed = has_changed || known == members_.end();
    const Member& member = members_[seen.id] = {printable_text(seen.name), now, seen.state, true};
    live_names.insert(member.name);
  }
  is_same_epoch_ = epoch != 0 && epoch == epoch_;
  // A machine that has lost its disk returns with its name and another id.
  has_changed |=
      0 < std::erase_if(members_, [&](const auto& entry) {
        const Member& member = entry.second;
        return member.state != MemberSight::live &&
               (member.state == MemberSight::drained || live_names.contains(member.name) ||
                now - member.seen_at >= (is_complete_ ? memory : doubt_time_max));
      });
  const auto is_met = [](const auto& entry) { return entry.second.is_met; };
  is_complete_ =
      is_complete_ || (has_caught_up && (is_same_epoch_ || std::ranges::all_of(members_, is_met)));
  if (is_complete_ && epoch != 0) has_changed |= std::exchange(epoch_, epoch) != epoch;
  WAGGLE_ASSERT(members_.size() <= members_max);
  return has_changed;
}

template <typename Matches>
std::vector<std::string> KnownMembers::names_of(const Matches& matches) const {
  std::vector<std::string> names;
  for (const auto& [id, member] : members_) {
    if (matches(member)) names.push_back(member.name);
  }
  return names;
}

std::string KnownMembers::doubt() const {
  const auto unmet = names_of([](const Member& member) { return !member.is_met; });
  if (!is_complete_ && !is_same_epoch_ && !unmet.empty())
    return "this node has not reached " + some_members(unmet) + " since it started";
  const auto live =
      names_of([](const Member& member) { return member.state == MemberSight::live; });
  const auto lost = names_of(
      [](const Member& member) { return member.is_met && member.state == MemberSight::failed; });
  // It may be on the smaller side of a partition.
  return lost.size() > live.size() ? "this node cannot reach " + some_members(lost) : "";
}

std::string KnownMembers::absent() const {
  return some_members(
      names_of([](const Member& member) { return member.state != MemberSight::live; }));
}

std::string KnownMembers::encode() const {
  std::string file = std::to_string(epoch_) + "\n";
  for (const auto& [id, member] : members_) file += id.to_string() + " " + member.name + "\n";
  return file;
}

}  // namespace waggle::node
