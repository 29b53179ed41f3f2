// One swarm's use of the cluster's multicast group: whether stripes may go there, and the
// retransmission of lost frames.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/multicast/group_cast.hpp"
#include "transfer/multicast/multicast_group.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/relay/relay_table.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <utility>

namespace waggle::transfer {

class MulticastChannel {
 public:
  MulticastChannel(const LocalNode& node, const BlobState& blob, const CandidateSet& candidates,
                   const RelayTable& relays, MulticastGroup& group, const PeerBans& bans,
                   OutputQueue& out, const ReaderSet& readers);

  /// A frame of the blob came by multicast.
  void frame_heard(TimePoint now) { cast_.heard(now); }
  /// True while another node multicasts this blob.
  [[nodiscard]] bool is_heard(TimePoint now) const { return cast_.is_heard(now); }
  /// True if a request for the chunk would delay a multicast: the node's, if another source will
  /// do, or this node's, unless a reader waits for the chunk.
  [[nodiscard]] bool forbids_request(TimePoint now, const NodeId& node, ChunkIndex chunk,
                                     bool has_other_source) const;
  /// True if this node has sent to the group a moment ago.
  [[nodiscard]] bool has_sent(TimePoint now) const { return cast_.is_flowing(now); }
  /// True if the group's send queue accepts a stripe.
  [[nodiscard]] bool takes_stripes(TimePoint now) const;
  /// True if a new stripe should leave by multicast and not down the trees.
  [[nodiscard]] bool is_usable(TimePoint now);
  /// Records every wanter that hears the group as a recipient of the stripe.
  void add_listeners(TimePoint now, RelayStripe& stripe);
  /// True if the node has heard this node's multicast since `then` at the latest.
  [[nodiscard]] bool has_listened_since(const NodeId& node, TimePoint then) const {
    return std::as_const(group_).listeners().has_heard_since(node, then);
  }
  /// Queues a frame for the group.
  void send(TimePoint now, SendBlock block);
  /// Multicasts lost frames again, within the budget. An empty list asks for a slower pace.
  void on_lost(TimePoint now, const NodeId& node, const LostMessage& message);

 private:
  const BlobState& blob_;
  const CandidateSet& candidates_;
  const RelayTable& relays_;
  MulticastGroup& group_;
  const PeerBans& bans_;
  OutputQueue& out_;
  const SwarmTuning::Multicast& tuning_;
  const ReaderSet& readers_;

  GroupCast cast_;
};

}  // namespace waggle::transfer
