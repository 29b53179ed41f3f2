// ChunkVerifier: chooses the proof for each complete chunk, keeps the attestations (CRECs) of the
// chunks that are here, and assigns blame when a chunk fails.
#include "transfer/verify/chunk_verifier.hpp"

#include "base/assert.hpp"
#include "transfer/verify/peer_scores.hpp"

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

namespace waggle::transfer {

ChunkVerifier::ChunkVerifier(const LocalNode& node, const BlobState& blob,
                             ChunkAssembler& assembler, const ArrivingChunks& arriving,
                             BlameLedger& blame, MidstateList& list, BlobProver& prover,
                             PeerBans& bans, OutputQueue& out)
    : node_(node),
      blob_(blob),
      assembler_(assembler),
      arriving_(arriving),
      blame_(blame),
      list_(list),
      prover_(prover),
      bans_(bans),
      out_(out) {}

CrecSubject ChunkVerifier::subject(ChunkIndex chunk) const {
  return {.cluster = node_.config().cluster_name,
          .origin = blob_.key().origin,
          .digest = blob_.key().digest,
          .size = *blob_.size(),
          .chunk = chunk};
}

std::optional<CrecSigner> ChunkVerifier::signer() const {
  if (!blob_.size() || blob_.is_small()) return std::nullopt;
  if (!blob_.has_journal() && node_.view().registrar_candidates().size() < 2) return std::nullopt;
  return CrecSigner{node_.identity(), std::string(node_.config().cluster_name), blob_.key().origin,
                    blob_.key().digest, *blob_.size()};
}

// Links that other nodes signed count if each follows from the one before, and the first from what
// is proven here: the first false one then identifies its signer. A processor without SHA
// instructions is faster with BLAKE3 at first and parallel SHA-256 later (running_proof.hpp).
std::optional<ChunkVerifier::LinkWalk> ChunkVerifier::follow_links(ChunkIndex chunk) const {
  const std::uint32_t index = to_value(chunk);
  // The last link ends in the digest.
  if (blob_.is_provisional() && index + 1 == blob_.layout().chunk_count()) return std::nullopt;
  LinkWalk walk{prover_.running().prefix(), prover_.running().reached()};
  if (!blob_.size() || (node_.config().hash_lanes > 1 && blob_.layout().chunk_count() > 1))
    return std::nullopt;
  if (index < walk.chunk || index - walk.chunk > node_.tuning().prover.links_followed_max)
    return std::nullopt;
  for (; walk.chunk < index; ++walk.chunk) {
    const OwnCrec* own = crec(ChunkIndex{walk.chunk});
    const Crec* step = own != nullptr ? &own->crec : arriving_.pending_crec(ChunkIndex{walk.chunk});
    if (step == nullptr || !step->link || step->link->begin != walk.state) break;
    walk.state = step->link->end;
  }
  return walk;
}

std::optional<Midstate> ChunkVerifier::state_before(ChunkIndex chunk) const {
  const auto walk = follow_links(chunk);
  return walk && walk->chunk == to_value(chunk) ? std::optional(walk->state) : std::nullopt;
}

bool ChunkVerifier::is_hash_catching_up(ChunkIndex chunk) const {
  const auto walk = follow_links(chunk);
  return walk && walk->chunk < to_value(chunk) && blob_.has(ChunkIndex{walk->chunk}) &&
         (to_value(chunk) - walk->chunk) * blob_.layout().chunk_bytes() <=
             node_.tuning().prover.catch_up_bytes_max;
}

// Chunks are completed in any order. One that is checked by its link is hashed only once.
bool ChunkVerifier::awaits_link(ChunkIndex chunk) const {
  const auto walk = follow_links(chunk);
  if (!walk) return false;
  const ChunkIndex gap{walk->chunk};
  return to_value(chunk) - walk->chunk <= node_.tuning().prover.links_awaited_max && gap != chunk &&
         arriving_.contains(gap) && arriving_.pending_crec(gap) == nullptr;
}

bool ChunkVerifier::is_verified_by_list(ChunkIndex chunk) const {
  if (!list_.current()) return false;
  const std::uint32_t i = to_value(chunk);
  if (list_.linked().test(i)) return true;
  // Or the running proof has passed the chunk between the same two states.
  const auto passed = prover_.running().midstates();
  if (i >= prover_.running().prefix() || i >= passed.size()) return false;
  const auto& listed = list_.current()->states;
  return passed[i] == listed[i] && (i == 0 || passed[i - 1] == listed[i - 1]);
}

bool ChunkVerifier::check_signature(TimePoint now, const NodeId& sender,
                                    const CrecMessage& message) {
  const OwnCrec* known = crec(message.chunk);
  const Crec received = crec_of(message);
  if (message.is_checked || (known != nullptr && known->crec == received) ||
      received.is_valid(subject(message.chunk)))
    return true;
  bans_.score(now, sender, PeerScores::malformed_frame);
  return false;
}

bool ChunkVerifier::offer_crec(TimePoint now, const NodeId& sender, SessionId source,
                               const CrecMessage& message) {
  if (bans_.is_banned(now, message.signer.node_id())) return list_.has_links();
  if (!check_signature(now, sender, message)) return true;
  assembler_.find(source, message.chunk)->crec = crec_of(message);
  submit(source, message.chunk);
  return true;
}

void ChunkVerifier::send_crec(SessionId session, ChunkIndex chunk) {
  OwnCrec& own = crecs_.at(chunk);
  if (!own.is_signed) {
    own.crec = Crec::make(node_.identity(), subject(chunk), own.crec.hash, own.crec.link);
    own.is_signed = true;
  }
  out_.send(session, CrecMessage{blob_.tag(), chunk, *blob_.size(), own.crec.hash, own.crec.signer,
                                 own.crec.signature, own.crec.link});
}

void ChunkVerifier::hand_over(SessionId source, ChunkIndex chunk, bool may_wait) {
  Download& download = *assembler_.find(source, chunk);
  if (download.submitted || download.state != Download::State::verifying) return;
  if (!blob_.is_file_open()) return;  // pieces may come before the file exists
  const auto proof = proof_for(download, chunk);
  if (!proof) return;
  const auto* signed_proof = std::get_if<CrecProof>(&*proof);
  if (may_wait && source == piece_source && signed_proof != nullptr && signed_proof->link &&
      !signed_proof->follows && awaits_link(chunk)) {
    awaiting_links_.try_emplace(chunk, false);
    return;
  }
  download.submitted = true;
  download.proof = *proof;
  const bool by_crec = signed_proof != nullptr;
  Bytes record = by_crec ? download.crec->to_record() : Bytes{};
  const bool want_hashes = blame_.is_disputed(chunk) || arriving_.failures().contains(chunk) ||
                           (!by_crec && download.crec);
  out_.emit(VerifyChunk{blob_.id(), chunk, source, *proof, std::move(record), want_hashes});
}

void ChunkVerifier::submit_waiting() {
  for (const auto& [key, download] : assembler_.downloads().all()) submit(key.first, key.second);
}

void ChunkVerifier::link_arrived() {
  for (const auto& [chunk, is_old] : std::exchange(awaiting_links_, {})) {
    if (arriving_.download(chunk) != nullptr) submit(piece_source, chunk);
    if (bool* again = find_in(awaiting_links_, chunk)) *again = is_old;
  }
}

void ChunkVerifier::stop_awaiting_links() {
  for (const auto& [chunk, is_old] : std::exchange(awaiting_links_, {})) {
    if (arriving_.download(chunk) == nullptr) continue;
    if (is_old) {
      hand_over(piece_source, chunk, false);
    } else {
      awaiting_links_.emplace(chunk, true);
    }
  }
}

void ChunkVerifier::add_stored(const StoredChunk& stored) {
  if (const auto parsed = Crec::from_record(stored.record))
    crecs_.try_emplace(stored.chunk, OwnCrec{*parsed});
}

void ChunkVerifier::add_fetched(ChunkIndex chunk, std::span<const ChunkHash> blocks,
                                const std::optional<LinkProof>& link,
                                const std::optional<Signature>& signature) {
  const Crec own{chunk_hash(blocks), node_.identity().public_key(), signature.value_or(Signature()),
                 link};
  const OwnCrec* known = crec(chunk);
  if (known != nullptr && known->crec.hash != own.hash) blame_.dispute(chunk, known->crec);
  for (const SessionId source : assembler_.downloads().sources_of(chunk)) {
    const auto& other = assembler_.find(source, chunk)->crec;
    if (other && other->hash != own.hash) blame_.dispute(chunk, *other);
  }
  if (blob_.has(chunk)) return;
  crecs_.insert_or_assign(chunk, OwnCrec{.crec = own, .is_signed = signature.has_value()});
  if (link) prover_.add_link(chunk, *link);
}

void ChunkVerifier::add_verified(ChunkIndex chunk, const Download& download,
                                 std::span<const ChunkHash> blocks) {
  const auto link = proven_link(download.proof);
  if (link) prover_.add_link(chunk, *link);
  const bool by_crec = std::holds_alternative<CrecProof>(download.proof);
  if (by_crec) {
    crecs_.insert_or_assign(chunk, OwnCrec{*download.crec});
  } else {
    list_.chunk_passed(chunk, *link);
  }
  if ((!by_crec || blame_.is_disputed(chunk)) && !blocks.empty())
    blame_.note_hash(chunk, chunk_hash(blocks));
}

void ChunkVerifier::chunk_stored(ChunkIndex chunk) {
  blame_.clear_suspects(chunk);
  prover_.chunk_stored();
}

void ChunkVerifier::blame_sender(TimePoint now, ChunkIndex chunk, const Download& download,
                                 std::span<const ChunkHash> blocks) {
  const auto* link = std::get_if<LinkProof>(&download.proof);
  const bool is_current = link == nullptr || blob_.is_own_link() || list_.link_of(chunk) == *link;
  if (!is_current) return;  // the list was dropped in the meantime
  const std::size_t failed_senders = blame_.suspect(chunk, download.node);
  if (contradicts_sender(download, blocks))
    return bans_.score(now, download.node, PeerScores::wrong_bytes);
  blame_.set_aside(now, download.node);
  if (download.crec) blame_.dispute(chunk, *download.crec);
  if (download.from_complete) blame_.accuse(download.node, chunk, *link);
  // A peer that has not found the digest wrong yet still sends the refuted bytes.
  if (download.from_complete || !blob_.is_recovering()) list_.chunk_failed(failed_senders);
}

void ChunkVerifier::dispute_pending(ChunkIndex chunk) {
  const Crec* pending = blob_.is_proven() ? nullptr : arriving_.pending_crec(chunk);
  if (pending == nullptr || !pending->link) return;
  const OwnCrec* own = crec(chunk);
  if (own == nullptr || own->crec.link != pending->link) blame_.dispute(chunk, *pending);
}

void ChunkVerifier::dispute_all() {
  for (const auto& [chunk, own] : crecs_) blame_.dispute(chunk, own.crec);
}

std::span<const Midstate> ChunkVerifier::ban_liars(TimePoint now) {
  const auto midstates = prover_.running().midstates();
  std::set<NodeId> liars = list_.settle(midstates);
  liars.merge(blame_.settle(midstates, [this](ChunkIndex chunk) {
    const OwnCrec* own = crec(chunk);
    return own == nullptr ? nullptr : &own->crec.hash;
  }));
  liars.erase(node_.id());
  for (const NodeId& liar : liars) bans_.score(now, liar, PeerScores::wrong_bytes);
  return midstates;
}

void ChunkVerifier::reset() {
  crecs_.clear();
  awaiting_links_.clear();
  blame_.reset();
  list_.reset();
  prover_.reset();
}

void ChunkVerifier::check_invariants() const {
  blame_.check_invariants();
  list_.check_invariants();
  for (const auto& [chunk, own] : crecs_) WAGGLE_ASSERT(blob_.has(chunk));
}

std::optional<ChunkProof> ChunkVerifier::proof_for(const Download& download,
                                                   ChunkIndex chunk) const {
  if (const auto link = list_.link_of(chunk)) return *link;
  if (blob_.is_recovering() || !download.crec) return std::nullopt;
  const auto& link = download.crec->link;
  return CrecProof{download.crec->hash, link, link && state_before(chunk) == link->begin};
}

bool ChunkVerifier::contradicts_sender(const Download& download,
                                       std::span<const ChunkHash> blocks) const {
  if (blob_.is_own_link()) return true;  // the digest itself was the proof
  if (std::holds_alternative<CrecProof>(download.proof)) return true;  // it came with the chunk
  // A sender that checked a link has not checked the hash.
  const bool is_hashed = download.crec && !download.crec->link;
  if (is_hashed && !blocks.empty() && download.crec->hash != chunk_hash(blocks)) return true;
  return list_.current() &&
         (list_.is_signed_by(download.node) || download.vouched_list == list_.current()->hash);
}

}  // namespace waggle::transfer
