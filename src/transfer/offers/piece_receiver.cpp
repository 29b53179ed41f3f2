// A chunk's buffer begins with its first TAKE, so that a piece that comes always has a place.
#include "transfer/offers/piece_receiver.hpp"

#include "base/assert.hpp"
#include "base/timer_table.hpp"
#include "transfer/offers/link_rates.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

/// A late piece is accepted for so long. Until it comes, nothing more is taken from its sender.
constexpr Duration late_piece_time = std::chrono::seconds(10);
/// A piece may wait behind so many others before it is late.
constexpr int timeout_pieces = 12;
/// The delays of near pieces say nothing about a zone's uplink, and a second copy would share it.
constexpr Duration far_timeout_min = std::chrono::seconds(1);
/// While a reader's next piece is further than this from the rarest one, every fourth take is for
/// it.
constexpr std::uint32_t lag_pieces_max = 64;
constexpr std::uint32_t in_order_period = 4;

}  // namespace

PieceReceiver::PieceReceiver(const BlobState& blob, const ReaderSet& readers,
                             const CandidateSet& candidates, const PeerSet& peers,
                             ArrivingChunks& arriving, TransferProgress& progress,
                             MidstateList& list, ChunkVerifier& verifier, Demand& demand,
                             NeedAnnouncer& announcer, PieceBlame& blame, PiecePublisher& publisher,
                             const LinkKeeper& link, TakeWindow& window, OutputQueue& out)
    : blob_(blob),
      readers_(readers),
      candidates_(candidates),
      peers_(peers),
      arriving_(arriving),
      progress_(progress),
      list_(list),
      verifier_(verifier),
      demand_(demand),
      announcer_(announcer),
      blame_(blame),
      publisher_(publisher),
      link_(link),
      window_(window),
      out_(out) {}

OfferedPiece PieceReceiver::choose(const OfferMessage& offer, const CellSet& cells,
                                   std::uint32_t piece_cells) {
  const auto at = [&](Cell first) {
    OfferedPiece piece{piece_at(cells, first, piece_cells)};
    for (const OfferedPiece& rare : offer.rarest) {
      if (rare.cells.overlaps(piece.cells)) piece.generation = rare.generation;
    }
    return piece;
  };
  const Cell lowest = *cells.first_from();
  // Senders offer these first. A taker that chose others would get the same cells as its peers.
  const Cell named = offer.rarest.empty() ? cells_max : offer.rarest.front().cells.first;
  if (cells.contains(named) && demand_.failed().contains(named)) return at(named);
  const Cell awaited = awaited_end(demand_.need(), piece_cells);
  std::optional<OfferedPiece> rarest;
  for (const OfferedPiece& rare : offer.rarest) {
    const Cell first = cells.first_from(rare.cells.first).value_or(cells_max);
    const bool can_wait = first >= awaited && lowest < awaited && rare.generation > 1;
    if (first >= rare.cells.end || can_wait) continue;
    rarest = at(first);
    break;
  }
  if (rarest && demand_.overdue().overlaps(rarest->cells)) return *rarest;
  const CellSet overdue = cells & demand_.overdue();
  if (!overdue.empty())
    return at(overdue.first_from(demand_.oldest_wait()).value_or(*overdue.first_from()));
  if (!rarest) return at(lowest);
  // A piece that has not been sent before is not held up for a reader's next one.
  if (rarest->generation <= 1 || ++turn_ % in_order_period != 0) return *rarest;
  const Cell next = cells.first_from(demand_.oldest_wait()).value_or(lowest);
  const Cell distance = std::max(next, rarest->cells.first) - std::min(next, rarest->cells.first);
  return distance > lag_pieces_max * piece_cells ? at(next) : *rarest;
}

