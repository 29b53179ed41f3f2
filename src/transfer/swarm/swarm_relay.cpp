// Fresh chunks on their way through a swarm: begun by whoever fetches them, passed on stripe by
// stripe as they arrive, and what did not come pulled.
#include "base/assert.hpp"
#include "base/limits.hpp"
#include "transfer/swarm/swarm.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace waggle::transfer {
namespace {

using namespace std::chrono_literals;

static_assert(limits::chunk_bytes_max / limits::block_bytes <= 64);  // bits of a RelayVouchMessage
constexpr Duration abandoned_after = 10s;  // no byte, and nobody has the chunk
constexpr Duration late_lives = 1s;        // what has not left by then is asked for
// Who begins within this time gets what left before, unasked: all would ask the one that has it.
constexpr Duration newcomers_get = 500ms;
constexpr std::uint64_t late_bytes_max = 8 * limits::MiB;
constexpr std::size_t late_chunks_max = 64;  // in all, where a stripe still waits
constexpr std::size_t arriving_usual = 8;    // chunks at a time, whatever their size
constexpr Duration behind_after = 500ms;     // of full links' time in further ones

}  // namespace

bool Swarm::may_relay() const {
  return context_.config.relays && !careful_ && !own_only_ && size_ && *size_ >= block_bytes;
}

// A stripe that is begun anew, by another predecessor or another fetcher, has other lists: those
// that came after who is gone come after this node now. Of two that both took it from a holder each
// stands in the other's lists: neither can count on its own.
void Swarm::add_ways(TimePoint now, RelayStripe& stripe, const std::vector<HopName>& hops) {
  const auto is_served = [&](HopName hop) {
    return std::any_of(stripe.branches.begin(), stripe.branches.end(), [&](const auto& branch) {
      const Session* session = branch.to ? context_.sessions.find(*branch.to) : nullptr;
      return (session != nullptr && hop_name(session->peer) == hop) ||
             (stripe.told.empty() && std::ranges::find(branch.rest, hop) != branch.rest.end());
    });
  };
  const bool is_new = stripe.branches.empty();
  if (!is_new && stripe.branches.size() >= stripe_branches_max) return;
  std::vector<HopName> more;
  std::remove_copy_if(hops.begin(), hops.end(), std::back_inserter(more), is_served);
  if (more.empty() && !is_new) return;
  std::ranges::move(ways_of(now, std::move(more)), std::back_inserter(stripe.branches));
}

// ---- out of this node ----

std::uint32_t Swarm::relay_serial() {
  return static_cast<std::uint32_t>(context_.prng.next()) | 1U;  // never no_bytes
}

std::uint32_t Swarm::stripe_length(ChunkIndex chunk, std::size_t stripe) const {
  const auto size = static_cast<std::uint32_t>(layout_.chunk_size(chunk));
  return std::min(block_bytes, size - static_cast<std::uint32_t>(stripe) * block_bytes);
}

std::uint64_t Swarm::stripe_number(ChunkIndex chunk, std::size_t stripe) const {
  return to_value(chunk) * (layout_.chunk_bytes() / block_bytes) + stripe;
}

RelayedChunk Swarm::new_relayed(ChunkIndex chunk) {
  RelayedChunk relayed;
  relayed.serial = relay_serial();
  relayed.stripes.resize((layout_.chunk_size(chunk) + block_bytes - 1) / block_bytes);
  return relayed;
}

// A reader here could not wait: the others get the chunk as they do without this fetch.
bool Swarm::is_for_all(TimePoint now, FetchKind kind, ChunkIndex chunk) const {
  return kind != FetchKind::bypass || (!arriving_.contains(chunk) && !someone_has(now, chunk));
}

