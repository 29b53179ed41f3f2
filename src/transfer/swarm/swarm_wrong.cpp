// Relayed chunks that turn out wrong: who answers for that, and the blocks that replace the wrong
// ones.
#include "base/limits.hpp"
#include "transfer/swarm/swarm.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

constexpr unsigned relay_failures_max = 4;  // of one chunk

}  // namespace

bool Swarm::is_only_pulled(ChunkIndex chunk) const {
  const auto failures = relay_failures_.find(chunk);
  return failures != relay_failures_.end() && failures->second >= relay_failures_max;
}

// Some predecessor passed on wrong bytes. Where the CREC tells which blocks these are, only they
// are replaced: what one node spoiled for many is asked of the few that have it. Else, and when
// that fails again, the whole chunk comes by request, from one that answers for it.
void Swarm::relayed_was_wrong(TimePoint now, ChunkIndex chunk, const Download& download,
                              std::span<const ChunkHash> blocks) {
  ++context_.stats.relay_failures;
  ++context_.stats.verify_failures_peer;
  take_back_progress();
  context_.claims_dirty = pump_all_ = true;
  keep_evidence(chunk, blocks);
  const std::vector<ChunkHash> truth = arriving_.at(chunk).blocks;
  const bool is_told = std::holds_alternative<CrecProof>(download.proof) &&
                       truth.size() == blocks.size() && chunk_hash(truth) == download.crec->hash;
  if (is_told) truth_known(now, chunk, truth);
  unsigned& failures = relay_failures_[chunk];
  failures = is_told ? failures + 1 : relay_failures_max;
  const bool is_signer_banned =
      is_told && context_.scores.is_banned(now, download.crec->signer.node_id());
  if (failures < relay_failures_max && !is_signer_banned) {
    replace_wrong(now, chunk, download, blocks);
  } else {  // whoever fetches it in a banned node's stead relays it, too
    forget_relayed(now, chunk);
    context_.emit(DropBuffer{id_, chunk, relay_source});
    refresh_open(chunk);
  }
  fetch_passed_over(now);
}

void Swarm::replace_wrong(TimePoint now, ChunkIndex chunk, const Download& download,
                          std::span<const ChunkHash> blocks) {
  RelayedChunk& relayed = arriving_.at(chunk);
  Download& again = start_relayed(now, chunk, relayed);
  again.crec = download.crec;
  const NodeId signer = download.crec->signer.node_id();
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    RelayStripe& stripe = relayed.stripes[i];
    if (blocks[i] == relayed.blocks[i]) {
      again.received.set(i);
      continue;
    }
    // Who passed it on in good faith will send the right bytes, too; nobody else will.
    const bool is_asked = stripe.repaired_by.has_value();
    const bool is_first =
        std::any_of(stripe.feeders.begin(), stripe.feeders.end(), [&](auto& feeder) {
          return feeder.session == group_session || feeder.node == signer ||
                 context_.scores.is_banned(now, feeder.node);
        });
    if (is_asked) set_aside(now, *stripe.repaired_by);
    stripe.restart();
    stripe.is_overdue = is_asked || is_first || stripe.vouched != 0;
  }
  refresh_open(chunk);
  // It has the chunk, whether it has said so or not.
  const auto peer = peers_.find(signer);
  if (peer != peers_.end()) handle(now, peer->second.session, signer, HaveMessage{tag_, {chunk}});
  repair_late(now);
}

// The CREC's signer says two things of one chunk that cannot both be true. Who sent it had reason
// to believe one of them.
void Swarm::signer_contradicts(TimePoint now, ChunkIndex chunk, SessionId source,
                               const Download& download) {
  ++context_.stats.verify_failures_peer;
  take_back_progress();
  context_.score(now, download.crec->signer.node_id(), PeerScores::wrong_bytes);
  if (source == relay_source) forget_relayed(now, chunk);
  refresh_open(chunk);
  context_.claims_dirty = pump_all_ = true;
  fetch_passed_over(now);
}

// Whoever took an extent over fetches the chunk anew: what the former claimant sent of it may be
// wrong, and no word for it may come any more.
void Swarm::drop_former(ChunkIndex chunk, std::uint32_t attempt) {
  const auto former = arriving_.find(chunk);
  if (former == arriving_.end() || former->second.attempt >= attempt) return;
  if (downloads_.find(relay_source, chunk)->submitted) return;
  end_repair(former->second);
  arriving_.erase(former);
  drop_download(relay_source, chunk);
}

// What was wrong here, and one peer alone says it has, was perhaps wrong for all others, too.
bool Swarm::will_come(TimePoint now, ChunkIndex chunk) const {
  // Who fetched it has sent all of it, and its stripes still come.
  const auto arriving = arriving_.find(chunk);
  if (arriving != arriving_.end() && coming_crec(chunk) != nullptr && relay_failures_.empty() &&
      now - arriving->second.touched < FetchWindow::span) {
    return true;
  }
  return someone_has(now, chunk) &&
         (!relay_failures_.contains(chunk) || availability_.count(chunk) > 1);
}

