// Asking for chunk leases, and routing lease messages to the table or the asker.
#include "transfer/permits/leases.hpp"

#include "base/timer_table.hpp"

namespace waggle::transfer {

Leases::Leases(const NodeId& self, RegistrarOf registrar_of, Send send, const LeaseTuning& tuning)
    : tuning_(tuning),
      self_(self),
      registrar_of_(std::move(registrar_of)),
      send_(std::move(send)) {}

SwarmTag Leases::Blob::scoped_tag() const {
  SwarmTag scoped = tag;
  for (std::size_t i = 0; i < sizeof(scope); ++i)
    scoped.bytes.at(i) ^= static_cast<std::byte>(scope >> (8 * i));
  return scoped;
}

void Leases::tell(TimePoint now, const NodeId& to, const LeaseMessage& message) {
  if (message.run.first >= message.run.end) return;
  if (to == self_) return handle_message(now, self_, message);
  send_(to, encode_lease(message));
}

bool Leases::is_in(State state, const SwarmTag& tag, std::uint32_t chunk) const {
  const auto request = requests_.find({tag, chunk});
  return request != requests_.end() && request->second.state == state;
}

std::optional<ChunkRun> Leases::acquire(TimePoint now, const Blob& blob, ChunkRun run,
                                        bool is_patient) {
  if (!requests_.contains({blob.scoped_tag(), run.first})) {
    const NodeId registrar = registrar_of_(blob.digest);
    const bool is_silent = silent_.contains(registrar);
    if (!is_silent)
      requests_[{blob.scoped_tag(), run.first}] = {State::asked, registrar,
                                                   now + tuning_.answer_timeout, run.end,
                                                   is_patient ? tuning_.patient_repeats : 0};
    tell(now, registrar, {LeaseMessage::Kind::ask, blob.scoped_tag(), run});
    if (is_silent) return run;
  }
  ChunkRun granted{run.first, run.first};
  while (granted.end < run.end && is_in(State::granted, blob.scoped_tag(), granted.end))
    requests_.erase({blob.scoped_tag(), granted.end++});
  if (granted.end == granted.first) return std::nullopt;
  return note_held(now, blob, granted).run;
}

Leases::Held& Leases::note_held(TimePoint now, const Blob& blob, ChunkRun run) {
  std::vector<Held>& runs = held_[blob.tag];
  std::erase_if(runs, [&](const Held& held) {
    return (held.run.end == run.end && held.blob.scope == blob.scope) ||
           now - held.renewed >= LeaseTable::lease_time;
  });
  if (runs.size() == held_runs_max) runs.erase(runs.begin());
  return runs.emplace_back(Held{blob, run, now, now});
}

void Leases::keep(TimePoint now, const Blob& blob, ChunkRun run) {
  if (run.first >= run.end) return;
  note_held(now, blob, run).kept_until = now + kept_for;
  if (!renewal_at_) renewal_at_ = now + renew_period;
}

void Leases::renew_kept(TimePoint now) {
  renewal_at_.reset();
  for (auto& [tag, runs] : held_) {
    for (Held& held : runs) {
      if (held.kept_until <= now) continue;
      held.renewed = now;
      renewal_at_ = now + renew_period;
      tell(now, registrar_of_(held.blob.digest),
           {LeaseMessage::Kind::renew, held.blob.scoped_tag(), held.run});
    }
  }
}

void Leases::release_all(TimePoint now, const Blob& blob) {
  const auto ended = held_.extract(blob.tag);
  if (ended.empty()) return;
  for (const Held& held : ended.mapped()) release(now, held.blob, held.run);
}

void Leases::renew(TimePoint now, const Blob& blob, ChunkRun run) {
  if (run.first < run.end) note_held(now, blob, run);
  tell(now, registrar_of_(blob.digest), {LeaseMessage::Kind::renew, blob.scoped_tag(), run});
}

void Leases::release(TimePoint now, const Blob& blob, ChunkRun run) {
  tell(now, registrar_of_(blob.digest), {LeaseMessage::Kind::release, blob.scoped_tag(), run});
}

bool Leases::is_denied(const SwarmTag& tag, std::uint32_t chunk) const {
  return is_in(State::denied, tag, chunk);
}

bool Leases::is_registrar_silent(const Digest& digest) const {
  return !silent_.empty() && silent_.contains(registrar_of_(digest));
}

void Leases::handle_message(TimePoint now, const NodeId& from, const LeaseMessage& message) {
  using Kind = LeaseMessage::Kind;
  silent_.erase(from);
  if (message.kind != Kind::grant && message.kind != Kind::deny) {
    if (const auto answer = table_.handle(now, from, message)) tell(now, from, *answer);
    return;
  }
  const auto asked = requests_.find({message.tag, message.run.first});
  if (asked == requests_.end() || asked->second.registrar != from) return;
  const State state = message.kind == Kind::grant ? State::granted : State::denied;
  for (std::uint32_t chunk = message.run.first; chunk < message.run.end; ++chunk)
    requests_[{message.tag, chunk}] = {state, from, now + tuning_.answer_ttl};
}

void Leases::handle_timeout(TimePoint now) {
  table_.sweep(now);
  if (renewal_at_ && *renewal_at_ <= now) renew_kept(now);
  for (auto it = requests_.begin(); it != requests_.end();) {
    const auto [tag, chunk] = it->first;
    if (Request& late = it->second; late.until <= now && late.repeats > 0) {
      --late.repeats;
      late.until = now + tuning_.answer_timeout;
      tell(now, late.registrar, {LeaseMessage::Kind::ask, tag, {chunk, late.end}});
    }
    const Request request = it->second;
    it = request.until <= now ? requests_.erase(it) : std::next(it);
    if (request.until > now) continue;
    if (request.state == State::asked) silent_.insert(request.registrar);
    if (request.state == State::granted)
      tell(now, request.registrar, {LeaseMessage::Kind::release, tag, {chunk, chunk + 1}});
  }
}

std::optional<TimePoint> Leases::poll_timeout() const {
  std::optional<TimePoint> next = renewal_at_;
  for (const auto& [key, request] : requests_) next = earliest(next, request.until);
  return next;
}

}  // namespace waggle::transfer