void Swarm::fetch_bytes(TimePoint now, FetchId id, ChunkIndex chunk, std::uint32_t filled) {
  const auto fetch = fetches_.find(id);
  if (fetch == fetches_.end() || fetch->second.canceled || !may_relay()) return;
  if (to_value(chunk) >= layout_.chunk_count() || has_chunk(chunk)) return;
  const bool is_new = !departing_.contains(chunk);
  if (is_new && !is_for_all(now, fetch->second.kind, chunk)) return;
  if (is_new && is_on_trial(now, fetch->second, chunk, filled)) return;
  if (is_new) {
    const auto attempt = attempts_.find(fetch->second.extent);
    RelayedChunk& relayed = departing_.emplace(chunk, new_relayed(chunk)).first->second;
    if (attempt != attempts_.end()) {
      relayed.attempt = std::min(attempt->second, relay_attempts_max);
    }
  }
  const auto it = departing_.find(chunk);
  auto& stripes = it->second.stripes;
  if (is_new || row_.size() == 0) refresh_row();  // the first bytes come before the first news
  if (row_.size() == 0) return;
  for (std::size_t i = 0; i < stripes.size() && i * block_bytes < filled; ++i) {
    const auto received =
        std::min(stripe_length(chunk, i), filled - static_cast<std::uint32_t>(i) * block_bytes);
    if (received == stripes[i].received) continue;
    received_bytes_ += received - stripes[i].received;
    stripes[i].received = received;
    if (stripes[i].branches.empty()) begin_stripe(now, stripes[i], stripe_number(chunk, i));
    pass_on(now, chunk, i, it->second);
  }
}

void Swarm::pass_on(TimePoint now, ChunkIndex chunk, std::size_t stripe, RelayedChunk& relayed) {
  const SessionId source = relayed.source;
  RelayStripe& state = relayed.stripes[stripe];
  const std::uint32_t begin = static_cast<std::uint32_t>(stripe) * block_bytes;
  const bool is_whole = state.received == stripe_length(chunk, stripe);
  for (RelayBranch& branch : state.branches) {
    if (!branch.to) {
      if (!branch.rest.empty() && awaits_session(now, branch.rest.front())) continue;
      branch.to = next_of(now, branch);
      if (!branch.to) continue;
      branch.sent = 0;
      branch.is_vouched = false;
      context_.send(*branch.to, RelayMessage{tag_, chunk, begin, *size_, relayed.serial,
                                             branch.rest, relayed.attempt});
      send_vouches(*branch.to);
    }
    if (context_.sessions.find(*branch.to) == nullptr) continue;  // tend_relays() sees to it
    while (branch.sent < state.received) {
      const std::uint32_t length = std::min(frame_bytes, state.received - branch.sent);
      if (length < frame_bytes && !is_whole) break;
      send_relayed(now, {.session = *branch.to,
                         .tag = tag_,
                         .digest = key_.digest,
                         .swarm = id_,
                         .chunk = chunk,
                         .offset = begin + branch.sent,
                         .length = length,
                         .relayed = true,
                         .source = source == stored_source ? std::nullopt : std::optional(source)});
      branch.sent += length;
    }
  }
}

void Swarm::send_relayed(TimePoint now, SendBlock block) {
  if (block.session == group_session) {
    group_.cast.sent(now, block.length);
    block.gently = group_.cast.makes_room(now);
  }
  context_.sessions.relay_queued(now, *context_.sessions.find(block.session), block.length);
  context_.stats.upload_bytes += block.length;
  context_.emit(std::move(block));
}

// The chunk is here already: its stripe leaves as a whole.
void Swarm::pass_stored(TimePoint now, const RelayMessage& message) {
  for (RelayBranch& branch : ways_of(now, message.next))
    pass_stored(now, message, std::move(branch.rest));
}

void Swarm::pass_stored(TimePoint now, const RelayMessage& message, std::vector<HopName> rest) {
  const auto to = next_hop(now, rest);
  if (!to) return;
  const std::uint32_t serial = relay_serial();
  context_.send(*to, RelayMessage{tag_, message.chunk, message.offset, *size_, serial, rest,
                                  message.attempt});
  const std::uint32_t length = stripe_length(message.chunk, message.offset / block_bytes);
  for (std::uint32_t sent = 0; sent < length; sent += frame_bytes) {
    send_relayed(now, {.session = *to,
                       .tag = tag_,
                       .digest = key_.digest,
                       .swarm = committed_ ? std::nullopt : std::optional(id_),
                       .chunk = message.chunk,
                       .offset = message.offset + sent,
                       .length = std::min(frame_bytes, length - sent),
                       .relayed = true});
  }
  const auto crec = crecs_.find(message.chunk);
  if (crec == crecs_.end()) return;
  const std::uint64_t stripe = std::uint64_t{1} << (message.offset / block_bytes);
  context_.send(*to, RelayVouchMessage{tag_, message.chunk, serial, stripe, crec->second.mark()});
}

