// Hashes cover blocks of four cells, which may have come from four senders.
#include "transfer/offers/piece_blame.hpp"

#include "transfer/map_helpers.hpp"

#include <algorithm>
#include <cmath>

namespace waggle::transfer {
namespace {

/// The doubt after one chunk in which all of a node's blocks were wrong. Each further one doubles
/// it.
constexpr double doubt_seconds = 0.5;
constexpr double suspicion_max = 12;
/// A liar may accuse others.
constexpr std::size_t accused_max = 4;

}  // namespace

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
  const std::vector<Piece>* pieces =
      doubted_.empty() && accused_.empty() ? nullptr : find_in(senders_, chunk);
  if (pieces == nullptr) return acquitted;
  CellSet sent;
  for (const Piece& piece : *pieces) sent.add(piece.cells);
  if (!sent.contains(cells_of(blob_.layout(), chunk))) return acquitted;
  for (const Piece& piece : *pieces) {
    if (piece.cells.empty() || !is_doubted(piece.sender)) continue;
    if (const ShortName name = short_name(piece.sender); std::erase(accused_, name) > 0)
      cleared_.insert(name);
    doubted_.erase(piece.sender);
    suspicion_.erase(piece.sender);
    acquitted.insert(piece.sender);
  }
  return acquitted;
}

void PieceBlame::accuse(ShortName name) {
  if (name != 0 && accused_.size() < accused_max && std::ranges::count(accused_, name) == 0 &&
      !cleared_.contains(name))
    accused_.push_back(name);
}

void PieceBlame::punish(TimePoint now, const NodeId& sender, const Case& failed, const Crec* crec) {
  blame_.set_aside(now, sender);
  accuse(short_name(sender));
  const std::optional<Claim>* claim = find_in(failed.claims, sender);
  if (crec != nullptr && claim != nullptr && *claim == Claim{crec->hash, crec->link})
    bans_.score(now, sender, PeerScores::wrong_bytes);
}

// Nodes that doubt each other get the same chunks from the source, and never exchange a piece that
// could end the doubt. So it lapses, and the sooner the fewer of a node's blocks were wrong.
std::set<NodeId> PieceBlame::judge(TimePoint now, const Case& failed,
                                   std::span<const ChunkHash> truth, const Crec* crec) {
  struct Blocks {
    double sent = 0, wrong = 0;
  };
  std::map<NodeId, Blocks> by_sender;
  for (std::uint32_t i = 0; i < truth.size(); ++i) {
    const Cell first = cells_of(blob_.layout(), failed.chunk).first + i * block_cells;
    const bool is_wrong = failed.blocks[i] != truth[i];
    std::set<NodeId> senders;
    bool are_verified = true;
    for (const Piece& piece : failed.pieces) {
      if (!piece.cells.overlaps({first, first + block_cells})) continue;
      senders.insert(piece.sender);
      are_verified = are_verified && piece.is_verified;
    }
    for (const NodeId& sender : senders) {
      by_sender[sender].sent += 1;
      by_sender[sender].wrong += is_wrong ? 1 : 0;
    }
    if (is_wrong && are_verified && senders.size() == 1)
      punish(now, *senders.begin(), failed, crec);
  }
  std::set<NodeId> doubted;
  for (const auto& [sender, blocks] : by_sender) {
    if (blocks.wrong == 0) continue;
    const double suspicion = suspicion_[sender] += blocks.wrong / blocks.sent;
    doubted_[sender] =
        now + from_seconds(doubt_seconds * (std::exp2(std::min(suspicion, suspicion_max)) - 1));
    doubted.insert(sender);
  }
  return doubted;
}

std::set<NodeId> PieceBlame::chunk_proven(TimePoint now, ChunkIndex chunk,
                                          std::span<const ChunkHash> truth, const Crec* crec) {
  std::set<NodeId> changed = acquit_senders(chunk);
  forget(chunk);
  for (const Case& failed : cases_) {
    if (failed.chunk != chunk || failed.blocks.size() != truth.size()) continue;
    changed.merge(judge(now, failed, truth, crec));
  }
  std::erase_if(cases_, [&](const Case& failed) { return failed.chunk == chunk; });
  return changed;
}

std::set<NodeId> PieceBlame::end_doubts(TimePoint until) {
  std::set<NodeId> ended;
  for (const auto& [node, end] : doubted_) {
    if (end <= until) ended.insert(node);
  }
  for (const NodeId& node : ended) doubted_.erase(node);
  return ended;
}

void PieceBlame::reset() {
  senders_.clear();
  claims_.clear();
  cases_.clear();
}

}  // namespace waggle::transfer
