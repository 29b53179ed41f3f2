// Each port has its own line, so that a crowd on one does not delay the others.
#include "http/server/request_queue.hpp"

#include "base/assert.hpp"

#include <algorithm>

namespace waggle::mirror {

RequestQueue::Verdict RequestQueue::add(TimePoint now, ClientId id, Port port) {
  WAGGLE_ASSERT(!entries_.contains(id));
  Line& line = lines_.at(index_of(port));
  if (line.waiting.empty()) handle_timeout(now);
  Entry entry{port, State::waiting, now, {}};
  if (line.waiting.empty() && has_room(port)) {
    start(now, entry);
  } else {
    const TimePoint blocked_since = line.blocked_since.value_or(now);
    if (now - blocked_since >= stall_max) return Verdict::refuse;
    line.blocked_since = blocked_since;
    entry.place = line.waiting.insert(line.waiting.end(), id);
  }
  entries_.emplace(id, entry);
  return entry.state == State::waiting ? Verdict::wait : Verdict::start;
}

void RequestQueue::note_sending(ClientId id) {
  const auto found = entries_.find(id);
  WAGGLE_ASSERT(found != entries_.end() && found->second.state != State::waiting);
  Entry& entry = found->second;
  if (entry.state == State::unanswered) note_answered(entry.port);
  if (entry.state == State::parked) quota_.take(entry.port, 1);
  entry.state = State::sending;
}

void RequestQueue::park(ClientId id) {
  Entry& entry = entries_.at(id);
  WAGGLE_ASSERT(entry.state != State::waiting);
  if (entry.state != State::unanswered) return;
  note_answered(entry.port);
  quota_.give_back(entry.port, 1);
  entry.state = State::parked;
}

void RequestQueue::remove(ClientId id) {
  const auto found = entries_.find(id);
  WAGGLE_ASSERT(found != entries_.end());
  const Entry& entry = found->second;
  if (entry.state == State::waiting) {
    lines_.at(index_of(entry.port)).waiting.erase(entry.place);
  } else if (entry.state != State::parked) {
    if (entry.state == State::unanswered) note_answered(entry.port);
    quota_.give_back(entry.port, 1);
  }
  entries_.erase(found);
}

void RequestQueue::handle_timeout(TimePoint now) {
  for (Line& line : lines_) {
    if (now - line.blocked_since.value_or(now) >= slow_after) line.is_slow = true;
  }
}

std::optional<ClientId> RequestQueue::poll_start(TimePoint now) {
  std::optional<Port> chosen;
  for (const Port port : all_ports) {
    if (lines_.at(index_of(port)).waiting.empty() || !has_room(port)) continue;
    if (!chosen || quota_.used(port) < quota_.used(*chosen)) chosen = port;
  }
  if (!chosen) return std::nullopt;
  std::list<ClientId>& waiting = lines_.at(index_of(*chosen)).waiting;
  const ClientId id = waiting.front();
  waiting.pop_front();
  start(now, entries_.at(id));
  return id;
}

TimePoint RequestQueue::deadline(ClientId id) const {
  const Entry& entry = entries_.at(id);
  const std::optional<TimePoint>& blocked_since = lines_.at(index_of(entry.port)).blocked_since;
  WAGGLE_ASSERT(entry.state == State::waiting && blocked_since);
  return std::min(blocked_since.value_or(entry.arrived) + stall_max, entry.arrived + wait_max);
}

std::size_t RequestQueue::waiting_count() const {
  std::size_t count = 0;
  for (const Line& line : lines_) count += line.waiting.size();
  return count;
}

bool RequestQueue::has_room(Port port) const {
  const Line& line = lines_.at(index_of(port));
  return line.unanswered < (line.is_slow ? slow_unanswered_max : unanswered_max) &&
         quota_.fits(port, 1);
}

void RequestQueue::note_answered(Port port) {
  Line& line = lines_.at(index_of(port));
  WAGGLE_ASSERT(line.unanswered > 0);
  --line.unanswered;
  line.is_slow = false;
}

void RequestQueue::start(TimePoint now, Entry& entry) {
  Line& line = lines_.at(index_of(entry.port));
  entry.state = State::unanswered;
  ++line.unanswered;
  quota_.take(entry.port, 1);
  line.blocked_since = line.waiting.empty() ? std::nullopt : std::optional(now);
}

}  // namespace waggle::mirror
