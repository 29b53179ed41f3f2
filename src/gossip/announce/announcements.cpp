// Routes inputs, messages and timers to the parts of the announcement protocol.
#include "gossip/announce/announcements.hpp"

#include "base/assert.hpp"
#include "gossip/index/holder_choice.hpp"
#include "gossip/repair/definition_exchange.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

namespace waggle::gossip {
namespace {

/// An import covers only the members known at its start. A joining node therefore postpones it
/// while more than one in this many of a peer's states name unknown members.
constexpr std::size_t unknown_members_share = 16;
/// Approximate size of the replies to a LOG_SYNC, for the reply rate [bytes].
constexpr std::size_t sync_reply_bytes = 256;

/// A visitor made of one lambda per message type.
template <typename... Handlers>
struct MessageHandlers : Handlers... {
  using Handlers::operator()...;
};
template <typename... Handlers>
MessageHandlers(Handlers...) -> MessageHandlers<Handlers...>;

}  // namespace

Announcements::Announcements(const AnnouncementsConfig& config, const Identity& identity,
                             TimePoint now)
    : now_(now),
      prng_(config.seed),
      outbox_(now, config.message_bytes_max, stats_),
      replicas_(now, config.id_key, identity.public_key(), config.incarnation, config.seed, stats_),
      local_log_(identity, stats_),
      broadcaster_(now, config.id_key, config.self, config.broadcast, outbox_, stats_),
      reconciler_(now, replicas_, broadcaster_, outbox_),
      sets_(now, replicas_, outbox_, stats_),
      snapshot_server_(now, config.snapshot_part_bytes, replicas_, stats_),
      snapshots_(now, broadcaster_.members(), outbox_, prng_, stats_) {
  WAGGLE_ASSERT(config.self == identity.node_id());
  WAGGLE_ASSERT(config.message_bytes_max >= 512);
  if (config.told) local_log_.restore(replicas_, *config.told);
}

// ---- the local log ----

void Announcements::announce(TimePoint now, const Digest& digest, std::uint64_t size) {
  now_ = now;
  if (local_log_.announce(now, replicas_, digest, size)) broadcaster_.schedule_flush(now);
}

void Announcements::withdraw(TimePoint now, const Digest& digest) {
  now_ = now;
  if (local_log_.withdraw(now, replicas_, digest)) broadcaster_.schedule_flush(now);
}

void Announcements::announce_name(TimePoint now, const NameRecord& name, std::uint64_t hlc_ms) {
  now_ = now;
  if (local_log_.announce_name(now, replicas_, name, hlc_ms)) broadcaster_.schedule_flush(now);
}

void Announcements::hold_names(TimePoint now, std::vector<std::uint64_t> keys) {
  now_ = now;
  if (local_log_.hold_names(now, replicas_, std::move(keys))) broadcaster_.schedule_flush(now);
}

void Announcements::sync_log(TimePoint now) {
  now_ = now;
  flush(now);
  const std::uint64_t seq = replicas_.self()->second.log.seq();
  if (seq == 0 || broadcaster_.version() < LogBarrier::version) return;
  // A question that overtook the relay would make its receiver pull the records from this node.
  const bool is_relayed = broadcaster_.mode() == BroadcastMode::relay;
  barrier_.begin(is_relayed ? now + 2 * Broadcaster::relay_delay : now, seq,
                 broadcaster_.all_members());
}

void Announcements::store_scanned(TimePoint now) {
  now_ = now;
  if (local_log_.drop_unconfirmed(now, replicas_)) broadcaster_.schedule_flush(now);
}

void Announcements::set_incarnation(TimePoint now, std::uint64_t incarnation) {
  now_ = now;
  if (incarnation <= replicas_.self()->second.log.incarnation()) return;
  flush(now);  // members need the old log's last records to accept the new log's BASE
  if (local_log_.restart(replicas_, incarnation)) broadcaster_.schedule_urgent_flush(now);
  if (barrier_.is_waiting()) sync_log(now);
}

void Announcements::flush(TimePoint now) {
  broadcaster_.cancel_flush();
  if (broadcaster_.members().member_count() == 0) return;
  auto batch = local_log_.take_batch(now, replicas_);
  if (!batch) return;
  if (auto* slice = std::get_if<LogSlice>(&*batch)) {
    broadcaster_.publish_records(now, std::move(*slice), prng_);
  } else {
    broadcaster_.publish_state(now, std::get<LogState>(*batch));
  }
}

// ---- members ----

void Announcements::member_up(TimePoint now, const NodeId& id, std::uint64_t incarnation,
                              const NodePublicKey& key) {
  now_ = now;
  const auto change = replicas_.member_up(now, id, incarnation, key);
  if (change.restarted) {
    snapshots_.member_restarted(now, replicas_, id);
    sets_.cancel_origin(id);
  }
  if (!change.came_up) return;
  const bool was_alone = broadcaster_.members().member_count() == 0;
  const bool has_records = replicas_.self()->second.log.seq() > 0;
  broadcaster_.add_member(id);
  if (has_records && was_alone) {
    local_log_.rewind();
    broadcaster_.schedule_flush(now, Broadcaster::first_member_delay);
  } else if (has_records) {
    broadcaster_.greet(id, replicas_.origins().wire_state(replicas_.self()));
  }
  if (reconciler_.member_came_up(now)) start_repair_round(now, id);
}

void Announcements::member_down(TimePoint now, const NodeId& id) {
  now_ = now;
  if (!replicas_.member_down(now, id)) return;
  broadcaster_.remove_member(id);
  barrier_.member_down(id);
  sets_.cancel_peer(id);
  snapshots_.member_down(now, id);
}

// ---- messages ----

bool Announcements::admit_sender(const NodeId& from) {
  const auto sender = replicas_.origins().find(from);
  if (sender != replicas_.origins().end() && sender != replicas_.self()) return true;
  ++stats_.unknown_sender;
  return false;
}

void Announcements::handle_message(TimePoint now, const NodeId& from, ByteView body) {
  now_ = now;
  if (!admit_sender(from)) return;
  auto message = decode_message(body);
  if (!message) {
    ++stats_.malformed;
    return;
  }
  const MessageHandlers handlers{
      [&](Records& m) { handle_records(now, from, std::move(m)); },
      [&](const AeRoot& m) { reconciler_.handle_root(now, from, m); },
      [&](const AeBuckets& m) { reconciler_.handle_buckets(now, from, m); },
      [&](const AeStates& m) { handle_states(now, from, m); },
      [&](const AePull& m) { reconciler_.handle_pull(now, from, m); },
      [&](const LogSync& m) { handle_sync(now, from, m); },
      [&](const LogAck& m) {
        const bool is_current = m.incarnation == replicas_.self()->second.log.incarnation();
        barrier_.handle_ack(from, is_current ? m.seq : 0);
      },
      [&](const DefinitionPull& m) { serve_definitions(now, replicas_.index(), outbox_, from, m); },
      [&](const Definitions& m) { replicas_.add_definitions(m.definitions); }};
  std::visit(handlers, *message);
}

void Announcements::handle_bulk(TimePoint now, const NodeId& from, ByteView frame) {
  now_ = now;
  if (!admit_sender(from)) return;
  auto message = decode_bulk(frame);
  if (!message) {
    ++stats_.malformed;
    return;
  }
  const MessageHandlers handlers{
      [&](const SetPull& m) { sets_.serve(now, from, m); },
      [&](SetData& m) { handle_set_data(now, from, std::move(m)); },
      [&](const SetNone& m) { sets_.handle_refusal(from, m); },
      [&](const DefinitionPull& m) { serve_definitions_bulk(replicas_.index(), outbox_, from, m); },
      [&](const Definitions& m) { replicas_.add_definitions(m.definitions); },
      [&](const SnapshotPull& m) {
        auto part = snapshot_server_.serve(now, m);
        outbox_.send_bulk(from, part ? encode_bulk(std::move(*part)) : encode_bulk(SnapshotNone{}));
      },
      [&](const SnapshotPart& m) {
        follow_up(now, snapshots_.handle_part(now, replicas_, from, m));
      },
      [&](const SnapshotNone&) {
        follow_up(now, snapshots_.handle_refusal(now, replicas_, from));
      }};
  std::visit(handlers, *message);
}

void Announcements::handle_records(TimePoint now, const NodeId& from, Records message) {
  const OriginTable& origins = replicas_.origins();
  const SnapshotImport* const import = snapshots_.running();
  const bool relays = message.rows != 0 && broadcaster_.members().shares_row(from, message.rows);
  for (LogSlice& slice : message.logs) {
    const auto origin = origins.resolve(slice.origin);
    if (origin == origins.end() ||
        low_bits(origin->second.log.incarnation()) != slice.incarnation) {
      ++stats_.refused_records;
      continue;
    }
    if (origin == replicas_.self()) continue;  // the relay also returns records to their origin
    const bool from_origin = origin->first == from;
    // Records of an origin that is being imported are skipped; anti-entropy fetches them later.
    if (import == nullptr || !import->has(origin->first)) {
      auto result = replicas_.apply_slice(now, origin, slice);
      if (result.needs_set) sets_.request(now, from, {&origin->first, 1});
      // Only the origin is asked at once for lost records; other holes wait for anti-entropy.
      if (result.has_hole && from_origin) reconciler_.request_missing(origin);
      request_definitions(outbox_, from, std::move(result.unresolved));
    }
    // Duplicates are relayed too: the origin sends a record once, and other members may lack it.
    if (relays && from_origin) {
      slice.origin = origins.ref_of(origin);
      broadcaster_.relay(now, message.rows, std::move(slice));
    }
  }
}

// ---- repair ----

void Announcements::start_repair_round(TimePoint now, const NodeId& peer) {
  reconciler_.start_round(now, peer);
  request_definitions(outbox_, peer, replicas_.next_unresolved());
}

void Announcements::handle_states(TimePoint now, const NodeId& from, const AeStates& message) {
  const SnapshotImport* const import = snapshots_.running();
  const auto found = reconciler_.handle_states(now, from, message, import);
  // Until its first table arrives, an import may turn out to cover any origin.
  if (!found || (import != nullptr && import->is_open())) return;
  if (!broadcaster_.has_relay_version() || !snapshots_.is_worthwhile(now, replicas_, found->sets)) {
    sets_.request(now, from, found->sets);
    return;
  }
  const bool many_unknown = found->unknown * unknown_members_share > message.states.size();
  if (many_unknown && reconciler_.is_joining(now)) return;  // the next round decides again
  follow_up(now, snapshots_.start(now, replicas_, from));
}

void Announcements::handle_sync(TimePoint now, const NodeId& from, const LogSync& message) {
  if (!outbox_.admit_reply(now, sync_reply_bytes)) return;
  const auto origin = replicas_.origins().find(from);
  const OriginState local = OriginTable::state_of(origin);
  outbox_.reply(from, encode(LogAck{local.incarnation, local.seq}));
  if (snapshots_.running() != nullptr) return;
  const Repair repair = compare(local, message.state, replicas_.self()->first, from);
  if (repair == Repair::pull_records) reconciler_.request_missing(origin);
  if (repair != Repair::pull_set) return;
  // An origin serves its set to only a few members a second. The others get it from those.
  if (broadcaster_.mode() == BroadcastMode::unicast) sets_.request(now, from, {&from, 1});
  reconciler_.hurry(now);
}

void Announcements::handle_set_data(TimePoint now, const NodeId& from, SetData part) {
  if (const auto set = sets_.take_part(now, from, std::move(part))) {
    auto result = replicas_.install_set(now, from, *set);
    if (result.bad_hash) sets_.block(now, set->origin);
    request_definitions_bulk(outbox_, from, result.unresolved_in_set);
    request_definitions(outbox_, from, std::move(result.unresolved_in_records));
  }
  if (const auto peer = sets_.take_backlog_peer()) start_repair_round(now, *peer);
}

void Announcements::follow_up(TimePoint now, const SnapshotSync::Progress& progress) {
  for (const NodeId& origin : progress.covered) sets_.cancel_origin(origin);
  if (progress.failed) reconciler_.hurry(now);
  if (!progress.next_peer) return;
  sets_.request(now, *progress.next_peer, progress.mismatched);
  start_repair_round(now, *progress.next_peer);
}

// ---- time ----

TimerTable<Announcements::Timer> Announcements::timers() const {
  TimerTable<Timer> table;
  table.advance(Timer::flush, broadcaster_.flush_deadline());
  table.advance(Timer::relay, broadcaster_.relay_deadline());
  table.advance(Timer::barrier, barrier_.deadline());
  table.advance(Timer::repair, reconciler_.deadline());
  table.advance(Timer::expire, sets_.deadline());
  table.advance(Timer::sweep, replicas_.sweep_deadline());
  table.advance(Timer::snapshot, snapshots_.deadline());
  return table;
}

void Announcements::handle_timeout(TimePoint now) {
  now_ = now;
  // Each handler clears or moves its own deadline, and may set others.
  while (const auto timer = timers().pop_due(now)) {
    switch (*timer) {
      case Timer::flush:
        flush(now);
        break;
      case Timer::relay:
        broadcaster_.flush_relay(now);
        break;
      case Timer::barrier:
        outbox_.send(barrier_.take_batch(now),
                     {encode(LogSync{replicas_.origins().wire_state(replicas_.self())})});
        break;
      case Timer::repair:
        if (const auto peer = reconciler_.pick_peer(prng_)) start_repair_round(now, *peer);
        break;
      case Timer::expire:
        sets_.expire(now);
        break;
      case Timer::sweep:
        for (const NodeId& removed : replicas_.sweep(now)) sets_.cancel_origin(removed);
        break;
      case Timer::snapshot:
        follow_up(now, snapshots_.advance(now, replicas_));
        break;
      case Timer::count:
        break;
    }
  }
}

std::optional<TimePoint> Announcements::poll_timeout() const {
  return earliest(timers().next(), outbox_.ready_at(now_));
}

// ---- reads ----

std::size_t Announcements::lookup(TimePoint now, const Digest& digest, std::span<NodeId> out) {
  const Id64 id = id64_of(replicas_.origins().key(), digest);
  const auto found = replicas_.index().find_holders(id, digest);
  if (!found) return 0;
  const NodeSlots& slots = replicas_.slots();
  std::array<NodeSlot, limits::lookup_holders_max> chosen;
  const std::size_t total =
      choose_holders(now, *found, slots, prng_, std::span(chosen).first(out.size()));
  for (std::size_t i = 0; i < std::min(total, out.size()); ++i) out[i] = slots.id(chosen[i]);
  return total;
}

void Announcements::holders(const Digest& digest, std::vector<NodeId>& out) {
  const Id64 id = id64_of(replicas_.origins().key(), digest);
  const auto found = replicas_.index().find_holders(id, digest);
  if (!found) return;
  const NodeSlots& slots = replicas_.slots();
  const std::size_t first = out.size();
  SlotWords words;
  const auto live = found->expand(slots.live_mask(), words);
  slots.drop_doubles(live);
  for_each_slot(live, [&](NodeSlot slot) { out.push_back(slots.id(slot)); });
  prng_.shuffle(std::span(out).subspan(first));
}

std::optional<std::uint64_t> Announcements::content_size(const Digest& digest) const {
  return replicas_.index().size(id64_of(replicas_.origins().key(), digest), digest);
}

std::optional<NameRecord> Announcements::find_name(std::uint64_t key64) const {
  const SignedName* const name = replicas_.names().find(key64);
  if (name == nullptr) return std::nullopt;
  return name->record;
}

std::uint64_t Announcements::name_clock_ms(std::uint64_t key64) const {
  const SignedName* const name = replicas_.names().find(key64);
  return name == nullptr ? 0 : name->hlc_ms;
}

void Announcements::check_invariants() const {
  replicas_.check_invariants(snapshots_.running());
  broadcaster_.check_invariants();
  outbox_.check_invariants();
  std::size_t live = 0;
  for (const auto& [id, replica] : replicas_.origins()) live += replica.live ? 1 : 0;
  WAGGLE_ASSERT(live == broadcaster_.members().member_count() + 1);
}

}  // namespace waggle::gossip
