// Blocks and wide stripes that are requested into an arriving chunk: shares from a scarce seeder,
// and blocks gathered from several peers.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/midstate_list.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

namespace waggle::transfer {

class BlockRequests {
 public:
  BlockRequests(const BlobState& blob, PeerSet& peers, const TransferProgress& progress,
                RelayTable& relays, MidstateList& list, OutputQueue& out,
                const SwarmTuning::Seeding& tuning);

  [[nodiscard]] std::size_t count(SessionId session) const;
  /// True if the block has an open request that was made at or after `since`.
  [[nodiscard]] bool is_requested(ChunkIndex chunk, std::size_t block,
                                  TimePoint since = TimePoint::min()) const;
  /// Returns false if the session has no room for the requests or the chunk cannot begin to arrive.
  bool request(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk, std::size_t block);
  /// The same for all of a chunk that has not begun to arrive, in stripes of this width.
  bool request_chunk(TimePoint now, const SwarmPeer& peer, ChunkIndex chunk, std::uint32_t width);
  /// Counts a frame. Returns false if it belongs to none of these requests.
  bool frame_received(TimePoint now, SessionId session, const BlockFrame& frame);
  /// Forgets the requests that have timed out. Returns the peers that have done so too often.
  std::vector<NodeId> expire(TimePoint now);
  /// Forgets the session's requests: those for one chunk, or all of them.
  void forget(SessionId session, std::optional<ChunkIndex> chunk = std::nullopt);
  void reset();

 private:
  struct Request {
    SessionId session{};
    ChunkIndex chunk{};
    std::size_t block = 0;
    TimePoint since{};
    Tally::Share slots{};  ///< one for each frame that has not come
    std::size_t block_count = 1;
  };

  void forget_if(const std::function<bool(const Request&)>& matches);

  const BlobState& blob_;
  PeerSet& peers_;
  const TransferProgress& progress_;
  RelayTable& relays_;
  MidstateList& list_;
  OutputQueue& out_;
  const SwarmTuning::Seeding& tuning_;

  std::vector<Request> requests_;
};

}  // namespace waggle::transfer
