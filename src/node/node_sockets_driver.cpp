// The sockets between nodes: gossip's, the sessions', the multicast group's, and what comes on
// them.
#include "base/io/async_driver.hpp"
#include "node/error.hpp"
#include "node/join/address_driver.hpp"
#include "node/node_driver.hpp"
#include "node/system/log_driver.hpp"

#include <spdlog/spdlog.h>

#include <utility>

namespace waggle::node {
namespace {

/// With no more threads than these the strand seals and opens itself: handing a batch to a worker
/// and back costs a quarter of what sealing it does, and the CPUs have enough to do.
constexpr std::size_t workers_for_hashing = 2;

/// A label of bounded variety: our own reasons by name, whatever the system says as one.
std::string reason_label(const boost::system::error_code& error) {
  return error.category() == transfer::transfer_category() ? error.message() : "connection_lost";
}

/// Part of a session's ordinary life.
bool is_ordinary_end(const boost::system::error_code& error) {
  return error == transfer::TransferError::closed_by_peer ||
         error == transfer::TransferError::closed_locally ||
         error == transfer::TransferError::duplicate_session ||
         error == transfer::TransferError::session_moved;
}

transfer::BlockFrame frame_of(const transfer::PayloadHeader& header) {
  return {header.tag, header.chunk, header.offset, header.length, header.relayed};
}

}  // namespace

void NodeDriver::open_sockets() {
  if (const auto opened = open_gossip_sockets(); !opened) {
    throw StartError(1, "cannot bind gossip (cluster.bind): " + opened.error().message());
  }
  set_rates(config_.config);
  if (const auto opened = open_transfer_sockets(); !opened) {
    throw StartError(1, "cannot bind transfer (cluster.bind): " + opened.error().message());
  }
  if (!config_.config.transfer.multicast.empty()) open_multicast(keys_);
}

Result<void> NodeDriver::open_gossip_sockets() {
  udp_ = std::make_unique<gossip::UdpDriver>(
      context_.get_executor(), bound_,
      [this](const Endpoint& from, ByteView datagram) {
        distributor_->handle_datagram(now(), from, datagram);
        pump();
      },
      [](const Endpoint& to) { return local_address_towards(to, 0); });
  if (const auto opened = udp_->start(); !opened) return opened;
  if (!groups_.empty()) {
    if (const auto joined = udp_->join(groups_, multicast_interfaces(bound_)); !joined)
      spdlog::warn("multicast group {}: {}", groups_.front().to_string(), joined.error().message());
  }
  return {};
}

Result<void> NodeDriver::open_transfer_sockets() {
  transfer::TcpConfig tcp;
  tcp.bind = bound_;
  tcp.cluster_name = config_.config.cluster.name;
  if (pool_threads() > workers_for_hashing) tcp.workers = payload_->workers();
  tcp.upload = upload_;
  tcp.download = download_;
  tcp.dscp = static_cast<std::uint8_t>(config_.config.transfer.dscp);
  if (tcp_) tcp_->stop();
  tcp_ = std::make_unique<transfer::TcpDriver>(context_.get_executor(), tcp, keys_, *identity_,
                                               random_, tcp_callbacks());
  return tcp_->start();
}

boost::asio::awaitable<void> NodeDriver::follow_addresses() {
  boost::asio::steady_timer timer(context_);
  boost::system::error_code logged;
  for (;;) {
    timer.expires_after(AddressWatch::interval);
    const auto [stopped] = co_await timer.async_wait(no_throw);
    if (stopped || draining_) co_return;
    const auto change = addresses_->poll();
    if (!change) continue;
    // A new IPv6 address cannot be bound until duplicate address detection has passed.
    const auto error = change_addresses(*change).error();
    if (std::exchange(logged, error) != error && error)
      spdlog::warn("cannot bind the new addresses of cluster.bind: {}; retrying", error.message());
  }
}

Result<void> NodeDriver::change_addresses(const AddressWatch::Change& change) {
  if (change.reopen) {
    const auto before = std::exchange(bound_, change.addresses.bound);
    // Gossip first: if it fails, the old sockets come back and no session is lost.
    if (const auto opened = open_gossip_sockets(); !opened) {
      bound_ = before;
      (void)open_gossip_sockets();
      return opened;
    }
    const auto listening = open_transfer_sockets();
    distributor_->sessions_reset(now());
    pump();
    if (!listening) return listening;
  }
  std::string text;
  for (const Endpoint& endpoint : change.addresses.advertised)
    text += (text.empty() ? "" : ", ") + endpoint.to_string();
  spdlog::info("this machine's addresses changed: advertising {}", text);
  addresses_->accept(change.addresses);
  distributor_->set_advertised(now(), change.addresses.advertised);
  pump();
  return {};
}

// Without the group everything goes on sessions.
void NodeDriver::open_multicast(const KeyRing& keys) {
  const std::string& text = config_.config.transfer.multicast;
  transfer::MulticastConfig group;
  group.group = std::get<JoinHint>(parse_join_hint("multicast:" + text)).endpoint;
  group.cluster_name = config_.config.cluster.name;
  group.upload = upload_;
  const auto interface = multicast_interface_for(group.group, bound_);
  if (!interface) {
    return spdlog::warn("transfer.multicast: no interface carries {}: not used", text);
  }
  group.interface = *interface;
  transfer::MulticastCallbacks callbacks;
  callbacks.on_control = [this](const NodeId& sender, ByteView message) {
    distributor_->handle_group(now(), sender, message);
    pump();
  };
  callbacks.on_payload = [this](const NodeId& sender, const transfer::PayloadHeader& header,
                                ByteView data) {
    if (!distributor_->exchange().hears(now(), sender)) return;
    if (!receive_payload(transfer::group_session, header, data))
      return early_frames_.keep(now(), header, data);
    for (const auto& early : early_frames_.begin(now(), header.tag))
      receive_payload(transfer::group_session, early.header, early.data);
  };
  callbacks.on_payload_sent = [this](const transfer::PayloadHeader& header) {
    payload_left(transfer::group_session, header);
    pump();  // it made room for what waits
  };
  auto driver = std::make_unique<transfer::MulticastDriver>(
      context_.get_executor(), group, keys, identity_->node_id(), random_, std::move(callbacks));
  if (const auto opened = driver->start(); !opened) {
    return spdlog::warn("transfer.multicast: cannot join {}: {}", text, opened.error().message());
  }
  multicast_ = std::move(driver);
  distributor_->exchange().group_opened(now());
}

transfer::TcpCallbacks NodeDriver::tcp_callbacks() {
  transfer::TcpCallbacks callbacks;
  callbacks.on_session_open = [this](SessionId session, const NodeId& peer, bool,
                                     const Endpoint& remote) {
    metrics_.count_handshake("ok");
    distributor_->session_opened(now(), session, peer, remote);
    pump();
  };
  callbacks.on_dial_failed = [this](const NodeId& peer, boost::system::error_code error) {
    spdlog::debug("dialling {} failed: {}", peer.short_string(), error.message());
    distributor_->dial_failed(now(), peer);
    pump();
  };
  callbacks.on_session_closed = [this](SessionId session, const NodeId& peer,
                                       boost::system::error_code error) {
    metrics_.count_session_closed(reason_label(error));
    if (!is_ordinary_end(error)) {
      if (const auto more = log_limiter_.admit(now(), LogSite::session)) {
        spdlog::info("session with {} ended: {}{}", peer.short_string(), error.message(),
                     suppressed_note(*more));
      }
    }
    distributor_->session_closed(now(), session);
    pump();
  };
  callbacks.on_control = [this](SessionId session, const Bytes& message) {
    distributor_->handle_control(now(), session, message);
    pump();
  };
  callbacks.payload_place = [this](SessionId session, const transfer::PayloadHeader& header) {
    const auto place = distributor_->exchange().place_ahead(session, frame_of(header));
    if (!place) return MutableByteView{};
    return payload_->block_place(place->swarm, header.chunk, place->source, header.offset,
                                 header.length);
  };
  callbacks.on_payload = [this](SessionId session, const transfer::PayloadHeader& header,
                                ByteView data) { receive_payload(session, header, data); };
  callbacks.on_payload_sent = [this](SessionId session, const transfer::PayloadHeader& header) {
    payload_left(session, header);
  };
  callbacks.on_payload_unavailable = [this](SessionId session,
                                            const transfer::PayloadHeader& header,
                                            boost::system::error_code error) {
    if (const auto more = log_limiter_.admit(now(), LogSite::unreadable_block)) {
      spdlog::warn("cannot read a block of chunk {} to send it: {}{}", to_value(header.chunk),
                   error.message(), suppressed_note(*more));
    }
    payload_left(session, header);
  };
  callbacks.on_handshake_failed = [this](boost::system::error_code error, bool outgoing) {
    metrics_.count_handshake(reason_label(error));
    if (error == transfer::TransferError::duplicate_session) return;  // the other dial won
    if (const auto more = log_limiter_.admit(now(), LogSite::handshake)) {
      spdlog::info("{} connection refused: {}{}", outgoing ? "outgoing" : "incoming",
                   error.message(), suppressed_note(*more));
    }
  };
  return callbacks;
}

bool NodeDriver::receive_payload(SessionId session, const transfer::PayloadHeader& header,
                                 ByteView data) {
  const transfer::BlockFrame frame = frame_of(header);
  bool has_place = false;
  input([&](TimePoint at, transfer::Exchange& exchange) {
    const auto buffer = exchange.block_received(at, session, frame);
    has_place = buffer.has_value();
    if (!has_place) return;
    if (buffer->is_near_end) tcp_->read_at_once();
    payload_->receive_block(buffer->swarm, header.chunk, buffer->source,
                            header.offset + buffer->skip, data.subspan(buffer->skip));
  });
  return has_place;
}

void NodeDriver::payload_left(SessionId session, const transfer::PayloadHeader& header) {
  // Counts only, on sessions: nothing to do comes of it, so the core need not be asked.
  if (!header.relayed) return distributor_->exchange().block_sent(now(), session);
  distributor_->exchange().relay_sent(now(), session, header.length);
  fetches_->relay_moved();
}

}  // namespace waggle::node
