// In a large cluster a node works with a fixed few members, which bounds its sessions.
#include "table/roster.hpp"

#include "base/crypto/siphash.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace waggle::objects {
namespace {

constexpr Duration silence_remembered = std::chrono::seconds(30);

}  // namespace

Roster::Roster(const Context& context)
    : context_(context), started_(context.now()), members_{{context.self(), {}, false}} {}

Roster::Change Roster::update(std::vector<Member> members) {
  Change change;
  if (members == members_) return change;
  change.is_any = true;
  for (const Member& member : members) {
    if (!is_live(member.id)) change.joined.push_back(member.id);
  }
  std::erase_if(departed_, [this](const auto& entry) { return is_lost(entry.first); });
  for (const Member& old : std::exchange(members_, std::move(members))) {
    if (is_live(old.id)) continue;
    departed_[old.id] = context_.now();
    silent_until_.erase(old.id);
    change.departed.push_back(old.id);
  }
  const auto own = static_cast<std::size_t>(
      std::ranges::lower_bound(members_, context_.self(), {}, &Member::id) - members_.begin());
  neighbours_.clear();
  for (std::size_t step = 1; step < size(); step = is_large() ? step * 4 : step + 1)
    neighbours_.push_back(members_[(own + step) % size()].id);
  pool_.clear();
  for (std::size_t step = 1; step < size() && pool_.size() < holders_max; ++step) {
    const Member& member = members_[(own + step) % size()];
    if (!member.is_draining) pool_.push_back(member.id);
  }
  std::vector<NodeId> staying;
  for (const Member& member : members_) {
    if (!member.is_draining) staying.push_back(member.id);
  }
  staying_count_ = staying.size();
  zone_count_ = zones_of(staying);
  return change;
}

void Roster::note_silent(const NodeId& node) {
  if (is_live(node)) silent_until_[node] = context_.now() + silence_remembered;
}

bool Roster::is_large() const { return size() > context_.config().limits.direct_members_max; }

// A node that this one has never seen counts as gone since this one started.
bool Roster::is_lost(const NodeId& node) const {
  if (is_live(node)) return false;
  const auto departed = departed_.find(node);
  const TimePoint since = departed == departed_.end() ? started_ : departed->second;
  return context_.now() - since >= context_.config().repair_after;
}

bool Roster::is_silent(const NodeId& node) const {
  const auto found = silent_until_.find(node);
  return found != silent_until_.end() && context_.now() < found->second;
}

bool Roster::is_staying(const NodeId& node) const {
  const Member* member = find(node);
  return member != nullptr && !member->is_draining &&
         !(node == context_.self() && context_.is_retiring());
}

std::size_t Roster::zones_of(std::span<const NodeId> nodes) const {
  std::set<std::string_view> zones;
  for (const NodeId& node : nodes) zones.insert(find(node)->zone);
  return zones.size();
}

NodeId Roster::arbiter(std::uint64_t name_hash) const {
  std::vector<NodeId> able;
  for (const Member& member : members_) {
    if (!context_.is_legacy(member.id) && !is_silent(member.id)) able.push_back(member.id);
  }
  Bytes name;
  append_le(name, name_hash);
  return hrw_top(context_.config().id_key, able, "arbiter:", name, 1).front();
}

std::vector<NodeId> Roster::candidates_elsewhere(std::string_view placement,
                                                 std::span<const NodeId> used) const {
  std::vector<NodeId> nodes;
  for (const Member& member : members_) {
    const auto is_beside = [&](const NodeId& node) { return find(node)->zone == member.zone; };
    if (!member.is_draining && std::ranges::none_of(used, is_beside)) nodes.push_back(member.id);
  }
  return hrw_top(context_.config().id_key, nodes, "object:", as_bytes(placement), holders_max);
}

std::vector<NodeId> Roster::candidates(std::string_view placement) const {
  std::vector<NodeId> ranked =
      hrw_top(context_.config().id_key, pool_, "object:", as_bytes(placement), pool_.size());
  if (context_.is_retiring()) return ranked;
  // A node that shuts down finishes the uploads that it has, with its own disk as the last resort.
  const Member* self = find(context_.self());
  ranked.insert(self != nullptr && self->is_draining ? ranked.end() : ranked.begin(),
                context_.self());
  return ranked;
}

std::optional<NodeId> Roster::take_best(std::vector<NodeId>& candidates,
                                        std::span<const NodeId> chosen) const {
  std::erase_if(candidates, [&](const NodeId& node) {
    return !is_live(node) || std::ranges::find(chosen, node) != chosen.end();
  });
  const auto cost = [&](const NodeId& node) {
    const Member& member = *find(node);
    const auto in_zone = std::ranges::count_if(chosen, [&](const NodeId& other) {
      const Member* holder = find(other);
      return holder != nullptr && holder->zone == member.zone;
    });
    return std::pair(is_silent(node) || member.is_draining, in_zone);
  };
  const auto best = std::ranges::min_element(candidates, {}, cost);
  if (best == candidates.end()) return std::nullopt;
  const NodeId node = *best;
  candidates.erase(best);
  return node;
}

const Member* Roster::find(const NodeId& node) const {
  const auto found = std::ranges::lower_bound(members_, node, {}, &Member::id);
  return found != members_.end() && found->id == node ? &*found : nullptr;
}

}  // namespace waggle::objects