// An extent is fetched from the first chunk on that will not come from peers. What turns out wrong,
// or was a banned node's alone, is fetched, too, and before the rest, for readers stand there.
void Swarm::fetch_passed_over(TimePoint now) {
  std::vector<std::pair<FetchId, ExtentIndex>> late;
  for (const auto& [id, fetch] : fetches_) {
    if (fetch.canceled || fetch.kind != FetchKind::claimed || fetch.end == 0) continue;
    for (std::uint32_t i = to_value(layout_.extent_first_chunk(fetch.extent)); i < fetch.first;
         ++i) {
      if (have_.test(i) || fetch_covers(i) || will_come(now, ChunkIndex{i})) continue;
      late.emplace_back(id, fetch.extent);
      break;
    }
  }
  for (const auto& [id, extent] : late) {
    cancel_fetch(id);
    start_extent(now, extent, FetchKind::claimed);
  }
}

void Swarm::keep_evidence(ChunkIndex chunk, std::span<const ChunkHash> blocks) {
  const auto& stripes = arriving_.at(chunk).stripes;
  if (blocks.size() != stripes.size()) return;
  // What replaced wrong blocks speaks against nobody: who sent those is in the first evidence.
  const bool is_first = std::none_of(stripes.begin(), stripes.end(),
                                     [](const RelayStripe& stripe) { return stripe.is_mixed; });
  if (evidence_.contains(chunk) && !is_first) return;
  evidence_.erase(chunk);
  if (evidence_.size() == limits::relay_evidence_max) {
    const auto judged = std::find_if(evidence_.begin(), evidence_.end(),
                                     [](const auto& entry) { return !entry.second.truth.empty(); });
    if (judged == evidence_.end()) return;
    evidence_.erase(judged);
  }
  RelayEvidence& evidence = evidence_[chunk];
  for (std::size_t i = 0; i < stripes.size(); ++i) {
    const RelayStripe& stripe = stripes[i];
    evidence.stripes.push_back(
        {stripe.is_mixed ? std::nullopt : stripe.sender, stripe.serial, stripe.vouched, blocks[i]});
  }
}

void Swarm::handle(TimePoint now, SessionId, const NodeId& node, const RelayVouchMessage& message) {
  const auto vouch = [&](auto& stripes) {
    for (std::size_t i = 0; i < stripes.size(); ++i) {
      const bool is_meant = ((message.stripes >> i) & 1U) != 0 && stripes[i].sender == node &&
                            stripes[i].serial == message.serial;
      if (is_meant) stripes[i].vouched = message.hash;
    }
  };
  const auto arriving = arriving_.find(message.chunk);
  if (arriving != arriving_.end()) vouch(arriving->second.stripes);
  const auto evidence = evidence_.find(message.chunk);
  if (evidence == evidence_.end()) return;
  vouch(evidence->second.stripes);
  judge_relay(now, message.chunk);
  repair_late(now);
}

void Swarm::truth_known(TimePoint now, ChunkIndex chunk, std::span<const ChunkHash> blocks,
                        const std::optional<LinkProof>& link) {
  const auto evidence = evidence_.find(chunk);
  if (evidence == evidence_.end() || blocks.size() != evidence->second.stripes.size()) return;
  evidence->second.truth.assign(blocks.begin(), blocks.end());
  evidence->second.link = link ? link_mark(*link) : 0;
  judge_relay(now, chunk);
}

// The stripes that differ convict whoever vouched for them as a part of this very chunk. An honest
// hop that had them wrong itself does not vouch, and what another's CREC says does not count.
void Swarm::judge_relay(TimePoint now, ChunkIndex chunk) {
  const RelayEvidence& evidence = evidence_.at(chunk);
  if (evidence.truth.empty()) return;
  const HashMark mark = hash_mark(chunk_hash(evidence.truth));
  std::set<NodeId> liars;
  for (std::size_t i = 0; i < evidence.stripes.size(); ++i) {
    const auto& stripe = evidence.stripes[i];
    const bool is_meant =
        stripe.vouched != 0 && (stripe.vouched == mark || stripe.vouched == evidence.link);
    if (stripe.sender && is_meant && stripe.hash != evidence.truth[i]) liars.insert(*stripe.sender);
  }
  for (const NodeId& liar : liars) {
    if (!context_.scores.is_banned(now, liar)) context_.score(now, liar, PeerScores::wrong_bytes);
  }
  const auto arriving = arriving_.find(chunk);
  if (arriving == arriving_.end()) return;
  for (RelayStripe& stripe : arriving->second.stripes) {
    // Who vouches for wrong bytes will send no others. A vouch by link convicts only once the
    // right ones are here.
    const bool is_final = stripe.vouched != 0 || (stripe.sender && liars.contains(*stripe.sender));
    stripe.is_overdue = stripe.is_overdue || (is_final && stripe.received == 0);
  }
}

}  // namespace waggle::transfer
