// All open lookups repeat their request on one timer.
#include "node/names/lookup_asker.hpp"

#include "base/queue.hpp"

#include <utility>

namespace waggle::node {

void LookupAsker::begin(TimePoint now, std::uint64_t key, const std::vector<NodeId>& registrars,
                        Duration wait_max) {
  Lookup& lookup = lookups_[key] = {without_silent(now, registrars), now + wait_max, now};
  ask(now, key, lookup);
  if (!next_ask_) next_ask_ = now + ask_interval;
}

void LookupAsker::finish(TimePoint now, std::uint64_t key, const std::vector<NodeId>& registrars,
                         const std::optional<content::SharedAnswer>& answer) {
  const auto open = lookups_.extract(key);
  const auto ranked = open ? open.mapped().registrars : without_silent(now, registrars);
  if (ranked.empty()) return;
  const auto kind = answer ? LookupMessage::Kind::report : LookupMessage::Kind::release;
  sends_.push_back({ranked.front(), {kind, key, answer.value_or(content::SharedAnswer{})}});
}

void LookupAsker::handle(TimePoint now, const NodeId& from, const LookupMessage& message) {
  silent_until_.erase(from);
  const auto found = lookups_.find(message.key);
  if (found == lookups_.end()) return;
  Lookup& lookup = found->second;
  const bool is_asked = !lookup.registrars.empty() && lookup.registrars.front() == from;
  if (is_asked) lookup.heard = now;
  if (message.kind == LookupMessage::Kind::grant && is_asked) take_turn(message.key, lookup);
  if (message.kind == LookupMessage::Kind::answer && !lookup.is_fetching) {
    turns_.push_back({message.key, message.answer});
    lookups_.erase(found);
  }
}

void LookupAsker::handle_timeout(TimePoint now) {
  if (!next_ask_ || now < *next_ask_) return;
  // While this node stood still, it could not hear any registrar.
  const Duration late = now - *next_ask_;
  for (auto& [key, lookup] : lookups_) {
    lookup.heard += late;
    ask(now, key, lookup);
  }
  next_ask_ = lookups_.empty() ? std::nullopt : std::optional(now + ask_interval);
}

std::optional<LookupSend> LookupAsker::poll_send() { return take_front(sends_); }

std::optional<LookupAsker::Turn> LookupAsker::poll_turn() { return take_front(turns_); }

std::deque<NodeId> LookupAsker::without_silent(TimePoint now,
                                               const std::vector<NodeId>& registrars) {
  std::erase_if(silent_until_, [now](const auto& entry) { return entry.second <= now; });
  std::deque<NodeId> answering;
  for (const NodeId& node : registrars) {
    if (!silent_until_.contains(node)) answering.push_back(node);
  }
  return answering;
}

void LookupAsker::ask(TimePoint now, std::uint64_t key, Lookup& lookup) {
  if (!lookup.registrars.empty() && now - lookup.heard >= silence_max) {
    silent_until_[lookup.registrars.front()] = now + silent_for;
    lookup.registrars.pop_front();
    lookup.heard = now;
  }
  if (lookup.registrars.empty() || now >= lookup.deadline) take_turn(key, lookup);
  if (!lookup.registrars.empty())
    sends_.push_back({lookup.registrars.front(), {LookupMessage::Kind::ask, key}});
}

void LookupAsker::take_turn(std::uint64_t key, Lookup& lookup) {
  if (!std::exchange(lookup.is_fetching, true)) turns_.push_back({key, std::nullopt});
}

}  // namespace waggle::node
