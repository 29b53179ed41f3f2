// A node answers nothing to a sender with the wrong key or cluster name, but it closes the
// connection differently. With an unknown key id it reads only the preamble, so its kernel resets
// the connection. With a known key id it reads the whole first message, and closes in order.
#include "control/doctor/peer_probes_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/socket_address_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/address_driver.hpp"
#include "transfer/session/handshake.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/error.hpp>
#include <boost/beast/core/tcp_stream.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using ProbedPeer = ops::DoctorFacts::Peer;

constexpr Duration probe_connect_timeout = std::chrono::milliseconds(1500);  ///< for all addresses
constexpr Duration probe_handshake_timeout = std::chrono::milliseconds(1500);
constexpr Duration probe_udp_timeout = std::chrono::milliseconds(2500);
constexpr Duration probe_udp_interval = std::chrono::milliseconds(100);
constexpr unsigned full_packets_max = 10;
constexpr Duration dial_back_result_kept_for = std::chrono::seconds(1);
/// Well below limits::half_open_handshakes_max, because they all connect at once.
constexpr std::size_t dial_backs_requested_max = 16;
constexpr std::size_t dial_backs_served_max = 64;
constexpr std::size_t addresses_per_hint_max = 8;

const char* dial_problem(DialResult result) {
  switch (result) {
    case DialResult::timed_out:
      return "connection timed out";
    case DialResult::refused:
      return "connection refused";
    case DialResult::unreachable:
      return "no route to host";
    case DialResult::unknown:
    case DialResult::connected:
      break;
  }
  return "";
}

/// Tries the addresses in order, as a transfer session does.
asio::awaitable<DialResult> connect_to_any(boost::beast::tcp_stream* stream,
                                           std::vector<Endpoint> endpoints) {
  DialResult result = DialResult::unreachable;
  for (const Endpoint& endpoint : endpoints) {
    const asio::ip::tcp::endpoint address = to_asio(endpoint);
    stream->close();
    stream->expires_after(probe_connect_timeout / endpoints.size());
    const auto [error] = co_await stream->async_connect(address, no_throw);
    if (!error) co_return DialResult::connected;
    if (error == boost::beast::error::timeout) result = DialResult::timed_out;
    if (error == asio::error::connection_refused) result = DialResult::refused;
  }
  co_return result;
}

ProbedPeer::Tcp handshake_refusal(const boost::system::error_code& error) {
  if (error == asio::error::connection_reset) return ProbedPeer::Tcp::other_key;
  return error == asio::error::eof ? ProbedPeer::Tcp::other_name : ProbedPeer::Tcp::silent;
}

bool is_own_address(const std::vector<Endpoint>& own, const Endpoint& endpoint) {
  return std::ranges::any_of(own, [&](const Endpoint& mine) {
    if (mine == endpoint) return true;
    return mine.port == endpoint.port && local_address_towards(endpoint, endpoint.port) == endpoint;
  });
}

bool answers_echo(const gossip::Member& member) {
  return member.compatible && member.version_max >= app_services_version;
}

}  // namespace

struct PeerProbes::TcpAnswer {
  ProbedPeer::Tcp tcp = ProbedPeer::Tcp::silent;
  std::string problem;
  std::optional<NodeId> node;  ///< who answered
};

PeerProbes::PeerProbes(asio::any_io_executor executor, std::string cluster_name,
                       const KeyRing& keys, CoreLoop& core)
    : executor_(std::move(executor)),
      cluster_name_(std::move(cluster_name)),
      keys_(keys),
      core_(core),
      probe_identity_(Identity::generate(random_)) {
  core_.on_app(AppKind::doctor,
               [this](const NodeId& from, ByteView payload) { receive(from, payload); });
}

void PeerProbes::start(const Shared& examination, const ProbePlan& plan) {
  ops::DoctorFacts& facts = examination->facts();
  std::size_t dial_backs = 0;
  for (const ProbePlan::Member& member : plan.members) {
    const std::size_t index = facts.peers.size();
    ProbedPeer& peer = facts.peers.emplace_back();
    peer.name = member.name;
    peer.address = member.endpoints.front().to_string();
    peer.is_alive = peer.gossips = member.is_alive;
    examination->start(probe_tcp(examination, index, member.endpoints));
    if (!member.is_alive) continue;
    const bool asks_dial_back = dial_backs++ < dial_backs_requested_max;
    examination->start(
        probe_udp(examination, index, member.id,
                  asks_dial_back ? ProbeMessage::Type::dial_back : ProbeMessage::Type::echo));
  }
  for (const ProbePlan::Hint& hint : plan.hints) {
    facts.hints.push_back({hint.text, Examination::no_answer, false, false, {}});
    examination->start(probe_hint(examination, facts.hints.size() - 1, hint, plan.own));
  }
}

