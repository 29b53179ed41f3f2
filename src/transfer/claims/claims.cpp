// The facade: registrar tables and seekers behind one set of inputs; what goes to the own registrar
// stays inside.
#include "transfer/claims/claims.hpp"

#include "base/assert.hpp"
#include "base/crypto/keys.hpp"
#include "base/deadlines.hpp"
#include "base/queue.hpp"
#include "base/timer_table.hpp"
#include "transfer/claims/claim_seeker.hpp"
#include "transfer/claims/claim_table.hpp"
#include "transfer/claims/claim_wire.hpp"
#include "transfer/claims/registrars.hpp"
#include "transfer/permits/host_permits.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <type_traits>
#include <utility>

namespace waggle::transfer {
namespace {

constexpr std::string_view blob_domain = "blob:";
constexpr Duration table_sweep_period = std::chrono::seconds(1);

bool used_earlier(const std::pair<const SwarmTag, ClaimTable>& a,
                  const std::pair<const SwarmTag, ClaimTable>& b) {
  return a.second.last_use() < b.second.last_use();
}

}  // namespace

SwarmTag SwarmKey::tag() const {
  Bytes message = digest.to_wire();
  append(message, as_bytes(origin));
  SwarmTag tag;
  blake2b(tag.bytes, message);
  return tag;
}

struct Claims::Impl {
  struct Seeker {
    SwarmKey key;
    ClaimSeeker core;
  };
  struct Local {
    SwarmTag tag;
    ClaimBody body;
  };

  explicit Impl(const ClaimsConfig& configuration)
      : config(configuration),
        prng(configuration.seed),
        permits({configuration.self, configuration.incarnation, configuration.id_key,
                 mix_seed(configuration.seed), configuration.in_flight_per_host,
                 configuration.permit_tuning}) {}

  void send(const NodeId& to, const SwarmTag& tag, ClaimBody body);
  void transmit(const NodeId& to, const SwarmTag& tag, ClaimBody body);
  void deliver_local(TimePoint now);
  bool drain_permits(TimePoint now);
  void registrar_message(TimePoint now, const NodeId& from, const SwarmTag& tag,
                         const ClaimBody& body);
  void answer_unbelieved(TimePoint now, const NodeId& from, const SwarmTag& tag,
                         const ClaimBody& body);
  void answer_denied(const NodeId& to, const SwarmTag& tag, const std::vector<ExtentClaim>& denied);
  void tell_grants(const SwarmTag& tag, const std::vector<ClaimTable::Granted>& granted);
  void send_news(const NodeId& to, const SwarmTag& tag, const WantMessage& want,
                 const ClaimTable& table);
  void serve_waiting(TimePoint now, const SwarmTag& tag, ClaimTable& table);
  void make_room(TimePoint now, const NodeId& from);
  ClaimTable& table_of(TimePoint now, const NodeId& from, const SwarmTag& tag);
  void forget(std::map<SwarmTag, ClaimTable>::iterator table);
  /// After a change of `table`; forgets least recently used other tables until all entries fit.
  void count_entries(ClaimTable& table);
  /// Gives an input to the seeker of the tag, if there is one, and takes its outputs.
  template <typename Input>
  void tell_seeker(const SwarmTag& tag, const Input& input);
  void enter(TimePoint now);
  void settle(TimePoint now);
  [[nodiscard]] std::vector<NodeId> ranked(const Digest& digest, std::size_t trios) const;

