// Compares the list with the previous one.
#include "node/activity/member_watch.hpp"

#include "gossip/gossip.hpp"
#include "node/system/log_limiter.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>

namespace waggle::node {
namespace {

void add_member_events(std::vector<ops::Event>& events, const std::vector<std::string>& names,
                       std::string_view change, ops::EventLevel level, std::size_t live_count) {
  const auto add = [&](const std::string& subject, const std::string& name) {
    events.push_back({ops::EventType::member, level,
                      fmt::format("{} {}; the cluster has {} live member{}", subject, change,
                                  live_count, live_count == 1 ? "" : "s"),
                      name});
  };
  if (names.size() > MemberWatch::single_events_max)
    return add(fmt::format("member {} and {} others", names.front(), names.size() - 1), "");
  for (const std::string& name : names) add("member " + name, name);
}

}  // namespace

std::vector<ops::Event> MemberWatch::update(std::span<const NodeId> live, const Find& find) {
  if (std::ranges::equal(live, live_)) return {};
  const auto name_of = [&](const NodeId& id) {
    const gossip::Member* member = find(id);
    return member == nullptr || member->name.empty() ? id.short_string() : loggable(member->name);
  };
  std::vector<std::string> joined, left, failed;
  for (const NodeId& id : live) {
    if (!std::binary_search(live_.begin(), live_.end(), id) && !find(id)->is_self)
      joined.push_back(name_of(id));
  }
  for (const NodeId& id : live_) {
    if (std::binary_search(live.begin(), live.end(), id)) continue;
    const gossip::Member* member = find(id);
    const bool has_left = member != nullptr && member->state == gossip::MemberState::left;
    (has_left ? left : failed).push_back(name_of(id));
  }
  live_.assign(live.begin(), live.end());
  std::vector<ops::Event> events;
  add_member_events(events, joined, "joined", ops::EventLevel::info, live.size());
  add_member_events(events, left, "left", ops::EventLevel::info, live.size());
  add_member_events(events, failed, "stopped answering", ops::EventLevel::warning, live.size());
  return events;
}

}  // namespace waggle::node
