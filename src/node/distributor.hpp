// The node's core: joins gossip, exchange and catalog, and routes between them. It decides nothing
// about any protocol. Sans-IO: CoreLoop runs it on Asio, the simulator on virtual time.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/identity.hpp"
#include "base/crypto/random_source.hpp"
#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "cache/catalog.hpp"
#include "cache/eviction.hpp"
#include "cache/holds.hpp"
#include "gossip/gossip.hpp"
#include "node/store/announced_blobs.hpp"
#include "node/store/holder_hints.hpp"
#include "node/system/pause_switch.hpp"
#include "transfer/exchange.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <unordered_set>
#include <variant>
#include <vector>

namespace waggle::node {

struct DistributorConfig {
  gossip::GossipConfig gossip;
  transfer::ExchangeConfig exchange;
  std::uint64_t cache_quota_bytes = 0;  ///< of everything in the store
  std::uint64_t cache_block_bytes = 0;  ///< as for cache::Catalog
  cache::EvictionConfig eviction;
  /// So long a blob lies in both stores before the own copy goes: containerd may discard layers
  /// once they are unpacked.
  Duration double_copy_max = std::chrono::minutes(10);
};

/// Dial a member. Answer: session_opened or dial_failed.
struct Dial {
  NodeId node;
  std::vector<Endpoint> endpoints;
};
/// Delete a complete blob from the store; it was withdrawn already.
struct RemoveBlob {
  enum class Files : std::uint8_t {
    blob,
    blob_and_sidecar,
    damaged,           ///< the file that was set aside
    replaced_damaged,  ///< the same, but only if a good copy is in place
  };
  Digest digest;
  Files files = Files::blob;
};
/// Delete an unfinished download from the store.
struct RemovePartial {
  Digest digest;
  std::string origin;
};
/// Write the incarnation to data_dir before the next start.
struct PersistIncarnation {
  std::uint64_t incarnation = 0;
};
/// Keep in data_dir what others were told this node holds.
struct PersistTold {
  gossip::LogTold told;
};
/// Two processes share one identity: tell the operator.
struct ReportClone {
  gossip::CloneSeen seen;
};
/// The kinds of APP messages that the daemon's services exchange; the exchange has kind 1.
enum class AppKind : std::uint8_t {
  lookups = 2,
  commands = 3,
  objects = 4,
  doctor = 5,
  provenance = 6
};
/// Members with an older protocol version drop those kinds.
inline constexpr std::uint8_t app_services_version = 3;
/// From this protocol version on, members know version 2 of the object table's messages.
inline constexpr std::uint8_t object_census_version = 4;
/// From this protocol version on, members keep provenance and check the scope of swarms.
inline constexpr std::uint8_t provenance_version = 4;

using Command =
    std::variant<Dial, RemoveBlob, RemovePartial, PersistIncarnation, PersistTold, ReportClone,
                 transfer::SendControl, transfer::SendBlock, transfer::RecallBlocks,
                 transfer::CloseSession, transfer::CreateBlob, transfer::VerifyChunk,
                 transfer::DropBuffer, transfer::StartFetch, transfer::CancelFetch,
                 transfer::HashLink, transfer::CommitBlob, transfer::CloseBlob,
                 transfer::LoadMidstates, transfer::SwarmSize, transfer::ChunkReady,
                 transfer::SwarmProven, transfer::SwarmCommitted, transfer::SwarmFailed,
                 transfer::SwarmTainted, transfer::HostPaused, transfer::HeadReady>;

/// Contract as of every core: after any input (one on exchange() included, but for those that only
/// count; then call settle())
/// drain poll_transmit and poll_command, then re-read poll_timeout, before the next input. Bounds:
/// bulk frames waiting for a session <= bulk_frames_max per node, 3 s; everything else is bounded
/// in its core.
class Distributor final : private transfer::ClusterView {
 public:
  /// @param identity, random  must outlive the object
  Distributor(const DistributorConfig& config, const Identity& identity, RandomSource& random,
              TimePoint now);

