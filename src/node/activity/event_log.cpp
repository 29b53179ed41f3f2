// Two queues, each ascending by id.
#include "node/activity/event_log.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace waggle::node {

void EventLog::add(ops::Event event) {
  event.id = ++last_id_;
  const bool is_info = event.level == ops::EventLevel::info;
  std::deque<ops::Event>& kept = is_info ? infos_ : warnings_;
  if (kept.size() == (is_info ? infos_max : warnings_max)) kept.pop_front();
  kept.push_back(std::move(event));
}

std::vector<ops::Event> EventLog::after(std::uint64_t id) const {
  const auto is_seen = [id](const ops::Event& event) { return event.id <= id; };
  std::vector<ops::Event> events;
  std::merge(std::partition_point(infos_.begin(), infos_.end(), is_seen), infos_.end(),
             std::partition_point(warnings_.begin(), warnings_.end(), is_seen), warnings_.end(),
             std::back_inserter(events),
             [](const ops::Event& a, const ops::Event& b) { return a.id < b.id; });
  return events;
}

}  // namespace waggle::node
