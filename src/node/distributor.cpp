// Routing between the spokes' cores.
#include "node/distributor.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "base/timer_table.hpp"
#include "cache/keepers.hpp"
#include "transfer/session/session_message.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace waggle::node {
namespace {

/// The first byte of every control frame names who reads the rest.
enum class Channel : std::uint8_t { exchange = 1, gossip = 2, objects = 3 };

/// Kinds of sealed app payloads.
constexpr std::uint8_t app_kind_claims = 1;
constexpr std::size_t app_messages_max = 64;

constexpr Duration bulk_wait_max = std::chrono::seconds(3);

/// Each costs a look at all holders: beyond, age alone decides.
constexpr std::size_t keeper_tests_max = 2'000;
constexpr Duration keeper_verdict_age_max = std::chrono::seconds(1);

/// A former replica stays this long for reads under way, and as long as they take at this rate.
constexpr Duration obsolete_time_min = std::chrono::seconds(30);
constexpr std::uint64_t obsolete_bytes_per_second = limits::MiB;
constexpr std::size_t obsolete_per_upkeep_max = 20'000;
/// With more blobs than this, a node announces no further pieces of local objects.
constexpr std::size_t announced_pieces_max = limits::ids_per_origin_max / 4;

Bytes on_channel(Channel channel, ByteView message) {
  Bytes frame{static_cast<std::byte>(channel)};
  append(frame, message);
  return frame;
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
      id_key_(IdKey::for_cluster(config.gossip.cluster_name)),
      now_(now),
      gossip_(config.gossip, identity, random, now),
      exchange_(with_payload_size(config.exchange, gossip_), identity, *this, now),
      catalog_(config.cache_quota_bytes, config.cache_block_bytes),
      eviction_(config.eviction),
      double_copy_max_(config.double_copy_max) {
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
  settle(now);
}

void Distributor::set_hints(TimePoint now, std::vector<Endpoint> hints, bool more_expected) {
  now_ = now;
  gossip_.set_hints(now, std::move(hints), more_expected);
  settle(now);
}

void Distributor::set_keys(TimePoint now, const KeyRing& keys) {
  now_ = now;
  gossip_.set_keys(now, keys);
  settle(now);
}

void Distributor::set_advertised(TimePoint now, const std::vector<Endpoint>& endpoints) {
  now_ = now;
  gossip_.set_advertised(now, endpoints);
  settle(now);
}

void Distributor::sessions_reset(TimePoint now) {
  for (const NodeId& peer : std::set(dialling_)) dial_failed(now, peer);
  const auto closed = sessions_;
  for (const auto& [session, peer] : closed) session_closed(now, session);
  // A peer gives up its half of the old session when a new one arrives.
  for (const auto& [session, peer] : closed) ensure_session(peer);
  settle(now);
}

void Distributor::drain(TimePoint now, bool is_draining) {
  now_ = now;
  gossip_.set_draining(now, is_draining);
  settle(now);
}

void Distributor::leave(TimePoint now) {
  now_ = now;
  gossip_.leave(now);
  settle(now);
}

void Distributor::session_opened(TimePoint now, SessionId session, const NodeId& peer,
                                 const std::optional<Endpoint>& remote) {
  now_ = now;
  dialling_.erase(peer);
  remotes_.erase(peer);
  if (remote && advertises(peer, *remote)) remotes_[peer] = *remote;
  std::optional<SessionId> replaced;
  if (const auto old = nodes_.find(peer); old != nodes_.end()) replaced = old->second;
  sessions_[session] = peer;
  nodes_[peer] = session;
  gossip_.note_contact(now, peer);
  exchange_.session_opened(now, session, peer);
  // The new one first: swarms that were on the old one go on there at once.
  if (replaced) {
    sessions_.erase(*replaced);
    exchange_.session_closed(now, *replaced);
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
  nodes_.erase(found->second);
  remotes_.erase(found->second);
  sessions_.erase(found);
  exchange_.session_closed(now, session);
  settle(now);
}

void Distributor::dial_failed(TimePoint now, const NodeId& peer) {
  now_ = now;
  dialling_.erase(peer);
  waiting_bulk_.erase(peer);
  if (!nodes_.contains(peer)) exchange_.dial_failed(now, peer);
  settle(now);
}

void Distributor::handle_control(TimePoint now, SessionId session, ByteView frame) {
  now_ = now;
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  const auto channel = frame.empty() ? 0 : std::to_integer<std::uint8_t>(frame[0]);
  if (channel == static_cast<std::uint8_t>(Channel::exchange)) {
    exchange_.handle_control(now, session, frame.subspan(1));
  } else if (channel == static_cast<std::uint8_t>(Channel::gossip)) {
    gossip_.handle_bulk(now, found->second, frame.subspan(1));
  } else if (channel == static_cast<std::uint8_t>(Channel::objects)) {
    if (app_messages_.size() < app_messages_max) {
      app_messages_.push_back({found->second, static_cast<std::uint8_t>(AppKind::objects),
                               Bytes(frame.begin() + 1, frame.end())});
    }
  } else {
    commands_.push_back(transfer::CloseSession{session, "unknown channel"});
  }
  settle(now);
}

void Distributor::handle_group(TimePoint now, const NodeId& sender, ByteView frame) {
  now_ = now;
  const auto channel = frame.empty() ? 0 : std::to_integer<std::uint8_t>(frame[0]);
  if (channel != static_cast<std::uint8_t>(Channel::exchange)) return;
  exchange_.handle_group(now, sender, frame.subspan(1));
  settle(now);
}

void Distributor::store_scanned(TimePoint now) {
  now_ = now;
  gossip_.store_scanned(now);
  settle(now);
}

void Distributor::content_found(TimePoint now, const Digest& digest, std::uint64_t size,
                                TimePoint last_use, bool pinned) {
  now_ = now;
  if (pinned) holds_.set_pinned(digest, true);
  catalog_.add_blob(digest, size, last_use, holds_.is_protected(digest));
  exchange_.blob_available(now, digest, size);
  blob_stored(digest, size);
  settle(now);
}

void Distributor::partial_found(const Digest& digest, const std::string& origin, std::uint64_t size,
                                Bitfield held, TimePoint last_use) {
  catalog_.add_partial(digest, origin, size, std::move(held), last_use);
}

void Distributor::content_lost(TimePoint now, const Digest& digest) {
  now_ = now;
  catalog_.erase({digest, std::nullopt});
  forget_blob(digest);
  settle(now);
}

void Distributor::content_damaged(TimePoint now, const Digest& digest) {
  holds_.set_damaged(digest, now);
  content_lost(now, digest);
}

void Distributor::reject_requests(SessionId session, const SwarmTag& tag) {
  if (!sessions_.contains(session)) return;
  const transfer::RejectMessage reject{tag, std::nullopt, transfer::RejectReason::not_found};
  commands_.push_back(
      transfer::SendControl{session, on_channel(Channel::exchange, transfer::encode(reject))});
}

void Distributor::forget_blob(const Digest& digest) {
  if (other_store_.contains(digest)) return;
  exchange_.blob_gone(now_, digest);
  withdraw(digest);
}

void Distributor::other_store_found(TimePoint now, const Digest& digest, std::uint64_t size) {
  now_ = now;
  const cache::CopyEntry* own = catalog_.find_blob(digest);
  if (own != nullptr && own->size != size) return;
  OtherCopy& copy = other_store_[digest];
  other_bytes_ += size - copy.size;
  copy = {size, now};
  update_flags(digest);
  exchange_.blob_available(now, digest, size);
  announce(digest, size);
  settle(now);
}

void Distributor::other_store_lost(TimePoint now, const Digest& digest) {
  now_ = now;
  const auto copy = other_store_.find(digest);
  if (copy == other_store_.end()) return;
  other_bytes_ -= copy->second.size;
  other_store_.erase(copy);
  update_flags(digest);
  if (catalog_.find_blob(digest) == nullptr) forget_blob(digest);
  settle(now);
}

std::optional<std::uint64_t> Distributor::remove(TimePoint now, const Digest& digest) {
  now_ = now;
  std::vector<cache::Victim> victims;
  const auto& copies = catalog_.copies();
  for (auto copy = copies.lower_bound({digest, std::nullopt});
       copy != copies.end() && copy->first.digest == digest; ++copy) {
    const bool under_way = copy->first.origin && copy->second.users > 0;
    const bool is_held = !copy->first.origin && (holds_.is_held(digest) || !knows_replicas_);
    if (!under_way && !is_held)
      victims.push_back({.copy = copy->first, .bytes = copy->second.bytes});
  }
  if (victims.empty()) return std::nullopt;
  const std::uint64_t freed = evict(victims);
  settle(now);
  return freed;
}

std::uint64_t Distributor::collect_garbage(TimePoint now) {
  now_ = now;
  std::vector<cache::Victim> victims;
  for (const auto& [key, copy] : catalog_.copies()) {
    const bool needless = key.origin || (copy.redundant && !copy.pinned && knows_replicas_);
    if (needless && copy.users == 0) victims.push_back({.copy = key, .bytes = copy.bytes});
  }
  const std::uint64_t freed = evict(victims);
  if (knows_replicas_) drop_obsolete(TimePoint::max(), SIZE_MAX);
  settle(now);
  return freed;
}

void Distributor::set_pinned(const Digest& digest, bool pinned) {
  holds_.set_pinned(digest, pinned);
  update_flags(digest);
}

void Distributor::hold(const Digest& digest, cache::Hold kind) {
  holds_.hold(digest, kind);
  update_flags(digest);
}

void Distributor::release_hold(TimePoint now, const Digest& digest, cache::Hold kind,
                               std::uint64_t read_bytes) {
  const auto reading = std::chrono::seconds(read_bytes / obsolete_bytes_per_second);
  holds_.release(digest, kind, now + obsolete_time_min + reading);
  update_flags(digest);
}

void Distributor::update_flags(const Digest& digest) {
  if (!catalog_.set_pinned(digest, holds_.is_protected(digest))) return;
  catalog_.set_redundant(digest, other_store_.contains(digest) || holds_.is_obsolete(digest));
}

void Distributor::set_knows_replicas(TimePoint now, bool knows_replicas) {
  if (std::exchange(knows_replicas_, knows_replicas) != knows_replicas && knows_replicas)
    disk_free(now, disk_free_bytes_);
}

bool Distributor::make_room(TimePoint now, std::uint64_t bytes) {
  now_ = now;
  const bool has_room = evict_for(bytes, nullptr);
  settle(now);
  return has_room;
}

bool Distributor::evict_for(std::uint64_t bytes, const cache::CopyKey* spare) {
  const auto room = eviction_.make_room(catalog_, bytes, disk_free_bytes_, keeper_test(), spare);
  if (!knows_replicas_) return room.possible && room.victims.empty();
  evict(room.victims);
  return room.possible;
}

std::optional<std::uint64_t> Distributor::size_here(const Digest& digest) const {
  if (const auto* own = catalog_.find_blob(digest)) return own->size;
  const auto other = other_store_.find(digest);
  return other == other_store_.end() ? std::nullopt : std::optional(other->second.size);
}

void Distributor::drop_obsolete(TimePoint due, std::size_t count_max) {
  for (const Digest& digest : holds_.take_due(due, count_max)) {
    const cache::CopyEntry* own = catalog_.find_blob(digest);
    if (own != nullptr && own->users > 0) {
      holds_.set_obsolete(digest, now_ + obsolete_time_min);
      continue;
    }
    if (holds_.clear_damaged(digest))
      commands_.push_back(RemoveBlob{digest, RemoveBlob::Files::damaged});
    if (own == nullptr || own->pinned) {
      update_flags(digest);
      continue;
    }
    catalog_.erase({digest, std::nullopt});
    forget_blob(digest);
    commands_.push_back(RemoveBlob{digest, RemoveBlob::Files::blob_and_sidecar});
  }
}

// The disk holds one copy in the long run, not two.
void Distributor::drop_doubles() {
  std::vector<cache::Victim> victims;
  for (const auto& [digest, other] : other_store_) {
    if (now_ - other.since < double_copy_max_) continue;
    const cache::CopyEntry* own = catalog_.find_blob(digest);
    if (own != nullptr && own->users == 0 && !own->pinned)
      victims.push_back({.copy = {digest, std::nullopt}, .bytes = own->bytes});
  }
  evict(victims);
}

void Distributor::announce_name(TimePoint now, const gossip::NameRecord& name,
                                std::uint64_t hlc_ms) {
  now_ = now;
  gossip_.announce_name(now, name, hlc_ms);
  settle(now);
}

cache::KeeperTest Distributor::keeper_test() {
  if (now_ - keepers_since_ > keeper_verdict_age_max) {
    keepers_ = {};
    keepers_since_ = now_;
  }
  return [this, tests = std::size_t{0}](const Digest& digest) mutable {
    if (++tests > keeper_tests_max) return false;
    if (keepers_.contains(digest)) return true;
    if (!cache::is_keeper(id_key_, self_, holders_of(digest), digest)) return false;
    keepers_.insert(digest);
    return true;
  };
}

void Distributor::disk_free(TimePoint now, std::uint64_t bytes) {
  now_ = now;
  disk_free_bytes_ = bytes;
  if (knows_replicas_) {
    evict(eviction_.relieve(catalog_, bytes, keeper_test()).victims);
    drop_doubles();
    drop_obsolete(now, obsolete_per_upkeep_max);
  }
  settle(now);
}

std::optional<SwarmId> Distributor::open(TimePoint now, const transfer::SwarmKey& key) {
  now_ = now;
  const cache::CopyEntry* partial = catalog_.find_partial(key.digest, key.origin);
  const auto size_hint = partial == nullptr ? std::nullopt : std::optional(partial->size);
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

void Distributor::send_objects(TimePoint now, const NodeId& to, ByteView payload) {
  now_ = now;
  send_bulk(to, on_channel(Channel::objects, payload));
  settle(now);
}

std::optional<gossip::AppMessage> Distributor::poll_app_message() {
  if (app_messages_.empty()) return std::nullopt;
  gossip::AppMessage message = std::move(app_messages_.front());
  app_messages_.pop_front();
  return message;
}

bool Distributor::route_gossip() {
  bool routed = false;
  std::vector<NodeId>
      changed;  // of a whole packet at once: the exchange copies the list of members
  const auto pass_changes = [&] {
    if (changed.empty()) return;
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
            } else if (app_messages_.size() < app_messages_max) {
              app_messages_.push_back(std::move(item));
            }
          } else if constexpr (std::is_same_v<T, gossip::BulkSend>) {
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
            gossip_.send_app(now_, item.to, app_kind_claims, item.payload);
          } else if constexpr (std::is_same_v<T, transfer::SendControl>) {
            commands_.push_back(
                transfer::SendControl{item.session, on_channel(Channel::exchange, item.message)});
          } else if constexpr (std::is_same_v<T, transfer::CreateBlob>) {
            create_blob(std::move(item));
          } else if constexpr (std::is_same_v<T, transfer::CloseBlob>) {
            close_blob(item);
            commands_.push_back(item);
          } else if constexpr (std::is_same_v<T, transfer::ChunkReady>) {
            chunk_ready(item);
            commands_.push_back(item);
          } else if constexpr (std::is_same_v<T, transfer::SwarmCommitted>) {
            committed(item);
            commands_.push_back(item);
          } else {
            commands_.push_back(std::move(item));
          }
        },
        *output);
  }
  return routed;
}