asio::awaitable<void> PeerProbes::probe_hint(Shared examination, std::size_t index,
                                             ProbePlan::Hint hint, std::vector<Endpoint> own) {
  ops::DoctorFacts::Hint fact{hint.text, {}, false, false, {}};
  std::vector<Endpoint> addresses;
  if (const auto literal = Endpoint::parse_address(hint.host, hint.port)) {
    addresses.push_back(*literal);  // the resolver has one thread, which a hanging name blocks
  } else {
    asio::ip::tcp::resolver resolver(executor_);
    const std::string service = std::to_string(hint.port);
    const auto [error, results] = co_await resolver.async_resolve(hint.host, service, no_throw);
    fact.has_no_records = error == asio::error::host_not_found || error == asio::error::no_data;
    if (error) fact.problem = "the DNS lookup failed (" + error.message() + ")";
    for (const auto& result : results) {
      const std::string text = result.endpoint().address().to_string();
      if (const auto address = Endpoint::parse_address(text, hint.port))
        addresses.push_back(*address);
    }
  }
  const auto removed = std::erase_if(
      addresses, [&](const Endpoint& address) { return is_own_address(own, address); });
  fact.is_self = removed > 0 && addresses.empty();
  addresses.resize(std::min(addresses.size(), addresses_per_hint_max));
  for (const Endpoint& address : addresses)
    fact.peers.push_back(probe_address(examination, address));
  examination->facts().hints[index] = std::move(fact);
}

std::size_t PeerProbes::probe_address(const Shared& examination, const Endpoint& address) {
  auto& peers = examination->facts().peers;
  const std::string text = address.to_string();
  const auto known = std::ranges::find(peers, text, &ProbedPeer::address);
  const auto index = static_cast<std::size_t>(known - peers.begin());
  if (known == peers.end()) {
    peers.emplace_back().address = text;
    examination->start(probe_tcp(examination, index, {address}));
  }
  return index;
}

asio::awaitable<void> PeerProbes::probe_tcp(Shared examination, std::size_t index,
                                            std::vector<Endpoint> endpoints) {
  const TcpAnswer answer = co_await try_handshake(std::move(endpoints));
  ProbedPeer& peer = examination->facts().peers[index];
  peer.tcp = answer.tcp;
  peer.problem = answer.problem;
  if (peer.is_alive) co_return;  // its UDP probe is running
  peer.gossips = answer.tcp == ProbedPeer::Tcp::accepted;
  if (!answer.node) co_return;
  const gossip::Member* member = core_.distributor().gossip().find(*answer.node);
  peer.is_self = member != nullptr && member->is_self;
  if (!peer.is_self) co_await probe_udp(examination, index, *answer.node, ProbeMessage::Type::echo);
}

/// Stops when the other node has proven itself, so that no session is opened.
asio::awaitable<PeerProbes::TcpAnswer> PeerProbes::try_handshake(std::vector<Endpoint> endpoints) {
  TcpAnswer answer;
  boost::beast::tcp_stream stream(executor_);
  const DialResult dialled = co_await connect_to_any(&stream, std::move(endpoints));
  if (dialled != DialResult::connected) {
    answer.tcp = ProbedPeer::Tcp::unreachable;
    answer.problem = dial_problem(dialled);
    co_return answer;
  }
  auto handshake = transfer::Handshake::initiator(
      transfer::HandshakeConfig::make(cluster_name_, keys_, probe_identity_, 0), random_);
  Result<Bytes> step = handshake.start();
  if (!step) co_return answer;
  stream.expires_after(probe_handshake_timeout);
  const auto first_message = asio::buffer(*step);
  const auto [unsent, sent] = co_await asio::async_write(stream, first_message, no_throw);
  if (unsent) co_return answer;
  std::array<std::byte, transfer::handshake_message_bytes_max> bytes{};
  while (step && handshake.wanted() > 0) {
    const auto wanted = asio::buffer(bytes.data(), handshake.wanted());
    const auto [error, size] = co_await asio::async_read(stream, wanted, no_throw);
    if (error) {
      answer.tcp = handshake_refusal(error);
      co_return answer;
    }
    step = handshake.receive(ByteView(bytes).first(size));
  }
  if (handshake.proven()) answer.tcp = ProbedPeer::Tcp::accepted;
  answer.node = handshake.peer();
  co_return answer;
}

