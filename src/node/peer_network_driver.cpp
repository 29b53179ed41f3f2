// Opens the cluster's sockets, and opens them again when the machine's addresses change.
#include "node/peer_network_driver.hpp"

#include "base/io/async_driver.hpp"
#include "gossip/io/udp_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/network/member_name.hpp"
#include "node/system/address_driver.hpp"
#include "node/system/error.hpp"
#include "node/system/log_driver.hpp"
#include "transfer/io/session_path.hpp"

#include <string>
#include <utility>

namespace waggle::node {

namespace asio = boost::asio;

PeerNetwork::PeerNetwork(const asio::any_io_executor& executor, ClusterSetup setup,
                         const TransferLinks::Deps& deps)
    : executor_(executor),
      core_(deps.core),
      self_(deps.identity.node_id()),
      keys_(std::move(setup.keys)),
      bound_(setup.addresses.current().bound),
      gossip_groups_(std::move(setup.gossip_groups)),
      addresses_(std::move(setup.addresses)),
      links_(executor, deps) {
  const char* const bind_advice = "; stop the program that uses it, or choose another address";
  if (const auto opened = open_gossip_sockets(); !opened)
    throw StartError(
        1, "cannot bind the UDP port of cluster.bind: " + opened.error().message() + bind_advice);
  if (const auto opened = links_.listen(bound_, keys_); !opened)
    throw StartError(
        1, "cannot bind the TCP port of cluster.bind: " + opened.error().message() + bind_advice);
  links_.join_multicast(bound_, keys_);
}

PeerNetwork::~PeerNetwork() = default;

void PeerNetwork::start() { spawn(executor_, follow_addresses()); }

void PeerNetwork::upkeep() {
  links_.expire_early_frames();
  log_versions();
}

void PeerNetwork::send(const gossip::Transmit& transmit) {
  udp_->send(transmit.to, transmit.datagram);
}

void PeerNetwork::execute(const ReportClone& report) const {
  const gossip::CloneSeen& seen = report.seen;
  const gossip::Gossip& gossip = core_.distributor().gossip();
  logger(LogModule::gossip)
      .error(
          "duplicate node ID: {} runs at both {} and {}{}, perhaps from a cloned disk image; on "
          "one of them, stop waggled, remove the file `identity` from node.data_dir and start "
          "waggled again",
          seen.id == self_ ? "this node" : "member " + member_name(gossip, seen.id),
          seen.at.to_string(), seen.other.to_string(),
          seen.other_name.empty() ? "" : " (" + seen.other_name + ")");
}

void PeerNetwork::set_keys(const KeyRing& keys) {
  const KeyNames names = names_of(keys);
  if (names != key_names()) {
    logger(LogModule::gossip)
        .info("cluster keys changed: primary key {}{}", waggle::to_text(names.seals),
              names.opens == 0 ? "" : ", secondary key " + waggle::to_text(names.opens));
    keys_changed_at_ = core_.now();
  }
  keys_ = keys;
  core_.distributor().set_keys(core_.now(), keys);
  links_.set_keys(keys);
  core_.pump();
}

void PeerNetwork::set_seeds(Seeds seeds) {
  addresses_.set_seeds(std::move(seeds));
  if (!core_.is_draining()) check_addresses();
}

std::optional<PeerNetwork::MemberPath> PeerNetwork::path_to(const gossip::Member& member) {
  const auto remote = links_.tcp().remote_of(member.id);
  if (!remote) return std::nullopt;
  const transfer::PathInUse path =
      transfer::path_in_use(*remote, member.endpoints, addresses_.current().advertised);
  return MemberPath{path.advertised ? path.advertised->to_string() : remote->address_string(),
                    path.is_fallback};
}

Result<void> PeerNetwork::open_gossip_sockets() {
  udp_ = std::make_unique<gossip::UdpDriver>(
      executor_, bound_,
      [this](const Endpoint& from, ByteView datagram) {
        join_attempts_.note(core_.now(), from, datagram);
        core_.distributor().handle_datagram(core_.now(), from, datagram);
        core_.pump();
      },
      [](const Endpoint& to) { return local_address_towards(to, 0); });
  if (const auto opened = udp_->start(); !opened) return opened;
  if (gossip_groups_.empty() || bound_.empty()) return {};
  if (const auto joined = udp_->join(gossip_groups_, multicast_interfaces(bound_)); !joined) {
    logger(LogModule::gossip)
        .warn(
            "cannot join gossip multicast group {}: {}; check the multicast route, or list "
            "addresses in cluster.join",
            gossip_groups_.front().to_string(), joined.error().message());
  }
  return {};
}

asio::awaitable<void> PeerNetwork::follow_addresses() {
  for (;;) {
    co_await sleep_for(AddressWatch::interval);
    if (core_.is_draining()) co_return;
    check_addresses();
  }
}

void PeerNetwork::check_addresses() {
  const auto change = addresses_.poll();
  if (!change) return;
  const auto error = change_addresses(*change).error();
  if (std::exchange(logged_bind_error_, error) != error && error)
    logger(LogModule::gossip)
        .warn("cannot bind the new addresses of cluster.bind: {}; retrying", error.message());
}

Result<void> PeerNetwork::change_addresses(const AddressWatch::Change& change) {
  if (change.reopen) {
    const auto before = std::exchange(bound_, change.addresses.bound);
    // Gossip first: if it fails, the old sockets come back.
    if (const auto opened = open_gossip_sockets(); !opened) {
      bound_ = before;
      (void)open_gossip_sockets();
      return opened;
    }
    const std::vector<Endpoint> machine = own_endpoints({Endpoint()});
    if (const auto listening = links_.tcp().rebind(bound_, machine); !listening) return listening;
    links_.join_multicast(bound_, keys_);
  }
  std::string text;
  for (const Endpoint& endpoint : change.addresses.advertised)
    text += (text.empty() ? "" : ", ") + endpoint.to_string();
  logger(LogModule::gossip).info("now advertising {}", text);
  addresses_.accept(change.addresses);
  core_.distributor().set_advertised(core_.now(), change.addresses.advertised);
  core_.pump();
  return {};
}

void PeerNetwork::log_versions() {
  const gossip::Gossip& gossip = core_.distributor().gossip();
  const unsigned version = gossip.cluster_version();
  const std::size_t incompatible = gossip.stats().incompatible;
  if (version != std::exchange(logged_version_, version)) {
    logger(LogModule::gossip).info("the cluster uses protocol version {}", version);
  }
  if (incompatible > std::exchange(logged_incompatible_, incompatible)) {
    logger(LogModule::gossip)
        .warn(
            "{} members have no protocol version in common with this node and share no content "
            "with it; upgrade the older nodes",
            incompatible);
  }
}

}  // namespace waggle::node