void Distributor::create_blob(transfer::CreateBlob create) {
  if (transfer::is_transient(create.key)) return commands_.push_back(std::move(create));
  const auto& [digest, origin] = create.key;
  const cache::CopyKey own{digest, origin};
  const cache::CopyEntry* held = catalog_.find_partial(digest, origin);
  const std::uint64_t missing =
      create.size - (held != nullptr && held->size == create.size ? held->bytes : 0);
  if (!evict_for(missing, &own) || !catalog_.begin(now_, digest, origin, create.size)) {
    exchange_.blob_opened(now_, create.swarm, std::nullopt);
    return;
  }
  partials_[create.swarm] = create.key;
  commands_.push_back(std::move(create));
}

void Distributor::chunk_ready(const transfer::ChunkReady& ready) {
  const auto partial = partials_.find(ready.swarm);
  if (partial == partials_.end()) return;
  catalog_.chunk_stored(now_, partial->second.digest, partial->second.origin, ready.chunk);
}

void Distributor::committed(const transfer::SwarmCommitted& done) {
  const auto partial = partials_.find(done.swarm);
  WAGGLE_ASSERT(partial != partials_.end());
  catalog_.commit(now_, partial->second.digest, partial->second.origin,
                  holds_.is_protected(done.digest));
  partials_.erase(partial);
  blob_stored(done.digest, done.size);
}

