// The peers of one swarm and the count of how many of them have each chunk.
#pragma once

#include "base/bitfield.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "transfer/links/status_board.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/pull/availability.hpp"
#include "transfer/pull/rate_meter.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/swarm_tuning.hpp"
#include "transfer/verify/peer_bans.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// One peer of one swarm as this node sees it. Only PeerSet changes it.
struct SwarmPeer {
  NodeId node;
  enum class Link : std::uint8_t {
    dialing,  ///< no session yet
    opening,  ///< OPEN sent, no answer yet
    ready,    ///< its state is known
  } link = Link::dialing;
  SessionId session{};
  bool outgoing = false;              ///< this node chose it
  TimePoint since{};                  ///< when `link` last changed
  std::optional<std::uint64_t> size;  ///< of the blob, as the peer states it
  bool all = false;                   ///< it has the complete blob
  Bitfield have;
  bool counted = false;    ///< ready, not banned and of our size: its chunks count as available
  Bitfield unprovable;     ///< chunks for which it offers no proof that this node can check
  TimePoint busy_until{};  ///< from its BUSY message
  RateMeter rate;
  TimePoint last_chunk{};                     ///< when its last chunk was complete
  std::optional<TimePoint> list_asked;        ///< when it was asked for the midstate list
  bool awaits_list = false;                   ///< it asked for the list when this node had none
  bool leads = false;                         ///< this node follows its running proof
  std::optional<std::uint32_t> follows_from;  ///< the next midstate to send it, if it follows
  std::uint32_t timeouts = 0;                 ///< in a row
  bool banned = false;                        ///< it is asked for nothing, but still served

  bool is_in_reach = true;  ///< see CandidateSet::is_in_reach; if not, its chunks are not available
  /// False for a ready peer of release 0.5.0 or earlier, with which whole chunks are requested.
  bool has_offers = true;

  [[nodiscard]] bool speaks_on(SessionId id) const {
    return link != Link::dialing && session == id;
  }
  [[nodiscard]] bool has(ChunkIndex chunk) const {
    return counted && (all || have.test(to_value(chunk)));
  }
};

/// Functions that take a node without a session require it to be a peer.
class PeerSet {
 public:
  PeerSet(const LocalNode& node, const BlobState& blob, OutputQueue& out, PendingWork& work,
          const PeerBans& bans)
      : node_(node), blob_(blob), out_(out), work_(work), bans_(bans) {}

  /// Adds a peer in state `dialing`. @pre the node is not a peer
  const SwarmPeer& add(TimePoint now, const NodeId& node, bool outgoing, SessionId session = {});
  /// @pre the peer is not counted
  void erase(const NodeId& node) { peers_.erase(node); }
  void open_sent(TimePoint now, const NodeId& node, SessionId session);
  /// Leaves the peer ready and uncounted.
  void set_state(TimePoint now, const NodeId& node, std::optional<std::uint64_t> size,
                 const HaveMap& have);
  /// The peer also stops taking one of the places that this node fills.
  void mark_banned(const NodeId& node);

  /// Adds the peer's chunks to the availability, unless it is banned or states another size.
  void count(const NodeId& node) { count(peers_.at(node)); }
  void uncount(const NodeId& node);
  void set_in_reach(const NodeId& node, bool is_in_reach);
  /// Counts all peers anew for a blob that starts from nothing. A proof that was useless before may
  /// be acceptable in the new round.
  void recount();
  /// Returns false if the peer was known to have the chunk. @pre the peer is counted and partial
  bool add_chunk(const NodeId& node, ChunkIndex chunk);
  /// The peer denies having the chunk or a proof of it, and may be asked for another.
  void chunk_rejected(const NodeId& node, ChunkIndex chunk, RejectReason reason);
  /// Does nothing unless the node is a counted peer on this session.
  void mark_unprovable(SessionId session, const NodeId& node, ChunkIndex chunk);

  /// A requested block came: clears the peer's timeouts and wakes it. Returns like on_session().
  const SwarmPeer* responded(SessionId session, const NodeId& node) {
    return record_response(session, node);
  }
  /// Like responded(), and measures the peer's rate by `bytes` that were requested at `since`.
  void delivered(TimePoint now, SessionId session, const NodeId& node, std::uint64_t bytes,
                 TimePoint since);
  /// Returns the number of timeouts in a row.
  std::uint32_t count_timeout(const NodeId& node) { return ++peers_.at(node).timeouts; }
  void halve_rate(const NodeId& node) { peers_.at(node).rate.halve(); }
  /// Wakes the other peers, which take over its requests.
  void mark_busy(const NodeId& node, TimePoint until);

  void list_requested(TimePoint now, const NodeId& node) { peers_.at(node).list_asked = now; }
  void allow_list_request(const NodeId& node) { peers_.at(node).list_asked.reset(); }
  void set_awaits_list(const NodeId& node, bool awaits) { peers_.at(node).awaits_list = awaits; }
  /// All chunks of partial peers become provable. Returns the sessions that wait for the list.
  [[nodiscard]] std::vector<SessionId> list_adopted();
  void set_leads(const NodeId& node, bool leads) { peers_.at(node).leads = leads; }
  void follow_from(const NodeId& node, std::uint32_t next) { peers_.at(node).follows_from = next; }

  /// Sends this node's STATE to every ready peer.
  void broadcast_state();
  void broadcast_close();

  [[nodiscard]] const std::map<NodeId, SwarmPeer>& all() const { return peers_; }
  [[nodiscard]] const SwarmPeer* find(const NodeId& node) const { return find_in(peers_, node); }
  /// The peer, if the swarm speaks with it on this session; else nullptr.
  [[nodiscard]] const SwarmPeer* on_session(SessionId session, const NodeId& node) const;
  [[nodiscard]] const Availability& availability() const { return availability_; }
  /// The sessions on which the swarm is open.
  [[nodiscard]] std::vector<SessionId> sessions() const;
  [[nodiscard]] std::size_t outgoing_count() const;
  [[nodiscard]] std::size_t ready_count() const;
  [[nodiscard]] bool has_room_for_incoming() const {
    return peers_.size() - outgoing_count() < limits::swarm_peers_in_max * breadth_;
  }
  [[nodiscard]] std::size_t outgoing_max() const { return limits::swarm_peers_out * breadth_; }
  /// Doubles both limits, as among readers of slices, where few nodes have any one chunk.
  void widen() { breadth_ = 2; }
  /// Nodes choose their peers among the earlier ones, so few have chosen the last. Those would get
  /// too few offers.
  void widen_if_few() {
    if (peers_.size() < 2 * outgoing_max()) widen();
  }
  /// True once a peer has lacked offers.
  [[nodiscard]] bool has_old_peers() const { return has_old_peers_; }
  [[nodiscard]] bool any_has_chunks() const;
  /// True if the peer's measured rate is far below the median of all peers.
  [[nodiscard]] bool is_slow(const SwarmPeer& peer) const;
  void check_invariants() const;

 private:
  void count(SwarmPeer& peer);
  SwarmPeer* record_response(SessionId session, const NodeId& node);
  [[nodiscard]] const SwarmTuning::Peers& tuning() const { return node_.tuning().peers; }

  const LocalNode& node_;
  const BlobState& blob_;
  OutputQueue& out_;
  PendingWork& work_;
  const PeerBans& bans_;

  std::map<NodeId, SwarmPeer> peers_;
  Availability availability_;
  std::size_t breadth_ = 1;
  bool has_old_peers_ = false;
};

}  // namespace waggle::transfer
