// The node's core: joins gossip, exchange and inventory, and routes between them. It decides
// nothing about any protocol. Sans-IO: CoreLoop runs it on Asio, the simulator on virtual time.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/identity.hpp"
#include "base/crypto/random_source.hpp"
#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "content/version_choice.hpp"
#include "gossip/gossip.hpp"
#include "node/core/background_traffic.hpp"
#include "node/core/claim_bundles.hpp"
#include "node/core/holder_hints.hpp"
#include "node/core/inventory.hpp"
#include "node/system/pause_switch.hpp"
#include "transfer/exchange.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <variant>
#include <vector>

namespace waggle::node {

struct DistributorConfig {
  gossip::GossipConfig gossip;
  transfer::ExchangeConfig exchange;
  InventoryConfig inventory;
};

/// Dial a member. Answer: session_opened or dial_failed.
struct Dial {
  NodeId node;
  std::vector<Endpoint> endpoints;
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
  provenance = 6,
  reports = 7,
  directory = 8,
  writes = 9,
  names = 11
};
/// Members with an older protocol version drop those kinds.
inline constexpr std::uint8_t app_services_version = 3;
/// From this protocol version on, members know version 2 of the object table's messages.
inline constexpr std::uint8_t object_census_version = 4;
/// From this protocol version on, members keep provenance and check the scope of swarms.
inline constexpr std::uint8_t provenance_version = 4;
/// From this protocol version on, members answer queries for their report.
inline constexpr std::uint8_t reports_version = 4;
/// From this protocol version on, members keep the segment directory and read records.
inline constexpr std::uint8_t directory_version = 4;
/// From this protocol version on, members tell each other of writes to backed buckets.
inline constexpr std::uint8_t write_sync_version = 5;
/// From this version on, members offer and take pieces, and push nothing.
inline constexpr std::uint8_t offers_version = 7;
/// From this version on, members take several claim messages in one datagram.
inline constexpr std::uint8_t claim_bundles_version = 5;
/// From this protocol version on, members have the table of name records.
inline constexpr std::uint8_t name_records_version = 6;

using Command =
    std::variant<Dial, RemoveBlob, RemovePartial, PersistIncarnation, PersistTold, ReportClone,
                 transfer::SendControl, transfer::SendBlock, transfer::RecallBlocks,
                 transfer::CloseSession, transfer::CreateBlob, transfer::VerifyChunk,
                 transfer::DropBuffer, transfer::StartFetch, transfer::CancelFetch,
                 transfer::HashLink, transfer::CommitBlob, transfer::CloseBlob,
                 transfer::LoadMidstates, transfer::SwarmSize, transfer::ChunkReady,
                 transfer::SwarmProven, transfer::SwarmCommitted, transfer::SwarmFailed,
                 transfer::SwarmTainted, transfer::HostPaused, transfer::HeadReady>;

/// After any input, also one on inventory() or exchange(), drain poll_transmit and poll_command and
/// re-read poll_timeout before the next input. Bulk frames wait for a session for at most 3 s, and
/// at most limits::waiting_bulk_frames_max for each node.
class Distributor final : private transfer::ClusterView, private Inventory::Host {
 public:
  /// @param identity, random  must outlive the object
  Distributor(const DistributorConfig& config, const Identity& identity, RandomSource& random,
              TimePoint now);