// The chunk is whole, proven and stored.
void Swarm::chunk_departed(TimePoint now, ChunkIndex chunk, SessionId source,
                           std::span<const ChunkHash> blocks) {
  auto departed = departing_.extract(chunk);
  if (ended_ || proven_ || !may_relay()) return;
  RelayedChunk relayed;
  if (departed.empty()) {
    relayed = new_relayed(chunk);  // it came before the blob was open
  } else {
    relayed = std::move(departed.mapped());
  }
  // Whoever wants the blob, too, becomes known while its first chunks leave.
  if (!first_departed_) first_departed_ = now;
  window_.departed(now, chunk);
  relayed.is_own = true;
  relayed.blocks.assign(blocks.begin(), blocks.end());
  make_whole(relayed, chunk, relayed.source == source);
  relay_crec(now, chunk, relayed);
  const bool is_kept = has_late_room(relayed);
  if (relayed.has_left() || !is_kept) vouch_for(relayed, chunk);
  if (is_kept) keep_late(now, chunk, std::move(relayed));
}

// A hop that could reach none of those after it while the stripe came, or got the chunk another way
// before all of it had come: those after it have only a part.
void Swarm::chunk_passed(TimePoint now, ChunkIndex chunk, RelayedChunk relayed, bool as_verified) {
  make_whole(relayed, chunk, as_verified);
  if (relayed.waits() && has_late_room(relayed)) keep_late(now, chunk, std::move(relayed));
}

// All of it is in the store now. What had left before may be other bytes than those verified.
void Swarm::make_whole(RelayedChunk& relayed, ChunkIndex chunk, bool as_verified) {
  for (std::size_t i = 0; i < relayed.stripes.size(); ++i) {
    RelayStripe& stripe = relayed.stripes[i];
    stripe.is_mixed = stripe.is_mixed || (!as_verified && stripe.received > 0);
    stripe.received = stripe_length(chunk, i);
  }
}

// On fast links a chunk is whole before a hop is dialled: dropped, all after that hop would pull
// it.
bool Swarm::has_late_room(const RelayedChunk& relayed) const {
  if (relayed.waits() && late_.size() < late_chunks_max) return true;
  return (late_.size() + 1) * layout_.chunk_bytes() <= late_bytes_max;
}

void Swarm::keep_late(TimePoint now, ChunkIndex chunk, RelayedChunk relayed) {
  relayed.source = stored_source;
  relayed.touched = now;
  late_.emplace(chunk, std::move(relayed));
  relay_late(now);
}

// From the store: what could not leave while it came, and what those lack that became known since.
void Swarm::relay_late(TimePoint now) {
  if (late_.empty() || ended_) return;
  refresh_row();
  // A latecomer's link has no room for more than what is fresh.
  const bool is_young = first_departed_ && now - *first_departed_ < newcomers_get;
  for (auto it = late_.begin(); it != late_.end();) {
    auto& [chunk, relayed] = *it;
    if (relayed.waits_for_group() && !may_use_group(now)) relayed.leave_group(now);
    for (std::size_t i = 0; i < relayed.stripes.size() && row_.size() > 0; ++i) {
      const RelayStripe& stripe = relayed.stripes[i];
      const bool is_past = !is_young && !stripe.told.empty() && !stripe.cast_at;
      if (relayed.is_own && !is_past) spread(now, chunk, i, relayed);
      pass_on(now, chunk, i, relayed);
    }
    relay_crec(now, chunk, relayed);
    const bool is_over = now - relayed.touched >= late_lives && !relayed.waits_for_group();
    if (is_over) vouch_for(relayed, chunk);
    if (is_over && chunk == ChunkIndex{0}) head_ways_.branches.clear();
    it = is_over ? late_.erase(it) : std::next(it);
  }
}

