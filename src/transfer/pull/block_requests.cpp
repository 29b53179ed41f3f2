// BlockRequests: single blocks that are requested frame by frame into an arriving chunk.
#include "transfer/pull/block_requests.hpp"

#include "base/limits.hpp"
#include "transfer/relay/stripe_layout.hpp"

#include <algorithm>
#include <set>

namespace waggle::transfer {
namespace {

void stop_awaiting(RelayTable& relays, ChunkIndex chunk, SessionId session) {
  if (RelayedChunk* relayed = relays.find_arriving(chunk)) relayed->awaited.extract(session);
}

}  // namespace

BlockRequests::BlockRequests(const BlobState& blob, PeerSet& peers,
                             const TransferProgress& progress, RelayTable& relays,
                             MidstateList& list, OutputQueue& out,
                             const SwarmTuning::Seeding& tuning)
    : blob_(blob),
      peers_(peers),
      progress_(progress),
      relays_(relays),
      list_(list),
      out_(out),
      tuning_(tuning) {}

std::size_t BlockRequests::count(SessionId session) const {
  return static_cast<std::size_t>(std::ranges::count(requests_, session, &Request::session));
}

bool BlockRequests::is_requested(ChunkIndex chunk, std::size_t block, TimePoint since) const {
  return std::ranges::any_of(requests_, [&](const Request& request) {
    return request.chunk == chunk && request.block <= block &&
           block < request.block + request.block_count && request.since >= since;
  });
}

bool BlockRequests::request(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk,
                            std::size_t block) {
  const Session& session = *out_.sessions().find(peer.session);
  const std::uint32_t step = out_.sessions().relay_frame_bytes();
  if (session.asked_blocks.count() + block_bytes / step > limits::requests_per_peer_max)
    return false;
  if (!relays_.arriving().contains(chunk) && !relays_.begin_arriving(now, chunk)) return false;
  relays_.narrow(chunk)->asked.insert(peer.session);  // the answer counts even after a BUSY
  relays_.find_arriving(chunk)->awaited.insert(peer.session);
  if (peer.all && !list_.has_links()) list_.request(now, peer);
  if (is_requested(chunk, block, TimePoint::min())) ++out_.stats().hedges_peer;
  Request& added = requests_.emplace_back(Request{peer.session, chunk, block, now});
  const auto begin = static_cast<std::uint32_t>(block) * block_bytes;
  const std::uint32_t length = stripe_length(blob_.layout(), chunk, block);
  for (std::uint32_t at = 0; at < length; at += step) {
    added.slots.add(out_.send_request(
        now, peer.session, {blob_.tag(), chunk, begin + at, std::min(step, length - at), false}));
  }
  return true;
}

bool BlockRequests::request_chunk(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk,
                                  std::uint32_t width) {
  const std::size_t count = stripe_count(blob_.layout(), chunk, width);
  if (out_.sessions().find(peer.session)->asked_blocks.count() + count >
          limits::requests_per_peer_max ||
      !relays_.begin_arriving(now, chunk, width))
    return false;
  if (!list_.has_links()) list_.request(now, peer);
  const std::size_t blocks = width / block_bytes;
  for (std::uint32_t i = 0; i < count; ++i) {
    const RequestMessage request{blob_.tag(), chunk, i * width,
                                 stripe_length(blob_.layout(), chunk, i, width), false};
    requests_.push_back({peer.session, chunk, i * blocks, now,
                         out_.send_request(now, peer.session, request), blocks});
  }
  return true;
}

bool BlockRequests::frame_received(TimePoint now, SessionId session, const BlockFrame& frame) {
  const auto request = std::ranges::find_if(requests_, [&](const Request& open) {
    return open.session == session && open.chunk == frame.chunk &&
           open.block == frame.offset / block_bytes;
  });
  if (request == requests_.end()) return false;
  const TimePoint since = request->since;
  request->slots.give_back(1);
  if (request->slots.count() == 0) {
    stop_awaiting(relays_, frame.chunk, session);
    requests_.erase(request);
  }
  if (const Session* sender = out_.sessions().find(session))
    peers_.delivered(now, session, sender->peer, frame.length, since);
  return true;
}

std::vector<NodeId> BlockRequests::expire(TimePoint now) {
  const bool is_quiet = now - progress_.last_from_peer() >= tuning_.quiet_block_timeout;
  const Duration timeout = is_quiet ? tuning_.quiet_block_timeout : tuning_.block_timeout;
  std::set<SessionId> late;
  forget_if([&](const Request& request) {
    if (now - request.since < timeout) return false;
    late.insert(request.session);
    return true;
  });
  std::vector<NodeId> unresponsive;
  for (const SessionId id : late) {
    const Session* session = out_.sessions().find(id);
    if (session == nullptr || peers_.on_session(id, session->peer) == nullptr) continue;
    ++out_.stats().request_timeouts;
    if (peers_.count_timeout(session->peer) >= tuning_.timeouts_max)
      unresponsive.push_back(session->peer);
  }
  return unresponsive;
}

void BlockRequests::forget(SessionId session, std::optional<ChunkIndex> chunk) {
  forget_if([&](const Request& request) {
    return request.session == session && (!chunk || request.chunk == *chunk);
  });
}

void BlockRequests::reset() {
  forget_if([](const Request&) { return true; });
}

void BlockRequests::forget_if(const std::function<bool(const Request&)>& matches) {
  std::erase_if(requests_, [&](const Request& request) {
    if (!matches(request)) return false;
    stop_awaiting(relays_, request.chunk, request.session);
    return true;
  });
}

}  // namespace waggle::transfer
