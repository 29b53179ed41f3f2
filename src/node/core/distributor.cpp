// Routing between the spokes' cores.
#include "node/core/distributor.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "base/queue.hpp"
#include "base/timer_table.hpp"
#include "transfer/session/session_message.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace waggle::node {
namespace {

/// Clients get a blob before its commit, so blobs that wait for the disk can fill a small cache.
/// The next download waits this long for them, which is less than a reader's patience.
constexpr Duration room_wait_max = std::chrono::seconds(2);

/// The first byte of every control frame names who reads the rest.
enum class Channel : std::uint8_t {
  exchange = 1,
  gossip = 2,
  objects = 3,
  directory = 4,
  names = 5
};
using AppChannel = std::pair<Channel, AppKind>;
constexpr std::array<AppChannel, 3> app_channels{{{Channel::objects, AppKind::objects},
                                                  {Channel::directory, AppKind::directory},
                                                  {Channel::names, AppKind::names}}};

/// Kinds of sealed app payloads.
constexpr std::uint8_t app_kind_claims = 1;
constexpr std::uint8_t app_kind_claim_bundle = 10;
constexpr std::size_t app_messages_max = 64;
constexpr std::size_t ip4_udp_header_bytes = 28;

constexpr Duration bulk_wait_max = std::chrono::seconds(3);

Bytes on_channel(Channel channel, ByteView message) {
  Bytes frame;
  frame.reserve(1 + message.size());
  frame.push_back(static_cast<std::byte>(channel));
  append(frame, message);
  return frame;
}

BackgroundTraffic::Protocol protocol_of(AppKind kind) {
  using Protocol = BackgroundTraffic::Protocol;
  switch (kind) {
    case AppKind::names:
      return Protocol::name_records;
    case AppKind::writes:
      return Protocol::leases;
    case AppKind::directory:
      return Protocol::directory;
    case AppKind::objects:
      return Protocol::object_table;
    default:
      return Protocol::other;
  }
}

BackgroundTraffic::Protocol protocol_of(gossip::Topic topic) {
  using Part = gossip::Topic::Part;
  if (topic.part == Part::app) return protocol_of(static_cast<AppKind>(topic.app_kind));
  return topic.part == Part::membership ? BackgroundTraffic::Protocol::membership
                                        : BackgroundTraffic::Protocol::announcements;
}

transfer::ExchangeConfig with_payload_size(transfer::ExchangeConfig config,
                                           const gossip::Gossip& gossip) {
  config.claim_payload_bytes_max = gossip.app_payload_bytes_max();
  return config;
}

}  // namespace

Distributor::Distributor(const DistributorConfig& config, const Identity& identity,
                         RandomSource& random, TimePoint now)
    : self_(identity.node_id()),
      now_(now),
      gossip_(config.gossip, identity, random, now),
      exchange_(with_payload_size(config.exchange, gossip_), identity, *this, now),
      inventory_(config.inventory, self_, IdKey::for_cluster(config.gossip.cluster_name), *this) {
  exchange_.members_changed(now);
  settle(now);
}

void Distributor::handle_datagram(TimePoint now, Endpoint from, ByteView datagram) {
  now_ = now;
  gossip_.set_load(exchange_.upload_load());
  gossip_.handle_datagram(now, from, datagram);
  settle(now);
}

void Distributor::handle_timeout(TimePoint now) {
  now_ = now;
  gossip_.set_load(exchange_.upload_load());
  gossip_.handle_timeout(now);
  exchange_.handle_timeout(now);
  expire_bulk();
  if (!waiting_downloads_.empty() && waiting_downloads_.front().deadline <= now) retry_downloads();
  settle(now);
}

void Distributor::set_hints(TimePoint now, std::vector<Endpoint> hints, bool more_expected) {
  gossip_.set_hints(now, std::move(hints), more_expected);
  settle(now);
}

void Distributor::contact(TimePoint now, const Endpoint& address) {
  gossip_.contact(now, address);
  settle(now);
}

