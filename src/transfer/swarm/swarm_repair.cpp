// What did not come of relayed chunks: waited for while it may be on its way, then asked of a peer
// that has it.
#include "base/limits.hpp"
#include "transfer/swarm/swarm.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

using namespace std::chrono_literals;

constexpr Duration relay_lives = 2s;  // since the last stripe: more are to be expected
// Asking early for what is only late makes it later: the blocks come on the same links. When
// nothing comes any more there is room.
constexpr Duration grace_min = 1s;
constexpr Duration grace_max = 3s;
constexpr std::uint64_t grace_chunks = 16;  // on slow links as long as these take
constexpr std::uint64_t crowd_grace_chunks = 8;
constexpr Duration hop_missed = 5s;  // since it was lost: what it had not passed on comes no more
// Nothing more comes when nothing has for as long as so much takes.
constexpr std::uint64_t quiet_bytes = 512 * limits::KiB;
constexpr Duration quiet_min = 100ms;
constexpr Duration quiet_max = 250ms;
constexpr Duration grace_when_awaited = 1s;   // a reader stands there
constexpr Duration starves_after = 2s;        // then it is asked for, whatever may be on its way
constexpr Duration lazy_starves = 250ms;      // the same for a lazy reader: a container is blocked
constexpr std::size_t repairs_max = 2;        // chunks at a time
constexpr std::size_t group_repairs_max = 8;  // a frame or two of each lack
constexpr std::uint32_t missed_after = 2;  // chunks: their stripes go other ways, of other lengths
constexpr Duration repair_patience_min = 1s;
constexpr Duration hurried_patience = 500ms;  // of the first repairs for a reader that starves
constexpr unsigned hurried_repairs_max = 3;
constexpr unsigned doublings_max = 4;
constexpr std::size_t sources_min = 3;  // of fewer not all ask at once, but an eighth
constexpr std::uint64_t turns = 8;
constexpr std::uint64_t turns_of_few = 5;
constexpr Duration turn_takes = 250ms;

// What is asked anew too soon comes twice, and makes everybody's answers later on the same links.
Duration repair_patience(const RelayedChunk& relayed, Duration lag) {
  return std::clamp(lag, repair_patience_min, grace_max) *
         (1U << std::min(relayed.late_repairs, doublings_max));
}

}  // namespace

Duration Swarm::quiet_time() const {
  return std::clamp(arrival_.expected(quiet_bytes), quiet_min, quiet_max);
}

bool Swarm::do_stripes_come(TimePoint now) const {
  return relay_seen_ && now - *relay_seen_ < quiet_time();
}

Duration Swarm::slow_link_grace() const {
  return context_.sessions.relay_time(grace_chunks * layout_.chunk_bytes());
}

Duration Swarm::relay_grace(TimePoint now) const {
  if (!relay_seen_ && row_.size() == 0) return Duration();  // nobody who would
  if (!do_stripes_come(now)) return quiet_time();
  if (hop_lost_ && now - *hop_lost_ < hop_missed) return grace_min;
  return std::clamp(3 * relay_lag_, grace_min, std::max(grace_max, slow_link_grace()));
}

// A peer has it, and it is still under way to here, down a longer chain.
bool Swarm::is_relay_due(TimePoint now, ChunkIndex chunk) const {
  if (relay_failures_.contains(chunk) || !may_relay()) return false;
  if (relay_seen_ ? now - *relay_seen_ >= relay_lives : row_.size() == 0) return false;
  if (was_missed(chunk)) return false;
  const auto arriving = arriving_.find(chunk);
  if (arriving != arriving_.end() &&
      (arriving->second.is_gathered || arriving->second.is_overdue() ||
       is_group_over(now, arriving->second))) {
    return false;
  }
  const auto heard = heard_.find(chunk);
  if (heard == heard_.end()) return false;
  if (starves_reader(now, chunk)) return false;
  // Of a chunk that is only late some stripe has come by then.
  const Duration grace = relay_grace(now);
  return now - heard->second < (arriving == arriving_.end() ? std::min(grace, grace_min) : grace);
}

// It left before its source knew that this node wants it, too: what left later is here already.
bool Swarm::was_missed(ChunkIndex chunk) const {
  const ChunkIndex later{to_value(chunk) + missed_after};
  return !arriving_.contains(chunk) && has_chunk(later) &&
         layout_.extent_of(later) == layout_.extent_of(chunk);
}

void Swarm::end_repair(RelayedChunk& relayed) {
  if (!relayed.repair) return;
  if (Session* session = context_.sessions.find(relayed.repair->session)) {
    session->asked_blocks -= std::min(session->asked_blocks, relayed.repair->waiting);
  }
  relayed.repair.reset();
}

