// A large virtual swarm: real Exchanges (swarms, relays, claims) of hundreds of nodes on links with
// rates, queues and delay, one upstream behind a link of its own. Everything around them is ideal:
// who is there and who holds what is known after a set time, disks and hashes take a set time.
// From one seed. docs/internals/testing.md says what is left out and why.
//   sim::SwarmWorld world({.node_count = 128, .seed = 1});
//   for (i = 0; i < 128; ++i) world.pull(i, blob);
//   world.run_until_done(60s);
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "sim/content.hpp"
#include "sim/event_queue.hpp"
#include "sim/worlds/swarm_links.hpp"
#include "transfer/exchange.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace waggle::sim {

using NodeIndex = std::uint32_t;

/// The nodes below one leaf switch. They share a value of node.zone.
struct SwarmZone {
  std::vector<NodeIndex> nodes;
  double uplink_rate = 1e12;  ///< to the other zones and the origin, in each direction [bytes/s]
};

struct SwarmWorldConfig {
  std::size_t node_count = 8;
  std::uint64_t seed = 1;
  PortRates node;
  double origin_rate = 125e6;               ///< bytes per second
  std::optional<double> connection_rate{};  ///< the origin's limit for each request
  double hash_rate = 1.5e9;                 ///< of one hashing job: a core with SHA instructions
  /// All nodes have them; otherwise every second node hashes side by side.
  bool has_sha_instructions = false;
  std::size_t hashing_jobs_max = SIZE_MAX;  ///< at once on a node
  /// What a node's core thread spends on each input. Those from the network wait while it is busy.
  Duration input_cost{};
  std::uint64_t memory_bytes = limits::transfer_memory_bytes_min;  ///< transfer.max_memory
  std::set<NodeIndex> narrow{};  ///< their sessions are not wide, as those of release 0.2.0
  SwarmLinkConfig link;
  bool relays = true;
  /// The nodes have a multicast group, as with transfer.multicast.
  bool group = false;
  double group_loss = 0;       ///< so likely a datagram does not get to a node, each by itself
  std::set<NodeIndex> deaf{};  ///< get none
  /// The origin serves who has a token: a node's first request is answered 401, and asking for a
  /// token is another one.
  bool is_private = false;
  bool origin_lacks_blobs = false;    ///< it answers 404 at once, as for a publication
  std::set<NodeIndex> keyless{};      ///< get no token
  std::set<NodeIndex> prefetchers{};  ///< all their reads are prefetches
  Duration first_byte = std::chrono::milliseconds(20);  ///< of the origin
  Duration news = std::chrono::milliseconds(75);        ///< from a commit until all know the holder
  Duration deaths = std::chrono::seconds(10);           ///< from a crash until all know
  Duration resets = std::chrono::milliseconds(1);       ///< until peers see its sessions end
  std::vector<SwarmZone> zones{};                       ///< empty: one switch
  std::size_t mesh_members = 0;                         ///< transfer.mesh_members
  bool zones_use_origin = false;                        ///< transfer.cross_zone: origin
  bool tests_links = false;  ///< otherwise transfer.link_rate states the rate of `node`
  std::map<NodeIndex, std::uint64_t> stated_rates{};  ///< replaces both for these nodes
  /// These make and take no offers, like nodes of release 0.5.0. They push nothing either.
  std::set<NodeIndex> old_nodes{};
};

/// The bytes [begin, end) of a blob.
struct BlobRange {
  std::uint64_t begin = 0, end = 0;
  [[nodiscard]] std::uint64_t size() const { return end - begin; }
};

/// One request of a client, for a blob or a range of it.
struct SwarmRead {
  Blob blob;
  SwarmId swarm{};
  ReaderId reader{};
  BlobRange range;
  bool is_sparse = false;   ///< the core was told where the range ends
  bool needs_proof = true;  ///< it finishes only when the whole blob is proven
  bool is_intact = false;   ///< when it finished, each byte of the range had reached the node
  std::uint64_t position = 0;
  TimePoint started{};
  TimePoint moved{};
  Duration worst_gap{};  ///< without a further byte, the wait for the first one included
  std::optional<TimePoint> first_bytes;  ///< of the blob that it may give to its client
  std::optional<TimePoint> finished;
  std::optional<transfer::SwarmError> error;
  std::function<void(const SwarmRead&)> on_over;  ///< optional; called from the event loop
  bool has_hung_up = false;
  [[nodiscard]] bool is_over() const { return finished || error || has_hung_up; }
};

class SwarmNode;

class SwarmWorld {
 public:
  explicit SwarmWorld(const SwarmWorldConfig& config);
  ~SwarmWorld();