  // Inputs.
  void handle_datagram(TimePoint now, Endpoint from, ByteView datagram);
  void handle_timeout(TimePoint now);
  void set_hints(TimePoint now, std::vector<Endpoint> hints, bool more_expected = false);
  /// As Gossip::contact.
  void contact(TimePoint now, const Endpoint& address);
  /// The first key seals, all open (rotation).
  void set_keys(TimePoint now, const KeyRing& keys);
  /// This node has learnt its zone. @pre as Gossip::set_zone
  void set_zone(TimePoint now, const std::string& zone);
  /// This node's addresses changed. @pre as Gossip::set_advertised
  void set_advertised(TimePoint now, const std::vector<Endpoint>& endpoints);
  /// No new registrar work; then leave() tells everyone.
  void drain(TimePoint now, bool is_draining = true);
  void leave(TimePoint now);
  /// The driver keeps at most one session per peer; a second one replaces the first.
  /// @param remote  the peer's end: the session is closed when the peer stops advertising it
  void session_opened(TimePoint now, SessionId session, const NodeId& peer,
                      const std::optional<Endpoint>& remote = std::nullopt, bool is_wide = false,
                      bool has_offers = true);
  void session_closed(TimePoint now, SessionId session);
  void dial_failed(TimePoint now, const NodeId& peer);
  void handle_control(TimePoint now, SessionId session, ByteView frame, bool is_checked = false);
  /// What a control frame has for the exchange; empty if it is for somebody else.
  [[nodiscard]] static ByteView exchange_message(ByteView frame);
  /// As handle_control, from the cluster's multicast group; `sender` is not proven.
  void handle_group(TimePoint now, const NodeId& sender, ByteView frame);
  /// All complete blobs of the store were found.
  void store_scanned(TimePoint now);
  /// A block of a complete blob cannot be sent: tells the peer, so that it asks elsewhere at once.
  void reject_requests(SessionId session, const SwarmTag& tag);
  /// Says whether a peer's swarm of this origin may have the complete blob. Without one, all may.
  using OfferTest = std::function<bool(const Digest&, std::string_view origin)>;
  void set_offer_test(OfferTest may_offer) { may_offer_ = std::move(may_offer); }
  /// These nodes have the blob, although they may not have announced it. Only the latest
  /// HolderHints::entries_max hints are kept.
  void hint_holders(const Digest& digest, std::uint64_t size, std::vector<NodeId> nodes) {
    hints_.insert(digest, {size, std::move(nodes)});
  }
  /// Remember a name (a tag's digest) for the cluster.
  void announce_name(TimePoint now, const gossip::NameRecord& name, std::uint64_t hlc_ms);
  /// As Gossip::hold_names.
  void hold_names(TimePoint now, std::vector<std::uint64_t> keys);
  /// As Gossip::sync_log.
  void sync_log(TimePoint now);
  /// As Gossip::send_app.
  bool send_app(TimePoint now, const NodeId& to, AppKind kind, ByteView payload);
  /// Sends a message of kind `objects` or `directory` over the transfer session, which is dialled
  /// if there is none. It is lost if the session ends or does not come about.
  /// @pre the member knows that kind; payload.size() < limits::control_frame_bytes_max
  /// @param content_bytes  of the payload, which are no background traffic
  void send_on_session(TimePoint now, const NodeId& to, AppKind kind, ByteView payload,
                       std::size_t content_bytes = 0);

  /// Opens the swarm of `key` for a reader; nullopt when too many swarms are open.
  [[nodiscard]] std::optional<SwarmId> open(TimePoint now, const transfer::SwarmKey& key,
                                            std::optional<std::uint64_t> size_hint = std::nullopt);

  /// The exchange, for results of its commands and readers' positions. Call settle() after each
  /// input on it, except for those that only count.
  [[nodiscard]] transfer::Exchange& exchange() { return exchange_; }
  [[nodiscard]] const transfer::Exchange& exchange() const { return exchange_; }
  [[nodiscard]] const gossip::Gossip& gossip() const { return gossip_; }
  [[nodiscard]] Inventory& inventory() { return inventory_; }
  [[nodiscard]] const Inventory& inventory() const { return inventory_; }
  void settle(TimePoint now) override;
  /// While it is on, peers are refused all complete blobs but the replicas of local buckets.
  [[nodiscard]] PauseSwitch& pause_switch() { return pause_; }
  [[nodiscard]] const PauseSwitch& pause_switch() const { return pause_; }

  // Outputs.
  /// @param holds_claims  claim messages stay, to share datagrams with those of the next inputs
  [[nodiscard]] std::optional<gossip::Transmit> poll_transmit(bool holds_claims = false);
  [[nodiscard]] bool has_unsent_claims() const { return !bundles_.empty(); }
  [[nodiscard]] std::optional<Command> poll_command();
  /// APP datagrams other than the exchange's. Those beyond app_messages_max unread are dropped.
  /// An empty one of kind `directory` tells that a session with that node has ended.
  [[nodiscard]] std::optional<gossip::AppMessage> poll_app_message();
  /// True if a member has appeared or changed since the last call.
  [[nodiscard]] bool poll_members_changed();
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;