// What proves the chunk, down chains of its own.
void Swarm::relay_crec(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed) {
  const auto crec = crecs_.find(chunk);
  if (row_.size() == 0 || crec == crecs_.end()) return;
  if (relayed.is_own) spread(now, relayed.proof, to_value(chunk));
  if (!relayed.proof.waits() || chunk_hash(relayed.blocks) != crec->second.crec.hash) return;
  for (RelayBranch& branch : relayed.proof.branches) {
    if (branch.to) continue;
    branch.to = next_of(now, branch);
    if (branch.to) send_crec(*branch.to, chunk, branch.rest, relayed.blocks);
  }
}

void Swarm::pass_crec(TimePoint now, const NodeId& from, const CrecMessage& message) {
  if (context_.scores.is_refused(now, from)) return;  // else the signer answers for it
  if (context_.scores.is_banned(now, message.signer.node_id())) return;
  const Crec crec{message.hash, message.signer, message.signature, message.link};
  const auto known = crecs_.find(message.chunk);
  const bool is_known = known != crecs_.end() && known->second.crec == crec;
  if (!is_known && !crec.is_valid(subject(message.chunk))) {
    context_.score(now, from, PeerScores::malformed_frame);
    return;
  }
  std::vector<RelayBranch> ways = split_hops(*message.next);
  for (RelayBranch& way : ways) {
    way.to = next_hop(now, way.rest);
    if (!way.to) continue;
    CrecMessage onward = message;
    onward.next = way.rest;
    context_.send(*way.to, onward);
  }
  if (has_chunk(message.chunk) || !may_relay()) return;
  // Those that nobody could be reached of get it when the chunk is here.
  std::erase_if(ways, [](const RelayBranch& way) { return way.to || way.rest.empty(); });
  Download* download = downloads_.find(relay_source, message.chunk);
  if (download == nullptr) {
    if (early_crecs_.size() < limits::relay_early_crecs_max) {
      early_crecs_.try_emplace(message.chunk, EarlyCrec{crec, message.blocks, std::move(ways)});
    }
    return;
  }
  RelayedChunk& relayed = arriving_.at(message.chunk);
  if (relayed.proof.branches.empty()) relayed.proof.branches = std::move(ways);
  if (!download->submitted && !download->crec) {
    download->crec = crec;
    relayed.blocks = message.blocks;
    submit(relay_source, message.chunk);
  }
  if (from.is_zero()) {
    relayed.is_over = true;
    repair_late(now);
  }
}

// ---- into this node ----

void Swarm::handle(TimePoint now, SessionId session, const NodeId& node,
                   const RelayMessage& message) {
  if (context_.scores.is_banned(now, node) || ended_) return;
  if (!proven_ && session != group_session) add_candidate(node, false);
  if (!size_) set_size(now, message.size, SizeSource::hint);
  if (message.size != *size_ || !may_relay()) return;
  relay_seen_ = now;
  const bool by_group = session == group_session;
  if (by_group) {
    group_.trial.fetches(now, node);
  } else if (message.serial != no_bytes) {
    context_.floor.came_on_session(now);
  }
  const ChunkIndex chunk = message.chunk;
  if (has_chunk(chunk)) return pass_stored(now, message);
  drop_former(chunk, message.attempt);
  if (!arriving_.contains(chunk)) {
    if (!begin_arriving(now, chunk)) return;
    if (is_fetching()) window_.passes(now);
  }
  const bool is_fed = message.serial != no_bytes;
  const bool is_verifying = downloads_.find(relay_source, chunk)->submitted;
  if (is_fed && is_verifying) return;
  RelayedChunk& relayed = arriving_.at(chunk);
  relayed.attempt = std::max(relayed.attempt, message.attempt);
  const std::size_t index = message.offset / block_bytes;
  RelayStripe& stripe = relayed.stripes[index];
  if (is_fed) {
    // Any member may have written what came by the group in another's name.
    stripe.add_feeder({session, by_group ? NodeId{} : node, message.serial});
    relayed.touched = now;
    if (by_group) {
      group_.caster = relayed.caster = node;
      lost_by_group(message);
    }
  }
  add_ways(now, stripe, message.next);
  if (stripe.received > 0 && !is_verifying) pass_on(now, chunk, index, relayed);
}