  /// A client of `node` reads the whole blob, now or at `at`.
  void pull(NodeIndex node, const Blob& blob, std::optional<TimePoint> at = std::nullopt);
  /// A client of `node` sends one request to the Hub port at `at`, without a range for the whole
  /// blob. `on_over` may send the next one.
  void request(NodeIndex node, const Blob& blob, std::optional<BlobRange> range, TimePoint at,
               std::function<void(const SwarmRead&)> on_over);
  /// The clients of `node` hang up at `at`. With `closes`, their swarms end at once, as after a
  /// stopped job.
  void hang_up(NodeIndex node, TimePoint at, bool closes);
  /// The blob is a segment of an object: until a holder is known, its swarms are provisional.
  void mark_segment(const Blob& blob);
  /// `node` holds it, and everybody knows.
  void hold(NodeIndex node, const Blob& blob);
  /// kill -9: sessions are reset, members learn of it later. Now or at `at`.
  void crash(NodeIndex node, std::optional<TimePoint> at = std::nullopt);
  /// From now on every byte that `node` sends is wrong.
  void corrupt(NodeIndex node) { corrupt_.insert(node); }
  /// kill -STOP: its sessions stay open.
  void stop(NodeIndex node) { links_.stop(node); }
  /// For faults that begin later.
  void at(TimePoint time, std::function<void()> action) { events_.at(time, std::move(action)); }
  void set_rates(NodeIndex node, const PortRates& rates) { links_.set_rates(node, rates); }

  /// Sees each output of each core. `peer` is the node that it is addressed to, if any.
  using Observer = std::function<void(NodeIndex node, std::optional<NodeIndex> peer,
                                      const transfer::ExchangeOutput& output)>;
  void observe(Observer observer) { observer_ = std::move(observer); }

  void run_until(TimePoint end);
  /// Until every read of a live node is over; false when `budget` passed first.
  bool run_until_done(Duration budget);
  /// Runs until the idle swarms have ended. Returns what a node then still holds; empty if nothing.
  [[nodiscard]] std::string wind_down();

  [[nodiscard]] TimePoint now() const { return events_.now(); }
  [[nodiscard]] std::size_t size() const { return nodes_.size(); }
  [[nodiscard]] bool is_up(NodeIndex node) const { return nodes_[node] != nullptr; }
  /// @pre is_up(node)
  [[nodiscard]] const std::vector<SwarmRead>& reads(NodeIndex node) const;
  [[nodiscard]] transfer::ExchangeStats stats(NodeIndex node) const;
  void check_invariants() const;

  struct Traffic {
    std::uint64_t controls = 0, control_bytes = 0;  ///< sent on sessions
    std::uint64_t blocks = 0, relayed_blocks = 0;   ///< frames sent
    std::uint32_t frame_bytes_max = 0;              ///< of those received
    std::uint64_t inputs = 0;                       ///< of its core, all kinds
    std::size_t sessions_max = 0;
    /// Payload received, duplicates and refused frames included [bytes].
    std::uint64_t from_origin = 0, from_peers = 0;
    std::uint64_t from_other_zones = 0;  ///< a part of from_peers
    [[nodiscard]] std::uint64_t received() const { return from_origin + from_peers; }
  };
  [[nodiscard]] const Traffic& traffic(NodeIndex node) const;
  void reset_traffic();
  [[nodiscard]] std::uint64_t origin_bytes() const { return links_.sent_bytes(origin_port()); }
  [[nodiscard]] std::uint64_t origin_requests() const { return origin_requests_; }
  /// Beside those: answered 401, or for a token.
  [[nodiscard]] std::uint64_t login_requests() const { return login_requests_; }
  /// Of nodes without a key; each is two more requests.
  [[nodiscard]] std::uint64_t refused_logins() const { return refused_logins_; }
  /// When the last byte so far left it.
  [[nodiscard]] TimePoint origin_end() const { return links_.last_sent(origin_port()); }
  [[nodiscard]] std::uint64_t sent_bytes(NodeIndex node) const { return links_.sent_bytes(node); }
  [[nodiscard]] std::uint64_t event_count() const { return events_.executed(); }

 private:
  friend class SwarmNode;
  [[nodiscard]] Port origin_port() const { return static_cast<Port>(nodes_.size()); }
  /// Where the uplinks' datagrams to the group go: a switch, which takes all.
  [[nodiscard]] Port group_port() const { return origin_port() + 1; }
  void start_node(NodeIndex index);
  void announced(NodeIndex node, const Blob& blob);
  /// What left `from` for the group gets to the others.
  void cast(NodeIndex from, std::uint32_t bytes, std::function<void(SwarmNode&)> arrived);
  void died(NodeIndex node);
  void open_session(NodeIndex dialler, NodeIndex acceptor);
  void close_session(NodeIndex node, SessionId session);
  [[nodiscard]] const std::vector<Midstate>& midstates(const Digest& digest);

  SwarmWorldConfig config_;
  EventQueue events_;
  SwarmLinks links_;
  Prng prng_;
  std::vector<Identity> identities_;
  std::unordered_map<NodeId, NodeIndex> indexes_;
  std::vector<NodeId> members_;  ///< as everybody sees them, sorted
  std::map<Digest, std::vector<NodeIndex>> holders_;
  std::map<Digest, Blob> blobs_;        ///< also by their stand-ins
  std::map<Digest, Digest> stand_ins_;  ///< of segments
  std::map<Digest, std::vector<Midstate>> midstates_;
  std::vector<std::unique_ptr<SwarmNode>> nodes_;
  std::vector<std::uint64_t> zones_;  ///< by node; 0: none
  Observer observer_;
  std::set<NodeIndex> corrupt_;
  std::uint64_t next_session_ = 1;
  std::uint64_t origin_requests_ = 0, login_requests_ = 0, refused_logins_ = 0;
  std::uint64_t unfinished_ = 0;  ///< reads asked for and not over
};

}  // namespace waggle::sim