void Distributor::blob_stored(const Digest& digest, std::uint64_t size) {
  if (holds_.clear_damaged(digest))
    commands_.push_back(RemoveBlob{digest, RemoveBlob::Files::replaced_damaged});
  update_flags(digest);
  const bool is_unlisted = catalog_.blob_count() > announced_pieces_max && is_piece(digest);
  if (!is_unlisted) announce(digest, size);
}

void Distributor::announce(const Digest& digest, std::uint64_t size) {
  if (const auto displaced = announced_.add(digest)) gossip_.withdraw(now_, *displaced);
  gossip_.announce(now_, {digest, size});
}

void Distributor::withdraw(const Digest& digest) {
  announced_.erase(digest);
  gossip_.withdraw(now_, digest);
}

void Distributor::close_blob(const transfer::CloseBlob& close) {
  const auto partial = partials_.find(close.swarm);
  if (partial == partials_.end()) return;
  const auto& [digest, origin] = partial->second;
  catalog_.end(now_, digest, origin);
  if (close.discard) catalog_.erase({digest, origin});
  partials_.erase(partial);
}

std::uint64_t Distributor::evict(const std::vector<cache::Victim>& victims) {
  std::uint64_t freed = 0;
  for (const auto& victim : victims) {
    ++evictions_;
    freed += victim.bytes;
    WAGGLE_ASSERT(victim.copy.origin || !holds_.is_held(victim.copy.digest));
    catalog_.erase(victim.copy);
    if (victim.copy.origin) {
      commands_.push_back(RemovePartial{victim.copy.digest, *victim.copy.origin});
      continue;
    }
    const Digest& digest = victim.copy.digest;
    forget_blob(digest);
    // A sidecar saves hashing a large blob again if containerd has it, or gets it later.
    const bool keeps_sidecar =
        other_store_.contains(digest) ||
        (victim.bytes >= limits::single_chunk_below && !holds_.is_obsolete(digest));
    commands_.push_back(RemoveBlob{
        digest, keeps_sidecar ? RemoveBlob::Files::blob : RemoveBlob::Files::blob_and_sidecar});
  }
  return freed;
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

std::optional<Command> Distributor::poll_command() {
  if (commands_.empty()) return std::nullopt;
  Command command = std::move(commands_.front());
  commands_.pop_front();
  return command;
}

std::optional<TimePoint> Distributor::poll_timeout() const {
  return earliest(gossip_.poll_timeout(), exchange_.poll_timeout());
}

std::vector<NodeId> Distributor::holders_of(const Digest& digest) {
  std::vector<NodeId> found;
  gossip_.holders(digest, found);
  return found.empty() ? hinted_holders(digest) : found;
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
  return member == nullptr ? 0 : std::hash<std::string>()(member->zone);
}

void Distributor::check_invariants() const {
  gossip_.check_invariants();
  exchange_.check_invariants();
  catalog_.check_invariants();
  for (const auto& [node, session] : nodes_) WAGGLE_ASSERT(sessions_.at(session) == node);
  WAGGLE_ASSERT(nodes_.size() == sessions_.size());
}

}  // namespace waggle::node