// Its blocks need not be asked for.
Download& Swarm::start_relayed(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed) {
  const auto size = static_cast<std::uint32_t>(layout_.chunk_size(chunk));
  downloads_.start(relay_source, NodeId{}, chunk, size, now, TimePoint::max());
  context_.download_bytes += size;
  relayed.touched = now;
  Download& download = *downloads_.find(relay_source, chunk);
  download.next_block = static_cast<std::uint32_t>(relayed.stripes.size());
  return download;
}

bool Swarm::begin_arriving(TimePoint now, ChunkIndex chunk) {
  const auto size = static_cast<std::uint32_t>(layout_.chunk_size(chunk));
  if (is_only_pulled(chunk)) return false;
  // Half of the buffers are for what this node asks for itself.
  if (context_.download_bytes + size > limits::download_buffer_bytes_max / 2) return false;
  RelayedChunk& relayed = arriving_.emplace(chunk, new_relayed(chunk)).first->second;
  relayed.source = relay_source;
  Download& download = start_relayed(now, chunk, relayed);
  const auto early = early_crecs_.find(chunk);
  if (early != early_crecs_.end()) {
    relayed.proof.branches = std::move(early->second.ways);
    relayed.blocks = std::move(early->second.blocks);
    download.crec = early->second.crec;
    early_crecs_.erase(early);
  }
  refresh_open(chunk);
  return true;
}

RelayedChunk* Swarm::fed_chunk(SessionId session, const BlockFrame& frame) {
  const auto it = arriving_.find(frame.chunk);
  const std::size_t index = frame.offset / block_bytes;
  if (it == arriving_.end() || index >= it->second.stripes.size()) return nullptr;
  const std::uint32_t end = frame.offset % block_bytes + frame.length;
  const bool fits =
      frame.length > 0 && frame.length <= block_bytes && end <= stripe_length(frame.chunk, index);
  const bool is_fed =
      session == group_session || it->second.stripes[index].feeder(session) != nullptr;
  return fits && is_fed ? &it->second : nullptr;
}

std::optional<BlockBuffer> Swarm::relay_received(TimePoint now, SessionId session,
                                                 const BlockFrame& frame) {
  if (session == group_session) {
    group_.cast.heard(now);
    begin_by_group(now, frame);
  }
  RelayedChunk* const relayed = fed_chunk(session, frame);
  if (relayed == nullptr) return std::nullopt;
  const ChunkIndex chunk = frame.chunk;
  const std::size_t index = frame.offset / block_bytes;
  const std::uint32_t within = frame.offset % block_bytes;
  RelayStripe& stripe = relayed->stripes[index];
  const std::uint32_t length = stripe_length(chunk, index);
  const bool is_ahead = within > stripe.received && session == group_session;
  if (is_ahead && stripe.keep_ahead(within, frame.length, length)) {
    relayed->touched = relay_seen_.emplace(now);
    return BlockBuffer{id_, relay_source};
  }
  // What another predecessor or a repair has brought; or what follows a gap, and is pulled.
  if (within != stripe.received) {
    if (within < stripe.received) ++context_.stats.duplicate_blocks;
    return std::nullopt;
  }
  stripe.extend(within + frame.length, length);
  const RelayStripe::Feeder* feeder = stripe.feeder(session);
  stripe.note_sender(feeder == nullptr ? RelayStripe::Feeder{session} : *feeder, within);
  relayed->touched = now;
  relay_seen_ = now;
  progress_ = peer_progress_ = now;
  note_progress(now, chunk, false);
  pass_on(now, chunk, index, *relayed);
  show_head();
  if (stripe.received == length) relayed_block_done(now, chunk, frame.offset - within);
  return BlockBuffer{id_, relay_source};
}

