// Applies the messages of wanters to the tables, and carries out the grant policy's decisions.
#include "transfer/claims/claim_table.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "base/timer_table.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

ClaimTable::ClaimTable(TimePoint now, const NodeId& creator, const ClaimsTuning& tuning)
    : tuning_(tuning),
      creator_(creator),
      last_use_(now),
      wanters_(tuning.wanters),
      claims_(tuning.expiry),
      rates_(tuning.rates, claims_, wanters_),
      policy_(tuning.grants, claims_, wanters_, rates_) {}

bool ClaimTable::accept(TimePoint now, const NodeId& from, std::uint64_t incarnation) {
  last_use_ = now;
  const WanterTable::Contact contact = wanters_.touch(now, from, incarnation);
  if (contact == WanterTable::Contact::restarted) claims_.interrupt_all_of(from);
  return contact != WanterTable::Contact::rejected;
}

void ClaimTable::want(TimePoint now, const NodeId& from, const WantMessage& message,
                      std::vector<ExtentClaim>& denied) {
  if (!accept(now, from, message.incarnation)) return;
  for (const NodeId& accused : wanters_.record_want(now, from, message, claims_.fetched_bytes()))
    claims_.interrupt_all_of(accused);
  claims_.learn_size(message.size, false);
  for (const ExtentClaim& claim : message.claims) {
    if (!claims_.renew(now, from, message.incarnation, claim)) denied.push_back(claim);
  }
}

bool ClaimTable::claim(TimePoint now, const NodeId& from, const ClaimMessage& message,
                       std::vector<Granted>& granted) {
  if (!accept(now, from, message.incarnation)) return true;
  const WanterTable::Wanter& wanter = wanters_.at(from);
  if (message.count > 0 && wanter.answered_request == message.request && !wanter.answer.empty()) {
    granted.push_back({from, message.request, wanter.answer});
    return false;
  }
  wanters_.record_request(from, message);
  if (message.count == 0) return false;
  granted = assign(now);
  return std::ranges::find(granted, from, &Granted::to) == granted.end();
}

std::vector<VoteMessage::Vote> ClaimTable::confirm(TimePoint now, const NodeId& from,
                                                   const ConfirmMessage& message) {
  std::vector<VoteMessage::Vote> votes;
  if (!accept(now, from, message.incarnation)) return votes;
  for (const ExtentClaim& claim : message.claims) {
    // The granting registrar may not know that a wanter has completed the extent. It may also be a
    // slow node that granted to itself, on information that is seconds old.
    const bool is_needed =
        !wanters_.is_available(claim.extent, true) && !policy_.must_yield(now, from);
    votes.push_back({claim, is_needed && claims_.confirm(now, from, message.incarnation, claim,
                                                         tuning_.rates.measure_time_min)});
  }
  return votes;
}

void ClaimTable::progress(TimePoint now, const NodeId& from, const ProgressMessage& message,
                          std::vector<ExtentClaim>& denied) {
  if (!accept(now, from, message.incarnation)) return;
  claims_.learn_size(message.size, message.whole_stream);
  for (const auto& item : message.items) {
    if (!claims_.progress(now, from, message.incarnation, item)) denied.push_back(item.claim);
  }
}

void ClaimTable::release(TimePoint now, const NodeId& from, const ReleaseMessage& message) {
  if (!accept(now, from, message.incarnation)) return;
  const bool is_done = message.reason == ReleaseMessage::Reason::done;
  for (const ExtentIndex extent : message.extents) {
    const auto claim = claims_.all().find(extent);
    const bool is_own = claim != claims_.all().end() && claim->second.node == from;
    if (is_own && is_done) {
      if (const auto replaced = policy_.outrun_by(now, extent)) {
        wanters_.record_lost_claim(*replaced);
        claims_.interrupt_all_of(*replaced);
      }
      claims_.complete(extent);
    } else if (is_own) {
      claims_.interrupt(extent);
    }
    if (is_done) wanters_.record_done(from, extent);
    if (message.reason == ReleaseMessage::Reason::elsewhere) claims_.refuse(now, extent);
  }
}