void Swarm::end_repairs(SessionId session) {
  for (auto& [chunk, relayed] : arriving_) {
    if (relayed.repair && relayed.repair->session == session) end_repair(relayed);
  }
}

void Swarm::start_repair(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed, bool is_late) {
  end_repair(relayed);
  std::vector<SwarmPeer*> able, late, scarce;
  const bool is_shared = is_to_be_shared();
  for (auto& [node, peer] : peers_) {
    if (!peer.has(chunk) || context_.scores.is_banned(now, node)) continue;
    if (peer.all && !has_links()) ask_list(now, peer);
    const Session* session = context_.sessions.find(peer.session);
    const bool has_room = session->asked_blocks < limits::requests_per_peer_max;
    if (has_room && peer.busy_until <= now && may_ask(now, node, peer, chunk)) {
      const bool is_scarce = peer.all && is_shared;
      (is_scarce ? scarce : peer.late_until <= now ? able : late).push_back(&peer);
    }
  }
  if (able.empty()) able = std::move(late);
  // What nobody else has is taken in turns: next_share().
  if (able.empty() && availability_.is_spreading(chunk)) able = std::move(scarce);
  if (able.empty()) return;
  // One or two have it, and all others lack it: these few would send it to each. The others ask
  // those that asked first.
  const auto turn = static_cast<std::uint64_t>((now - relayed.touched) / turn_takes);
  // A handful need not, unless that one's uplink is full of stripes.
  const bool is_busy = row_.size() >= turns_of_few && do_stripes_come(now);
  const std::uint64_t round = row_.size() >= turns ? turns : is_busy ? turns_of_few : 1;
  const bool is_turn = (turn_ + to_value(chunk) + turn) % round == 0;
  // What the group lost may be lost for all.
  const bool by_group = relayed.is_from_group();
  const Download& download = *downloads_.find(relay_source, chunk);
  const auto signer = download.crec ? peers_.find(download.crec->signer.node_id()) : peers_.end();
  // In a large cluster few of those that lack it know the same peer.
  const bool may_hurry =
      context_.is_cluster_large() && signer == peers_.end() && starves_reader(now, chunk);
  if ((is_late || by_group) && !is_turn && !may_hurry && able.size() < sources_min) return;
  if (signer != peers_.end() && !by_group && able.size() > 1) {
    // What a few get for all others comes from the one whose word it is. Nothing else does: all
    // that follows waits for its uplink.
    if (std::erase(able, &signer->second) > 0 && !is_late) able = {&signer->second};
  }
  const SwarmPeer& peer = *able[context_.prng.below(able.size())];
  Session& session = *context_.sessions.find(peer.session);
  RelayedChunk::Repair repair{peer.session, 0, now + repair_patience(relayed, relay_lag_)};
  // Who has a blob's begin may be a second behind with its answers; the next one may not be.
  if (starves_reader(now, chunk) && able.size() > 1 && relayed.late_repairs < hurried_repairs_max)
    repair.deadline = now + std::max(hurried_patience, slow_link_grace() / 2);
  for (std::size_t i = 0; i < relayed.stripes.size(); ++i) {
    // The first block brings the CREC.
    const bool for_proof = i == 0 && !has_links() && !download.crec;
    if (download.received.test(i) && !for_proof) continue;
    if (!is_late && !relayed.stripes[i].is_missed()) continue;
    if (session.asked_blocks >= limits::requests_per_peer_max) break;
    ++session.asked_blocks;
    ++repair.waiting;
    const std::uint32_t length = stripe_length(chunk, i);
    const RelayStripe& stripe = relayed.stripes[i];
    const bool is_rest_due = !is_late && !stripe.is_overdue;
    const std::uint32_t from = for_proof ? 0 : stripe.received;
    // When the CREC alone lacks, a byte is enough.
    const std::uint32_t to =
        for_proof && download.received.test(0)
            ? 1
            : std::min(stripe.gap_end(length), is_rest_due ? stripe.lost_until : length);
    context_.send(peer.session,
                  RequestMessage{tag_, chunk, static_cast<std::uint32_t>(i) * block_bytes + from,
                                 to - from, !has_links()});
  }
  if (repair.waiting == 0) return;
  session.last_used = now;
  context_.stats.relay_repairs += repair.waiting;
  relayed.repair = repair;
  relayed.asked.insert(peer.session);
}