  // Inputs.
  void handle_datagram(TimePoint now, Endpoint from, ByteView datagram);
  void handle_timeout(TimePoint now);
  void set_hints(TimePoint now, std::vector<Endpoint> hints, bool more_expected = false);
  /// The first key seals, all open (rotation).
  void set_keys(TimePoint now, const KeyRing& keys);
  /// This node's addresses changed. @pre as Gossip::set_advertised
  void set_advertised(TimePoint now, const std::vector<Endpoint>& endpoints);
  /// The driver closed every session and gave up every dial without reporting them one by one.
  /// The peers of those sessions are dialled again.
  void sessions_reset(TimePoint now);
  /// No new registrar work; then leave() tells everyone.
  void drain(TimePoint now, bool is_draining = true);
  void leave(TimePoint now);
  /// The driver keeps at most one session per peer; a second one replaces the first.
  /// @param remote  the peer's end: the session is closed when the peer stops advertising it
  void session_opened(TimePoint now, SessionId session, const NodeId& peer,
                      const std::optional<Endpoint>& remote = std::nullopt);
  void session_closed(TimePoint now, SessionId session);
  void dial_failed(TimePoint now, const NodeId& peer);
  void handle_control(TimePoint now, SessionId session, ByteView frame);
  /// As handle_control, from the cluster's multicast group; `sender` is not proven.
  void handle_group(TimePoint now, const NodeId& sender, ByteView frame);
  /// What the store held at start-up: announced as soon as somebody listens.
  void content_found(TimePoint now, const Digest& digest, std::uint64_t size, TimePoint last_use,
                     bool pinned = false);
  /// All complete blobs of the store were found.
  void store_scanned(TimePoint now);
  void partial_found(const Digest& digest, const std::string& origin, std::uint64_t size,
                     Bitfield held, TimePoint last_use);
  /// The store lost a complete blob (deleted, unreadable): withdraw it.
  void content_lost(TimePoint now, const Digest& digest);
  /// The same, and what is left of it was set aside: see cache::Holds::set_damaged.
  void content_damaged(TimePoint now, const Digest& digest);
  /// A block of a complete blob cannot be sent: tells the peer, so that it asks elsewhere at once.
  void reject_requests(SessionId session, const SwarmTag& tag);
  /// Another store of this machine (containerd's) has the complete blob, or lost it. It is
  /// announced and served like an own one, and an own copy of it becomes needless.
  void other_store_found(TimePoint now, const Digest& digest, std::uint64_t size);
  void other_store_lost(TimePoint now, const Digest& digest);
  /// Deletes this node's own copies, complete and partial, but for downloads under way.
  /// @return the bytes that frees; nullopt when there is none to delete
  std::optional<std::uint64_t> remove(TimePoint now, const Digest& digest);
  /// Deletes what nobody needs: idle partial downloads, former replicas, and copies of what the
  /// other store has.
  std::uint64_t collect_garbage(TimePoint now);
  /// A pinned blob is never evicted. Also holds for a copy that is stored later.
  void set_pinned(const Digest& digest, bool pinned);
  /// As cache::Holds.
  void hold(const Digest& digest, cache::Hold kind);
  /// @param read_bytes  how much readers of a former replica may still have to read
  void release_hold(TimePoint now, const Digest& digest, cache::Hold kind,
                    std::uint64_t read_bytes = 0);
  [[nodiscard]] const cache::Holds& holds() const { return holds_; }
  /// While the object table may lack records, any blob may be a replica, and none is evicted.
  void set_knows_replicas(TimePoint now, bool knows_replicas);
  [[nodiscard]] bool knows_replicas() const { return knows_replicas_; }
  [[nodiscard]] bool may_be_replica(const Digest& digest) const {
    return !knows_replicas_ || holds_.is_replica(digest);
  }
  /// Tells the pieces of local objects from other blobs. Their records name their holders, so a
  /// node with many blobs does not announce them.
  void set_piece_test(std::function<bool(const Digest&)> is_piece) {
    is_piece_ = std::move(is_piece);
  }
  [[nodiscard]] bool is_piece(const Digest& digest) const {
    return holds_.is_replica(digest) || (is_piece_ && is_piece_(digest));
  }
  /// Says whether a peer's swarm of this origin may have the complete blob. Without one, all may.
  using OfferTest = std::function<bool(const Digest&, std::string_view origin)>;
  void set_offer_test(OfferTest may_offer) { may_offer_ = std::move(may_offer); }
  /// Evicts until `bytes` more fit into the cache. False if they cannot; nothing is reserved.
  [[nodiscard]] bool make_room(TimePoint now, std::uint64_t bytes);
  /// These nodes have the blob, although they may not have announced it. Only the latest
  /// HolderHints::entries_max hints are kept.
  void hint_holders(const Digest& digest, std::uint64_t size, std::vector<NodeId> nodes) {
    hints_.insert(digest, {size, std::move(nodes)});
  }
  /// Size of a complete blob that is here, in whichever store.
  [[nodiscard]] std::optional<std::uint64_t> size_here(const Digest& digest) const;
  struct OtherCopy {
    std::uint64_t size = 0;
    TimePoint since;
  };
  [[nodiscard]] const std::map<Digest, OtherCopy>& other_store() const { return other_store_; }
  [[nodiscard]] std::uint64_t other_store_bytes() const { return other_bytes_; }
  /// A reader opens the complete blob: it stays until released. False when it is not here.
  bool retain(TimePoint now, const Digest& digest) { return catalog_.retain(now, digest); }
  void release(TimePoint now, const Digest& digest) { catalog_.release(now, digest); }
  /// Remember a name (a tag's digest) for the cluster.
  void announce_name(TimePoint now, const gossip::NameRecord& name, std::uint64_t hlc_ms);
  /// As Gossip::send_app.
  bool send_app(TimePoint now, const NodeId& to, AppKind kind, ByteView payload);
  /// Sends a message of kind `objects` over the transfer session, which is dialled if there is
  /// none. It is lost if the session ends or does not come about.
  /// @pre the member speaks app_services_version; payload.size() < limits::control_frame_bytes_max
  void send_objects(TimePoint now, const NodeId& to, ByteView payload);
  /// Upkeep: what the file system has left. Evicts when quota or minimum free space are not kept.
  void disk_free(TimePoint now, std::uint64_t bytes);