// Short of memory, a prefetch completes the chunks that it has begun, and then takes one at a time.
CellSet PieceReceiver::with_place(TimePoint now, const CellSet& cells) const {
  // The origin's bytes share the link, and other nodes wait for them. But a slow origin leaves
  // room.
  const bool gives_way = !demand_.fetching().empty() && link_.is_link_full(now);
  if (!gives_way && arriving_.has_ample_room()) return cells;
  CellSet places =
      CellSet({0, awaited_end(demand_.need(), announcer_.piece_cells())}) | demand_.overdue();
  if (gives_way) return cells & (readers_.is_awaited() ? places : demand_.overdue());
  const std::vector<ChunkIndex> begun = arriving_.chunks();
  if (!readers_.is_awaited() && !begun.empty()) places = {};
  for (const ChunkIndex chunk : begun) places.add(cells_of(blob_.layout(), chunk));
  return cells & places;
}

bool PieceReceiver::make_room(TimePoint now, OfferedPiece offered, bool is_far) {
  const CellRun piece = offered.cells;
  const bool is_awaited =
      readers_.is_awaited() && piece.first < awaited_end(demand_.need(), announcer_.piece_cells());
  using enum TakeWindow::Part;
  TakeWindow::Part part = is_awaited && !is_far ? awaited : later;
  // The time that the source of a first copy is idle is lost for all nodes.
  if (offered.generation <= 1 && !readers_.are_all_prefetch()) part = first;
  // With less, a node that fetches a part of the blob falls behind the others for good.
  if (!demand_.fetching().empty()) part = later;
  if (window_.is_reserved(now)) part = spare;
  if (demand_.overdue().overlaps(piece)) part = overdue;
  if (!window_.has_room(link_time(candidates_.board().own(), announcer_.piece_cells()), part))
    return false;
  return begin(now, chunk_of(blob_.layout(), piece.first));
}

bool PieceReceiver::begin(TimePoint now, ChunkIndex chunk) {
  if (arriving_.contains(chunk)) return true;
  if (!arriving_.begin(now, chunk)) return false;
  publisher_.drop_unfetched();
  return true;
}

void PieceReceiver::on_offer(TimePoint now, SessionId session, const NodeId& node,
                             const OfferMessage& message) {
  TakeMessage answer{blob_.tag(), message.serial};
  const SwarmPeer* peer = peers_.on_session(session, node);
  if (peer != nullptr) answer.need = announcer_.need_from(now, *peer);
  CellSet cells = answer.need & message.cells;
  if (cells.empty()) return out_.send(session, std::move(answer));
  // The offer may be older than the NEED that asked for verified cells.
  const CellSet verified_only = announcer_.verified_only(node);
  if (!peer->all) cells = cells - (verified_only - message.verified);
  if (cells.empty()) return out_.send(session, std::move(answer));
  cells = with_place(now, cells);
  answer.is_full = cells.empty();
  if (answer.is_full) return out_.send(session, std::move(answer));
  const std::uint32_t frame_cells = frame_cells_max(out_.sessions().find(session)->is_wide);
  const std::uint32_t senders_cells = piece_cells_for(candidates_.board().of(node), blob_.layout());
  OfferedPiece piece =
      choose(message, cells, std::min({announcer_.piece_cells(), senders_cells, frame_cells}));
  // Hashes cover whole blocks, so a wrong one is only traced if it has a single sender.
  if (verified_only.overlaps(piece.cells) && piece.cells.size() < block_cells) {
    const CellSet block =
        cells & CellSet({piece.cells.first / block_cells * block_cells, cells_max});
    piece.cells = piece_at(block, *block.first_from(), block_cells);
  }
  answer.is_full = !make_room(now, piece, candidates_.is_far(node));
  if (answer.is_full) return out_.send(session, std::move(answer));
  answer.piece = piece.cells;
  answer.load = window_.load(link_time(candidates_.board().own(), announcer_.piece_cells()));
  answer.need.remove(piece.cells);
  out_.send(session, std::move(answer));

  if (candidates_.is_far(node)) piece.generation = 0;
  const StatusBoard& board = candidates_.board();
  const Duration length = link_time(board.own(), piece.cells.size());
  const Duration on_both_links = std::max(length, link_time(board.of(node), piece.cells.size()));
  const Duration timeout = window_.timeout() + timeout_pieces * on_both_links;
  demand_.secure(piece.cells);
  takes_.push_back(
      {.session = session,
       .node = node,
       .piece = piece,
       .is_verified = peer->all || message.verified.contains(piece.cells),
       .sent = now,
       .deadline = now + (candidates_.is_far(node) ? std::max(timeout, far_timeout_min) : timeout),
       .room = window_.take(length)});
}

