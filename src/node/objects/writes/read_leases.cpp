// A lease counts from its request, so no delay of a message can lengthen it.
#include "node/objects/writes/read_leases.hpp"

#include "base/prng.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

ReadLeases::ReadLeases(const WriteLog& log, const LeaseTimes& times, WriterId self,
                       std::size_t positions_max, WriteOutbox& outbox)
    : log_(log), times_(times), self_(self), positions_max_(positions_max), outbox_(outbox) {
  // Nodes that all began their turns at the lowest id would all ask the same members.
  Prng prng(self);
  for (std::byte& byte : last_checked_.bytes) byte = static_cast<std::byte>(prng.next());
  last_asked_ = last_checked_;
}

void ReadLeases::add(TimePoint now, const NodeId& member) {
  members_[member] = {now, now};
  is_asking_ = true;
}

void ReadLeases::set_use(TimePoint now, Use use) {
  if (std::exchange(use_, use) == use) return;
  check_at_ = now + idle_check_period;
  is_asking_ = true;
  if (use == Use::writing) ask_all_by(now + times_.period_of(times_.of_writer()));
}

void ReadLeases::ask_all_by(TimePoint time) {
  for (auto& [id, member] : members_) {
    member.ask_at = std::min(member.ask_at, time);
    member.is_in_turn = false;
  }
}

void ReadLeases::cross_check(TimePoint now, std::size_t count) {
  auto next = members_.upper_bound(last_checked_);
  for (std::size_t seen = 0; seen < members_.size() && count > 0; ++seen, ++next) {
    if (next == members_.end()) next = members_.begin();
    Member& member = next->second;
    if (member.is_silent || !member.may_keep_log) continue;
    last_checked_ = next->first;
    member.needs_all = is_asking_ = true;
    member.catch_up.reset();
    member.ask_at = member.ignores_before = now;
    --count;
  }
}

bool ReadLeases::handle_grant(TimePoint now, const NodeId& from, const LeaseGrant& grant,
                              std::uint64_t view) {
  const auto found = members_.find(from);
  if (found == members_.end() || grant.token.asker != self_ || grant.token.sent > now) return false;
  Member& member = found->second;
  if (grant.token.sent < member.ignores_before || member.catch_up) return false;
  const bool was_leased = member.is_leased(now);
  accept(now, from, member, grant, view);
  if (has_more_due_) ask_due(now, 1);
  return was_leased ? !member.is_leased(now) : !has_more_due_;
}

void ReadLeases::accept(TimePoint now, const NodeId& id, Member& member, const LeaseGrant& grant,
                        std::uint64_t view) {
  member.ignores_before = grant.token.sent;
  member.unanswered_since.reset();
  member.is_silent = false;
  member.may_keep_log = grant.is_active;
  member.had_gap = member.had_gap || !grant.is_witness;
  const bool is_new = now >= member.leased_until || grant.head.writer != member.grant.head.writer;
  member.needs_all = member.needs_all || is_new || (grant.is_witness && !member.grant.is_witness);
  // The member may know of a writer that this node has not met yet.
  if (is_new && grant.view != view) {
    member.ask_at = std::max(member.ask_at, now + view_retry_per_member * std::ssize(members_));
    return;
  }
  if (member.needs_all && grant.root != log_.root()) {
    const auto is_busy = [](const auto& entry) { return entry.second.catch_up.has_value(); };
    if (std::cmp_greater_equal(std::ranges::count_if(members_, is_busy), catch_ups_max)) return;
    member.catch_up = {grant, 0, UINT64_MAX};
  } else if (log_.position(grant.head.writer).count < grant.head.count) {
    member.catch_up = {grant, grant.head.writer, grant.head.writer};
  } else {
    return take(id, member, grant);
  }
  ask(now, id, member);
}

void ReadLeases::handle_request(const NodeId& from) {
  if (const auto found = members_.find(from); found != members_.end())
    found->second.may_keep_log = true;
}

void ReadLeases::handle_reply(TimePoint now, const NodeId& from, const CatchUpReply& reply) {
  const auto found = members_.find(from);
  if (found == members_.end()) return;
  Member& member = found->second;
  const WritePosition& after = reply.page.after;
  if (!member.catch_up || reply.token != member.catch_up->grant.token) return;
  CatchUp& catch_up = *member.catch_up;
  // A repeated reply must not start a second chain of requests.
  if (after.writer < catch_up.first || std::exchange(catch_up.replied, after) == after) return;
  member.unanswered_since.reset();
  if (!reply.has_more && after.writer >= catch_up.last) {
    take(from, member, catch_up.grant);
    member.catch_up.reset();
    return;
  }
  catch_up.first = reply.has_more ? after.writer : after.writer + 1;
  ask(now, from, member);
}