  // Memory reads.
  [[nodiscard]] const NodeId& self() const { return self_; }
  [[nodiscard]] bool ready(TimePoint now) const { return gossip_.index_ready(now); }
  /// Live members other than this node that announced the blob.
  [[nodiscard]] std::vector<NodeId> holders_of(const Digest& digest) override;
  [[nodiscard]] bool has_holder(const Digest& digest) { return !holders_of(digest).empty(); }
  [[nodiscard]] bool is_in_cluster(const Digest& digest) {
    return inventory_.size_here(digest) || has_holder(digest);
  }
  /// As is_in_cluster(), but a holder that is paused or suspected of having failed does not count.
  [[nodiscard]] bool is_available(const Digest& digest) {
    return holding_of(digest) == content::Holding::whole;
  }
  [[nodiscard]] content::Holding holding_of(const Digest& digest);
  /// Names who knows whether another member is paused.
  void set_pause_test(std::function<bool(const NodeId&)> test) {
    is_member_paused_ = std::move(test);
  }
  [[nodiscard]] bool is_live(const NodeId& node) const override;
  [[nodiscard]] std::optional<std::uint64_t> announced_size(const Digest& digest) const override;
  /// Of the copy here, else as announced.
  [[nodiscard]] std::optional<std::uint64_t> known_size(const Digest& digest) const {
    const auto here = inventory_.size_here(digest);
    return here ? here : announced_size(digest);
  }
  /// Content that went to a peer in a message of a session, and not through the exchange.
  void count_upload(std::uint64_t bytes) { message_upload_bytes_ += bytes; }
  [[nodiscard]] const BackgroundTraffic& background_traffic() const { return background_; }
  [[nodiscard]] std::uint64_t message_upload_bytes() const { return message_upload_bytes_; }
  /// The same for content that came from a peer.
  void count_download(const NodeId& from, std::uint64_t bytes) {
    if (zone(from) != zone(self())) message_cross_zone_bytes_ += bytes;
  }
  /// All payload that came from other zones.
  [[nodiscard]] std::uint64_t cross_zone_bytes() const {
    return exchange_.stats().cross_zone_bytes + message_cross_zone_bytes_;
  }
  [[nodiscard]] std::size_t session_count() const { return nodes_.size(); }
  /// Of the exchange and the inventory.
  [[nodiscard]] Holdings holdings() const;
  void check_invariants() const;

 private:
  struct WaitingBulk {
    TimePoint since;
    Bytes frame;
  };

  struct WaitingDownload {
    TimePoint deadline;
    transfer::CreateBlob create;
  };

  // transfer::ClusterView
  std::span<const NodeId> registrar_candidates() const override;
  std::size_t holders(const Digest& digest, std::span<NodeId> out) override;
  std::uint64_t zone(const NodeId& node) const override;
  bool index_ready() const override { return gossip_.index_ready(now_); }
  bool knows_ranges(const NodeId& node) const override;
  bool has_relay_members() const override { return gossip_.cluster_version() < offers_version; }
  bool is_paused(TimePoint now) const override { return pause_.is_paused(now); }
  bool offers(TimePoint now, const Digest& digest, std::string_view origin) const override {
    return (!is_paused(now) || inventory_.holds().is_held(digest)) &&
           (!may_offer_ || may_offer_(digest, origin));
  }

  // Inventory::Host
  [[nodiscard]] TimePoint input_time() const override { return now_; }
  void serve(TimePoint now, const Digest& digest, std::optional<std::uint64_t> size) override;
  void announce(TimePoint now, const Digest& digest, std::optional<std::uint64_t> size) override;
  void execute(RemoveBlob remove) override { commands_.push_back(remove); }
  void execute(RemovePartial remove) override { commands_.push_back(std::move(remove)); }

  bool route_gossip();  ///< true when it moved anything
  bool route_exchange();
  /// Opens the download's file, refuses it, or lets it wait for room.
  void begin_download(WaitingDownload download);
  void retry_downloads();
  /// The swarm has closed a file that it may still be waiting for.
  void cancel_download(SwarmId swarm);
  void send_claim(const NodeId& to, ByteView message);
  void flush_claims();
  void ensure_session(const NodeId& node);
  [[nodiscard]] bool advertises(const NodeId& node, const Endpoint& remote) const;
  void close_session_if_moved(const NodeId& node);
  /// @param frame  with its channel
  void send_bulk(const NodeId& to, Bytes frame);
  [[nodiscard]] std::vector<NodeId> hinted_holders(const Digest& digest) const;
  void expire_bulk();
  void report_session_end(const NodeId& peer);

  NodeId self_;
  TimePoint now_;
  gossip::Gossip gossip_;
  transfer::Exchange exchange_;
  Inventory inventory_;
  std::deque<Command> commands_;
  std::vector<WaitingDownload> waiting_downloads_;  ///< oldest first; at most one of each swarm
  ClaimBundles bundles_;
  std::deque<gossip::AppMessage> app_messages_;
  bool have_members_changed_ = false;
  std::map<SessionId, NodeId> sessions_;
  std::map<NodeId, SessionId> nodes_;   ///< the reverse of sessions_
  std::map<NodeId, Endpoint> remotes_;  ///< of the sessions that lead to an advertised address
  std::set<NodeId> dialling_;
  std::map<NodeId, std::deque<WaitingBulk>> waiting_bulk_;
  OfferTest may_offer_;
  HolderHints hints_;
  BackgroundTraffic background_;
  std::uint64_t message_upload_bytes_ = 0;
  std::uint64_t message_cross_zone_bytes_ = 0;
  PauseSwitch pause_;
  std::function<bool(const NodeId&)> is_member_paused_;
};

}  // namespace waggle::node