void Distributor::set_keys(TimePoint now, const KeyRing& keys) {
  gossip_.set_keys(now, keys);
  settle(now);
}

void Distributor::set_advertised(TimePoint now, const std::vector<Endpoint>& endpoints) {
  gossip_.set_advertised(now, endpoints);
  settle(now);
}

void Distributor::set_zone(TimePoint now, const std::string& zone) {
  gossip_.set_zone(now, zone);
  settle(now);
}

void Distributor::drain(TimePoint now, bool is_draining) {
  gossip_.set_draining(now, is_draining);
  settle(now);
}

void Distributor::leave(TimePoint now) {
  gossip_.leave(now);
  settle(now);
}

void Distributor::session_opened(TimePoint now, SessionId session, const NodeId& peer,
                                 const std::optional<Endpoint>& remote, bool is_wide,
                                 bool has_offers) {
  now_ = now;
  dialling_.erase(peer);
  remotes_.erase(peer);
  if (remote && advertises(peer, *remote)) remotes_[peer] = *remote;
  std::optional<SessionId> replaced;
  if (const auto old = nodes_.find(peer); old != nodes_.end()) replaced = old->second;
  sessions_[session] = peer;
  nodes_[peer] = session;
  gossip_.note_contact(now, peer);
  exchange_.session_opened(now, session, peer, is_wide, has_offers);
  // The new one first: swarms that were on the old one go on there at once.
  if (replaced) {
    sessions_.erase(*replaced);
    exchange_.session_closed(now, *replaced);
    report_session_end(peer);
  }
  const auto waiting = waiting_bulk_.find(peer);
  if (waiting != waiting_bulk_.end()) {
    for (auto& bulk : waiting->second) {
      commands_.push_back(transfer::SendControl{session, std::move(bulk.frame)});
    }
    waiting_bulk_.erase(waiting);
  }
  settle(now);
}

void Distributor::session_closed(TimePoint now, SessionId session) {
  now_ = now;
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  report_session_end(found->second);
  nodes_.erase(found->second);
  remotes_.erase(found->second);
  sessions_.erase(found);
  exchange_.session_closed(now, session);
  settle(now);
}

void Distributor::report_session_end(const NodeId& peer) {
  if (app_messages_.size() < app_messages_max)
    app_messages_.push_back({peer, static_cast<std::uint8_t>(AppKind::directory), {}});
}

void Distributor::dial_failed(TimePoint now, const NodeId& peer) {
  now_ = now;
  dialling_.erase(peer);
  waiting_bulk_.erase(peer);
  if (!nodes_.contains(peer)) exchange_.dial_failed(now, peer);
  settle(now);
}

ByteView Distributor::exchange_message(ByteView frame) {
  const bool is_its = !frame.empty() && frame[0] == static_cast<std::byte>(Channel::exchange);
  return is_its ? frame.subspan(1) : ByteView();
}

void Distributor::handle_control(TimePoint now, SessionId session, ByteView frame,
                                 bool is_checked) {
  now_ = now;
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  const auto channel = frame.empty() ? 0 : std::to_integer<std::uint8_t>(frame[0]);
  if (channel == static_cast<std::uint8_t>(Channel::exchange)) {
    exchange_.handle_control(now, session, frame.subspan(1), is_checked);
  } else if (channel == static_cast<std::uint8_t>(Channel::gossip)) {
    gossip_.handle_bulk(now, found->second, frame.subspan(1));
  } else if (const auto* app =
                 std::ranges::find(app_channels, static_cast<Channel>(channel), &AppChannel::first);
             app != app_channels.end()) {
    const AppKind kind = app->second;
    if (app_messages_.size() < app_messages_max) {
      app_messages_.push_back(
          {found->second, static_cast<std::uint8_t>(kind), Bytes(frame.begin() + 1, frame.end())});
    }
  } else {
    commands_.push_back(transfer::CloseSession{session, "unknown channel"});
  }
  settle(now);
}

void Distributor::handle_group(TimePoint now, const NodeId& sender, ByteView frame) {
  now_ = now;
  exchange_.handle_group(now, sender, exchange_message(frame));
  settle(now);
}

