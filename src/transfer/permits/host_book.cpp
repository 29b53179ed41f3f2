// Order and number of permits, and when one ends.
#include "transfer/permits/host_book.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "base/timer_table.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

using State = PermitHoldMessage::State;

/// nullptr: a message of an earlier life, or of one node too many.
HostBook::Node* HostBook::touch(TimePoint now, const NodeId& from, std::uint64_t incarnation) {
  last_use_ = now;
  const auto found = nodes_.find(from);
  if (found == nodes_.end()) {
    if (nodes_.size() >= limits::host_entries_max) return nullptr;
    return &(nodes_[from] = {incarnation, 0, now});
  }
  if (incarnation < found->second.incarnation) return nullptr;
  if (incarnation > found->second.incarnation) {
    node_gone(from);
    return &(nodes_[from] = {incarnation, 0, now});
  }
  found->second.last_seen = now;
  return &found->second;
}

void HostBook::node_gone(const NodeId& node) {
  std::erase_if(permits_, [&](const auto& entry) { return entry.first.first == node; });
  std::erase_if(askers_, [&](const auto& entry) { return entry.first.first == node; });
  nodes_.erase(node);
}

TimePoint HostBook::end_of(const Permit& permit) const {
  return permit.told ? std::min(permit.expires, permit.seen + tuning_.hold_timeout)
                     : permit.expires;
}

std::vector<HostBook::Answer> HostBook::ask(TimePoint now, const NodeId& from,
                                            const PermitAskMessage& message) {
  const Key key{from, message.permit};
  const Answer wait{from, {message.request, message.permit, false, pauses(now)}};
  if (touch(now, from, message.incarnation) == nullptr) return {wait};
  expire(now);
  const auto held = permits_.find(key);
  if (held != permits_.end() && end_of(held->second) > now) {
    return {{from, {message.request, message.permit, true, pauses(now)}}};
  }
  if (held != permits_.end()) permits_.erase(held);
  const bool is_new = !askers_.contains(key);
  if (is_new && askers_.size() + permits_.size() >= limits::host_entries_max) return {wait};
  Asker& asker = askers_[key];
  if (is_new) asker.number = next_number_++;
  asker.request = message.request;
  asker.last_seen = now;
  auto answers = assign(now);
  if (askers_.contains(key)) answers.push_back(wait);
  return answers;
}

bool HostBook::hold(TimePoint now, const NodeId& from, const PermitHoldMessage& message) {
  Node* node = touch(now, from, message.incarnation);
  if (node == nullptr || message.serial <= node->serial) return false;
  node->serial = message.serial;
  for (const auto& item : message.items) take_item(now, from, item);
  // What it listed before and lists no more has ended, unless the list did not fit.
  std::erase_if(permits_, [&](const auto& entry) {
    return message.items.size() < claims_per_message_max && entry.first.first == from &&
           entry.second.told && entry.second.seen < now;
  });
  bool is_news = false;
  for (const auto& pause : message.pauses) is_news = take_pause(now, pause) || is_news;
  return is_news;
}

void HostBook::take_item(TimePoint now, const NodeId& from, const PermitHoldMessage::Item& item) {
  const Key key{from, item.permit};
  askers_.erase(key);
  auto found = permits_.find(key);
  if (found == permits_.end()) {
    if (item.state == State::ended) return;
    if (permits_.size() + askers_.size() >= limits::host_entries_max) return;
    found = permits_.emplace(key, Permit{now, now + tuning_.stall_timeout, now, 0, false}).first;
  }
  Permit& permit = found->second;
  const bool has_grown = item.bytes > permit.bytes;
  if (has_grown) {
    permit.bytes = item.bytes;
    if (careful_from_ && now >= *careful_from_ && permit.granted >= *careful_from_)
      careful_from_.reset();
  }
  if (item.state == State::ended) {
    permits_.erase(found);
    return;
  }
  if (has_grown || !permit.told) permit.expires = now + tuning_.stall_timeout;
  permit.told = true;
  permit.seen = now;
}

bool HostBook::take_pause(TimePoint now, const HostPause& pause) {
  const TimePoint until = now + pause.remaining;
  const auto known = pauses_.find(pause.credential);
  if (known != pauses_.end() && until <= known->second + tuning_.same_pause_tolerance) return false;
  if (known == pauses_.end() && pauses_.size() >= limits::host_pauses_max) {
    pauses_.erase(
        std::min_element(pauses_.begin(), pauses_.end(),
                         [](const auto& a, const auto& b) { return a.second < b.second; }));
  }
  pauses_[pause.credential] = until;
  careful_from_ = until;
  return true;
}

