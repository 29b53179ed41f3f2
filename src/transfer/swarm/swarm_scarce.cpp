// One or few have the blob and many want it: the blocks take turns among these, and each takes its
// own from the few and relays them to the others. So the few send the blob about once, in order.
#include "base/limits.hpp"
#include "transfer/swarm/swarm.hpp"

#include <algorithm>
#include <set>

namespace waggle::transfer {
namespace {

using namespace std::chrono_literals;

// Asked of a peer beside the one that comes: as much as comes in this time.
constexpr Duration ahead = 100ms;
// Of a block, for many draw on the peer; less when nothing comes from anybody. When twice in a row
// none came, the peer is left alone.
constexpr Duration share_patience = 15s;
constexpr Duration share_patience_when_quiet = 4s;
constexpr std::uint32_t late_shares_max = 2;
// Before the next in turn takes what one was to take: a reader waits for it, or the own share is
// here.
constexpr Duration help_step = 6s;
// Then everybody takes what lacks: nothing is relayed any more, or nothing was yet.
constexpr Duration silence_max = 1s;
constexpr Duration first_silence_max = 2s;
constexpr std::uint32_t large_blob = 64;  // chunks: the first block is drawn by lot
// From behind the first round of turns, and from so many that few draw the same.
constexpr std::uint64_t lot_begin = 2 * limits::MiB;
constexpr std::uint64_t lot_bytes = 12 * limits::MiB;
static_assert(lot_begin + lot_bytes <= (large_blob - 1) * limits::chunk_bytes_min);
constexpr Duration takers_known = 150ms;  // by the registrars' second news
constexpr Duration turns_known = 300ms;   // by then those that began together know each other

}  // namespace

// Few complete peers and many partial ones: what the few send should be sent once.
bool Swarm::is_source_scarce() const {
  return availability_.complete() > 0 && partial_count() > 2 * availability_.complete();
}

// Whoever wants it counts here, with or without a session. And whoever has it: when a large swarm
// is nearly done, the last ones know few of the others, and not at once which of them are done.
bool Swarm::many_draw_on_few() const {
  return row_.size() > 2 * std::max<std::size_t>(availability_.complete(), known_holders_);
}

bool Swarm::is_to_be_shared() {
  if (!may_relay() || was_cold()) return false;
  refresh_row();
  return many_draw_on_few();
}

// Hundreds do not know all of each other, nor has a holder sessions for them: there the first few
// by id take the shares.
std::size_t Swarm::share_takers() const {
  const std::size_t all = row_.size() + 1;
  return context_.is_cluster_large() ? std::min(all, limits::share_takers_max) : all;
}

// The others get what these take, and ask a holder only when nothing comes. Who they are shows a
// moment after all have begun.
bool Swarm::leaves_holders_alone(TimePoint now) {
  if (!context_.is_cluster_large() || !holders_known() || !may_relay()) return false;
  if (layout_.chunk_count() == 1 || reads_lazily()) return false;
  const bool is_early = now - began_ < takers_known;
  if (!has_news_) return is_early;
  if (!is_to_be_shared()) return false;
  return is_early || (row_.rank() >= share_takers() && !are_shares_quiet(now));
}

// Without a session with a holder: of one more peer each time. It comes as soon as one has it.
void Swarm::ask_list_of_peers(TimePoint now) {
  if (has_links() || !leaves_holders_alone(now)) return;
  for (auto& [node, peer] : peers_) {
    if (peer.counted && !peer.list_asked) return ask_list(now, peer);
  }
}

std::size_t Swarm::asked_shares(SessionId session) const {
  return static_cast<std::size_t>(
      std::count_if(shares_.asked.begin(), shares_.asked.end(),
                    [&](const AskedShare& share) { return share.session == session; }));
}

bool Swarm::is_share_asked(ChunkIndex chunk, std::size_t block, TimePoint since) const {
  return std::any_of(shares_.asked.begin(), shares_.asked.end(), [&](const AskedShare& share) {
    return share.chunk == chunk && share.block == block && share.since >= since;
  });
}

// So long has a reader here waited for the chunk, or this node's share been taken, and nothing come
// of it.
Duration Swarm::lacked_for(TimePoint now, ChunkIndex chunk) const {
  TimePoint since = shares_.taken_at.value_or(now);
  for (const auto& [id, reader] : readers_) {
    if (stands_at(reader, chunk)) since = std::min(since, reader.waiting_since);
  }
  const auto arriving = arriving_.find(chunk);
  if (arriving != arriving_.end()) since = std::max(since, arriving->second.touched);
  return now - since;
}

// Turns are those of nodes that have the blob by now, perhaps: what nobody takes comes from nobody.
bool Swarm::are_shares_quiet(TimePoint now) {
  if (!shares_.since) shares_.since = now;
  return relay_seen_ ? now - std::max(*relay_seen_, *shares_.since) >= silence_max
                     : now - *shares_.since >= first_silence_max;
}

// The blocks take turns among those that want the blob. The first of this node's that nobody has
// yet, then what others were to take and did not: of that each node has its own order.
std::optional<std::pair<ChunkIndex, std::size_t>> Swarm::next_share(TimePoint now,
                                                                    const SwarmPeer& peer) {
  const std::size_t all = share_takers();
  const std::size_t own = row_.rank();
  const Duration patience = std::max(help_step, relay_grace(now));
  const bool is_quiet = are_shares_quiet(now);
  std::optional<std::pair<ChunkIndex, std::size_t>> found;
  std::size_t least = SIZE_MAX;  // how many were to take it before this node
  for (auto i = have_.find(false); i; i = have_.find(false, *i + 1)) {
    const ChunkIndex chunk{static_cast<std::uint32_t>(*i)};
    if (peer.unprovable.test(*i)) continue;  // it said no
    const auto arriving = arriving_.find(chunk);
    const bool has_begun = arriving != arriving_.end();
    if (!has_begun && (!open_.test(*i) || is_only_pulled(chunk))) continue;
    if (has_begun && downloads_.find(relay_source, chunk)->submitted) continue;
    // What others have is asked of them.
    const std::size_t lead = availability_.is_spreading(chunk) ? 1 : 0;
    const auto lacked = static_cast<std::size_t>(lacked_for(now, chunk) / patience);
    const std::size_t help = is_quiet ? all : lacked;
    const std::size_t blocks = (layout_.chunk_size(chunk) + block_bytes - 1) / block_bytes;
    for (std::size_t block = 0; block < blocks; ++block) {
      const std::size_t before = (own + all - stripe_number(chunk, block) % all) % all + lead;
      if (before > help || before >= least) continue;
      const std::uint32_t here = has_begun ? arriving->second.stripes[block].received : 0;
      // What has begun is on its way, unless nothing more comes.
      if (here == stripe_length(chunk, block) || (here > 0 && lacked == 0)) continue;
      if (is_share_asked(chunk, block, TimePoint::min())) continue;
      found = std::pair(chunk, block);
      least = before;
      if (before > 0) continue;
      shares_.taken_at.reset();
      return found;
    }
  }
  if (!shares_.taken_at) shares_.taken_at = now;
  return found;
}

// What came in stripes and was wrong is asked for whole: its sender answers for that.
std::optional<ChunkIndex> Swarm::pick_wrong(TimePoint now, const NodeId& node,
                                            const SwarmPeer& peer) const {
  for (const auto& [chunk, failures] : relay_failures_) {
    if (is_only_pulled(chunk) && !availability_.is_spreading(chunk) &&
        open_.test(to_value(chunk)) && may_ask(now, node, peer, chunk))
      return chunk;
  }
  return std::nullopt;
}

// Asked for before the others were known: the own share would wait behind it.
void Swarm::drop_whole(const SwarmPeer& peer) {
  for (const ChunkIndex chunk : downloads_.chunks_of(peer.session)) {
    const Download& download = *downloads_.find(peer.session, chunk);
    const bool has_begun = 2 * download.received.count() >= download.received.size();
    if (download.state != Download::State::active || has_begun || is_only_pulled(chunk)) continue;
    context_.send(peer.session, CancelMessage{tag_, chunk});
    drop_download(peer.session, chunk);
  }
}

bool Swarm::take_share(TimePoint now, SwarmPeer& peer) {
  drop_whole(peer);
  // Those that the first chunks wait for do not wait for what was drawn.
  const std::size_t drawn =
      shares_.drawn_at && now - *shares_.drawn_at >= turns_known && have_.none() ? 1 : 0;
  // Whose share comes slowly must not ask for less than the others: it would stay slow.
  const Duration known = arrival_.expected(share_takers() * block_bytes);
  const Duration each = known > Duration() ? known : peer.rate.expected(block_bytes);
  const std::size_t width = 1 + (each > Duration() ? static_cast<std::size_t>(ahead / each) : 0);
  if (asked_shares(peer.session) >= width + drawn) return false;
  const auto next = next_share(now, peer);
  return next && ask_share(now, peer, next->first, next->second);
}

// Who else wants the blob becomes known meanwhile; were the first block the same for all, it would
// leave as often.
bool Swarm::draw_share(TimePoint now, SwarmPeer& peer) {
  if (shares_.drawn_at || !may_relay() || layout_.chunk_count() < large_blob) return false;
  if (context_.is_cluster_large()) return false;  // it waits for that instead
  if (!have_.none() || !arriving_.empty() || !downloads_.empty()) return false;
  shares_.drawn_at = now;
  const std::uint64_t at = lot_begin + context_.prng.below(lot_bytes);
  return ask_share(now, peer, layout_.chunk_at(at), at % layout_.chunk_bytes() / block_bytes);
}

bool Swarm::ask_share(TimePoint now, SwarmPeer& peer, ChunkIndex chunk, std::size_t block) {
  Session& session = *context_.sessions.find(peer.session);
  if (session.asked_blocks + block_bytes / frame_bytes > limits::requests_per_peer_max)
    return false;
  if (!arriving_.contains(chunk) && !begin_arriving(now, chunk)) return false;
  if (peer.all && !list_ && layout_.chunk_count() > 1) ask_list(now, peer);
  session.last_used = now;
  shares_.asked.push_back({peer.session, chunk, block, now});
  const auto begin = static_cast<std::uint32_t>(block) * block_bytes;
  const std::uint32_t length = stripe_length(chunk, block);
  for (std::uint32_t at = 0; at < length; at += frame_bytes) {
    ++session.asked_blocks;
    ++shares_.asked.back().waiting;
    context_.send(peer.session, RequestMessage{tag_, chunk, begin + at,
                                               std::min(frame_bytes, length - at), false});
  }
  return true;
}

// A block of this node's share leaves as a stripe, frame by frame: a busy holder takes seconds for
// a block.
std::optional<BlockBuffer> Swarm::share_received(TimePoint now, SessionId session,
                                                 const BlockFrame& frame) {
  const std::size_t block = frame.offset / block_bytes;
  const auto asked =
      std::find_if(shares_.asked.begin(), shares_.asked.end(), [&](const AskedShare& share) {
        return share.session == session && share.chunk == frame.chunk && share.block == block;
      });
  if (asked == shares_.asked.end()) return repair_received(now, session, frame);
  const TimePoint since = asked->since;
  Session* entry = context_.sessions.find(session);
  if (entry != nullptr && entry->asked_blocks > 0) --entry->asked_blocks;
  if (--asked->waiting == 0) shares_.asked.erase(asked);
  if (SwarmPeer* peer = entry == nullptr ? nullptr : peer_on(session, entry->peer)) {
    peer->rate.add(frame.length, now - std::max(since, peer->last_chunk));
    peer->last_chunk = now;
    peer->timeouts = 0;
    pump_peers_.insert(entry->peer);
  }
  const auto it = arriving_.find(frame.chunk);
  const Download* download = downloads_.find(relay_source, frame.chunk);
  const std::uint32_t within = frame.offset % block_bytes;
  if (it == arriving_.end() || download->state != Download::State::active ||
      download->received.test(block) || within + frame.length > stripe_length(frame.chunk, block) ||
      within > it->second.stripes[block].received ||
      within + frame.length <= it->second.stripes[block].received) {
    ++context_.stats.duplicate_blocks;
    return std::nullopt;
  }
  progress_ = peer_progress_ = it->second.touched = now;
  note_progress(now, frame.chunk, false);
  RelayStripe& stripe = it->second.stripes[block];
  const BlockBuffer place{id_, relay_source, stripe.received - within};
  stripe.is_mixed = stripe.is_mixed || stripe.sender;
  stripe.extend(within + frame.length, stripe_length(frame.chunk, block));
  refresh_row();
  // Others have it: it goes to nobody but those for whom it was announced.
  if (entry != nullptr && stripe.told.empty() && availability_.is_spreading(frame.chunk))
    stripe.repaired_by = entry->peer;
  if (row_.size() > 0 && stripe.branches.empty() && !stripe.repaired_by)
    begin_trees(stripe, stripe_number(frame.chunk, block));
  pass_on(now, frame.chunk, block, it->second);
  show_head();
  if (stripe.received == stripe_length(frame.chunk, block))
    relayed_block_done(now, frame.chunk, frame.offset - within);
  return place;
}

void Swarm::expire_shares(TimePoint now) {
  const bool is_quiet = now - peer_progress_ >= share_patience_when_quiet;
  std::set<SessionId> late;
  forget_shares([&](const AskedShare& share) {
    if (now - share.since < (is_quiet ? share_patience_when_quiet : share_patience)) return false;
    late.insert(share.session);
    return true;
  });
  for (const SessionId id : late) {
    const Session* session = context_.sessions.find(id);
    SwarmPeer* peer = session == nullptr ? nullptr : peer_on(id, session->peer);
    if (peer == nullptr) continue;
    ++context_.stats.request_timeouts;
    if (++peer->timeouts < late_shares_max) continue;
    leave_alone(now, session->peer);
  }
}

void Swarm::forget_shares(const std::function<bool(const AskedShare&)>& which) {
  std::erase_if(shares_.asked, [&](const AskedShare& share) {
    if (!which(share)) return false;
    Session* session = context_.sessions.find(share.session);
    if (session != nullptr) session->asked_blocks -= std::min(session->asked_blocks, share.waiting);
    return true;
  });
}

}  // namespace waggle::transfer
