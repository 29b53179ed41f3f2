// Chunks from peers: asking, receiving, verifying, and who is to blame when bytes are wrong.
#include "base/assert.hpp"
#include "base/limits.hpp"
#include "transfer/swarm/swarm.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t pipeline_chunks = 2;  // of a complete peer: what others have more will have
constexpr int timeout_factor = 4;           // times the expected time of a chunk
constexpr std::uint32_t timeouts_max =
    4;  // without a block in between: the peer is dropped for a while
constexpr Duration duplicate_after = 200ms;  // endgame: a source younger than this is left alone
constexpr Duration block_credit = 6s;        // blocks of one chunk count as progress this long
constexpr Duration set_aside_for = 30s;
constexpr Duration rush = 300ms;
constexpr Duration rarely_after = 1s;        // who alone has a chunk of what it sends to the group
constexpr std::size_t accusations_max = 64;  // further ones are not remembered
constexpr std::size_t last_chunks = 3;       // arrive side by side, and nothing hides a delay

constexpr Duration stripes_within = 1s;  // who fetches has heard of a newcomer by then
constexpr std::size_t pulls_before_stripes = 2;
constexpr Duration reader_yields = 1s;  // to stripes; less than it waits before upstream is asked
constexpr std::uint64_t gathered_bytes_min = 512 * limits::KiB;
constexpr Duration block_hedged_after = 700ms;  // of a gathered chunk: a peer that is free is asked
constexpr Duration stripes_paused = 500ms;      // at most, while they share the link
constexpr Duration crawls_after = 1500ms;       // without half of a chunk that a reader waits for

/// What bytes that passed this proof link.
std::optional<LinkProof> proven_link(const ChunkProof& proof) {
  const auto* crec = std::get_if<CrecProof>(&proof);
  if (crec == nullptr) return std::get<LinkProof>(proof);
  return crec->follows ? crec->link : std::nullopt;
}

/// One peer is asked for it, and has sent little: flows share a full link unevenly.
bool crawls(TimePoint now, const Downloads& downloads, ChunkIndex chunk) {
  const auto sources = downloads.sources_of(chunk);
  if (sources.size() != 1 || sources.front() == relay_source) return false;
  const Download& download = downloads.all().at({sources.front(), chunk});
  return now - download.started >= crawls_after &&
         2 * download.received.count() < download.received.size();
}

}  // namespace

void Swarm::pump_peers(TimePoint now) {
  if (std::exchange(pump_all_, false)) {
    for (auto& [node, peer] : peers_) pump_peers_.insert(node);
  }
  std::vector<NodeId> due(pump_peers_.begin(), pump_peers_.end());
  pump_peers_.clear();
  // Where few chunks may be asked for, not all nodes ask the same peer first.
  context_.prng.shuffle(std::span(due));
  for (const NodeId& node : due) {
    const auto it = peers_.find(node);
    if (it != peers_.end()) pump_peer(now, node, it->second);
  }
}

void Swarm::pump_peer(TimePoint now, const NodeId& node, SwarmPeer& peer) {
  if (!peer.counted || peer.busy_until > now || peer.late_until > now) return;
  Session* session = context_.sessions.find(peer.session);
  WAGGLE_ASSERT(session != nullptr);
  while (session->asked_blocks < limits::requests_per_peer_max) {
    const auto request = downloads_.next_request(peer.session);
    if (request) {
      ++session->asked_blocks;
      session->last_used = now;
      context_.send(peer.session, RequestMessage{tag_, request->chunk, request->offset,
                                                 request->length, !has_links()});
    } else if (readers_.empty() || !start_download(now, node, peer)) {
      break;
    }
  }
}