/// Also waits for a node that is about to join. An older member has no echo, so its state decides.
asio::awaitable<void> PeerProbes::probe_udp(Shared examination, std::size_t index, NodeId node,
                                            ProbeMessage::Type request) {
  const ProbeMessage message{request, DialResult::unknown, ++last_request_};
  const std::optional<DialResult>& reply = replies_[message.id];
  const TimePoint deadline = core_.now() + probe_udp_timeout;
  bool gossips = false;
  while (core_.now() < deadline) {
    const gossip::Member* member = core_.distributor().gossip().find(node);
    const bool needs_no_echo =
        member != nullptr &&
        (member->state == gossip::MemberState::left ||
         (member->state == gossip::MemberState::alive && !answers_echo(*member)));
    gossips = needs_no_echo || reply.has_value();
    const bool awaits_dial =
        request == ProbeMessage::Type::dial_back && reply == DialResult::unknown;
    if (gossips && !awaits_dial) break;
    if (member != nullptr && gossip::is_live(member->state) && answers_echo(*member))
      core_.send_app(node, AppKind::doctor, message.encode());
    co_await sleep_for(probe_udp_interval);
  }
  ProbedPeer& peer = examination->facts().peers[index];
  peer.gossips = gossips || reply.has_value();
  peer.dial_back_problem = dial_problem(reply.value_or(DialResult::unknown));
  const bool has_echo = reply.has_value();
  replies_.erase(message.id);
  if (has_echo) co_await probe_full_packets(std::move(examination), index, node);
}

// The kernel's path MTU knows nothing of a hop that drops large packets without a word.
asio::awaitable<void> PeerProbes::probe_full_packets(Shared examination, std::size_t index,
                                                     NodeId node) {
  const ProbeMessage echo{ProbeMessage::Type::echo, DialResult::unknown, ++last_request_};
  Bytes padded = echo.encode();
  padded.resize(core_.distributor().gossip().app_payload_bytes_max());
  const std::optional<DialResult>& reply = replies_[echo.id];
  for (unsigned sent = 0; sent < full_packets_max && !reply; ++sent) {
    core_.send_app(node, AppKind::doctor, padded);
    co_await sleep_for(probe_udp_interval);
  }
  examination->facts().peers[index].loses_full_packets = !reply;
  replies_.erase(echo.id);
}

void PeerProbes::receive(const NodeId& from, ByteView payload) {
  const auto message = ProbeMessage::decode(payload);
  if (!message) return;
  if (message->type == ProbeMessage::Type::reply) {
    const auto found = replies_.find(message->id);
    if (found != replies_.end() &&
        found->second.value_or(DialResult::unknown) == DialResult::unknown)
      found->second = message->result;
    return;
  }
  ProbeMessage reply{ProbeMessage::Type::reply, DialResult::unknown, message->id};
  if (message->type == ProbeMessage::Type::dial_back) reply.result = poll_dial_back(from);
  core_.send_app(from, AppKind::doctor, reply.encode());
}

DialResult PeerProbes::poll_dial_back(const NodeId& member) {
  std::erase_if(dial_backs_, [&](const auto& entry) {
    return entry.second.result != DialResult::unknown &&
           core_.now() - entry.second.ended > dial_back_result_kept_for;
  });
  if (const auto found = dial_backs_.find(member); found != dial_backs_.end()) {
    const DialResult result = found->second.result;
    if (result != DialResult::unknown) dial_backs_.erase(found);
    return result;
  }
  // The addresses come from the member's record, never from the request.
  const gossip::Member* record = core_.distributor().gossip().find(member);
  if (record != nullptr && dial_backs_.size() < dial_backs_served_max) {
    dial_backs_.emplace(member, DialBack{});
    spawn(executor_, dial_back(member, record->endpoints));
  }
  return DialResult::unknown;
}

asio::awaitable<void> PeerProbes::dial_back(NodeId member, std::vector<Endpoint> endpoints) {
  boost::beast::tcp_stream stream(executor_);
  const DialResult result = co_await connect_to_any(&stream, std::move(endpoints));
  dial_backs_[member] = {result, core_.now()};
}

}  // namespace waggle::node
