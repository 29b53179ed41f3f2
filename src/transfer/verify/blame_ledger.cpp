// BlameLedger: who sent or signed bytes that failed, kept until the blob's proof shows who lied.
#include "transfer/verify/blame_ledger.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "transfer/map_helpers.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

std::size_t BlameLedger::suspect(ChunkIndex chunk, const NodeId& node) {
  auto& nodes = suspects_[chunk];
  nodes.insert(node);
  return nodes.size();
}

void BlameLedger::acquit_senders() {
  suspects_.clear();
  set_aside_until_.clear();
}

void BlameLedger::accuse(const NodeId& node, ChunkIndex chunk, const LinkProof& link) {
  if (accusations_.size() < tuning_.accusations_max) accusations_.push_back({node, chunk, link});
}

void BlameLedger::dispute(ChunkIndex chunk, const Crec& crec) {
  auto& disputed = disputed_[chunk];
  if (std::ranges::find(disputed, crec) != disputed.end()) return;
  if (disputed.size() < tuning_.disputed_per_chunk_max) disputed.push_back(crec);
}

std::set<NodeId> BlameLedger::settle(std::span<const Midstate> midstates,
                                     const std::function<const ChunkHash*(ChunkIndex)>& attested) {
  std::set<NodeId> liars;
  for (const Accusation& accusation : accusations_) {
    if (accusation.link == link_proof(midstates, blob_.layout(), accusation.chunk))
      liars.insert(accusation.node);
  }
  std::set<NodeId> signers;
  for (const auto& [chunk, crecs] : disputed_) {
    if (!blob_.contains(chunk)) continue;
    const LinkProof truth = link_proof(midstates, blob_.layout(), chunk);
    const ChunkHash* hash = attested(chunk);
    if (hash == nullptr) hash = find_in(verified_hashes_, chunk);
    for (const Crec& crec : crecs) {
      // A link that begins at a false state may be another signer's fault.
      const bool is_link_false = crec.link && crec.link->begin == truth.begin && crec.link != truth;
      if (is_link_false || (hash != nullptr && crec.hash != *hash))
        signers.insert(crec.signer.node_id());
    }
  }
  // If several nodes signed wrong bytes, this one perhaps among them, the origin was at fault.
  if (signers.size() == 1) liars.insert(*signers.begin());
  accusations_.clear();
  disputed_.clear();
  verified_hashes_.clear();
  return liars;
}

void BlameLedger::reset() {
  acquit_senders();
  accusations_.clear();
}

void BlameLedger::archive_disputes() {
  if (disputed_.empty()) return;
  if (archive_.size() >= limits::disputed_swarms_max) archive_.erase(archive_.begin());
  archive_[blob_.tag()] = disputed_;
}

void BlameLedger::restore_disputes() {
  if (auto kept = archive_.extract(blob_.tag())) disputed_ = std::move(kept.mapped());
}

bool BlameLedger::is_suspect(ChunkIndex chunk, const NodeId& node) const {
  const auto* nodes = find_in(suspects_, chunk);
  return nodes != nullptr && nodes->contains(node);
}

bool BlameLedger::is_set_aside(TimePoint now, const NodeId& node) const {
  const TimePoint* until = find_in(set_aside_until_, node);
  return until != nullptr && *until > now;
}

void BlameLedger::check_invariants() const {
  for (const auto& [chunk, nodes] : suspects_) WAGGLE_ASSERT(!nodes.empty());
}

}  // namespace waggle::transfer
