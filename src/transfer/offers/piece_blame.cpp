// Hashes cover blocks of four cells, which may have come from four senders.
#include "transfer/offers/piece_blame.hpp"

#include "transfer/map_helpers.hpp"

#include <algorithm>

namespace waggle::transfer {

void PieceBlame::record(CellRun piece, const NodeId& sender, bool is_verified) {
  senders_[chunk_of(blob_.layout(), piece.first)].push_back({piece, sender, is_verified});
}

void PieceBlame::record_attestation(const NodeId& sender, const CrecMessage& message,
                                    bool is_used) {
  const Claim claim{message.hash, message.link};
  const auto [entry, is_first] = claims_[message.chunk].try_emplace(sender, claim);
  if (entry->second != claim) entry->second.reset();
  const Cell first = cells_of(blob_.layout(), message.chunk).first;
  if (is_used && is_first) record({first, first}, sender, true);
}

std::optional<NodeId> PieceBlame::sole_sender(ChunkIndex chunk) const {
  const std::vector<Piece>* pieces = find_in(senders_, chunk);
  const auto is_like_first = [&](const Piece& piece) {
    return piece.is_verified && piece.sender == pieces->front().sender;
  };
  if (pieces == nullptr || !std::ranges::all_of(*pieces, is_like_first)) return std::nullopt;
  return pieces->front().sender;
}

bool PieceBlame::has_sent(ChunkIndex chunk, const NodeId& node) const {
  const std::vector<Piece>* pieces = find_in(senders_, chunk);
  return pieces != nullptr && std::ranges::count(*pieces, node, &Piece::sender) > 0;
}

void PieceBlame::chunk_failed(ChunkIndex chunk, std::span<const ChunkHash> blocks) {
  auto entry = senders_.extract(chunk);
  if (entry && cases_.size() < limits::blame_cases_max)
    cases_.push_back(
        {chunk, std::move(entry.mapped()), {blocks.begin(), blocks.end()}, claims_[chunk]});
  claims_.erase(chunk);
}

// Among doubted nodes only verified chunks move, so the source would have to supply each of them.
std::set<NodeId> PieceBlame::acquit_senders(ChunkIndex chunk) {
  std::set<NodeId> acquitted;
  const std::vector<Piece>* pieces = doubted_.empty() ? nullptr : find_in(senders_, chunk);
  if (pieces == nullptr) return acquitted;
  CellSet sent;
  for (const Piece& piece : *pieces) sent.add(piece.cells);
  if (!sent.contains(cells_of(blob_.layout(), chunk))) return acquitted;
  for (const Piece& piece : *pieces) {
    if (!piece.cells.empty() && doubted_.erase(piece.sender) > 0) acquitted.insert(piece.sender);
  }
  return acquitted;
}

void PieceBlame::punish(TimePoint now, const NodeId& sender, const Case& failed, const Crec* crec) {
  blame_.set_aside(now, sender);
  const std::optional<Claim>* claim = find_in(failed.claims, sender);
  if (crec != nullptr && claim != nullptr && *claim == Claim{crec->hash, crec->link})
    bans_.score(now, sender, PeerScores::wrong_bytes);
}

std::set<NodeId> PieceBlame::chunk_proven(TimePoint now, ChunkIndex chunk,
                                          std::span<const ChunkHash> truth, const Crec* crec) {
  std::set<NodeId> changed = acquit_senders(chunk);
  forget(chunk);
  for (const Case& failed : cases_) {
    if (failed.chunk != chunk || failed.blocks.size() != truth.size()) continue;
    for (std::uint32_t i = 0; i < truth.size(); ++i) {
      if (failed.blocks[i] == truth[i]) continue;
      const Cell first = cells_of(blob_.layout(), chunk).first + i * block_cells;
      std::set<NodeId> senders;
      bool are_verified = true;
      for (const Piece& piece : failed.pieces) {
        if (!piece.cells.overlaps({first, first + block_cells})) continue;
        senders.insert(piece.sender);
        are_verified = are_verified && piece.is_verified;
      }
      if (are_verified && senders.size() == 1) punish(now, *senders.begin(), failed, crec);
      doubted_.insert(senders.begin(), senders.end());
      changed.merge(senders);
    }
  }
  std::erase_if(cases_, [&](const Case& failed) { return failed.chunk == chunk; });
  return changed;
}

void PieceBlame::reset() {
  senders_.clear();
  claims_.clear();
  cases_.clear();
}

}  // namespace waggle::transfer