bool Swarm::start_download(TimePoint now, const NodeId& node, SwarmPeer& peer) {
  if (peer.all && leaves_holders_alone(now)) return false;
  const bool is_shared = peer.all && is_to_be_shared() && row_.rank() < share_takers();
  const auto wrong = is_shared ? pick_wrong(now, node, peer) : std::nullopt;
  if (peer.all && availability_.complete() == 1 && draw_share(now, peer)) return false;
  if (is_shared && !wrong) return take_share(now, peer);
  if (!is_shared && asked_shares(peer.session) > 0) return false;
  const auto median = median_rate();
  const auto rate = peer.rate.rate();
  const bool is_slow = rate && median && *rate < slow_share * *median;
  // At first one at a time: who else wants the blob becomes known meanwhile.
  if (!pulling_since_) pulling_since_ = now;
  const bool is_narrow = relay_seen_ && now - *relay_seen_ < stripes_paused &&
                         catch_up_.window() < CatchUp::fills_link;
  // While a crowd pulls what nobody has yet every peer's uplink is full, whatever comes here.
  const bool may_gather = is_narrow || (!holders_known() && !reads_lazily());
  if (may_gather && gather(now, node, peer) && is_narrow) return false;
  const bool is_young = peer.all && availability_.complete() == 1 && now - *pulling_since_ < rush;
  const std::size_t least = peer.all ? pipeline_chunks : 1;
  const std::size_t chunks_max =
      is_slow || is_young ? 1 : std::max(least, peer.pipeline(layout_.chunk_bytes()));
  const std::size_t active = downloads_.active_of(peer.session);
  if (active >= chunks_max) return false;
  if (downloads_.bytes_of(peer.session) + layout_.chunk_bytes() >
      limits::reassembly_bytes_per_peer_max) {
    return false;
  }
  if (context_.download_bytes + layout_.chunk_bytes() > limits::download_buffer_bytes_max) {
    return false;
  }
  if (peer.all && !list_ && layout_.chunk_count() > 1) ask_list(now, peer);
  const auto chunk = wrong ? wrong : pick_chunk(now, node, peer, active);
  if (!chunk) {
    if (row_.size() == 0) repair_late(now);  // alone: what was drawn by lot is last
    return false;
  }
  const auto size = static_cast<std::uint32_t>(layout_.chunk_size(*chunk));
  const std::uint64_t ahead = downloads_.bytes_of(peer.session) + size;
  downloads_.start(peer.session, node, *chunk, size, now, now + patience(peer, ahead));
  downloads_.find(peer.session, *chunk)->from_complete = peer.all;
  context_.download_bytes += size;
  open_.reset(to_value(*chunk));
  return true;
}

std::optional<ChunkIndex> Swarm::pick_chunk(TimePoint now, const NodeId& node,
                                            const SwarmPeer& peer, std::size_t active) {
  if (const std::size_t most = pulls_max(now); most != SIZE_MAX) {
    const auto awaited = pick_awaited(now, node, peer);
    if (awaited || downloads_.all().size() - arriving_.size() >= most) return awaited;
  }
  const auto allowed = [&](ChunkIndex candidate) { return may_ask(now, node, peer, candidate); };
  std::optional<ChunkIndex> chunk;
  const bool is_scarce = peer.all && is_source_scarce();
  if (is_scarce) {
    chunk = picker_.pick_scarce(open_, allowed, availability_, partial_count(), context_.prng);
  }
  // What partial peers have too is asked from a scarce source only when it would stand idle.
  if (!chunk && !(is_scarce && active > 0)) {
    chunk = picker_.pick(open_, allowed, availability_, context_.prng);
  }
  return chunk ? chunk : pick_endgame(now, node, peer);
}

// Chunks at a time, of all peers together.
std::size_t Swarm::pulls_max(TimePoint now) const {
  const std::size_t window = catch_up_.window();
  if (relay_seen_) {
    const bool is_link_shared = do_stripes_come(now) || !departing_.empty();
    return is_link_shared ? window : std::max(window, CatchUp::fills_link);
  }
  const bool are_stripes_near = may_relay() && row_.size() > 0 && availability_.complete() == 0 &&
                                now - *pulling_since_ < stripes_within;
  return are_stripes_near ? std::max(window, pulls_before_stripes) : SIZE_MAX;
}