void Distributor::store_scanned(TimePoint now) {
  gossip_.store_scanned(now);
  settle(now);
}

void Distributor::reject_requests(SessionId session, const SwarmTag& tag) {
  if (!sessions_.contains(session)) return;
  const transfer::RejectMessage reject{tag, std::nullopt, transfer::RejectReason::not_found};
  commands_.push_back(
      transfer::SendControl{session, on_channel(Channel::exchange, transfer::encode(reject))});
}

void Distributor::announce_name(TimePoint now, const gossip::NameRecord& name,
                                std::uint64_t hlc_ms) {
  gossip_.announce_name(now, name, hlc_ms);
  settle(now);
}

void Distributor::hold_names(TimePoint now, std::vector<std::uint64_t> keys) {
  gossip_.hold_names(now, std::move(keys));
  settle(now);
}

void Distributor::sync_log(TimePoint now) {
  gossip_.sync_log(now);
  settle(now);
}

namespace {

/// The swarm of a partly read segment reserves room for all of it while it waits for the next
/// range. Scattered reads would fill the cache that way, so the oldest are closed beyond a share of
/// the quota.
void close_idle_segments(TimePoint now, transfer::Exchange& exchange,
                         const cache::Catalog& catalog) {
  constexpr std::uint64_t quota_one_in = 16;
  const std::uint64_t idle_max =
      std::max(catalog.quota_bytes() / quota_one_in, limits::extent_bytes);
  if (catalog.reserved() <= idle_max) return;
  const std::vector<transfer::SwarmStatus> swarms = exchange.swarms();
  std::uint64_t idle = 0;
  for (auto swarm = swarms.rbegin(); swarm != swarms.rend(); ++swarm) {
    const std::uint64_t size = swarm->size.value_or(0);
    if (swarm->readers > 0 || swarm->is_under_way || swarm->proven || size >= limits::extent_bytes)
      continue;
    idle += size - swarm->have_bytes;
    if (idle > idle_max) exchange.close_unread(now, swarm->key.digest);
  }
}

}  // namespace

std::optional<SwarmId> Distributor::open(TimePoint now, const transfer::SwarmKey& key,
                                         std::optional<std::uint64_t> size_hint) {
  now_ = now;
  if (!exchange_.find(key.tag())) close_idle_segments(now, exchange_, inventory_.catalog());
  const cache::CopyEntry* partial = inventory_.catalog().find_partial(key.digest, key.origin);
  if (partial != nullptr) size_hint = partial->size;
  const auto swarm = exchange_.open(now, key, size_hint);
  settle(now);
  return swarm;
}

void Distributor::settle(TimePoint now) {
  now_ = now;
  // Gossip may feed the exchange and the other way round; both queues are bounded by their inputs.
  while (route_gossip() || route_exchange()) {
  }
}

bool Distributor::send_app(TimePoint now, const NodeId& to, AppKind kind, ByteView payload) {
  const bool is_sent = gossip_.send_app(now, to, static_cast<std::uint8_t>(kind), payload);
  settle(now);
  return is_sent;
}

void Distributor::send_on_session(TimePoint now, const NodeId& to, AppKind kind, ByteView payload,
                                  std::size_t content_bytes) {
  now_ = now;
  background_.add(protocol_of(kind), payload.size() - content_bytes);
  send_bulk(to,
            on_channel(std::ranges::find(app_channels, kind, &AppChannel::second)->first, payload));
  settle(now);
}

std::optional<gossip::AppMessage> Distributor::poll_app_message() {
  return take_front(app_messages_);
}

bool Distributor::poll_members_changed() { return std::exchange(have_members_changed_, false); }

