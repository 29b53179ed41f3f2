// A NEED goes out when the need grows, not for each piece.
#include "transfer/offers/need_announcer.hpp"

#include "transfer/map_helpers.hpp"
#include "transfer/offers/link_rates.hpp"

namespace waggle::transfer {
namespace {

/// A NEED has about 200 bytes, so this gives them 4 % of the link. Without a limit, each late piece
/// of each node would cost a message to all its peers.
constexpr int needs_per_cell = 3;
/// The unused part of that allowance is saved for so long.
constexpr Duration need_burst = std::chrono::milliseconds(100);

NeedPriority priority_of(const ReaderSet& readers) {
  if (readers.are_all_prefetch()) return NeedPriority::prefetch;
  return readers.are_all_ahead() ? NeedPriority::ahead : NeedPriority::awaited;
}

}  // namespace

NeedAnnouncer::NeedAnnouncer(const BlobState& blob, const ReaderSet& readers,
                             const CandidateSet& candidates, const PeerSet& peers,
                             const PeerCells& peer_cells, const Demand& demand,
                             const ZoneImports& imports, const PieceBlame& doubts,
                             const BlameLedger& blame, MidstateList& list, OutputQueue& out)
    : blob_(blob),
      readers_(readers),
      candidates_(candidates),
      peers_(peers),
      peer_cells_(peer_cells),
      demand_(demand),
      imports_(imports),
      doubts_(doubts),
      blame_(blame),
      list_(list),
      out_(out) {}

std::uint32_t NeedAnnouncer::piece_cells() const {
  return piece_cells_for(candidates_.board().own(), blob_.layout());
}

NeedAnnouncer::Use NeedAnnouncer::use_of(TimePoint now, const SwarmPeer& peer) const {
  if (!peer.counted || !peer.has_offers || !peer.is_in_reach || late_.contains(peer.node) ||
      blame_.is_set_aside(now, peer.node))
    return Use::none;
  const StatusBoard& board = candidates_.board();
  if (doubts_.is_accused(peer.node) ||
      (has_level_holder_ && is_slower(board.of(peer.node), board.own())))
    return Use::overdue;
  return candidates_.is_far(peer.node) ? Use::imports : Use::all;
}

CellSet NeedAnnouncer::need_for(Use use) const {
  if (use == Use::none) return {};
  if (use == Use::all) return demand_.need();
  return demand_.need() & (use == Use::imports ? imports_.leased() : demand_.overdue());
}

CellSet NeedAnnouncer::need_from(TimePoint now, const SwarmPeer& peer) const {
  return need_for(use_of(now, peer));
}

void NeedAnnouncer::set_late(const NodeId& node, bool is_late) {
  if (is_late) {
    late_.insert(node);
  } else if (late_.erase(node) > 0) {
    repeat_to(node);
  }
}

void NeedAnnouncer::review_peers(TimePoint now) {
  const StatusBoard& board = candidates_.board();
  has_holder_ = has_level_holder_ = false;
  for (const auto& [node, peer] : peers_.all()) {
    if (!peer.all || !peer.counted || !peer.is_in_reach || peer_cells_.is_mute(node) ||
        blame_.is_set_aside(now, node))
      continue;
    has_holder_ = true;
    if (!peer.has_offers) continue;
    has_level_holder_ = has_level_holder_ || !is_slower(board.of(node), board.own());
  }
  std::erase_if(told_, [&](const auto& entry) { return peers_.find(entry.first) == nullptr; });
  for (const auto& [node, peer] : peers_.all()) {
    const Use* told = find_in(told_, node);
    if (told == nullptr || *told != use_of(now, peer)) repeat_to(node);
  }
}

void NeedAnnouncer::announce(TimePoint now, bool to_all, bool can_fetch) {
  const NeedPriority priority = priority_of(readers_);
  to_all = std::exchange(priority_, priority) != priority || to_all;
  to_all = std::exchange(could_fetch_, can_fetch) != can_fetch || to_all;
  to_all = std::exchange(accused_, doubts_.accused()) != doubts_.accused() || to_all;
  is_due_ = is_due_ || to_all;
  to_all = is_due_ && ready_at_ <= now;
  if (to_all) {
    is_due_ = false;
    const Duration cost =
        link_time(candidates_.board().own(), peers_.all().size()) / needs_per_cell;
    ready_at_ = std::max(ready_at_, now - need_burst) + cost;
  }
  if (!to_all && untold_.empty()) return;
  NeedMessage message{.tag = blob_.tag(),
                      .wanted = demand_.wanted() - demand_.secured(),
                      .expected = demand_.secured() | demand_.coming(),
                      .importing = imports_.leased() - demand_.secured(),
                      .overdue = demand_.overdue(),
                      .piece_cells = piece_cells(),
                      .priority = priority,
                      .is_partial = readers_.are_partial(),
                      .is_in_order = readers_.are_in_order(),
                      .can_fetch = can_fetch,
                      .is_listening = is_listening_,
                      .accused = accused_};
  const auto tell = [&](const SwarmPeer& peer) {
    if (!peer.counted) return;
    const Use use = told_[peer.node] = use_of(now, peer);
    if (!peer.has_offers) return;
    message.need = need_for(use);
    message.verified_only = verified_only(peer.node);
    out_.send(peer.session, message);
    if (peer.all && !list_.has_links()) list_.request(now, peer);
  };
  const std::set<NodeId> untold = std::exchange(untold_, {});
  if (to_all) {
    for (const auto& [node, peer] : peers_.all()) tell(peer);
    return;
  }
  for (const NodeId& node : untold) {
    if (const SwarmPeer* peer = peers_.find(node)) tell(*peer);
  }
}

}  // namespace waggle::transfer
