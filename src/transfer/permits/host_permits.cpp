// Asking, holding, telling; the books behind the same inputs.
#include "transfer/permits/host_permits.hpp"

#include "base/assert.hpp"
#include "base/bytes.hpp"
#include "base/crypto/keys.hpp"
#include "base/limits.hpp"
#include "base/timer_table.hpp"
#include "transfer/claims/registrars.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

using State = PermitHoldMessage::State;

constexpr std::string_view host_domain = "host:";

}  // namespace

std::size_t HostPermits::Host::held_count() const {
  return static_cast<std::size_t>(
      std::count_if(own.begin(), own.end(), [](const auto& entry) { return entry.second.held; }));
}

SwarmTag HostPermits::tag_of(const std::string& host) {
  Bytes message;
  append(message, as_bytes(host_domain));
  append(message, as_bytes(host));
  SwarmTag tag;
  blake2b(tag.bytes, message);
  return tag;
}

std::vector<NodeId> HostPermits::trio(const SwarmTag& host) const {
  return registrar_trio(config_.id_key, config_.self, candidates_, host_domain, host.bytes);
}

std::vector<NodeId> HostPermits::registrars(const std::string& host) const {
  return trio(tag_of(host));
}

HostPermits::Host& HostPermits::host_of(TimePoint now, const std::string& name) {
  const SwarmTag tag = tag_of(name);
  const auto [found, is_new] = hosts_.try_emplace(tag);
  Host& host = found->second;
  host.last_use = now;
  if (!is_new) return host;
  host.name = name;
  host.trio = trio(tag);
  return host;
}

HostPermits::Host* HostPermits::find(const PermitId& permit) {
  const auto found = where_.find(permit);
  return found == where_.end() ? nullptr : &hosts_.at(found->second);
}

bool HostPermits::holds(const PermitId& permit) const {
  const auto found = where_.find(permit);
  return found != where_.end() && hosts_.at(found->second).own.at(permit).held;
}

void HostPermits::set_members(TimePoint now, std::span<const NodeId> candidates) {
  candidates_.assign(candidates.begin(), candidates.end());
  for (auto& [tag, host] : hosts_) {
    auto ranked = trio(tag);
    if (ranked == host.trio) continue;
    host.trio = std::move(ranked);
    send_hold(now, tag, host);
    for (auto& [permit, own] : host.own) {
      if (!own.held) choose_leader(now, tag, host, permit, own);
    }
  }
}

void HostPermits::member_gone(TimePoint now, const NodeId& node) {
  for (auto& [tag, book] : books_) {
    book.node_gone(node);
    send_answers(tag, book.assign(now));
  }
}

void HostPermits::excuse(TimePoint now) {
  for (auto& [tag, book] : books_) book.excuse(now);
}

void HostPermits::ask(TimePoint now, const std::string& name, const PermitId& permit) {
  if (where_.contains(permit)) return;
  Host& host = host_of(now, name);
  const SwarmTag tag = tag_of(name);
  where_[permit] = tag;
  Own& own = host.own[permit];
  own.request = prng_.next() >> 1U;
  choose_leader(now, tag, host, permit, own);
}

void HostPermits::choose_leader(TimePoint now, const SwarmTag& tag, Host& host,
                                const PermitId& permit, Own& own) {
  own.leader.reset();
  own.attempts = 0;
  own.answered = false;
  own.ask_at = now + config_.tuning.waiting_refresh;
  for (const NodeId& node : host.trio) {
    const auto silent = host.silent_until.find(node);
    if (silent != host.silent_until.end() && silent->second > now) continue;
    own.leader = node;
    send_ask(now, tag, permit, own);
    return;
  }
  take_locally(now, host);
}

void HostPermits::send_ask(TimePoint now, const SwarmTag& tag, const PermitId& permit, Own& own) {
  outputs_.push_back(
      Send{*own.leader, tag, PermitAskMessage{own.request, config_.incarnation, permit, true}});
  own.ask_at =
      now +
      config_.tuning.ask_timeouts[std::min(own.attempts, config_.tuning.ask_timeouts.size() - 1)];
}

// Everybody of the trio is silent: the lowest numbers first, as many as this node's share.
void HostPermits::take_locally(TimePoint now, Host& host) {
  const std::size_t nodes = std::max<std::size_t>(1, candidates_.size());
  const std::size_t share = std::max<std::size_t>(1, config_.in_flight_max / nodes);
  std::size_t held = host.held_count();
  while (held < share) {
    auto next = host.own.end();
    for (auto it = host.own.begin(); it != host.own.end(); ++it) {
      if (it->second.held || it->second.leader) continue;
      if (next == host.own.end() || it->first.extent < next->first.extent) next = it;
    }
    if (next == host.own.end()) return;
    granted(now, next->first, host, next->second);
    ++held;
  }
}

void HostPermits::granted(TimePoint now, const PermitId& permit, Host& host, Own& own) {
  own.held = true;
  outputs_.push_back(Granted{permit});
  // Its first bytes are told at once, too; this is for a request that is not answered for long.
  if (!host.hold_at) host.hold_at = now + config_.tuning.hold_interval;
}