std::optional<BlockBuffer> PieceReceiver::on_frame(TimePoint now, SessionId session,
                                                   const BlockFrame& frame) {
  if (!blob_.contains(frame.chunk) || frame.offset % cell_bytes != 0) return std::nullopt;
  const std::uint64_t chunk_bytes = blob_.layout().chunk_size(frame.chunk);
  const Cell first = cells_of(blob_.layout(), frame.chunk).first + frame.offset / cell_bytes;
  const auto found = std::ranges::find_if(takes_, [&](const Take& take) {
    const CellRun cells = take.piece.cells;
    const std::uint64_t end = frame.offset + std::uint64_t{cells.size()} * cell_bytes;
    return take.session == session && cells.first == first && frame.offset < chunk_bytes &&
           frame.length == std::min(end, chunk_bytes) - frame.offset;
  });
  if (found == takes_.end()) {
    ++out_.stats().duplicate_blocks;
    return std::nullopt;
  }
  const Take take = std::move(*found);
  takes_.erase(found);
  window_.arrived(now, take.sent, link_time(candidates_.board().own(), take.piece.cells.size()),
                  take.is_late);
  bool owes_more = false;
  for (Take& other : takes_) {
    if (other.session != session) continue;
    owes_more = owes_more || other.is_late;
    other.deadline =
        std::max(other.deadline, now + (other.is_late ? late_piece_time : window_.timeout()));
  }
  if (take.is_late && !owes_more) announcer_.set_late(take.node, false);
  if (here_.overlaps(take.piece.cells) || !arriving_.contains(frame.chunk)) {
    ++out_.stats().duplicate_blocks;
    const CellSet missing = CellSet(take.piece.cells) - here_;
    for (auto at = missing.first_from(); at && !take.is_late; at = missing.first_from(*at + 1))
      demand_.lose({*at, *at + 1});
    return std::nullopt;
  }
  store(now, take, frame.chunk);
  return BlockBuffer{blob_.id(), piece_source};
}

std::optional<BlockBuffer> PieceReceiver::on_cast(TimePoint now, const BlockFrame& frame,
                                                  bool has_crec_first) {
  const BlobLayout& layout = blob_.layout();
  if (!blob_.contains(frame.chunk) || frame.offset % cell_bytes != 0 ||
      frame.offset >= layout.chunk_size(frame.chunk) ||
      frame.length !=
          std::min<std::uint64_t>(cell_bytes, layout.chunk_size(frame.chunk) - frame.offset))
    return std::nullopt;
  const CellRun all = cells_of(layout, frame.chunk);
  const Cell cell = all.first + frame.offset / cell_bytes;
  // Any member can send in another's name, so the group as a whole is doubted after wrong bytes.
  const NodeId sender{};
  if (!demand_.wanted().contains(cell) || demand_.secured().contains(cell) ||
      demand_.fetching().contains(cell) || announcer_.verified_only(sender).contains(cell))
    return std::nullopt;
  // From a peer, the last cell will come with the attestation that this node has missed.
  if (has_crec_first && cell + 1 == all.end && !list_.has_links() &&
      arriving_.pending_crec(frame.chunk) == nullptr)
    return std::nullopt;
  if (!begin(now, frame.chunk)) return std::nullopt;
  store(now, {.session = group_session, .node = sender, .piece = {{cell, cell + 1}}}, frame.chunk);
  return BlockBuffer{blob_.id(), piece_source};
}