// A full uplink gives one connection a twentieth of its rate, and a large chunk would take seconds:
// each peer that has it brings one block after the other. False: it is to be asked for whole.
bool Swarm::gather(TimePoint now, const NodeId& node, SwarmPeer& peer) {
  if (!context_.is_cluster_large() || !may_relay() || !relay_failures_.empty()) return false;
  if (layout_.chunk_bytes() < gathered_bytes_min) return false;
  for (const auto& [id, reader] : readers_) {
    if (reader.offset >= *size_) continue;
    const ChunkIndex chunk = layout_.chunk_at(reader.offset);
    const auto arriving = arriving_.find(chunk);
    const bool has_begun = arriving != arriving_.end();
    // Or some stripes of it came, long ago, when this node began to want the blob.
    const bool is_left =
        has_begun && (arriving->second.is_gathered ||
                      is_overlong(now, downloads_.find(relay_source, chunk)->started));
    const bool is_crawling = crawls(now, downloads_, chunk);
    if (has_begun ? !is_left : !open_.test(to_value(chunk)) && !is_crawling) continue;
    if (!has_begun && catch_up_.window() == 0 && !is_reader_due(now, reader)) continue;
    if (!may_ask(now, node, peer, chunk)) continue;
    if (!availability_.is_spreading(chunk)) return false;
    if (is_crawling) drop_other_sources(chunk);
    for (std::size_t block = 0; block * block_bytes < layout_.chunk_size(chunk); ++block) {
      if (has_begun && downloads_.find(relay_source, chunk)->received.test(block)) continue;
      if (is_share_asked(chunk, block, now - block_hedged_after)) continue;
      if (!ask_share(now, peer, chunk, block)) return false;
      if (!std::exchange(arriving_.at(chunk).is_gathered, true)) arriving_.at(chunk).touched = now;
      arriving_.at(chunk).asked.insert(peer.session);
      return true;
    }
  }
  return true;
}

// Blocks that trickle in after their request has timed out do not count.
bool Swarm::is_reader_due(TimePoint now, const Reader& reader) const {
  return reader.lazy || reader.offset < layout_.chunk_bytes() ||
         now - reader.sure_since >= reader_yields;
}

// However full the link is, readers go on.
std::optional<ChunkIndex> Swarm::pick_awaited(TimePoint now, const NodeId& node,
                                              const SwarmPeer& peer) const {
  for (const auto& [id, reader] : readers_) {
    if (reader.offset >= *size_) continue;
    const ChunkIndex chunk = layout_.chunk_at(reader.offset);
    const bool is_due = is_reader_due(now, reader);
    const bool lacks_source = open_.test(to_value(chunk)) ? is_due : crawls(now, downloads_, chunk);
    if (lacks_source && may_ask(now, node, peer, chunk)) return chunk;
  }
  return std::nullopt;
}

std::size_t Swarm::partial_count() const {
  return static_cast<std::size_t>(
      std::count_if(peers_.begin(), peers_.end(),
                    [](const auto& entry) { return entry.second.counted && !entry.second.all; }));
}

void Swarm::set_aside(TimePoint now, const NodeId& node) { set_aside_[node] = now + set_aside_for; }

bool Swarm::is_set_aside(TimePoint now, const NodeId& node) const {
  const auto it = set_aside_.find(node);
  return it != set_aside_.end() && it->second > now;
}

bool Swarm::may_ask(TimePoint now, const NodeId& node, const SwarmPeer& peer,
                    ChunkIndex chunk) const {
  if (own_only_ || !peer.has(chunk) || peer.unprovable.test(to_value(chunk))) return false;
  if (!has_links() && (peer.all || careful_)) return false;
  if (is_set_aside(now, node) || is_relay_due(now, chunk)) return false;
  if (context_.is_casting(now, node)) {
    // Others have it, or will in a moment.
    const auto heard = heard_.find(chunk);
    const bool is_new = heard != heard_.end() && now - heard->second < rarely_after;
    if (is_new || availability_.count(chunk) > 1) return false;
  }
  if (feeds_group(now) && !is_awaited(chunk)) return false;
  const auto suspects = suspects_.find(chunk);
  if (suspects != suspects_.end() && suspects->second.contains(node)) return false;
  const auto sources = downloads_.sources_of(chunk);
  return !std::binary_search(sources.begin(), sources.end(), peer.session);
}

