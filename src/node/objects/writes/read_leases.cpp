// A lease counts from its request, so no delay of a message can lengthen it.
#include "node/objects/writes/read_leases.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

void ReadLeases::add(TimePoint now, const NodeId& member) { members_[member] = {now, now}; }

void ReadLeases::cross_check(TimePoint now) {
  std::size_t count = 0;
  for (auto& [id, member] : members_) {
    if (member.is_silent) continue;
    member.needs_all = true;
    member.catch_up.reset();
    member.ask_at = member.ignores_before = now;
    if (++count == cross_checks_max) return;
  }
}

void ReadLeases::handle_grant(TimePoint now, const NodeId& from, const LeaseGrant& grant,
                              std::uint64_t view) {
  const auto found = members_.find(from);
  if (found == members_.end() || grant.token.asker != self_ || grant.token.sent > now) return;
  Member& member = found->second;
  if (grant.token.sent < member.ignores_before || member.catch_up) return;
  member.ignores_before = grant.token.sent;
  member.unanswered_since.reset();
  member.is_silent = false;
  member.had_gap = member.had_gap || !grant.is_witness;
  const bool is_new = now >= member.leased_until || grant.head.writer != member.grant.head.writer;
  member.needs_all = member.needs_all || is_new || (grant.is_witness && !member.grant.is_witness);
  // The member may know of a writer that this node has not met yet.
  if (is_new && grant.view != view) return;
  if (member.needs_all && grant.root != log_.root()) {
    const auto is_busy = [](const auto& entry) { return entry.second.catch_up.has_value(); };
    if (std::cmp_greater_equal(std::ranges::count_if(members_, is_busy), catch_ups_max)) return;
    member.catch_up = {grant, 0, UINT64_MAX};
  } else if (log_.position(grant.head.writer).count < grant.head.count) {
    member.catch_up = {grant, grant.head.writer, grant.head.writer};
  } else {
    return take(member, grant);
  }
  ask(now, from, member);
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
    take(member, catch_up.grant);
    member.catch_up.reset();
    return;
  }
  catch_up.first = reply.has_more ? after.writer : after.writer + 1;
  ask(now, from, member);
}

void ReadLeases::handle_timeout(TimePoint now) {
  bool is_any_lost = false;
  for (auto& [id, member] : members_) {
    if (member.is_silent || now - member.unanswered_since.value_or(now) < silence_max) continue;
    member.is_silent = is_any_lost = true;
    member.catch_up.reset();
  }
  if (is_any_lost) cross_check(now);
  auto next = members_.upper_bound(last_asked_);
  for (std::size_t seen = 0, sent = 0; seen < members_.size() && sent < burst_max; ++seen, ++next) {
    if (next == members_.end()) next = members_.begin();
    if (now < next->second.ask_at) continue;
    last_asked_ = next->first;
    ask(now, next->first, next->second);
    ++sent;
  }
}

void ReadLeases::ask(TimePoint now, const NodeId& id, Member& member) {
  member.ask_at = now + (member.is_silent ? silent_retry_interval : retry_interval);
  member.unanswered_since = member.unanswered_since.value_or(now);
  if (!member.catch_up) return outbox_.push_back({id, LeaseRequest{{self_, now}}});
  const CatchUp& catch_up = *member.catch_up;
  CatchUpRequest request{catch_up.grant.token, catch_up.first, catch_up.last,
                         log_.positions(catch_up.first, catch_up.last, positions_max_)};
  if (request.known.size() == positions_max_) request.last = request.known.back().writer;
  outbox_.push_back({id, std::move(request)});
}

void ReadLeases::take(Member& member, const LeaseGrant& grant) {
  // The two clocks may run at rates that differ by a hundredth.
  member.leased_until = grant.token.sent + grant.time * 99 / 100;
  member.ask_at = grant.token.sent + grant.time * 3 / 10;
  member.grant = grant;
  member.needs_all = false;
}

bool ReadLeases::holds(TimePoint now, const NodeId& member) const {
  const auto found = members_.find(member);
  return found != members_.end() && now < found->second.leased_until;
}

ReadLeases::Summary ReadLeases::summary(TimePoint now) const {
  Summary summary;
  for (const auto& [id, member] : members_) {
    if (member.needs_all || now >= member.leased_until) {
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