void HostBook::excuse(TimePoint now) {
  for (auto& [key, permit] : permits_) {
    permit.expires = std::max(permit.expires, now + tuning_.pause_allowance);
    permit.seen = std::max(permit.seen, now + tuning_.pause_allowance - tuning_.hold_timeout);
  }
  for (auto& [key, asker] : askers_)
    asker.last_seen = std::max(asker.last_seen, now + tuning_.pause_allowance - tuning_.asker_ttl);
}

void HostBook::expire(TimePoint now) {
  // A holder that goes on listing what does not grow is remembered, so that it is no new one.
  std::erase_if(permits_, [&](const auto& entry) {
    const Permit& permit = entry.second;
    return end_of(permit) <= now && (!permit.told || permit.seen + tuning_.stall_timeout <= now);
  });
  std::erase_if(askers_, [&](const auto& entry) {
    return entry.second.last_seen + tuning_.asker_ttl <= now;
  });
  std::erase_if(pauses_, [&](const auto& entry) { return entry.second <= now; });
  // Whoever holds or waits has spoken more lately.
  std::erase_if(nodes_, [&](const auto& entry) {
    return now - entry.second.last_seen >= tuning_.client_ttl;
  });
}

HostBook::Load HostBook::load(TimePoint now) const {
  Load load;
  for (const auto& [key, permit] : permits_) {
    if (end_of(permit) <= now) continue;
    ++load.all;
    if (careful_from_ && permit.granted >= *careful_from_ && permit.bytes == 0) ++load.untried;
    load.blobs.insert(key.second.blob);
  }
  return load;
}

std::map<HostBook::Key, HostBook::Asker>::iterator HostBook::next_asker(TimePoint now,
                                                                        const Load& load) {
  if (load.all >= limit_) return askers_.end();
  if (careful_from_ && now >= *careful_from_ && load.untried > 0) return askers_.end();
  const auto order = [&](const auto& entry) {
    return std::pair(load.blobs.contains(entry.first.second.blob), entry.second.number);
  };
  const auto next =
      std::min_element(askers_.begin(), askers_.end(),
                       [&](const auto& a, const auto& b) { return order(a) < order(b); });
  if (next == askers_.end()) return next;
  const bool has_room = !order(*next).first || load.all < limit_ - limit_ / 4;
  return has_room ? next : askers_.end();
}

std::vector<HostBook::Answer> HostBook::assign(TimePoint now) {
  looked_at_ = now;
  expire(now);
  std::vector<Answer> granted;
  while (!askers_.empty()) {
    const auto next = next_asker(now, load(now));
    if (next == askers_.end()) break;
    const auto& [node, permit] = next->first;
    granted.push_back({node, {next->second.request, permit, true, pauses(now)}});
    permits_.insert_or_assign(next->first,
                              Permit{now, now + tuning_.first_hold_timeout, now, 0, false});
    askers_.erase(next);
  }
  return granted;
}

std::vector<NodeId> HostBook::clients(TimePoint now) const {
  std::vector<NodeId> ids;
  for (const auto& [id, node] : nodes_) {
    if (now - node.last_seen < tuning_.client_ttl) ids.push_back(id);
  }
  return ids;
}

std::vector<HostPause> HostBook::pauses(TimePoint now) const {
  std::vector<HostPause> pauses;
  for (const auto& [credential, until] : pauses_) {
    if (until > now) pauses.push_back({credential, until - now});
  }
  return pauses;
}

// Only what somebody waits for is worth waking up.
std::optional<TimePoint> HostBook::next_deadline() const {
  std::optional<TimePoint> deadline;
  for (const auto& [key, asker] : askers_)
    deadline = earliest(deadline, asker.last_seen + tuning_.asker_ttl);
  if (askers_.empty()) return deadline;
  for (const auto& [key, permit] : permits_) {
    if (end_of(permit) > looked_at_) deadline = earliest(deadline, end_of(permit));
  }
  return deadline;
}

std::size_t HostBook::permit_count(TimePoint now) const { return load(now).all; }

void HostBook::check_invariants() const {
  WAGGLE_ASSERT(permits_.size() + askers_.size() <= limits::host_entries_max);
  WAGGLE_ASSERT(pauses_.size() <= limits::host_pauses_max);
}

}  // namespace waggle::transfer