  ClaimsConfig config;
  Prng prng;
  std::vector<NodeId> candidates;
  std::map<SwarmTag, ClaimTable> tables;
  std::int64_t entries = 0;  ///< of all tables
  std::map<SwarmTag, Seeker> seekers;
  Deadlines<SwarmTag> seeker_deadlines;
  HostPermits permits;
  /// The tables that have a deadline. Most have none, and are only kept for their holders.
  Deadlines<SwarmTag> table_deadlines;
  TimePoint tables_swept_at{};
  std::deque<std::pair<bool, Local>>
      local;  ///< own messages to the own registrar (true) or seeker (false)
  std::deque<ClaimsEvent> events;
  std::optional<TimePoint> deadline;  ///< what the last input promised
  std::uint64_t granted = 0, waited = 0, takeovers = 0, sent = 0;
};

std::vector<NodeId> Claims::Impl::ranked(const Digest& digest, std::size_t trios) const {
  return registrar_trio(config.id_key, config.self, candidates, blob_domain, digest.to_wire(),
                        trios * registrar_count);
}

void Claims::Impl::send(const NodeId& to, const SwarmTag& tag, ClaimBody body) {
  const bool for_registrar = body.index() < 6;  // WANT to UNWANT; the rest are answers
  if (to == config.self) {
    local.emplace_back(for_registrar, Local{tag, std::move(body)});
    return;
  }
  transmit(to, tag, std::move(body));
}

void Claims::Impl::transmit(const NodeId& to, const SwarmTag& tag, ClaimBody body) {
  ++sent;
  // An older node would drop a message with these fields.
  if (auto* want = std::get_if<WantMessage>(&body))
    want->is_partial = want->is_partial && config.knows_ranges(to);
  if (auto* news = std::get_if<NewsMessage>(&body); news != nullptr && !config.knows_ranges(to))
    news->partial = 0;
  Bytes payload = encode_claim({tag, std::move(body)});
  WAGGLE_ASSERT(payload.size() <= config.payload_bytes_max);
  events.push_back(ClaimsSend{to, std::move(payload)});
}

// One node cannot push out everybody else's tables: beyond its share its own oldest goes.
void Claims::Impl::make_room(TimePoint now, const NodeId& from) {
  if (tables.size() < limits::registrar_blobs_per_node_max &&
      now - tables_swept_at < table_sweep_period)
    return;
  tables_swept_at = now;
  for (auto it = tables.begin(); it != tables.end();) {
    const auto table = it++;
    if (table->second.last_use() + config.tuning.table_ttl <= now) forget(table);
  }
  const auto is_theirs = [&](const auto& entry) { return entry.second.creator() == from; };
  if (std::count_if(tables.begin(), tables.end(), is_theirs) >=
      static_cast<std::ptrdiff_t>(limits::registrar_blobs_per_node_max)) {
    auto oldest = tables.end();
    for (auto it = tables.begin(); it != tables.end(); ++it) {
      if (is_theirs(*it) && (oldest == tables.end() || used_earlier(*it, *oldest))) oldest = it;
    }
    forget(oldest);
  } else if (tables.size() >= limits::registrar_blobs_max) {
    forget(std::min_element(tables.begin(), tables.end(), used_earlier));
  }
}

ClaimTable& Claims::Impl::table_of(TimePoint now, const NodeId& from, const SwarmTag& tag) {
  const auto found = tables.find(tag);
  if (found != tables.end()) return found->second;
  make_room(now, from);
  return tables.try_emplace(tag, now, from, config.tuning).first->second;
}

void Claims::Impl::forget(std::map<SwarmTag, ClaimTable>::iterator table) {
  entries -= static_cast<std::int64_t>(table->second.counted_entries());
  table_deadlines.set(table->first, std::nullopt);
  tables.erase(table);
}

void Claims::Impl::count_entries(ClaimTable& table) {
  entries += table.recount();
  while (entries > static_cast<std::int64_t>(limits::registrar_entries_max) && tables.size() > 1) {
    auto victim = tables.end();
    for (auto it = tables.begin(); it != tables.end(); ++it) {
      if (&it->second != &table && (victim == tables.end() || used_earlier(*it, *victim))) {
        victim = it;
      }
    }
    forget(victim);
  }
}

void Claims::Impl::answer_denied(const NodeId& to, const SwarmTag& tag,
                                 const std::vector<ExtentClaim>& denied) {
  if (denied.empty()) return;
  VoteMessage message;
  for (const auto& claim : denied) message.votes.push_back({claim, false});
  send(to, tag, std::move(message));
}

void Claims::Impl::tell_grants(const SwarmTag& tag,
                               const std::vector<ClaimTable::Granted>& granted_now) {
  for (const auto& grant : granted_now)
    send(grant.to, tag, GrantMessage{grant.request, grant.grants});
}

void Claims::Impl::serve_waiting(TimePoint now, const SwarmTag& tag, ClaimTable& table) {
  const std::uint64_t before = table.takeovers();
  tell_grants(tag, table.assign(now));
  takeovers += table.takeovers() - before;
  table_deadlines.set(tag, table.next_deadline());
}

void Claims::Impl::send_news(const NodeId& to, const SwarmTag& tag, const WantMessage& want,
                             const ClaimTable& table) {
  NewsMessage news{want.request, table.size(), {}, table.holders()};
  std::erase(news.holders, to);
  std::vector<NodeId> wanters = table.wanters();
  std::erase(wanters, to);
  // The node chooses the nearest as peers, so that the swarms of different blobs share sessions.
  const std::size_t near = std::min(wanters.size(), limits::swarm_peers_out);
  std::ranges::partial_sort(wanters, wanters.begin() + static_cast<std::ptrdiff_t>(near), {},
                            [&](const NodeId& node) { return peer_distance(to, node); });
  prng.shuffle(std::span(wanters).subspan(near));
  wanters.resize(std::min({wanters.size(), config.tuning.news_sample, news_wanters_max}));
  const auto is_whole = [&](const NodeId& node) { return !table.is_partial(node); };
  news.partial = static_cast<std::uint32_t>(std::ranges::partition(wanters, is_whole).size());
  std::ranges::transform(wanters, std::back_inserter(news.wanters), short_name);
  send(to, tag, std::move(news));
}

void Claims::Impl::registrar_message(TimePoint now, const NodeId& from, const SwarmTag& tag,
                                     const ClaimBody& body) {
  ClaimTable& table = table_of(now, from, tag);
  std::vector<ExtentClaim> denied;
  if (const auto* want = std::get_if<WantMessage>(&body)) {
    table.want(now, from, *want, denied);
    send_news(from, tag, *want, table);
  } else if (const auto* claim = std::get_if<ClaimMessage>(&body)) {
    const std::uint64_t before = table.takeovers();
    std::vector<ClaimTable::Granted> granted_now;
    const bool waits = table.claim(now, from, *claim, granted_now);
    takeovers += table.takeovers() - before;
    tell_grants(tag, granted_now);
    if (waits) send(from, tag, GrantMessage{claim->request, {}});
  } else if (const auto* confirm = std::get_if<ConfirmMessage>(&body)) {
    send(from, tag, VoteMessage{confirm->request, table.confirm(now, from, *confirm)});
  } else if (const auto* progress = std::get_if<ProgressMessage>(&body)) {
    table.progress(now, from, *progress, denied);
  } else if (const auto* release = std::get_if<ReleaseMessage>(&body)) {
    table.release(now, from, *release);
  } else if (const auto* unwant = std::get_if<UnwantMessage>(&body)) {
    table.unwant(now, from, *unwant);
  }
  answer_denied(from, tag, denied);
  serve_waiting(now, tag, table);
  count_entries(table);
}

void Claims::Impl::answer_unbelieved(TimePoint now, const NodeId& from, const SwarmTag& tag,
                                     const ClaimBody& body) {
  const auto found = tables.find(tag);
  if (found == tables.end()) return;
  ClaimTable& table = found->second;
  const std::vector<NodeId> wanters = table.wanters();
  const bool is_alone = wanters.empty() || (wanters.size() == 1 && wanters.front() == from);
  if (is_alone && table.holders().empty()) return;
  std::vector<ExtentClaim> denied;
  if (const auto* want = std::get_if<WantMessage>(&body)) {
    WantMessage bare;  // its claims and its pace are not believed
    bare.incarnation = want->incarnation;
    table.want(now, from, bare, denied);
    send_news(from, tag, *want, table);
    denied = want->claims;
  } else if (const auto* claim = std::get_if<ClaimMessage>(&body)) {
    if (claim->count > 0) send(from, tag, GrantMessage{claim->request, {}});
  } else if (const auto* confirm = std::get_if<ConfirmMessage>(&body)) {
    VoteMessage votes{confirm->request, {}};
    for (const ExtentClaim& each : confirm->claims) votes.votes.push_back({each, false});
    send(from, tag, std::move(votes));
  } else if (const auto* progress = std::get_if<ProgressMessage>(&body)) {
    for (const auto& item : progress->items) denied.push_back(item.claim);
  } else if (std::holds_alternative<UnwantMessage>(body)) {
    table.node_gone(now, from);
  }
  answer_denied(from, tag, denied);
  serve_waiting(now, tag, table);
  count_entries(table);
}

template <typename Input>
void Claims::Impl::tell_seeker(const SwarmTag& tag, const Input& input) {
  const auto found = seekers.find(tag);
  if (found == seekers.end()) return;
  ClaimSeeker& seeker = found->second.core;
  input(seeker);
  while (auto output = seeker.poll_output()) {
    if (auto* message = std::get_if<ClaimSeeker::Send>(&*output)) {
      send(message->to, tag, std::move(message->body));
    } else {
      events.push_back(std::get<ClaimsEvent>(*std::move(output)));
    }
  }
  seeker_deadlines.set(tag, seeker.poll_timeout());
}

void Claims::Impl::deliver_local(TimePoint now) {
  while (const auto next = take_front(local)) {
    const Local& message = next->second;
    if (next->first) {
      registrar_message(now, config.self, message.tag, message.body);
    } else {
      tell_seeker(message.tag,
                  [&](ClaimSeeker& seeker) { seeker.handle(now, config.self, message.body); });
    }
  }
}

bool Claims::Impl::drain_permits(TimePoint now) {
  bool any = false;
  while (auto output = permits.poll_output()) {
    any = true;
    if (auto* message = std::get_if<HostPermits::Send>(&*output)) {
      if (message->to == config.self) {
        permits.handle(now, config.self, message->host, message->body);
      } else {
        transmit(message->to, message->host, std::move(message->body));
      }
    } else if (std::holds_alternative<HostPermits::Granted>(*output)) {
      events.emplace_back(PermitGranted{});
    } else if (auto* paused = std::get_if<HostPermits::Paused>(&*output)) {
      events.push_back(
          HostPaused{std::move(paused->host), paused->pause.credential, paused->pause.remaining});
    }
  }
  return any;
}

/// First of every input. A process that was stopped has PROGRESS waiting unread: it must not judge
/// others by its own pause (as Lifeguard's local health does for suspicions).
void Claims::Impl::enter(TimePoint now) {
  if (!deadline || now - *deadline <= config.tuning.pause_threshold) return;
  for (const SwarmTag& tag : table_deadlines.due(TimePoint::max())) {
    ClaimTable& table = tables.at(tag);
    table.excuse(now);
    if (const auto due = table.next_deadline()) table_deadlines.set(tag, due);
  }
  permits.excuse(now);
}

void Claims::Impl::settle(TimePoint now) {
  do {
    deliver_local(now);
  } while (drain_permits(now));
  deadline =
      earliest(permits.poll_timeout(), earliest(table_deadlines.next(), seeker_deadlines.next()));
}

Claims::Claims(const ClaimsConfig& config) : impl_(std::make_unique<Impl>(config)) {}
Claims::~Claims() = default;

void Claims::set_members(TimePoint now, std::span<const NodeId> registrar_candidates) {
  impl_->enter(now);
  impl_->candidates.assign(registrar_candidates.begin(), registrar_candidates.end());
  for (const auto& entry : impl_->seekers) {
    impl_->tell_seeker(entry.first, [&](ClaimSeeker& seeker) {
      seeker.set_registrars(now, impl_->ranked(entry.second.key.digest, 2));
    });
  }
  impl_->permits.set_members(now, registrar_candidates);
  impl_->settle(now);
}

void Claims::member_gone(TimePoint now, const NodeId& node) {
  impl_->enter(now);
  for (auto& [tag, table] : impl_->tables) {
    table.node_gone(now, node);
    impl_->serve_waiting(now, tag, table);
    impl_->entries += table.recount();
  }
  impl_->permits.member_gone(now, node);
  impl_->settle(now);
}

void Claims::handle_message(TimePoint now, const NodeId& from, ByteView payload, bool believed) {
  impl_->enter(now);
  const auto packet = decode_claim(payload);
  if (!packet) return;  // authentic to the cluster only: nobody is blamed for it
  const bool for_registrar = packet->body.index() < 6;
  if (!believed) {
    if (for_registrar) impl_->answer_unbelieved(now, from, packet->tag, packet->body);
  } else if (is_about_permits(packet->body)) {
    impl_->permits.handle(now, from, packet->tag, packet->body);
  } else if (for_registrar) {
    impl_->registrar_message(now, from, packet->tag, packet->body);
  } else {
    impl_->tell_seeker(packet->tag,
                       [&](ClaimSeeker& seeker) { seeker.handle(now, from, packet->body); });
  }
  impl_->settle(now);
}

void Claims::handle_timeout(TimePoint now) {
  impl_->enter(now);
  for (const SwarmTag& tag : impl_->table_deadlines.due(now)) {
    ClaimTable& table = impl_->tables.at(tag);
    impl_->serve_waiting(now, tag, table);
    impl_->entries += table.recount();
  }
  for (const SwarmTag& tag : impl_->seeker_deadlines.due(now))
    impl_->tell_seeker(tag, [&](ClaimSeeker& seeker) { seeker.handle_timeout(now); });
  const auto permits_due = impl_->permits.poll_timeout();
  if (permits_due && *permits_due <= now) impl_->permits.handle_timeout(now);
  impl_->settle(now);
}

void Claims::want(TimePoint now, const SwarmKey& key, const WantState& state) {
  impl_->enter(now);
  const SwarmTag tag = key.tag();
  auto found = impl_->seekers.find(tag);
  if (found == impl_->seekers.end()) {
    const bool is_brisk = impl_->seekers.size() < impl_->config.tuning.fast_start_blobs_max;
    ClaimSeeker core(tag, impl_->config.incarnation, impl_->prng.next(), is_brisk,
                     impl_->config.tuning.seeker);
    found = impl_->seekers.emplace(tag, Impl::Seeker{key, std::move(core)}).first;
    found->second.core.set_registrars(now, impl_->ranked(key.digest, 2));
  }
  impl_->tell_seeker(tag, [&](ClaimSeeker& seeker) { seeker.want(now, state); });
  impl_->settle(now);
}

void Claims::unwant(TimePoint now, const SwarmTag& tag, bool completed) {
  impl_->enter(now);
  const auto found = impl_->seekers.find(tag);
  if (found == impl_->seekers.end()) return;
  impl_->tell_seeker(tag, [&](ClaimSeeker& seeker) { seeker.unwant(completed); });
  impl_->seeker_deadlines.set(tag, std::nullopt);
  impl_->granted += found->second.core.granted();
  impl_->waited += found->second.core.waited();
  impl_->seekers.erase(found);
  impl_->settle(now);
}

void Claims::size_known(TimePoint now, const SwarmTag& tag, std::uint64_t size, bool whole_stream) {
  impl_->enter(now);
  impl_->tell_seeker(tag, [&](ClaimSeeker& seeker) { seeker.size_known(now, size, whole_stream); });
  impl_->settle(now);
}

void Claims::received(const SwarmTag& tag, std::uint64_t bytes) {
  const auto found = impl_->seekers.find(tag);
  if (found != impl_->seekers.end()) found->second.core.received(bytes);
}

void Claims::progress(const SwarmTag& tag, ExtentIndex extent, std::uint64_t bytes) {
  const auto found = impl_->seekers.find(tag);
  if (found != impl_->seekers.end()) found->second.core.progress(extent, bytes);
}

void Claims::extent_done(TimePoint now, const SwarmTag& tag, ExtentIndex extent) {
  impl_->enter(now);
  impl_->tell_seeker(tag, [&](ClaimSeeker& seeker) { seeker.end_claim(extent, true); });
  impl_->settle(now);
}

void Claims::release(TimePoint now, const SwarmTag& tag, ExtentIndex extent) {
  impl_->enter(now);
  impl_->tell_seeker(tag, [&](ClaimSeeker& seeker) { seeker.end_claim(extent, false); });
  impl_->settle(now);
}

void Claims::assume(TimePoint now, const SwarmTag& tag, ExtentIndex extent) {
  impl_->enter(now);
  impl_->tell_seeker(tag, [&](ClaimSeeker& seeker) { seeker.assume(now, extent); });
  impl_->settle(now);
}

void Claims::ask_permit(TimePoint now, const std::string& origin, const PermitId& permit) {
  impl_->enter(now);
  impl_->permits.ask(now, origin, permit);
  impl_->settle(now);
}

void Claims::permit_progress(TimePoint now, const PermitId& permit, std::uint64_t bytes) {
  impl_->enter(now);
  if (impl_->permits.progress(now, permit, bytes)) impl_->settle(now);
}

void Claims::end_permit(TimePoint now, const PermitId& permit, std::uint64_t bytes) {
  impl_->enter(now);
  impl_->permits.end(now, permit, bytes);
  impl_->settle(now);
}

void Claims::host_paused(TimePoint now, const std::string& origin, std::uint64_t credential,
                         Duration remaining) {
  impl_->enter(now);
  impl_->permits.paused(now, origin, credential, remaining);
  impl_->settle(now);
}

std::optional<ClaimsEvent> Claims::poll_event() { return take_front(impl_->events); }

std::optional<TimePoint> Claims::poll_timeout() const { return impl_->deadline; }

std::vector<NodeId> Claims::registrars(const Digest& digest) const {
  return impl_->ranked(digest, 1);
}

std::size_t Claims::want_count() const { return impl_->seekers.size(); }

std::size_t Claims::permit_count() const { return impl_->permits.own_count(); }

bool Claims::holds_permit(const PermitId& permit) const { return impl_->permits.holds(permit); }

std::vector<NodeId> Claims::host_registrars(const std::string& origin) const {
  return impl_->permits.registrars(origin);
}

Claims::Stats Claims::stats() const {
  Stats stats{impl_->granted, impl_->waited, impl_->takeovers, impl_->sent};
  for (const auto& [tag, seeker] : impl_->seekers) {
    stats.granted += seeker.core.granted();
    stats.waited += seeker.core.waited();
  }
  return stats;
}

void Claims::check_invariants() const {
  WAGGLE_ASSERT(impl_->local.empty());
  WAGGLE_ASSERT(impl_->tables.size() <= limits::registrar_blobs_max);
  std::int64_t entries = 0;
  for (const auto& [tag, table] : impl_->tables) {
    table.check_invariants();
    entries += static_cast<std::int64_t>(table.counted_entries());
    WAGGLE_ASSERT(table.counted_entries() == table.entry_count());
  }
  WAGGLE_ASSERT(entries == impl_->entries);
  WAGGLE_ASSERT(entries <= static_cast<std::int64_t>(limits::registrar_entries_max) ||
                impl_->tables.size() == 1);
  for (const auto& [tag, seeker] : impl_->seekers) {
    seeker.core.check_invariants();
    WAGGLE_ASSERT(impl_->seeker_deadlines.find(tag) == seeker.core.poll_timeout());
  }
  impl_->permits.check_invariants();
}

}  // namespace waggle::transfer