// All chunks are asked: one more source for a chunk whose only one (a peer or the own fetch) takes
// its time.
std::optional<ChunkIndex> Swarm::pick_endgame(TimePoint now, const NodeId& node,
                                              const SwarmPeer& peer) const {
  const std::size_t missing = have_.size() - have_.count();
  if (missing > endgame_chunks_max || !open_.none()) return std::nullopt;
  for (auto i = have_.find(false); i; i = have_.find(false, *i + 1)) {
    const ChunkIndex chunk{static_cast<std::uint32_t>(*i)};
    if (!may_ask(now, node, peer, chunk)) continue;
    if (arriving_.contains(chunk)) continue;  // what lacks of it is asked for block by block
    const auto sources = downloads_.sources_of(chunk);
    const std::size_t live = downloads_.live_sources_of(chunk);
    const bool fetched = fetch_covers(static_cast<std::uint32_t>(*i));
    if (live + (fetched ? 1 : 0) > 1) continue;
    TimePoint since = now;
    for (const SessionId source : sources) {
      const Download& download = downloads_.all().at({source, chunk});
      if (download.state == Download::State::active) since = std::min(since, download.started);
    }
    for (const auto& [id, fetch] : fetches_) {
      if (*i >= fetch.next && *i < fetch.end) since = std::min(since, fetch.last_progress);
    }
    if (now - since >= std::max(duplicate_after, 2 * peer.rate.expected(layout_.chunk_bytes()))) {
      return chunk;
    }
  }
  return std::nullopt;
}

// As long as its bytes should take at its own rate, and as all that is asked of anybody takes at
// the rate at which bytes come: this node's link may be what everybody waits for.
Duration Swarm::patience(const SwarmPeer& peer, std::uint64_t bytes) const {
  const Duration expected =
      std::max(peer.rate.expected(bytes), arrival_.expected(downloads_.bytes()));
  return std::max(context_.config.request_timeout_min, timeout_factor * expected);
}

std::optional<BlockBuffer> Swarm::block_received(TimePoint now, SessionId session,
                                                 const BlockFrame& frame) {
  auto place = place_of(now, session, frame);
  if (!place) return std::nullopt;
  received_bytes_ += frame.length;
  place->is_near_end = have_.size() - have_.count() <= last_chunks;
  return place;
}

std::optional<BlockBuffer> Swarm::place_ahead(SessionId session, const BlockFrame& frame) {
  if (!frame.relayed) return BlockBuffer{id_, session};
  const RelayedChunk* fed = fed_chunk(session, frame);
  if (fed == nullptr) return std::nullopt;
  const std::uint32_t received = fed->stripes[frame.offset / block_bytes].received;
  if (frame.offset % block_bytes != received) return std::nullopt;
  return BlockBuffer{id_, relay_source};
}

std::optional<BlockBuffer> Swarm::place_of(TimePoint now, SessionId session,
                                           const BlockFrame& frame) {
  if (frame.relayed) return relay_received(now, session, frame);
  const ChunkIndex chunk = frame.chunk;
  const Download* before = downloads_.find(session, chunk);
  if (before == nullptr) return share_received(now, session, frame);
  const bool was_active = before->state == Download::State::active;
  const Downloads::Block result = downloads_.block(session, chunk, frame.offset, frame.length);
  if (result == Downloads::Block::unwanted) {
    ++context_.stats.duplicate_blocks;
    return std::nullopt;
  }
  Session* entry = context_.sessions.find(session);
  if (was_active && entry != nullptr && entry->asked_blocks > 0) --entry->asked_blocks;
  const NodeId node = downloads_.find(session, chunk)->node;
  // On trust, and not for ever: take_back_progress() when the chunk turns out wrong.
  if (now - downloads_.find(session, chunk)->started < block_credit) {
    progress_ = peer_progress_ = now;
    note_progress(now, chunk, false);
  }
  SwarmPeer* peer = peer_on(session, node);
  if (peer != nullptr) {
    downloads_.extend(session, now + patience(*peer, downloads_.bytes_of(session)));
    peer->timeouts = 0;
    pump_peers_.insert(node);
  }
  if (result != Downloads::Block::complete) return BlockBuffer{id_, session};
  const Download* download = downloads_.find(session, chunk);
  if (peer != nullptr) {
    peer->rate.add(download->size, now - std::max(download->started, peer->last_chunk));
    peer->last_chunk = now;
  }
  downloads_.find(session, chunk)->deadline = now + context_.config.request_timeout_min;
  refresh_open(chunk);  // it may have been given up on, and free for others
  submit(session, chunk);
  return BlockBuffer{id_, session};
}