void ReadLeases::handle_timeout(TimePoint now) {
  bool is_any_lost = false;
  is_asking_ = false;
  for (auto& [id, member] : members_) {
    is_asking_ = is_asking_ || member.is_open();
    if (member.is_silent || now - member.unanswered_since.value_or(now) < silence_max) continue;
    member.is_silent = is_any_lost = true;
    member.catch_up.reset();
  }
  if (is_any_lost) {
    cross_check(now);
    // Several silent members point to a partition. Their turns would show its extent too late.
    const auto is_silent = [](const auto& entry) { return entry.second.is_silent; };
    if (std::cmp_greater(std::ranges::count_if(members_, is_silent), cross_checks_max) &&
        now >= ask_all_from_) {
      ask_all_from_ = now + times_.of_quiet();
      ask_all_by(now);
    }
  }
  if (use_ == Use::idle && now >= check_at_) {
    check_at_ = now + idle_check_period;
    cross_check(now, 1);
  }
  ask_due(now, burst_max);
}

void ReadLeases::ask_due(TimePoint now, std::size_t count_max) {
  std::size_t sent = 0;
  auto next = members_.upper_bound(last_asked_);
  for (std::size_t seen = 0; seen < members_.size() && sent < count_max; ++seen, ++next) {
    if (next == members_.end()) next = members_.begin();
    if (now < next->second.ask_at || (use_ == Use::idle && !next->second.is_open())) continue;
    last_asked_ = next->first;
    ask(now, next->first, next->second);
    ++sent;
  }
  has_more_due_ = sent == count_max;
}

void ReadLeases::ask(TimePoint now, const NodeId& id, Member& member) {
  is_asking_ = true;
  member.ask_at = now + (member.is_silent ? silent_retry_interval : retry_interval);
  member.unanswered_since = member.unanswered_since.value_or(now);
  if (!member.catch_up) return outbox_.push_back({id, LeaseRequest{{self_, now}}});
  const CatchUp& catch_up = *member.catch_up;
  CatchUpRequest request{catch_up.grant.token, catch_up.first, catch_up.last,
                         log_.positions(catch_up.first, catch_up.last, positions_max_)};
  if (request.known.size() == positions_max_) request.last = request.known.back().writer;
  outbox_.push_back({id, std::move(request)});
}

void ReadLeases::take(const NodeId& id, Member& member, const LeaseGrant& grant) const {
  const Duration shortest = times_.period_of(std::min(grant.time, times_.of_writer()));
  Duration period = use_ == Use::writing ? shortest : times_.period_of(grant.time);
  // Leases that are taken together get renewals that are spread evenly. Some lease is then always
  // near its end, so a node that is cut off stops serving soon, however long the leases are.
  const bool was_in_turn = std::exchange(member.is_in_turn, period > shortest);
  if (member.needs_all || !was_in_turn) {
    constexpr Duration::rep steps = 1024;
    const auto step = static_cast<Duration::rep>(mix_seed(self_ ^ id.prefix()) % steps);
    period = shortest + (period - shortest) / steps * step;
  }
  member.ask_at = grant.token.sent + period;
  // The two clocks may run at rates that differ by a hundredth.
  member.leased_until =
      grant.token.sent + std::min(grant.time * 99 / 100, period + times_.margin());
  member.grant = grant;
  member.needs_all = false;
}

bool ReadLeases::holds(TimePoint now, const NodeId& member) const {
  const auto found = members_.find(member);
  return found != members_.end() && now < found->second.leased_until;
}

bool ReadLeases::is_listener(const NodeId& member) const {
  const auto found = members_.find(member);
  return found != members_.end() && !found->second.is_silent && found->second.may_keep_log;
}

ReadLeases::Summary ReadLeases::summary(TimePoint now) const {
  Summary summary;
  for (const auto& [id, member] : members_) {
    if (!member.is_leased(now)) {
      ++(member.is_silent ? summary.silent_count : summary.pending_count);
      continue;
    }
    ++summary.leased_count;
    if (member.grant.is_active) ++summary.active_count;
    summary.until = std::min(summary.until, member.leased_until);
    summary.has_witness = summary.has_witness || member.grant.is_witness;
    summary.has_steady_witness = summary.has_steady_witness || !member.had_gap;
    summary.misses_members = summary.misses_members || member.grant.misses_members;
  }
  return summary;
}

}  // namespace waggle::node