void PieceReceiver::store(TimePoint now, const Take& take, ChunkIndex chunk) {
  const CellRun cells = take.piece.cells;
  const StatusBoard& board = candidates_.board();
  here_.add(cells);
  demand_.secure(cells);
  blame_.record(cells, take.node, take.is_verified);
  if (!blame_.is_accused(take.node))
    publisher_.piece_arrived(take.piece, is_slower(board.own(), board.of(take.node)));
  progress_.block_arrived(now, chunk);
  const CellRun all = cells_of(blob_.layout(), chunk);
  arriving_.add(now, chunk, cells.first - all.first, cells.end - all.first);
  // A last cell without an attestation comes from a node that checks the chunk by a list.
  const SwarmPeer* peer = peers_.find(take.node);
  if (cells.end == all.end && arriving_.pending_crec(chunk) == nullptr && !list_.has_links() &&
      peer != nullptr)
    list_.request(now, *peer);
  verifier_.submit(piece_source, chunk);
}

void PieceReceiver::end_takes(const auto& matches) {
  std::erase_if(takes_, [&](const Take& take) {
    if (!matches(take)) return false;
    if (take.is_late) announcer_.set_late(take.node, false);
    for (Cell cell = take.piece.cells.first; cell < take.piece.cells.end && !take.is_late; ++cell) {
      if (!here_.contains(cell)) demand_.lose({cell, cell + 1});
    }
    return true;
  });
}

void PieceReceiver::give_up(SessionId session, CellRun cells) {
  end_takes([&](const Take& take) {
    return take.session == session && take.piece.cells.overlaps(cells);
  });
}

void PieceReceiver::review_peers() {
  end_takes([&](const Take& take) {
    const SwarmPeer* peer = peers_.on_session(take.session, take.node);
    return peer == nullptr || peer->banned;
  });
}

void PieceReceiver::discard(ChunkIndex chunk) {
  WAGGLE_ASSERT(!blob_.has(chunk));
  const CellRun cells = cells_of(blob_.layout(), chunk);
  end_takes([&](const Take& take) { return take.piece.cells.overlaps(cells); });
  verifier_.dispute_pending(chunk);
  arriving_.discard(chunk);
  here_.remove(cells);
  demand_.lose(cells);
  blame_.forget(chunk);
  publisher_.withdraw(chunk);
}

void PieceReceiver::chunk_stored(ChunkIndex chunk) {
  const CellRun cells = cells_of(blob_.layout(), chunk);
  here_.add(cells);
  demand_.secure(cells);
}

void PieceReceiver::handle_timeout(TimePoint now) {
  end_takes([&](const Take& take) { return take.is_late && take.deadline <= now; });
  for (Take& take : takes_) {
    if (take.deadline > now) continue;
    ++out_.stats().request_timeouts;
    out_.stats().relay_repairs += (take.piece.cells.size() + block_cells - 1) / block_cells;
    for (Cell cell = take.piece.cells.first; cell < take.piece.cells.end; ++cell) {
      if (!here_.contains(cell)) demand_.lose({cell, cell + 1});
    }
    // If several peers are late, the path is full, and more takes would only lengthen its queue.
    const auto is_other_late = [&](const Take& each) {
      return each.is_late && each.node != take.node;
    };
    if (std::ranges::none_of(takes_, is_other_late)) take.room = {};
    announcer_.set_late(take.node, true);
    take.is_late = true;
    take.deadline = now + late_piece_time;
  }
}

void PieceReceiver::reset() {
  end_takes([](const Take&) { return true; });
  here_ = {};
}

std::optional<TimePoint> PieceReceiver::deadline() const {
  std::optional<TimePoint> next;
  for (const Take& take : takes_) next = earliest(next, take.deadline);
  return next;
}

bool PieceReceiver::awaits(ChunkIndex chunk) const {
  return std::ranges::any_of(takes_, [&](const Take& take) {
    return !take.is_late && take.piece.cells.overlaps(cells_of(blob_.layout(), chunk));
  });
}

void PieceReceiver::check_invariants() const {
  CellSet taken;
  for (const Take& take : takes_) {
    if (take.is_late) continue;
    WAGGLE_ASSERT(!taken.overlaps(take.piece.cells));
    taken.add(take.piece.cells);
  }
  WAGGLE_ASSERT((taken | here_) == demand_.secured());
}

}  // namespace waggle::transfer
