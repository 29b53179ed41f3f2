// StripeEvidence: who sent which stripe of a relayed chunk that failed verification.
#include "transfer/verify/stripe_evidence.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/verify/peer_scores.hpp"

#include <algorithm>
#include <cstddef>
#include <set>
#include <variant>
#include <vector>

namespace waggle::transfer {

bool StripeEvidence::chunk_failed(TimePoint now, ChunkIndex chunk, const Download& download,
                                  std::span<const ChunkHash> blocks) {
  relays_.narrow(chunk);
  record(chunk, blocks);
  const std::vector<ChunkHash> truth = relays_.arriving().at(chunk).blocks;
  const bool is_truth_known = std::holds_alternative<CrecProof>(download.proof) &&
                              truth.size() == blocks.size() &&
                              chunk_hash(truth) == download.crec->hash;
  if (is_truth_known) set_truth(now, chunk, truth, std::nullopt);
  relays_.buffers().count_failure(chunk, is_truth_known);
  if (relays_.buffers().is_pull_only(chunk) ||
      bans_.is_banned(now, download.crec->signer.node_id()))
    return false;
  replace_wrong_blocks(now, chunk, *download.crec, blocks);
  return true;
}

void StripeEvidence::replace_wrong_blocks(TimePoint now, ChunkIndex chunk, const Crec& crec,
                                          std::span<const ChunkHash> blocks) {
  RelayedChunk& relayed = *relays_.find_arriving(chunk);
  relayed.touched = now;
  Download& again = relays_.buffers().restart(now, chunk, relayed.stripe_bytes);
  again.crec = crec;
  const NodeId signer = crec.signer.node_id();
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    RelayStripe& stripe = relayed.stripes[i];
    if (blocks[i] == relayed.blocks[i]) {
      again.received.set(i);
      continue;
    }
    // A hop that forwarded the block in good faith will forward the right bytes too. No other will.
    const bool was_requested = stripe.repaired_by.has_value();
    const bool came_first_hand = std::ranges::any_of(stripe.feeders, [&](const auto& feeder) {
      return feeder.session == group_session || feeder.node == signer ||
             bans_.is_banned(now, feeder.node);
    });
    if (was_requested) blame_.set_aside(now, *stripe.repaired_by);
    stripe.restart();
    stripe.is_overdue = was_requested || came_first_hand || stripe.vouched != 0;
  }
}

void StripeEvidence::record(ChunkIndex chunk, std::span<const ChunkHash> blocks) {
  const auto& stripes = relays_.arriving().at(chunk).stripes;
  if (blocks.size() != stripes.size()) return;
  // Replacements of wrong blocks incriminate nobody; the first case names the original senders.
  if (cases_.contains(chunk) && std::ranges::any_of(stripes, &RelayStripe::is_mixed)) return;
  cases_.erase(chunk);
  if (cases_.size() == limits::relay_evidence_max) {
    const auto judged =
        std::ranges::find_if(cases_, [](const auto& entry) { return !entry.second.truth.empty(); });
    if (judged == cases_.end()) return;
    cases_.erase(judged);
  }
  RelayEvidence& evidence = cases_[chunk];
  for (std::size_t i = 0; i < stripes.size(); ++i) {
    const RelayStripe& stripe = stripes[i];
    evidence.stripes.push_back(
        {stripe.is_mixed ? std::nullopt : stripe.sender, stripe.serial, stripe.vouched, blocks[i]});
  }
}

bool StripeEvidence::add_vouch(TimePoint now, const NodeId& node,
                               const RelayVouchMessage& message) {
  const auto vouch = [&](auto& stripe, std::uint64_t bits) {
    if ((message.stripes & bits) == bits && stripe.sender == node &&
        stripe.serial == message.serial)
      stripe.vouched = message.hash;
  };
  if (RelayedChunk* relayed = relays_.find_arriving(message.chunk)) {
    for (std::size_t i = 0; i < relayed->stripes.size(); ++i)
      vouch(relayed->stripes[i], relayed->stripe_bits(i));
  }
  RelayEvidence* evidence = find_in(cases_, message.chunk);
  if (evidence == nullptr) return false;
  for (std::size_t i = 0; i < evidence->stripes.size(); ++i)
    vouch(evidence->stripes[i], std::uint64_t{1} << i);
  judge(now, message.chunk, *evidence);
  return true;
}

void StripeEvidence::set_truth(TimePoint now, ChunkIndex chunk, std::span<const ChunkHash> blocks,
                               const std::optional<LinkProof>& link) {
  RelayEvidence* evidence = find_in(cases_, chunk);
  if (evidence == nullptr || blocks.size() != evidence->stripes.size()) return;
  evidence->truth.assign(blocks.begin(), blocks.end());
  evidence->link = link ? link_mark(*link) : 0;
  judge(now, chunk, *evidence);
}

void StripeEvidence::check_invariants() const {
  WAGGLE_ASSERT(cases_.size() <= limits::relay_evidence_max);
}

void StripeEvidence::judge(TimePoint now, ChunkIndex chunk, const RelayEvidence& evidence) {
  if (evidence.truth.empty()) return;
  const HashMark mark = hash_mark(chunk_hash(evidence.truth));
  std::set<NodeId> liars;
  for (std::size_t i = 0; i < evidence.stripes.size(); ++i) {
    const auto& stripe = evidence.stripes[i];
    const bool is_meant =
        stripe.vouched != 0 && (stripe.vouched == mark || stripe.vouched == evidence.link);
    if (stripe.sender && is_meant && stripe.hash != evidence.truth[i]) liars.insert(*stripe.sender);
  }
  for (const NodeId& liar : liars) bans_.score(now, liar, PeerScores::wrong_bytes);
  RelayedChunk* relayed = relays_.find_arriving(chunk);
  if (relayed == nullptr) return;
  for (RelayStripe& stripe : relayed->stripes) {
    // A sender that vouches for wrong bytes will send no others. A vouch by link leads to a ban
    // only once the right bytes are here.
    const bool is_final = stripe.vouched != 0 || (stripe.sender && liars.contains(*stripe.sender));
    stripe.is_overdue = stripe.is_overdue || (is_final && stripe.received == 0);
  }
}

}  // namespace waggle::transfer
