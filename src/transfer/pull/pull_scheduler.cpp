// A peer gets another chunk once all blocks of its earlier ones are requested.
#include "transfer/pull/pull_scheduler.hpp"

#include "base/limits.hpp"

#include <optional>

namespace waggle::transfer {

void PullScheduler::run(TimePoint now, bool has_readers) {
  if (work_.take_all_peers_woken()) {
    for (const auto& [node, peer] : peers_.all()) work_.wake_peer(node);
  }
  for (const NodeId& node : work_.take_woken_peers()) {
    const SwarmPeer* peer = peers_.find(node);
    if (peer == nullptr || !peer->counted || peer->busy_until > now) continue;
    if (assembler_.awaits_batch(peer->session)) {
      work_.wake_peer(node);
      continue;
    }
    while (assembler_.send_requests(now, peer->session, !list_.has_links())) {
      if (!has_readers || !assign_work(now, *peer)) break;
    }
  }
}

bool PullScheduler::is_saturated() const {
  std::uint64_t bytes = 0;
  for (const auto& [key, download] : assembler_.downloads().requested()) {
    if (download.state == Download::State::active) bytes += download.size;
  }
  return bytes > limits::MiB && progress_.time_for(bytes) > progress_.beat();
}

bool PullScheduler::assign_work(TimePoint now, const SwarmPeer& peer) {
  if (!peer.is_in_reach) return false;
  if (peer.all && !list_.has_links()) list_.request(now, peer);
  if (!selector_.has_room(peer) || is_saturated()) return false;
  const auto chunk = selector_.pick(now, peer);
  if (!chunk) return false;
  const TimePoint deadline = now + progress_.chunk_timeout(peer.rate, peer.session, *chunk);
  Download& download = assembler_.start(now, peer.session, peer.node, *chunk, deadline);
  download.from_complete = peer.all;
  if (assembler_.is_wide(peer.session)) download.set_unit(selector_.request_bytes(peer));
  return true;
}

}  // namespace waggle::transfer