// Hands a whole chunk to the driver once there is a proof to check it by.
void Swarm::submit(SessionId session, ChunkIndex chunk) {
  Download* download = downloads_.find(session, chunk);
  if (download->submitted || download->state != Download::State::verifying) return;
  if (!opened_) return;  // stripes may come before the file is there
  const auto proof = proof_of(*download, chunk);
  if (!proof) return;
  download->submitted = true;
  download->proof = *proof;
  Bytes record;
  const bool by_crec = std::holds_alternative<CrecProof>(*proof);
  if (by_crec) record = download->crec->to_record();
  const bool want_hashes = disputed_.contains(chunk) || evidence_.contains(chunk) ||
                           departing_.contains(chunk) ||
                           (!by_crec && (session == relay_source || download->crec));
  context_.emit(VerifyChunk{id_, chunk, session, *proof, std::move(record), want_hashes});
}

void Swarm::submit_waiting() {
  std::vector<Downloads::Key> keys;
  for (const auto& [key, download] : downloads_.all()) {
    if (download.state == Download::State::verifying && !download.submitted) keys.push_back(key);
  }
  for (const auto& [session, chunk] : keys) submit(session, chunk);
}

void Swarm::chunk_verified(TimePoint now, ChunkIndex chunk, SessionId source, ChunkVerdict verdict,
                           std::span<const ChunkHash> blocks) {
  const Download* found = downloads_.find(source, chunk);
  if (found == nullptr && source == relay_source) {  // dropped meanwhile
    context_.emit(DropBuffer{id_, chunk, source});
  }
  if (found == nullptr || !found->submitted) return;  // from before a reset
  const Download download = *found;
  const auto* word = std::get_if<CrecProof>(&download.proof);
  const auto link = proven_link(download.proof);
  // The driver has taken the buffer: forget it here without a DropBuffer.
  context_.download_bytes -= download.size;
  downloads_.erase(source, chunk);
  if (verdict == ChunkVerdict::store_failed) {
    fail(now, SwarmError::store_failed);
  } else if (verdict == ChunkVerdict::contradiction) {
    signer_contradicts(now, chunk, source, download);
  } else if (verdict == ChunkVerdict::mismatch && source == relay_source) {
    relayed_was_wrong(now, chunk, download, blocks);
  } else if (verdict == ChunkVerdict::mismatch) {
    refresh_open(chunk);
    take_back_progress();
    ++context_.stats.verify_failures_peer;
    // A buffer may have gone with its session.
    const bool counts = context_.sessions.find(source) != nullptr;
    if (counts && !has_chunk(chunk)) verify_failed(now, chunk, download, blocks);
    context_.claims_dirty = pump_all_ = true;
  } else if (!has_chunk(chunk)) {
    if (link) running_.add_link(chunk, *link);
    if (word != nullptr) {
      crecs_.insert_or_assign(chunk, OwnCrec{*download.crec, true, !link || !blocks.empty()});
    } else if (list_ && link_proof(*list_, layout_, chunk) == *link) {
      ++list_successes_;
      linked_.set(to_value(chunk));
    }
    const bool is_asked = word == nullptr || disputed_.contains(chunk);
    if (is_asked && !blocks.empty()) hashes_[chunk] = chunk_hash(blocks);
    // Who gave it may serve somebody else now, and knows that it is not the only one who has it.
    if (context_.sessions.find(source) != nullptr)
      context_.send(source, HaveMessage{tag_, {chunk}});
    const auto arriving = arriving_.find(chunk);
    if (arriving != arriving_.end() && !blocks.empty()) {
      arriving->second.blocks.assign(blocks.begin(), blocks.end());
    }
    if (source == relay_source) vouch_for(arriving_.at(chunk), chunk);
    if (source == relay_source && !arriving->second.is_gathered) {
      context_.stats.relayed_bytes += layout_.chunk_size(chunk);
    } else {
      catch_up_.pulled(now - download.started);
      pump_all_ = pump_all_ || relay_seen_;  // its place in the window may be another peer's
    }
    truth_known(now, chunk, blocks, link);
    mark_have(now, chunk, ChunkSource::peer);
    if (departing_.contains(chunk)) chunk_departed(now, chunk, source, blocks);
  }
  pump_peers_.insert(download.node);
}