void HostPermits::ask_timeout(TimePoint now, const SwarmTag& tag, Host& host,
                              const PermitId& permit, Own& own) {
  if (!own.leader) return choose_leader(now, tag, host, permit, own);
  if (std::exchange(own.answered, false)) {
    own.attempts = 0;
    return send_ask(now, tag, permit, own);
  }
  if (++own.attempts < config_.tuning.ask_timeouts.size()) return send_ask(now, tag, permit, own);
  host.silent_until[*own.leader] = now + config_.tuning.silence_memory;
  choose_leader(now, tag, host, permit, own);
}

void HostPermits::handle_timeout(TimePoint now) {
  for (auto& [tag, host] : hosts_) {
    if (host.hold_at && *host.hold_at <= now) send_hold(now, tag, host);
    for (auto& [permit, own] : host.own) {
      if (!own.held && own.ask_at <= now) ask_timeout(now, tag, host, permit, own);
    }
  }
  for (auto& [tag, book] : books_) {
    const auto due = book.next_deadline();
    if (due && *due <= now) send_answers(tag, book.assign(now));
  }
  forget_idle(now);
}

std::vector<PermitHoldMessage::Item> HostPermits::held_items(const Host& host) {
  std::vector<PermitHoldMessage::Item> items;
  for (const auto& [permit, own] : host.own) {
    if (own.held) items.push_back({permit, own.bytes, State::flowing});
  }
  return items;
}

PermitHoldMessage HostPermits::hold_of(TimePoint now, const Host& host,
                                       std::vector<PermitHoldMessage::Item> items) {
  items.resize(std::min(items.size(), claims_per_message_max));
  PermitHoldMessage message{config_.incarnation, ++serial_, std::move(items), {}};
  for (const auto& [credential, until] : host.pauses) {
    if (until > now && message.pauses.size() < pauses_per_message_max)
      message.pauses.push_back({credential, until - now});
  }
  return message;
}

// A message that is not full is the whole list, so the last of several is filled up from the start.
void HostPermits::send_hold(TimePoint now, const SwarmTag& tag, Host& host) {
  std::erase_if(host.pauses, [&](const auto& entry) { return entry.second <= now; });
  auto items = held_items(host);
  for (std::size_t sent = 0; sent == 0 || sent < items.size(); sent += claims_per_message_max) {
    if (sent > 0) std::ranges::rotate(items, items.begin() + claims_per_message_max);
    const PermitHoldMessage message = hold_of(now, host, items);
    for (const NodeId& node : host.trio) outputs_.push_back(Send{node, tag, message});
  }
  for (auto& [permit, own] : host.own) own.is_listed = own.held;
  host.hold_at.reset();
  if (!items.empty() || !host.pauses.empty()) host.hold_at = now + config_.tuning.hold_interval;
}

void HostPermits::send_change(TimePoint now, const SwarmTag& tag, const Host& host,
                              const PermitHoldMessage::Item& item,
                              const std::optional<NodeId>& to) {
  auto items = held_items(host);
  std::erase(items, item);
  items.insert(items.begin(), item);
  const PermitHoldMessage message = hold_of(now, host, std::move(items));
  if (to) return outputs_.push_back(Send{*to, tag, message});
  for (const NodeId& node : host.trio) outputs_.push_back(Send{node, tag, message});
}

bool HostPermits::progress(TimePoint now, const PermitId& permit, std::uint64_t bytes) {
  Host* host = find(permit);
  if (host == nullptr) return false;
  Own& own = host->own.at(permit);
  if (!own.held || bytes <= own.bytes || std::exchange(own.bytes, bytes) > 0) return false;
  send_change(now, where_.at(permit), *host, {permit, bytes, State::flowing}, own.leader);
  return true;
}

void HostPermits::end(TimePoint now, const PermitId& permit, std::uint64_t bytes) {
  Host* host = find(permit);
  if (host == nullptr) return;
  const SwarmTag tag = where_.extract(permit).mapped();
  const Own own = host->own.extract(permit).mapped();
  host->last_use = now;
  send_change(now, tag, *host, {permit, bytes, State::ended},
              own.is_listed ? std::nullopt : own.leader);
  // The next periodic HOLD repairs the loss of this one.
  if (!host->hold_at) host->hold_at = now + config_.tuning.hold_interval;
  for (auto& [next, other] : host->own) {
    if (!other.held && !other.leader) return choose_leader(now, tag, *host, next, other);
  }
}

void HostPermits::paused(TimePoint now, const std::string& name, std::uint64_t credential,
                         Duration remaining) {
  Host& host = host_of(now, name);
  const TimePoint until = now + std::min<Duration>(remaining, limits::upstream_pause_max);
  if (!host.pauses.contains(credential) && host.pauses.size() >= limits::host_pauses_max) return;
  host.pauses[credential] = std::max(host.pauses[credential], until);
  host.told[credential] = std::max(host.told[credential], until);
  send_hold(now, tag_of(name), host);
}