bool Distributor::route_gossip() {
  bool routed = false;
  std::vector<NodeId>
      changed;  // of a whole packet at once: the exchange copies the list of members
  const auto pass_changes = [&] {
    if (changed.empty()) return;
    have_members_changed_ = true;
    exchange_.members_changed(now_);
    for (const NodeId& id : std::exchange(changed, {})) {
      if (!is_live(id)) exchange_.member_gone(now_, id);
    }
  };
  while (auto event = gossip_.poll_event()) {
    routed = true;
    std::visit(
        [&](auto& item) {
          using T = std::decay_t<decltype(item)>;
          if constexpr (std::is_same_v<T, gossip::MemberChanged>) {
            changed.push_back(item.id);
            close_session_if_moved(item.id);
          } else if constexpr (std::is_same_v<T, gossip::AppMessage>) {
            pass_changes();
            if (item.kind == app_kind_claims) {
              exchange_.handle_claim(now_, item.from, item.payload);
            } else if (item.kind == app_kind_claim_bundle) {
              for (const ByteView message : ClaimBundles::split(item.payload))
                exchange_.handle_claim(now_, item.from, message);
            } else if (app_messages_.size() < app_messages_max) {
              app_messages_.push_back(std::move(item));
            }
          } else if constexpr (std::is_same_v<T, gossip::BulkSend>) {
            background_.add(protocol_of(item.topic), item.frame.size());
            send_bulk(item.to, on_channel(Channel::gossip, item.frame));
          } else if constexpr (std::is_same_v<T, gossip::LogTold>) {
            commands_.push_back(PersistTold{std::move(item)});
          } else if constexpr (std::is_same_v<T, gossip::CloneSeen>) {
            commands_.push_back(ReportClone{std::move(item)});
          } else if constexpr (std::is_same_v<T, gossip::IncarnationRaised>) {
            commands_.push_back(PersistIncarnation{item.incarnation});
          } else {
            static_assert(std::is_same_v<T, gossip::VersionChanged>);  // gossip itself obeys it
          }
        },
        *event);
  }
  pass_changes();
  return routed;
}

bool Distributor::route_exchange() {
  bool routed = false;
  while (auto output = exchange_.poll_output()) {
    routed = true;
    std::visit(
        [this](auto& item) {
          using T = std::decay_t<decltype(item)>;
          if constexpr (std::is_same_v<T, transfer::EnsureSession>) {
            ensure_session(item.node);
          } else if constexpr (std::is_same_v<T, transfer::SendClaim>) {
            send_claim(item.to, item.payload);
          } else if constexpr (std::is_same_v<T, transfer::SendControl>) {
            commands_.push_back(
                transfer::SendControl{item.session, on_channel(Channel::exchange, item.message)});
          } else if constexpr (std::is_same_v<T, transfer::SendBlock>) {
            if (item.tag == transfer::link_test_tag)
              background_.add(BackgroundTraffic::Protocol::link_tests, item.length);
            commands_.push_back(std::move(item));
          } else if constexpr (std::is_same_v<T, transfer::CreateBlob>) {
            // An earlier release, or a reader of ranges, may have left a journal.
            if (inventory_.catalog().find_partial(item.key.digest, item.key.origin) != nullptr)
              item.is_temporary = false;
            begin_download({now_ + room_wait_max, std::move(item)});
          } else if constexpr (std::is_same_v<T, transfer::CloseBlob>) {
            cancel_download(item.swarm);
            inventory_.close_blob(now_, item);
            commands_.push_back(item);
            retry_downloads();
          } else if constexpr (std::is_same_v<T, transfer::ChunkReady>) {
            inventory_.chunk_ready(now_, item);
            commands_.push_back(item);
          } else if constexpr (std::is_same_v<T, transfer::SwarmFailed>) {
            inventory_.failed(item);
            commands_.push_back(item);
          } else if constexpr (std::is_same_v<T, transfer::SwarmCommitted>) {
            inventory_.committed(now_, item);
            commands_.push_back(item);
            retry_downloads();
          } else {
            commands_.push_back(std::move(item));
          }
        },
        *output);
  }
  return routed;
}

void Distributor::begin_download(WaitingDownload download) {
  transfer::CreateBlob& create = download.create;
  if (inventory_.begin_download(now_, create)) return commands_.push_back(std::move(create));
  if (now_ < download.deadline && inventory_.may_fit_after_commits(create))
    return waiting_downloads_.push_back(std::move(download));
  exchange_.blob_opened(now_, create.swarm, std::nullopt);
}