  /// Opens the swarm of `key` for a reader; nullopt when too many swarms are open.
  [[nodiscard]] std::optional<SwarmId> open(TimePoint now, const transfer::SwarmKey& key);

  /// The exchange, for results of its commands and readers' positions. Call settle() after each
  /// input on it.
  [[nodiscard]] transfer::Exchange& exchange() { return exchange_; }
  [[nodiscard]] const transfer::Exchange& exchange() const { return exchange_; }
  [[nodiscard]] const gossip::Gossip& gossip() const { return gossip_; }
  [[nodiscard]] const cache::Catalog& catalog() const { return catalog_; }
  void settle(TimePoint now);
  /// While it is on, peers are refused all complete blobs but the replicas of local buckets.
  [[nodiscard]] PauseSwitch& pause_switch() { return pause_; }
  [[nodiscard]] const PauseSwitch& pause_switch() const { return pause_; }

  // Outputs.
  [[nodiscard]] std::optional<gossip::Transmit> poll_transmit() { return gossip_.poll_transmit(); }
  [[nodiscard]] std::optional<Command> poll_command();
  /// APP datagrams other than the exchange's. Those beyond app_messages_max unread are dropped.
  [[nodiscard]] std::optional<gossip::AppMessage> poll_app_message();
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;

  // Memory reads.
  [[nodiscard]] const NodeId& self() const { return self_; }
  [[nodiscard]] bool ready(TimePoint now) const { return gossip_.index_ready(now); }
  /// Live members other than this node that announced the blob.
  [[nodiscard]] std::vector<NodeId> holders_of(const Digest& digest);
  [[nodiscard]] bool has_holder(const Digest& digest) { return !holders_of(digest).empty(); }
  [[nodiscard]] bool is_in_cluster(const Digest& digest) {
    return size_here(digest) || has_holder(digest);
  }
  [[nodiscard]] std::optional<std::uint64_t> announced_size(const Digest& digest) const override;
  /// Of the copy here, else as announced.
  [[nodiscard]] std::optional<std::uint64_t> known_size(const Digest& digest) const {
    const auto here = size_here(digest);
    return here ? here : announced_size(digest);
  }
  [[nodiscard]] std::uint64_t eviction_count() const { return evictions_; }
  [[nodiscard]] std::size_t session_count() const { return nodes_.size(); }
  void check_invariants() const;