void ClaimTable::unwant(TimePoint now, const NodeId& from, const UnwantMessage& message) {
  if (!accept(now, from, message.incarnation)) return;
  claims_.interrupt_all_of(from);
  wanters_.leave(from, message.completed);
}

void ClaimTable::node_gone(TimePoint now, const NodeId& node) {
  last_use_ = std::max(last_use_, now);
  claims_.interrupt_all_of(node);
  wanters_.remove(node);
}

void ClaimTable::excuse(TimePoint now) {
  claims_.postpone_expiry(now + tuning_.pause_allowance);
  wanters_.postpone_expiry(now + tuning_.pause_allowance);
}

void ClaimTable::expire(TimePoint now) {
  for (const NodeId& node : claims_.expire(now, rates_.fair_rate()))
    wanters_.record_lost_claim(node);
  claims_.prune_interrupted(
      [this](ExtentIndex extent) { return wanters_.is_available(extent, false); });
  for (const NodeId& node : wanters_.expire(now)) claims_.interrupt_all_of(node);
}

bool ClaimTable::revoke_slowest(TimePoint now, bool only_first) {
  if (!claims_.is_split()) return false;
  if (!wanters_.has_reliable_waiter()) {
    claims_.stop_sampling();
    return false;
  }
  claims_.sample(now);
  const auto extent = rates_.slowest(now, only_first);
  if (!extent) return false;
  const NodeId node = claims_.all().at(*extent).node;
  wanters_.record_lost_claim(node);
  claims_.interrupt_all_of(node);
  return true;
}

void ClaimTable::carry_out(TimePoint now, const GrantPolicy::Grant& grant,
                           std::vector<Granted>& granted) {
  last_use_ = now;
  const WanterTable::Wanter& wanter = wanters_.at(grant.node);
  const ExtentClaim claim = claims_.grant(now, grant.node, wanter.incarnation, grant.extent);
  policy_.note_grant(now, grant);
  auto answer = std::ranges::find(granted, grant.node, &Granted::to);
  if (answer == granted.end())
    answer = granted.insert(granted.end(), {grant.node, wanter.waiting->id, {}});
  answer->grants.push_back(claim);
  const std::uint64_t bytes = std::min(limits::extent_bytes, claims_.bytes_max(grant.extent));
  wanters_.record_grant(grant.node, bytes, answer->grants);
}

std::vector<ClaimTable::Granted> ClaimTable::assign(TimePoint now) {
  expire(now);
  rates_.measure(now);
  std::vector<Granted> granted;
  if (!wanters_.is_anyone_waiting()) return granted;
  revoke_slowest(now, true);
  for (;;) {
    if (const auto grant = policy_.choose(now)) {
      carry_out(now, *grant, granted);
    } else if (!revoke_slowest(now, false)) {
      return granted;
    }
  }
}

std::optional<TimePoint> ClaimTable::next_deadline() const {
  std::optional<TimePoint> deadline = claims_.next_expiry();
  if (!wanters_.is_anyone_waiting()) return deadline;
  for (const auto& at : {claims_.next_refusal_end(), wanters_.next_expiry()})
    deadline = earliest(deadline, at);
  return deadline;
}

std::vector<NodeId> ClaimTable::wanters() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, wanter] : wanters_.all()) nodes.push_back(node);
  return nodes;
}

std::int64_t ClaimTable::recount() {
  const std::size_t before = std::exchange(counted_entries_, entry_count());
  return static_cast<std::int64_t>(counted_entries_) - static_cast<std::int64_t>(before);
}

void ClaimTable::check_invariants() const {
  WAGGLE_ASSERT(wanters_.all().size() <= limits::registrar_wanters_max);
  claims_.check_invariants();
}

}  // namespace waggle::transfer