void Distributor::retry_downloads() {
  for (WaitingDownload& download : std::exchange(waiting_downloads_, {}))
    begin_download(std::move(download));
}

void Distributor::cancel_download(SwarmId swarm) {
  const auto is_own = [swarm](const WaitingDownload& each) { return each.create.swarm == swarm; };
  if (std::erase_if(waiting_downloads_, is_own) > 0)
    exchange_.blob_opened(now_, swarm, std::nullopt);
}

void Distributor::send_claim(const NodeId& to, ByteView message) {
  const gossip::Member* member = gossip_.find(to);
  if (member != nullptr && member->version_max >= claim_bundles_version) {
    if (bundles_.add(to, message, gossip_.app_payload_bytes_max())) return;
    flush_claims();
  }
  gossip_.send_app(now_, to, app_kind_claims, message);
}

void Distributor::flush_claims() {
  for (const auto& [to, bundle] : bundles_.take())
    gossip_.send_app(now_, to, app_kind_claim_bundle, bundle);
}

std::optional<gossip::Transmit> Distributor::poll_transmit(bool holds_claims) {
  if (!holds_claims) flush_claims();
  auto transmit = gossip_.poll_transmit();
  if (transmit) {
    const std::size_t headers =
        transmit->to.is_v4() ? ip4_udp_header_bytes : limits::ip_udp_header_bytes;
    background_.add(protocol_of(transmit->topic), headers + transmit->datagram.size());
  }
  return transmit;
}

void Distributor::serve(TimePoint now, const Digest& digest, std::optional<std::uint64_t> size) {
  now_ = now;
  if (!size) return exchange_.blob_gone(now, digest);
  exchange_.blob_available(now, digest, *size);
}

void Distributor::announce(TimePoint now, const Digest& digest, std::optional<std::uint64_t> size) {
  if (!size) return gossip_.withdraw(now, digest);
  gossip_.announce(now, {digest, *size});
}

void Distributor::ensure_session(const NodeId& node) {
  if (nodes_.contains(node) || dialling_.contains(node)) return;
  const gossip::Member* member = gossip_.find(node);
  if (member == nullptr || member->endpoints.empty()) {
    exchange_.dial_failed(now_, node);
    return;
  }
  dialling_.insert(node);
  commands_.push_back(Dial{node, member->endpoints});
}

bool Distributor::advertises(const NodeId& node, const Endpoint& remote) const {
  const gossip::Member* member = gossip_.find(node);
  return member != nullptr && std::ranges::any_of(member->endpoints, [&](const Endpoint& endpoint) {
           return endpoint.address == remote.address;
         });
}

// TCP would need 20 s or more to notice, and no second session is dialled until then.
void Distributor::close_session_if_moved(const NodeId& node) {
  const auto remote = remotes_.find(node);
  if (remote == remotes_.end() || advertises(node, remote->second)) return;
  remotes_.erase(remote);
  commands_.push_back(transfer::CloseSession{nodes_.at(node), "the peer's address changed"});
}

void Distributor::send_bulk(const NodeId& to, Bytes frame) {
  const auto session = nodes_.find(to);
  if (session != nodes_.end()) {
    commands_.push_back(transfer::SendControl{session->second, std::move(frame)});
    return;
  }
  std::size_t waiting = frame.size();
  for (const auto& [node, frames] : waiting_bulk_) {
    for (const auto& held : frames) waiting += held.frame.size();
  }
  if (waiting > limits::waiting_bulk_bytes_max) return;
  auto& queue = waiting_bulk_[to];
  if (queue.size() >= limits::waiting_bulk_frames_max) queue.pop_front();
  queue.push_back({now_, std::move(frame)});
  ensure_session(to);
}

void Distributor::expire_bulk() {
  for (auto& [node, queue] : waiting_bulk_) {
    while (!queue.empty() && now_ - queue.front().since > bulk_wait_max) queue.pop_front();
  }
  std::erase_if(waiting_bulk_, [](const auto& entry) { return entry.second.empty(); });
}

