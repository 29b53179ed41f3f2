// A wrong chunk is taken again from nodes that have verified it. If it is wrong once more, it is
// requested whole from one peer, whose statement can then convict it.
#include "transfer/offers/swarm_offers.hpp"

#include "base/timer_table.hpp"
#include "transfer/offers/link_rates.hpp"
#include "transfer/swarm/swarm_layers.hpp"

namespace waggle::transfer {
namespace {

constexpr Duration overdue_wait_min = std::chrono::milliseconds(600);
constexpr Duration overdue_wait_max = std::chrono::seconds(3);
/// Longer than the time between two ticks.
constexpr Duration reserve_time = std::chrono::milliseconds(200);

}  // namespace

SwarmOffers::SwarmOffers(ExchangeContext& context, StateLayer& state, ProofLayer& proof)
    : blob_(state.blob),
      peers_(state.peers),
      board_(context.board),
      window_(context.takes),
      upstream_(state.upstream),
      peer_cells_(state.peer_cells),
      arriving_(state.arriving),
      list_(proof.list),
      verifier_(proof.verifier),
      group_(context.group),
      work_(state.work),
      out_(context.out),
      demand_(blob_, state.readers, state.fetches, state.assembler.downloads(), arriving_),
      imports_(context.node, blob_, state.candidates, peer_cells_, demand_, context.leases),
      blame_(blob_, proof.blame, context.bans),
      head_(context.node, blob_, arriving_, verifier_, context.bans, out_),
      publisher_(blob_, state.fetches, arriving_, verifier_, head_, context.offers, out_),
      announcer_(blob_, state.readers, state.candidates, peers_, peer_cells_, demand_, imports_,
                 blame_, proof.blame, list_, out_),
      receiver_(blob_, state.readers, state.candidates, peers_, arriving_, state.progress, list_,
                verifier_, demand_, announcer_, blame_, publisher_, context.link, context.takes,
                out_),
      cast_(context.node, blob_, state.readers, state.candidates, peer_cells_, demand_, publisher_,
            group_, out_) {}

void SwarmOffers::on_need(TimePoint now, const NodeId& node, const NeedMessage& message) {
  if (peers_.find(node) == nullptr) return;
  peer_cells_.heard(now, node);
  peer_cells_.set(now, node, message);
  blame_.accuse(message.accused);
}

void SwarmOffers::on_offer(TimePoint now, SessionId session, const NodeId& node,
                           const OfferMessage& message) {
  peer_cells_.heard(now, node);
  receiver_.on_offer(now, session, node, message);
}

void SwarmOffers::on_have(TimePoint now, const NodeId& node, std::span<const ChunkIndex> chunks) {
  if (!blob_.may_offer() || peers_.find(node) == nullptr) return;
  peer_cells_.heard(now, node);
  for (const ChunkIndex chunk : chunks) {
    if (blob_.contains(chunk) && !blob_.has(chunk))
      peer_cells_.add(node, cells_of(blob_.layout(), chunk));
  }
}

bool SwarmOffers::on_crec(TimePoint now, SessionId session, const NodeId& node,
                          const CrecMessage& message) {
  const Download* download = blob_.may_offer() ? arriving_.download(message.chunk) : nullptr;
  const SwarmPeer* peer = peers_.find(node);
  if (download == nullptr || (peer != nullptr && !peer->has_offers)) return false;
  if (download->submitted || (peer == nullptr && session != group_session)) return true;
  blame_.record_attestation(node, message, !download->crec);
  // It fails if its signer is banned.
  if (!download->crec && !verifier_.offer_crec(now, node, piece_source, message))
    reject(message.chunk, ArrivingChunks::Retry::whole);
  verifier_.link_arrived();
  return true;
}

void SwarmOffers::on_cast(TimePoint now, const CastMessage& message) {
  if (!blob_.may_offer() || blob_.size() != message.size || blame_.is_doubted(NodeId{})) return;
  listens_until_ = now + MulticastGroup::pause;
  demand_.set_upcoming(message.upcoming);
}

std::optional<BlockBuffer> SwarmOffers::on_frame(TimePoint now, SessionId session,
                                                 const BlockFrame& frame) {
  const bool is_cast = session == group_session;
  const auto place = is_cast ? receiver_.on_cast(now, frame, is_listening())
                             : receiver_.on_frame(now, session, frame);
  if (!place) return std::nullopt;
  if (!is_cast) group_.piece_arrived(now);
  if (is_cast && is_listening()) listens_until_ = now + MulticastGroup::pause;
  head_.release_to_readers();
  return place;
}

bool SwarmOffers::may_request(const SwarmPeer& peer, ChunkIndex chunk) const {
  return !blob_.may_offer() || arriving_.is_pull_only(chunk) ||
         (!peer.has_offers && imports_.leased().overlaps(cells_of(blob_.layout(), chunk)));
}

void SwarmOffers::reject(ChunkIndex chunk, ArrivingChunks::Retry retry) {
  arriving_.failed(chunk, retry);
  receiver_.discard(chunk);
  out_.emit(DropBuffer{blob_.id(), chunk, piece_source});
}

void SwarmOffers::peer_ready(TimePoint now, const SwarmPeer& peer) {
  announcer_.repeat_to(peer.node);
  have_peers_changed_ = have_peers_changed_ || peer.all || !peer.has_offers;
  if (peer.has_offers || !peer.counted || peer.all) return;
  std::vector<ChunkIndex> chunks;
  for (auto i = peer.have.find(true); i; i = peer.have.find(true, *i + 1))
    chunks.push_back(ChunkIndex{static_cast<std::uint32_t>(*i)});
  on_have(now, peer.node, chunks);
}

void SwarmOffers::node_banned(const NodeId& node) {
  if (!blob_.may_offer()) return;
  have_peers_changed_ = true;
  blame_.accuse(short_name(node));
  for (const NodeId& cleared : blame_.clear_doubts()) announcer_.repeat_to(cleared);
  for (const ChunkIndex chunk : arriving_.chunks()) {
    const Download* download = arriving_.download(chunk);
    if (download == nullptr || download->submitted) continue;
    const bool has_signed = download->crec && download->crec->signer.node_id() == node;
    if (has_signed || blame_.has_sent(chunk, node)) receiver_.discard(chunk);
  }
}

void SwarmOffers::chunk_stored(TimePoint now, ChunkIndex chunk, ChunkSource source,
                               std::span<const ChunkHash> blocks) {
  if (arriving_.contains(chunk)) verifier_.dispute_pending(chunk);
  arriving_.end(chunk);
  if (!blob_.may_offer()) return;
  receiver_.chunk_stored(chunk);
  publisher_.chunk_stored(chunk, source == ChunkSource::upstream);
  const auto* own = verifier_.crec(chunk);
  const Crec* truth = own != nullptr ? &own->crec : nullptr;
  for (const NodeId& node : blame_.chunk_proven(now, chunk, blocks, truth))
    announcer_.repeat_to(node);
}

void SwarmOffers::chunk_failed(TimePoint now, ChunkIndex chunk, Download download,
                               std::span<const ChunkHash> blocks) {
  const auto sender = blame_.sole_sender(chunk);
  const SwarmPeer* peer = sender ? peers_.find(*sender) : nullptr;
  if (peer != nullptr && !blocks.empty()) {
    download.node = peer->node;
    download.from_complete = peer->all;
    verifier_.blame_sender(now, chunk, download, blocks);
    have_peers_changed_ = true;
  }
  blame_.chunk_failed(chunk, blocks);
  ++out_.stats().relay_failures;
  using enum ArrivingChunks::Retry;
  reject(chunk, arriving_.failures().contains(chunk) ? whole : verified_pieces);
}

void SwarmOffers::reset() {
  arriving_.reset();
  receiver_.reset();
  demand_.reset();
  imports_.reset();
  blame_.reset();
  head_.reset();
  publisher_.reset();
  cast_.reset();
  listens_until_.reset();
  have_peers_changed_ = true;
}

// While the link is full, a reader only waits behind this node's other readers. Overdue cells would
// then come no sooner, but each node would import them itself.
Duration SwarmOffers::patience(TimePoint now) const {
  const Duration chunk_time = link_time(board_.own(), blob_.layout().chunk_bytes() / cell_bytes);
  const Duration least = overdue_wait_min + 4 * chunk_time;
  const double idle_share = std::max(1 - window_.busy_share(now), 0.01);
  return std::min(from_seconds(to_seconds(least) / idle_share), overdue_wait_max);
}

void SwarmOffers::tick(TimePoint now) {
  if (!blob_.may_offer()) return;
  have_peers_changed_ = true;
  for (const NodeId& cleared : blame_.end_doubts(now)) announcer_.repeat_to(cleared);
  demand_.mark_overdue(now, patience(now), peer_cells_.stored());
  if (!demand_.awaited_for(now, overdue_wait_max).empty()) window_.reserve(now + reserve_time);
  peer_cells_.note_overdue(now, demand_.overdue());
  if (listens_until_ && *listens_until_ <= now) {
    listens_until_.reset();
    demand_.set_upcoming({});
  }
  if (!demand_.overdue().empty() &&
      (announcer_.has_holder() ||
       demand_.overdue().first_in(peer_cells_.covered() | peer_cells_.stored())))
    group_.complain(now);
  review_arriving(now);
}

void SwarmOffers::review_arriving(TimePoint now) {
  bool lacks_proof = false;
  for (const ChunkIndex chunk : arriving_.chunks()) {
    const Download& download = *arriving_.download(chunk);
    if (download.submitted || receiver_.awaits(chunk)) continue;
    const bool is_stale = !arriving_.is_flowing(now, chunk, std::chrono::seconds(1));
    if (download.state == Download::State::verifying) {
      if (download.crec) continue;  // see ChunkVerifier::stop_awaiting_links
      lacks_proof = true;
      if (is_stale && !list_.is_awaited(now)) reject(chunk, ArrivingChunks::Retry::whole);
      continue;
    }
    const CellRun cells = cells_of(blob_.layout(), chunk);
    const bool is_wanted = demand_.wanted().overlaps(cells);
    // A slow node may take long for the rest of a chunk, and should not receive its start twice.
    const bool is_in_the_way = !arriving_.has_ample_room() && arriving_.is_silent(now, chunk);
    // Neither the origin nor an old peer is asked for a chunk that has begun to arrive.
    const bool has_source = (announcer_.has_holder() || peer_cells_.may_come(chunk)) &&
                            !(peers_.has_old_peers() && imports_.leased().overlaps(cells));
    if (is_in_the_way || (is_stale && !(is_wanted && has_source))) receiver_.discard(chunk);
  }
  if (lacks_proof) list_.request_from_next_peer(now);
}

void SwarmOffers::advance(TimePoint now, bool is_active) {
  if (blob_.is_recovering() && blob_.is_proven()) publisher_.blob_proven();
  if (!blob_.may_offer() || !blob_.is_file_open()) return;
  if (std::exchange(have_peers_changed_, false)) {
    peer_cells_.refresh();
    imports_.review_holders(now, peers_);
    receiver_.review_peers();
    announcer_.review_peers(now);
    if (blame_.has_accused()) {
      for (const auto& [node, peer] : peers_.all())
        publisher_.set_accused(peer.session, blame_.is_accused(node));
    }
  }
  if (receiver_.deadline().value_or(TimePoint::max()) <= now) receiver_.handle_timeout(now);
  const bool has_news = demand_.update(now, is_active && !blob_.is_proven());
  publisher_.drop_unfetched();
  if (has_news) peer_cells_.mute(now, demand_.fetching());
  const bool has_new_imports = imports_.update(now);
  if (has_new_imports && peers_.has_old_peers()) work_.wake_all_peers();
  announcer_.set_listening(is_listening());
  announcer_.announce(now, has_new_imports || has_news,
                      !upstream_.is_denied() && upstream_.failures() == 0);
  cast_.advance(now);
}

std::optional<TimePoint> SwarmOffers::deadline() const {
  if (!blob_.may_offer() || !blob_.is_file_open()) return std::nullopt;
  return earliest(earliest(receiver_.deadline(), cast_.deadline()),
                  earliest(announcer_.deadline(), peer_cells_.deadline()));
}

void SwarmOffers::check_invariants() const {
  arriving_.check_invariants();
  demand_.check_invariants();
  receiver_.check_invariants();
}

}  // namespace waggle::transfer