void Swarm::relayed_block_done(TimePoint now, ChunkIndex chunk, std::uint32_t offset) {
  const std::uint32_t length = stripe_length(chunk, offset / block_bytes);
  arriving_.at(chunk).stripes[offset / block_bytes].is_overdue = false;
  if (downloads_.block(relay_source, chunk, offset, length) != Downloads::Block::complete) return;
  downloads_.find(relay_source, chunk)->deadline = TimePoint::max();
  end_repair(arriving_.at(chunk));
  arriving_.at(chunk).touched = now;
  submit(relay_source, chunk);
}

void Swarm::vouch_for(RelayedChunk& relayed, ChunkIndex chunk) {
  if (relayed.blocks.empty()) return;  // proven by a list: its hash is not known
  const auto own = crecs_.find(chunk);
  const HashMark hash =
      own != crecs_.end() ? own->second.mark() : hash_mark(chunk_hash(relayed.blocks));
  std::map<SessionId, std::uint64_t> sent;
  for (std::size_t i = 0; i < relayed.stripes.size(); ++i) {
    RelayStripe& stripe = relayed.stripes[i];
    if (stripe.is_mixed) continue;
    for (RelayBranch& branch : stripe.branches) {
      if (!branch.to || branch.by_group || std::exchange(branch.is_vouched, true)) continue;
      sent[*branch.to] |= std::uint64_t{1} << i;
    }
  }
  for (const auto& [session, stripes] : sent) {
    vouches_[session].push_back({tag_, chunk, relayed.serial, stripes, hash});
  }
  if (have_.all() || !is_active()) send_vouches();
}

// With the next stripe that goes there, or with the next tick: in one packet with something else.
void Swarm::send_vouches(SessionId session) {
  const auto waiting = vouches_.extract(session);
  if (waiting.empty() || context_.sessions.find(session) == nullptr) return;
  for (const RelayVouchMessage& vouch : waiting.mapped()) context_.send(session, vouch);
}

void Swarm::send_vouches() {
  while (!vouches_.empty()) send_vouches(vouches_.begin()->first);
}

void Swarm::forget_relayed(TimePoint now, ChunkIndex chunk) {
  // Links of later chunks may rest on it.
  const Crec* const crec = proven_ ? nullptr : coming_crec(chunk);
  if (crec != nullptr && crec->link) {
    const auto own = crecs_.find(chunk);
    if (own == crecs_.end() || own->second.crec.link != crec->link) dispute(chunk, *crec);
  }
  const auto it = arriving_.find(chunk);
  const auto heard = heard_.find(chunk);
  if (it != arriving_.end() && heard != heard_.end()) {
    relay_lag_ = std::max(now - heard->second, relay_lag_ * 7 / 8);
  }
  if (it != arriving_.end()) {
    if (!it->second.is_gathered)
      catch_up_.relayed(heard == heard_.end() ? Duration() : now - heard->second);
    end_repair(it->second);
    const bool is_other = downloads_.find(relay_source, chunk) != nullptr;  // not these bytes
    if (has_chunk(chunk) && !proven_) chunk_passed(now, chunk, std::move(it->second), !is_other);
    arriving_.erase(it);
  }
  heard_.erase(chunk);
  early_crecs_.erase(chunk);
}

// ---- in time ----

// While its bytes come: what is being verified leaves from the store.
std::vector<std::pair<ChunkIndex, RelayedChunk*>> Swarm::on_their_way() {
  std::vector<std::pair<ChunkIndex, RelayedChunk*>> chunks;
  for (auto* each : {&arriving_, &departing_}) {
    for (auto& [chunk, relayed] : *each) {
      const Download* download = downloads_.find(relayed.source, chunk);
      if (download == nullptr || !download->submitted) chunks.emplace_back(chunk, &relayed);
    }
  }
  return chunks;
}

std::vector<std::pair<ChunkIndex, RelayedChunk*>> Swarm::not_all_sent() {
  auto chunks = on_their_way();
  for (auto& [chunk, relayed] : late_) chunks.emplace_back(chunk, &relayed);
  return chunks;
}

