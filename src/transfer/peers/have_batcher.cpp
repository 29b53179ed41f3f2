// Offers show who has what, so the notices are urgent only for peers that request whole chunks.
#include "transfer/peers/have_batcher.hpp"

#include "base/timer_table.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {
namespace {

/// A chunk stays withheld while the uplink is busy, but not for ever: it may be a node's only
/// source.
constexpr unsigned withheld_rounds_max = 5;

}  // namespace

std::optional<TimePoint> HaveBatcher::deadline() const {
  return withheld_.empty() ? flush_at_ : earliest(flush_at_, withheld_.front().until);
}

bool HaveBatcher::tell_some(ChunkIndex chunk) {
  std::vector<SessionId> requesters;
  for (const auto& [node, peer] : peers_.all()) {
    if (peer.counted && !peer.all && !(blob_.may_offer() && peer.has_offers))
      requesters.push_back(peer.session);
  }
  if (requesters.size() <= 2 * tuning_.first_recipients) return false;
  prng_.shuffle(std::span(requesters));
  requesters.resize(tuning_.first_recipients);
  for (const SessionId session : requesters) out_.send(session, HaveMessage{blob_.tag(), {chunk}});
  return true;
}

void HaveBatcher::queue(TimePoint now, ChunkIndex chunk, bool is_fetched) {
  const bool is_awaited = !blob_.may_offer() || peers_.has_old_peers();
  if (is_awaited && is_fetched && peers_.availability().count(chunk) == 0 && tell_some(chunk)) {
    withheld_.push_back({chunk, now + tuning_.withheld_for});
    return;
  }
  pending_.push_back(chunk);
  const TimePoint due =
      blob_.have().all() ? now : now + (is_awaited ? tuning_.delay : tuning_.beside_offers);
  flush_at_ = std::min(flush_at_.value_or(due), due);
}

void HaveBatcher::flush(TimePoint now) {
  flush_at_.reset();
  for (; !withheld_.empty() && withheld_.front().until <= now; withheld_.pop_front()) {
    const auto [chunk, until, rounds] = withheld_.front();
    if (out_.sessions().unsent_blocks() == 0 || rounds == withheld_rounds_max) {
      pending_.push_back(chunk);
      continue;
    }
    if (peers_.availability().count(chunk) == 0) tell_some(chunk);
    withheld_.push_back({chunk, now + tuning_.withheld_for, rounds + 1});
  }
  const std::vector<ChunkIndex> chunks = std::exchange(pending_, {});
  for (const auto& [node, peer] : peers_.all()) {
    if (peer.link != SwarmPeer::Link::ready || peer.all) continue;
    HaveMessage message{.tag = blob_.tag(), .chunks = {}};
    for (const ChunkIndex chunk : chunks) {
      if (!peer.has(chunk)) message.chunks.push_back(chunk);
      if (message.chunks.size() < have_chunks_max) continue;
      out_.send(peer.session, message);
      message.chunks.clear();
    }
    if (!message.chunks.empty()) out_.send(peer.session, message);
    if (Session* session = out_.sessions().find(peer.session)) session->last_used = now;
  }
}

void HaveBatcher::reset() {
  pending_.clear();
  withheld_.clear();
}

void HaveBatcher::send_state() {
  reset();
  flush_at_.reset();
  peers_.broadcast_state();
}

}  // namespace waggle::transfer