std::optional<BlockBuffer> Swarm::repair_received(TimePoint now, SessionId session,
                                                  const BlockFrame& frame) {
  const auto it = arriving_.find(frame.chunk);
  const std::size_t index = frame.offset / block_bytes;
  const std::uint32_t end = frame.offset % block_bytes + frame.length;
  if (it == arriving_.end() || !it->second.asked.contains(session) ||
      index >= it->second.stripes.size() || end > stripe_length(frame.chunk, index)) {
    ++context_.stats.duplicate_blocks;
    return std::nullopt;
  }
  Session& sender = *context_.sessions.find(session);
  if (auto& repair = it->second.repair; repair && repair->session == session) {
    if (sender.asked_blocks > 0) --sender.asked_blocks;
    if (repair->waiting > 0) --repair->waiting;
    repair->deadline = now + repair_patience(it->second, relay_lag_);
  } else if (context_.scores.is_banned(now, sender.peer)) {
    return std::nullopt;
  }
  const Download* download = downloads_.find(relay_source, frame.chunk);
  std::optional<BlockBuffer> place;
  RelayStripe& stripe = it->second.stripes[index];
  const std::uint32_t before = stripe.received;
  const bool is_wanted = download->state == Download::State::active &&
                         !download->received.test(index) && end > before &&
                         frame.offset % block_bytes <= before;
  if (is_wanted) {
    progress_ = peer_progress_ = it->second.touched = now;
    // What is here already may be on its way out.
    place = BlockBuffer{id_, relay_source, before - frame.offset % block_bytes};
    stripe.extend(end, stripe_length(frame.chunk, index));
    stripe.is_mixed = true;
    stripe.repaired_by = sender.peer;
    pass_on(now, frame.chunk, index, it->second);
    show_head();
    if (stripe.received == stripe_length(frame.chunk, index))
      relayed_block_done(now, frame.chunk, frame.offset - frame.offset % block_bytes);
  }
  if (it->second.repair && it->second.repair->waiting == 0) it->second.repair.reset();
  if (!it->second.repair) repair_late(now);
  return place;
}

bool Swarm::is_awaited(ChunkIndex chunk) const {
  return std::any_of(readers_.begin(), readers_.end(),
                     [&](const auto& entry) { return stands_at(entry.second, chunk); });
}

// Whether a chunk should be here by now that is awaited, or began to come, since then.
bool Swarm::is_overlong(TimePoint now, TimePoint since) const {
  // The blocks of a shared chunk begin at different moments, seconds apart.
  if (holders_known() && !was_cold() && many_draw_on_few()) return false;
  // In a crowd who came late passes little on, which says nothing of its link.
  const Duration slow = context_.is_cluster_large()
                            ? arrival_.expected(crowd_grace_chunks * layout_.chunk_bytes())
                            : slow_link_grace();
  return now - since >= std::max(starves_after, slow);
}

bool Swarm::starves_reader(TimePoint now, ChunkIndex chunk) const {
  return std::ranges::any_of(readers_, [&](const auto& entry) {
    const Reader& reader = entry.second;
    if (!stands_at(reader, chunk)) return false;
    const bool is_lazy_late = reader.lazy && was_cold() && now - reader.sure_since >= lazy_starves;
    return is_lazy_late || is_overlong(now, reader.sure_since);
  });
}

bool Swarm::was_fed_by(SessionId session) const {
  return std::any_of(arriving_.begin(), arriving_.end(), [&](const auto& entry) {
    const auto& stripes = entry.second.stripes;
    return std::any_of(stripes.begin(), stripes.end(), [&](const RelayStripe& stripe) {
      return stripe.feeder(session) != nullptr;
    });
  });
}

void Swarm::repair_late(TimePoint now) {
  if (arriving_.empty()) return;
  auto repairs = static_cast<std::size_t>(
      std::count_if(arriving_.begin(), arriving_.end(),
                    [](const auto& entry) { return entry.second.repair.has_value(); }));
  const bool is_shared = availability_.complete() > 0 && is_to_be_shared();
  for (auto& [chunk, relayed] : arriving_) {
    if (relayed.is_gathered && now - relayed.touched < hurried_patience) continue;
    const bool is_starved = starves_reader(now, chunk);
    if (!is_starved && repairs >= (relayed.is_from_group() ? group_repairs_max : repairs_max))
      continue;
    // The blocks of a shared chunk begin at different moments.
    const bool is_urgent = is_awaited(chunk) && !is_shared;
    const Duration grace =
        is_urgent ? std::min(grace_when_awaited, relay_grace(now)) : relay_grace(now);
    const bool is_late =
        is_starved || now - relayed.touched >= grace || is_group_over(now, relayed);
    if (relayed.repair || (!is_late && !relayed.is_overdue())) continue;
    if (downloads_.find(relay_source, chunk)->submitted) continue;
    if (ask_group(now, chunk, relayed)) continue;
    start_repair(now, chunk, relayed, is_late);
    if (relayed.repair) ++repairs;
  }
}

}  // namespace waggle::transfer
