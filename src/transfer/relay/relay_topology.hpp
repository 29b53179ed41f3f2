// Chooses the next hops of one swarm's stripes among the nodes that want the blob, can be reached
// and have time to forward.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/multicast/multicast_channel.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::transfer {

class RelayTopology {
 public:
  RelayTopology(const LocalNode& node, const BlobState& blob, CandidateSet& candidates,
                MulticastChannel& multicast, const PeerBans& bans, OutputQueue& out, Prng& prng);

  /// Dials all other wanters before the links are full. A hop without a session is skipped later,
  /// and its turn becomes another node's work.
  void dial_wanters(TimePoint now);
  /// For a chunk that this node begins to relay: see SwarmTuning::Stripes.
  [[nodiscard]] std::uint32_t stripe_bytes() const;
  /// Dials the hop if necessary. Returns true while a stripe should wait for that session. If
  /// others stood in for every hop that must be dialled, the nodes with many sessions, the first of
  /// a large swarm, would do the work of hundreds.
  bool awaits_session(TimePoint now, HopName hop);
  /// Removes the next hop from `rest` and returns its session; empty while nobody can be reached.
  [[nodiscard]] std::optional<SessionId> next_hop(TimePoint now, std::vector<HopName>& rest,
                                                  std::uint32_t stripe_bytes = block_bytes);
  /// Like next_hop(), for a branch that may also be the multicast group.
  [[nodiscard]] std::optional<SessionId> next_session(TimePoint now, RelayBranch& branch,
                                                      std::uint32_t stripe_bytes = block_bytes);
  [[nodiscard]] bool may_multicast() const {
    return out_.sessions().find(group_session) != nullptr;
  }
  /// Splits the hops that follow this node into branches: a tree for this zone, and a way to the
  /// others.
  /// @param has_entered  the stripe came from another zone. The zone where it began has no capacity
  /// for a second way out.
  [[nodiscard]] std::vector<RelayBranch> branches_of(std::vector<HopName> hops, bool has_entered);
  /// The same for a stripe of data, which also goes by this node's backlog.
  std::vector<RelayBranch> split(TimePoint now, std::vector<HopName> hops,
                                 std::uint32_t stripe_bytes = block_bytes,
                                 bool has_entered = false);
  /// Adds branches for those of `hops` that the stripe does not reach yet.
  void add_branches(TimePoint now, RelayStripe& stripe, const std::vector<HopName>& hops,
                    std::uint32_t stripe_bytes, bool has_entered);
  /// Routes a stripe that starts at this node: by multicast if possible, else down a tree.
  /// @param number  the stripe's number in the blob, which selects the tree
  void start(TimePoint now, RelayStripe& stripe, std::uint64_t number,
             const RelayRow::Filter& takes);
  void start_tree(RelayStripe& stripe, std::uint64_t number, const RelayRow::Filter& takes);
  /// The nodes that want the chunk, for these two.
  [[nodiscard]] RelayRow::Filter wanters_of(ChunkIndex chunk, bool is_from_holder = false) const;
  /// Routes an attestation that starts here to its wanters. Late joiners get their own branch.
  void cover_wanters(TimePoint now, RelayStripe& route, ChunkIndex chunk);
  /// The same for a stripe of data. Late joiners get it from an earlier recipient: a copy for each
  /// would fill this node's uplink and delay all that it fetches.
  void cover_wanters(TimePoint now, ChunkIndex chunk, std::size_t index, RelayedChunk& relayed);

 private:
  /// The factor on the backlog that a hop may have before another node does its work.
  [[nodiscard]] int leeway() const {
    return node_.is_cluster_large() ? tuning().large_cluster_leeway : 1;
  }
  /// True for a node that cannot keep up with readers of slices. It pulls in its readers' order.
  [[nodiscard]] bool pulls_instead(const NodeId& node) const;
  [[nodiscard]] Zone zone_of(HopName hop);
  /// Removes and returns the hops that are not in the zone. Both parts keep their order.
  [[nodiscard]] std::vector<HopName> take_outside(Zone zone, std::vector<HopName>& hops);
  /// next_hop() for hops of one zone.
  [[nodiscard]] std::optional<SessionId> next_in_zone(TimePoint now, std::vector<HopName>& rest,
                                                      std::uint32_t stripe_bytes);
  /// True for this node and for holders.
  bool needs_nothing(HopName hop);
  /// Relayed bytes queued for the hop: very many for a slow one, empty without a session.
  std::optional<std::uint64_t> backlog_of(HopName hop);
  /// False if the queue for the hop is full.
  [[nodiscard]] bool has_room(HopName hop);
  /// Null without a session.
  [[nodiscard]] const Session* session_of(HopName hop);
  /// The index of the least-backlogged hop in a random sample of those from `begin` on.
  std::size_t least_backlogged(const std::vector<HopName>& hops, std::size_t begin);
  /// Swaps slow hops that would forward the stripe with the last leaves.
  void move_slow_to_leaves(std::vector<HopName>& hops) const;
  /// Returns the wanters that the stripe was not routed to, and records them as recipients.
  [[nodiscard]] std::vector<HopName> take_late_joiners(TimePoint now, RelayStripe& stripe,
                                                       const RelayRow::Filter& takes);
  static void add_branch(RelayStripe& stripe, std::vector<HopName> hops);
  /// A random earlier recipient of the stripe that can forward it, in that zone if possible.
  std::optional<SessionId> random_recipient(TimePoint now, const RelayStripe& stripe,
                                            const std::vector<HopName>& joiners, Zone zone);
  [[nodiscard]] const SwarmTuning::Topology& tuning() const { return node_.tuning().topology; }

  const LocalNode& node_;
  const BlobState& blob_;
  CandidateSet& candidates_;
  MulticastChannel& multicast_;
  const PeerBans& bans_;
  OutputQueue& out_;
  Prng& prng_;
};

}  // namespace waggle::transfer