 private:
  struct WaitingBulk {
    TimePoint since;
    Bytes frame;
  };

  // transfer::ClusterView
  std::span<const NodeId> registrar_candidates() const override;
  bool is_live(const NodeId& node) const override;
  std::size_t holders(const Digest& digest, std::span<NodeId> out) override;
  std::uint64_t zone(const NodeId& node) const override;
  bool index_ready() const override { return gossip_.index_ready(now_); }
  bool offers(TimePoint now, const Digest& digest, std::string_view origin) const override {
    return (!pause_.is_paused(now) || holds_.is_held(digest)) &&
           (!may_offer_ || may_offer_(digest, origin));
  }

  bool route_gossip();  ///< true when it moved anything
  bool route_exchange();
  void ensure_session(const NodeId& node);
  [[nodiscard]] bool advertises(const NodeId& node, const Endpoint& remote) const;
  void close_session_if_moved(const NodeId& node);
  /// @param frame  with its channel
  void send_bulk(const NodeId& to, Bytes frame);
  void announce(const Digest& digest, std::uint64_t size);
  void withdraw(const Digest& digest);
  /// Brings the catalog's `pinned` and `redundant` up to date.
  void update_flags(const Digest& digest);
  /// A complete blob has entered the catalog.
  void blob_stored(const Digest& digest, std::uint64_t size);
  /// Evicts until `bytes` more fit. False if they cannot.
  [[nodiscard]] bool evict_for(std::uint64_t bytes, const cache::CopyKey* spare);
  /// Deletes the former replicas whose time is up at `due`.
  void drop_obsolete(TimePoint due, std::size_t count_max);
  [[nodiscard]] std::vector<NodeId> hinted_holders(const Digest& digest) const;
  void create_blob(transfer::CreateBlob create);
  void chunk_ready(const transfer::ChunkReady& ready);
  void committed(const transfer::SwarmCommitted& done);
  void close_blob(const transfer::CloseBlob& close);
  std::uint64_t evict(const std::vector<cache::Victim>& victims);  ///< bytes freed
  void drop_doubles();
  /// For one decision about room.
  [[nodiscard]] cache::KeeperTest keeper_test();
  /// The own copy of a complete blob is gone: withdrawn unless the other store has it.
  void forget_blob(const Digest& digest);
  void expire_bulk();

  NodeId self_;
  IdKey id_key_;
  TimePoint now_;
  gossip::Gossip gossip_;
  transfer::Exchange exchange_;
  cache::Catalog catalog_;
  cache::Eviction eviction_;
  std::uint64_t disk_free_bytes_ = 0;
  std::uint64_t evictions_ = 0;
  Duration double_copy_max_;
  std::deque<Command> commands_;
  std::deque<gossip::AppMessage> app_messages_;
  std::map<SessionId, NodeId> sessions_;
  std::map<NodeId, SessionId> nodes_;   ///< the reverse of sessions_
  std::map<NodeId, Endpoint> remotes_;  ///< of the sessions that lead to an advertised address
  std::set<NodeId> dialling_;
  std::map<NodeId, std::deque<WaitingBulk>> waiting_bulk_;
  std::map<SwarmId, transfer::SwarmKey> partials_;  ///< what each open swarm writes to
  std::map<Digest, OtherCopy> other_store_;         ///< containerd's
  /// Found to be keepers lately. Every eviction passes over the same old ones.
  std::unordered_set<Digest> keepers_;
  TimePoint keepers_since_{};
  cache::Holds holds_;
  bool knows_replicas_ = true;
  std::function<bool(const Digest&)> is_piece_;
  OfferTest may_offer_;
  AnnouncedBlobs announced_{limits::ids_per_origin_max};
  HolderHints hints_;
  PauseSwitch pause_;
  std::uint64_t other_bytes_ = 0;
};

}  // namespace waggle::node