// The driver adds jitter to what it is told, so it is told once.
void HostPermits::note_pauses(TimePoint now, Host& host, const std::vector<HostPause>& pauses) {
  std::erase_if(host.told, [&](const auto& entry) { return entry.second <= now; });
  for (const HostPause& pause : pauses) {
    const TimePoint until = now + pause.remaining;
    const auto known = host.told.find(pause.credential);
    if (known != host.told.end() && until <= known->second + config_.tuning.same_pause_tolerance)
      continue;
    if (known == host.told.end() && host.told.size() >= limits::host_pauses_max) continue;
    host.told[pause.credential] = until;
    outputs_.push_back(Paused{host.name, pause});
  }
}

void HostPermits::handle_answer(TimePoint now, const NodeId& from, const SwarmTag& tag,
                                const PermitAnswerMessage& message) {
  const auto found = hosts_.find(tag);
  if (found == hosts_.end()) return;  // of a host that this node is done with: the grant's grace
  Host& host = found->second;
  if (std::find(host.trio.begin(), host.trio.end(), from) == host.trio.end()) return;
  host.silent_until.erase(from);
  note_pauses(now, host, message.pauses);
  if (message.request == 0) return;
  const auto own = host.own.find(message.permit);
  if (own == host.own.end()) {
    if (!message.granted) return;
    return send_change(now, tag, host, {message.permit, 0, State::ended}, from);
  }
  // Who was given up too early answers late: its word counts, too.
  if (own->second.held || own->second.request != message.request) return;
  if (message.granted) {
    own->second.leader = from;
    return granted(now, message.permit, host, own->second);
  }
  if (own->second.answered) return;  // by another, which is the one that will grant it
  own->second.leader = from;
  own->second.answered = true;
  own->second.attempts = 0;
  own->second.ask_at = now + config_.tuning.waiting_refresh;
}

HostBook& HostPermits::book_of(TimePoint now, const SwarmTag& tag) {
  const auto found = books_.find(tag);
  if (found != books_.end()) return found->second;
  std::erase_if(books_, [&](const auto& entry) {
    return entry.second.last_use() + config_.tuning.table_ttl <= now;
  });
  if (books_.size() >= limits::host_books_max) {
    books_.erase(std::min_element(books_.begin(), books_.end(), [](const auto& a, const auto& b) {
      return a.second.last_use() < b.second.last_use();
    }));
  }
  return books_.try_emplace(tag, now, std::max(1U, config_.in_flight_max), config_.tuning)
      .first->second;
}

void HostPermits::send_answers(const SwarmTag& tag, const std::vector<HostBook::Answer>& answers) {
  for (const auto& answer : answers) outputs_.push_back(Send{answer.to, tag, answer.message});
}

// One of the trio is enough; where that is gone they hear it with their next answer.
void HostPermits::spread_pauses(TimePoint now, const SwarmTag& tag, const HostBook& book) {
  if (trio(tag).front() != config_.self) return;
  for (const NodeId& node : book.clients(now))
    outputs_.push_back(Send{node, tag, PermitAnswerMessage{0, {}, false, book.pauses(now)}});
}

void HostPermits::handle(TimePoint now, const NodeId& from, const SwarmTag& tag,
                         const ClaimBody& body) {
  if (const auto* answer = std::get_if<PermitAnswerMessage>(&body)) {
    handle_answer(now, from, tag, *answer);
    forget_idle(now);
    return;
  }
  HostBook& book = book_of(now, tag);
  if (const auto* ask = std::get_if<PermitAskMessage>(&body)) {
    send_answers(tag, book.ask(now, from, *ask));
  } else if (const auto* hold = std::get_if<PermitHoldMessage>(&body)) {
    const bool is_news = book.hold(now, from, *hold);
    if (is_news) spread_pauses(now, tag, book);
    send_answers(tag, book.assign(now));
  }
}

void HostPermits::forget_idle(TimePoint now) {
  std::erase_if(hosts_, [&](const auto& entry) {
    const Host& host = entry.second;
    return host.own.empty() && !host.hold_at && now - host.last_use >= config_.tuning.client_ttl;
  });
}

std::optional<HostPermits::Output> HostPermits::poll_output() {
  if (outputs_.empty()) return std::nullopt;
  Output output = std::move(outputs_.front());
  outputs_.pop_front();
  return output;
}

std::optional<TimePoint> HostPermits::poll_timeout() const {
  std::optional<TimePoint> next;
  for (const auto& [tag, host] : hosts_) {
    next = earliest(next, host.hold_at);
    for (const auto& [permit, own] : host.own) {
      if (!own.held) next = earliest(next, own.ask_at);
    }
  }
  for (const auto& [tag, book] : books_) next = earliest(next, book.next_deadline());
  return next;
}

void HostPermits::check_invariants() const {
  std::size_t count = 0;
  for (const auto& [tag, host] : hosts_) {
    count += host.own.size();
    for (const auto& [permit, own] : host.own) WAGGLE_ASSERT(where_.at(permit) == tag);
  }
  WAGGLE_ASSERT(count == where_.size());
  WAGGLE_ASSERT(books_.size() <= limits::host_books_max);
  for (const auto& [tag, book] : books_) book.check_invariants();
}

}  // namespace waggle::transfer
