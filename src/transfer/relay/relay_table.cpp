// RelayTable: the chunks of one swarm that travel as relayed stripes, with their forwarding state.
#include "transfer/relay/relay_table.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/pull/downloads.hpp"
#include "transfer/relay/stripe_layout.hpp"

#include <algorithm>

namespace waggle::transfer {

RelayTable::RelayTable(const LocalNode& node, const BlobState& blob, ArrivingChunks& buffers,
                       OutputQueue& out, Prng& prng)
    : blob_(blob), buffers_(buffers), out_(out), prng_(prng), tuning_(node.tuning().relay) {}

bool RelayTable::is_fed_by(SessionId session) const {
  return std::ranges::any_of(arriving_, [&](const auto& entry) {
    return std::ranges::any_of(entry.second.stripes, [&](const RelayStripe& stripe) {
      return stripe.feeder(session) != nullptr;
    });
  });
}

RelayedChunk* RelayTable::target_of(SessionId session, const BlockFrame& frame) {
  RelayedChunk* relayed = find_in(arriving_, frame.chunk);
  if (relayed == nullptr || frame.offset >= relayed->size) return nullptr;
  const std::size_t index = frame.offset / relayed->stripe_bytes;
  const std::uint32_t end = frame.offset % relayed->stripe_bytes + frame.length;
  const bool fits = frame.length > 0 && frame.length <= relayed->stripe_bytes &&
                    end <= relayed->stripe_length(index);
  const bool is_fed =
      session == group_session || relayed->stripes[index].feeder(session) != nullptr;
  return fits && is_fed ? relayed : nullptr;
}

std::vector<std::pair<ChunkIndex, RelayedChunk*>> RelayTable::forwardable(bool with_stored) {
  std::vector<std::pair<ChunkIndex, RelayedChunk*>> chunks;
  for (RelayedChunks* each : {&arriving_, &departing_}) {
    for (auto& [chunk, relayed] : *each) {
      const Download* buffer = relayed.source == relay_source ? buffers_.download(chunk) : nullptr;
      if (buffer == nullptr || !buffer->submitted) chunks.emplace_back(chunk, &relayed);
    }
  }
  if (!with_stored) return chunks;
  for (auto& [chunk, relayed] : stored_) chunks.emplace_back(chunk, &relayed);
  return chunks;
}

RelayedChunk RelayTable::new_entry(ChunkIndex chunk, std::uint32_t stripe_bytes) {
  RelayedChunk relayed;
  relayed.serial = new_serial();
  relayed.size = static_cast<std::uint32_t>(blob_.layout().chunk_size(chunk));
  relayed.stripe_bytes = stripe_bytes;
  relayed.stripes.resize(stripe_count(blob_.layout(), chunk, stripe_bytes));
  return relayed;
}

bool RelayTable::begin_arriving(TimePoint now, ChunkIndex chunk, std::uint32_t stripe_bytes) {
  if (!buffers_.begin(now, chunk, stripe_bytes)) return false;
  RelayedChunk& relayed = arriving_.emplace(chunk, new_entry(chunk, stripe_bytes)).first->second;
  relayed.source = relay_source;
  relayed.touched = now;
  relayed.blocks = buffers_.block_hashes(chunk);
  if (auto early = early_branches_.extract(chunk))
    relayed.proof.branches = std::move(early.mapped());
  return true;
}

RelayedChunk* RelayTable::narrow(ChunkIndex chunk) {
  RelayedChunk* relayed = find_in(arriving_, chunk);
  if (relayed == nullptr || !relayed->is_wide()) return relayed;
  relayed->narrow();
  Download* buffer = buffers_.download(chunk);
  if (buffer == nullptr) return relayed;  // it has just failed, and begins again
  buffer->set_unit(block_bytes);
  buffer->next_block = static_cast<std::uint32_t>(relayed->stripes.size());
  for (std::size_t i = 0; i < relayed->stripes.size(); ++i) {
    if (relayed->stripes[i].received == relayed->stripe_length(i)) buffer->received.set(i);
  }
  return relayed;
}

bool RelayTable::complete_stripe(TimePoint now, ChunkIndex chunk, std::size_t index) {
  RelayedChunk& relayed = arriving_.at(chunk);
  relayed.stripes[index].is_overdue = false;
  if (!buffers_.add(chunk, relayed.stripe_offset(index), relayed.stripe_length(index)))
    return false;
  relayed.repair.reset();
  touch(now, chunk, relayed);
  return true;
}

void RelayTable::drop_earlier_attempt(ChunkIndex chunk, std::uint32_t attempt) {
  RelayedChunk* earlier = find_in(arriving_, chunk);
  if (earlier == nullptr || earlier->attempt >= attempt || buffers_.download(chunk)->submitted)
    return;
  arriving_.erase(chunk);
  buffers_.end(chunk);
  buffers_.drop_download(chunk);
}

std::optional<RelayedChunk> RelayTable::take_arriving(ChunkIndex chunk) {
  buffers_.end(chunk);
  early_branches_.erase(chunk);
  auto entry = arriving_.extract(chunk);
  if (!entry) return std::nullopt;
  entry.mapped().repair.reset();
  return std::move(entry.mapped());
}

std::optional<RelayedChunk> RelayTable::take_departing(ChunkIndex chunk) {
  auto entry = departing_.extract(chunk);
  return entry ? std::optional(std::move(entry.mapped())) : std::nullopt;
}

void RelayTable::drop_unfetched(const FetchTable& fetches) {
  std::erase_if(departing_,
                [&](const auto& entry) { return !fetches.covers(to_value(entry.first)); });
}

bool RelayTable::has_expired(TimePoint now, const RelayedChunk& stored) const {
  const bool is_unsent = stored.is_own && !stored.has_left();
  return now - stored.touched >= (is_unsent ? tuning_.unsent_for : tuning_.stored_for);
}

bool RelayTable::is_pushed(TimePoint now, ChunkIndex chunk, HopName hop) const {
  const auto found = stored_.find(chunk);
  return found != stored_.end() && !has_expired(now, found->second) &&
         std::ranges::all_of(found->second.stripes, [hop](const RelayStripe& stripe) {
           return stripe.told.contains(hop);
         });
}

// On fast links a chunk is complete before a hop is dialled. If it were dropped, every node after
// that hop would pull it.
bool RelayTable::can_store(const RelayedChunk& relayed) const {
  const std::size_t kept = stored_.size();
  if (relayed.waits() && kept < tuning_.stored_chunks_max) return true;
  return (kept + 1) * blob_.layout().chunk_bytes() <= tuning_.stored_bytes_max;
}

RelayedChunk& RelayTable::store(TimePoint now, ChunkIndex chunk, RelayedChunk relayed) {
  relayed.source = stored_source;
  relayed.touched = now;
  return stored_.emplace(chunk, std::move(relayed)).first->second;
}

void RelayTable::keep_early_branches(ChunkIndex chunk, std::vector<RelayBranch> unsent) {
  if (buffers_.pending_crec(chunk) != nullptr)
    early_branches_.try_emplace(chunk, std::move(unsent));
}

void RelayTable::start_repair(TimePoint now, ChunkIndex chunk, RelayedChunk::Repair repair,
                              bool request_all_missing, bool crec_wanted) {
  RelayedChunk& relayed = *narrow(chunk);
  const Download& buffer = *buffers_.download(chunk);
  for (std::size_t i = 0; i < relayed.stripes.size(); ++i) {
    const RelayStripe& stripe = relayed.stripes[i];
    // A request at offset 0 brings the attestation. If only that is missing, one byte is enough.
    const bool for_proof = i == 0 && crec_wanted && !buffer.crec;
    if (buffer.received.test(i) && !for_proof) continue;
    if (!request_all_missing && !stripe.is_missed()) continue;
    if (out_.sessions().find(repair.session)->asked_blocks.count() >= limits::requests_per_peer_max)
      break;
    const std::uint32_t length = stripe_length(blob_.layout(), chunk, i);
    const bool is_rest_expected = !request_all_missing && !stripe.is_overdue;
    const std::uint32_t from = for_proof ? 0 : stripe.received;
    const std::uint32_t to =
        for_proof && buffer.received.test(0)
            ? 1
            : std::min(stripe.gap_end(length), is_rest_expected ? stripe.lost_until : length);
    repair.slots.add(
        out_.send_request(now, repair.session,
                          {blob_.tag(), chunk, static_cast<std::uint32_t>(i) * block_bytes + from,
                           to - from, crec_wanted}));
  }
  if (repair.slots.count() == 0) return;
  out_.stats().relay_repairs += repair.slots.count();
  relayed.asked.insert(repair.session);
  relayed.repair = std::move(repair);
}

void RelayTable::cancel_repair(ChunkIndex chunk, RelayedChunk& relayed) {
  out_.send(relayed.repair->session, CancelMessage{blob_.tag(), chunk});
  ++relayed.late_repairs;
  relayed.repair.reset();
}

void RelayTable::end_repairs(SessionId session) {
  for (auto& [chunk, relayed] : arriving_) {
    if (relayed.repair && relayed.repair->session == session) relayed.repair.reset();
  }
}

void RelayTable::reset() {
  arriving_.clear();
  departing_.clear();
  stored_.clear();
  early_branches_.clear();
  buffers_.reset();
  first_departed_.reset();
}

void RelayTable::check_invariants() const {
  for (const auto& [chunk, relayed] : arriving_) WAGGLE_ASSERT(buffers_.contains(chunk));
  buffers_.check_invariants();
}

}  // namespace waggle::transfer