// A stripe may have found nobody it could be sent to.
void Swarm::resume_relays(TimePoint now) {
  for (const auto& [chunk, relayed] : on_their_way()) {
    for (std::size_t i = 0; i < relayed->stripes.size(); ++i) {
      const RelayStripe& stripe = relayed->stripes[i];
      if (stripe.waits() && stripe.received > 0) pass_on(now, chunk, i, *relayed);
    }
  }
  relay_head(now);
  relay_late(now);
}

// The next in line takes the place of a hop that is gone or stands still; all that is here of the
// stripe goes to it. Two nodes that dialled each other at one moment keep one of the two sessions,
// and what was sent on the other may not have arrived. The other one's end may be heard of before
// the one that stays is open: a hop whose session ended stays in line, in case it comes back.
void Swarm::reroute(TimePoint now, SessionId session, std::optional<HopName> again) {
  for (const auto& [chunk, relayed] : not_all_sent()) {
    // Whoever is done closes its sessions: what it has need not go there once more.
    const auto has = [&, chunk = chunk](HopName hop) {
      const auto node = hops_.find(hop);
      const auto peer = node == hops_.end() ? peers_.end() : peers_.find(node->second);
      return peer != peers_.end() && peer->second.has(chunk);
    };
    for (std::size_t i = 0; i < relayed->stripes.size(); ++i) {
      RelayStripe& stripe = relayed->stripes[i];
      if (!stripe.cut(session, again)) continue;
      for (RelayBranch& branch : stripe.branches) std::erase_if(branch.rest, has);
      pass_on(now, chunk, i, *relayed);
    }
    if (again && relayed->proof.cut(session, again)) relay_crec(now, chunk, *relayed);
  }
  if (!again) return;  // it takes no stripes now; what was asked of it may come all the same
  if (head_ways_.cut(session, again)) relay_head(now);
  end_repairs(session);
}

// It still gets what is on its way to it. What it was to pass on the next in line gets anew.
void Swarm::relieve(TimePoint now, const NodeId& node) {
  const auto session = context_.sessions.newest(node);
  if (!session) return;
  for (const auto& [chunk, relayed] : not_all_sent()) {
    for (std::size_t i = 0; i < relayed->stripes.size(); ++i) {
      if (relayed->stripes[i].relieve(*session)) pass_on(now, chunk, i, *relayed);
    }
  }
}

void Swarm::tend_relays(TimePoint now) {
  std::erase_if(departing_,
                [&](const auto& entry) { return !fetch_covers(to_value(entry.first)); });
  spread_under_way(now);
  resume_relays(now);
  if (arriving_.empty() && departing_.empty()) return;
  for (const SessionId session : context_.sessions.rest_stalled(now)) reroute(now, session);
  std::vector<ChunkIndex> abandoned;
  for (auto& [chunk, relayed] : arriving_) {
    if (downloads_.find(relay_source, chunk)->submitted) continue;
    if (now - relayed.touched >= abandoned_after && !someone_has(now, chunk)) {
      abandoned.push_back(chunk);
    } else if (relayed.repair && relayed.repair->deadline <= now) {
      for (auto& [node, peer] : peers_) {
        if (peer.session == relayed.repair->session) peer.late_until = now + limits::relay_rest;
      }
      context_.send(relayed.repair->session, CancelMessage{tag_, chunk});
      ++relayed.late_repairs;
      end_repair(relayed);
    }
  }
  for (const ChunkIndex chunk : abandoned) {
    forget_relayed(now, chunk);
    drop_download(relay_source, chunk);
  }
  repair_late(now);
}

// What this node fetches the others get as late as it gets what they fetch: nobody needs to tell.
bool Swarm::is_behind() const {
  if (arriving_.size() <= arriving_usual) return false;
  const std::uint64_t late = (arriving_.size() - arriving_usual) * layout_.chunk_bytes();
  return context_.sessions.relay_time(late) > behind_after;
}

}  // namespace waggle::transfer
