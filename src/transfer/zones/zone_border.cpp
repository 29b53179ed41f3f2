// Every rule gives way when the download stalls: a crossing costs less than a waiting client.
#include "transfer/zones/zone_border.hpp"

#include "transfer/peers/feeder_relief.hpp"

#include <algorithm>

namespace waggle::transfer {

bool ZoneBorder::is_able_neighbour(const SwarmPeer& peer) const {
  return peer.counted && !peer.is_spared && (peer.all || peer.order != WaveOrder::later) &&
         !candidates_.is_far(peer.node) && !candidates_.is_slow(hop_name(peer.node));
}

bool ZoneBorder::admits(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk) const {
  if (!candidates_.is_far(peer.node)) return true;
  if (!peer.is_in_reach) return may_probe(now, peer);
  const Duration silence = now - progress_.last_from_peer();
  if (silence >= std::max(timer_.beat(), timer_.quiet_time()) || timer_.starves_reader(now, chunk))
    return true;
  // A scarce holder's uplink has room for only one copy.
  const bool skips_holders = candidates_.zones().mode() == ZonePlan::Mode::open ||
                             (!peer.all && candidates_.is_supplier_scarce());
  const bool takes_turns = silence < timer_.quiet_time();
  return std::ranges::none_of(peers_.all(), [&](const auto& entry) {
    const SwarmPeer& other = entry.second;
    if (other.all && skips_holders) return false;
    const bool is_source =
        other.has(chunk)
            ? !other.unprovable.test(to_value(chunk))
            : takes_turns && request_turn(other.node, chunk) < request_turn(node_.id(), chunk) &&
                  candidates_.partial().wants(other.node, chunk);
    return is_source && is_able_neighbour(other);
  });
}

bool ZoneBorder::may_probe(TimePoint now, const SwarmPeer& peer) const {
  return peer.all && candidates_.zones().mode() == ZonePlan::Mode::grouped && probe_.is_due(now) &&
         now - blob_.began() >= tuning().probe_after && progress_.received_bytes() > 0;
}

void ZoneBorder::probe_sent(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk) {
  probed_.emplace(peer.session, chunk);
  probe_.begin(now);
}

void ZoneBorder::chunk_arrived(TimePoint now, SessionId source, ChunkIndex chunk) {
  if (probed_ != std::pair(source, chunk)) return;
  probed_.reset();
  probe_.end(now, blob_.layout().chunk_size(chunk));
}

bool ZoneBorder::must_widen(TimePoint now, bool have_holders_failed) const {
  if (candidates_.zones().mode() != ZonePlan::Mode::fenced)
    return have_holders_failed || probe_.is_zone_slow(now);
  if (candidates_.has_holders() && !have_holders_failed) return false;
  const bool is_origin_silent =
      !upstream_.is_queued() && now - progress_.last() >= tuning().origin_silence_max;
  return upstream_.is_denied() || upstream_.failures() >= tuning().origin_failures_max ||
         (is_origin_silent && candidates_.has_unreached_holders());
}

}  // namespace waggle::transfer