// Whether these bytes break what their sender itself said of them. Then no third party's lie can
// explain them.
bool Swarm::is_own_fault(const Download& download, std::span<const ChunkHash> blocks) const {
  if (layout_.chunk_count() == 1) return true;  // the digest itself was the proof
  if (std::holds_alternative<CrecProof>(download.proof)) return true;  // it came with the chunk
  // Who checked a link has not checked the hash.
  const bool is_hashed = download.crec && !download.crec->link;
  if (is_hashed && !blocks.empty() && download.crec->hash != chunk_hash(blocks)) return true;
  if (!list_) return false;
  return list_signature_.prover.node_id() == download.node || download.vouched_list == list_hash_;
}

// Bytes that fail a link which somebody else signed convict nobody yet: the list may lie. The
// sender is left alone, and the truth, once proven, tells.
void Swarm::verify_failed(TimePoint now, ChunkIndex chunk, const Download& download,
                          std::span<const ChunkHash> blocks) {
  const NodeId node = download.node;
  const auto* link = std::get_if<LinkProof>(&download.proof);
  const bool is_current = link == nullptr || layout_.chunk_count() == 1 ||
                          (list_ && link_proof(*list_, layout_, chunk) == *link);
  if (!is_current) return;  // the list was dropped meanwhile
  auto& suspects = suspects_[chunk];
  suspects.insert(node);
  if (is_own_fault(download, blocks)) {
    context_.score(now, node, PeerScores::wrong_bytes);
    return;
  }
  set_aside(now, node);
  if (download.crec) dispute(chunk, *download.crec);
  if (download.from_complete && accusations_.size() < accusations_max) {
    accusations_.push_back({node, chunk, *link});
  }
  ++list_failures_;
  constexpr std::uint32_t hopeless = 3;  // chunks that failed while none ever passed
  if (suspects.size() < 2 && (list_successes_ > 0 || list_failures_ < hopeless)) return;
  drop_list(true);
}

void Swarm::drop_download(SessionId session, ChunkIndex chunk) {
  const Download* download = downloads_.find(session, chunk);
  if (download == nullptr) return;
  context_.download_bytes -= download->size;
  const std::uint32_t waiting = downloads_.erase(session, chunk);
  if (Session* entry = context_.sessions.find(session)) {
    entry->asked_blocks -= std::min(entry->asked_blocks, waiting);
  }
  context_.emit(DropBuffer{id_, chunk, session});
  refresh_open(chunk);
}

// What the driver is hashing already goes on: its bytes are all here.
void Swarm::drop_downloads_of(SessionId session) {
  for (const ChunkIndex chunk : downloads_.chunks_of(session)) {
    if (!downloads_.find(session, chunk)->submitted) drop_download(session, chunk);
  }
}

void Swarm::drop_other_sources(ChunkIndex chunk) {
  for (const SessionId session : downloads_.sources_of(chunk)) {
    const Download* download = downloads_.find(session, chunk);
    if (download->state != Download::State::verifying &&
        context_.sessions.find(session) != nullptr) {
      context_.send(session, CancelMessage{tag_, chunk});
    }
    drop_download(session, chunk);
  }
}

// First the chunk is free for others, then, as long again later, the late bytes are given up too.
void Swarm::expire_downloads(TimePoint now) {
  expire_shares(now);
  for (const auto& [session, chunk] : downloads_.overdue(now)) {
    Download* download = downloads_.find(session, chunk);
    if (download == nullptr) continue;  // its peer was dropped meanwhile
    if (download->state != Download::State::active) {
      SwarmPeer* mute = peer_on(session, download->node);
      // Whole, but no word to check it by: not asked of this peer again.
      if (download->state == Download::State::verifying && mute != nullptr && mute->counted) {
        mute->unprovable.set(to_value(chunk));
      }
      drop_download(session, chunk);
      continue;
    }
    ++context_.stats.request_timeouts;
    const std::uint32_t waiting = downloads_.make_late(session, chunk);
    if (Session* entry = context_.sessions.find(session)) {
      entry->asked_blocks -= std::min(entry->asked_blocks, waiting);
    }
    download->deadline = now + timeout_factor * context_.config.request_timeout_min;
    refresh_open(chunk);
    const NodeId node = download->node;
    SwarmPeer* peer = peer_on(session, node);
    if (peer == nullptr) continue;
    peer->rate.halve();
    if (++peer->timeouts < timeouts_max) continue;
    leave_alone(now, node);
  }
}

}  // namespace waggle::transfer