std::optional<Command> Distributor::poll_command() { return take_front(commands_); }

std::optional<TimePoint> Distributor::poll_timeout() const {
  const auto next = earliest(gossip_.poll_timeout(), exchange_.poll_timeout());
  return waiting_downloads_.empty() ? next : earliest(next, waiting_downloads_.front().deadline);
}

std::vector<NodeId> Distributor::holders_of(const Digest& digest) {
  std::vector<NodeId> found;
  gossip_.holders(digest, found);
  return found.empty() ? hinted_holders(digest) : found;
}

content::Holding Distributor::holding_of(const Digest& digest) {
  const bool is_here = inventory_.size_here(digest) || inventory_.is_committing(digest);
  if (is_here && inventory_.disk().is_readable()) return content::Holding::whole;
  std::array<NodeId, 8> sample;
  const std::size_t count = std::min(holders(digest, sample), sample.size());
  const auto best_of = [this](std::span<const NodeId> nodes) {
    content::Holding holding = content::Holding::lacking;
    for (const NodeId& node : nodes) {
      const gossip::Member* member = gossip_.find(node);
      if (member == nullptr || (is_member_paused_ && is_member_paused_(node))) continue;
      if (member->state == gossip::MemberState::alive) return content::Holding::whole;
      if (gossip::is_live(member->state)) holding = content::Holding::doubtful;
    }
    return holding;
  };
  const content::Holding sampled = best_of(std::span(sample).first(count));
  return sampled == content::Holding::whole || count < sample.size() ? sampled
                                                                     : best_of(holders_of(digest));
}

std::vector<NodeId> Distributor::hinted_holders(const Digest& digest) const {
  const HolderHints::Hint* hint = hints_.find(digest);
  std::vector<NodeId> nodes = hint == nullptr ? std::vector<NodeId>() : hint->nodes;
  std::erase_if(nodes, [this](const NodeId& node) { return node == self_ || !is_live(node); });
  return nodes;
}

std::span<const NodeId> Distributor::registrar_candidates() const {
  return gossip_.registrar_candidates();
}

bool Distributor::is_live(const NodeId& node) const {
  const gossip::Member* member = gossip_.find(node);
  return member != nullptr && member->compatible && gossip::is_live(member->state);
}

bool Distributor::knows_ranges(const NodeId& node) const {
  constexpr std::uint8_t ranges_version = 6;
  const gossip::Member* member = gossip_.find(node);
  return member != nullptr && member->version_max >= ranges_version;
}

std::size_t Distributor::holders(const Digest& digest, std::span<NodeId> out) {
  std::size_t count = gossip_.lookup(now_, digest, out);
  for (const NodeId& node : hinted_holders(digest)) {
    if (count < out.size() && std::ranges::count(out.first(count), node) == 0) out[count++] = node;
  }
  return count;
}

std::optional<std::uint64_t> Distributor::announced_size(const Digest& digest) const {
  const HolderHints::Hint* hint = hints_.find(digest);
  return hint != nullptr ? hint->size : gossip_.content_size(digest);
}

std::uint64_t Distributor::zone(const NodeId& node) const {
  const gossip::Member* member = gossip_.find(node);
  // A session can open before gossip brings its node. That must not split a cluster of one zone.
  if (member == nullptr) member = gossip_.find(self_);
  return member == nullptr ? 0 : std::hash<std::string>()(member->zone);
}

Holdings Distributor::holdings() const {
  Holdings holdings = exchange_.holdings();
  holdings.merge(inventory_.holdings());
  return holdings;
}

void Distributor::check_invariants() const {
  gossip_.check_invariants();
  exchange_.check_invariants();
  inventory_.catalog().check_invariants();
  for (const auto& [node, session] : nodes_) WAGGLE_ASSERT(sessions_.at(session) == node);
  WAGGLE_ASSERT(nodes_.size() == sessions_.size());
}

}  // namespace waggle::node
