// Findings about the other nodes: whether they can be found, authenticated and reached.
#include "control/doctor/checks.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

namespace waggle::ops::doctor {
namespace {

using Peer = DoctorFacts::Peer;
using Tcp = Peer::Tcp;

std::size_t alive_others(const DoctorFacts& facts) {
  return static_cast<std::size_t>(std::ranges::count_if(facts.members, [](const auto& member) {
    return !member.is_self && member.state == "alive";
  }));
}

std::string peer_label(const Peer& peer) {
  return peer.name.empty() ? peer.address : peer.name + " (" + peer.address + ")";
}

std::string port_of(const std::string& address) { return address.substr(address.rfind(':') + 1); }

bool names_only_self(const DoctorFacts& facts, const DoctorFacts::Hint& hint) {
  const auto is_self = [&](std::size_t index) { return facts.peers[index].is_self; };
  return hint.is_self || (!hint.peers.empty() && std::ranges::all_of(hint.peers, is_self));
}

/// The probed nodes that have one fault.
struct Affected {
  std::vector<std::string> labels;
  std::string port;  ///< of the first
  /// `fail` if this node is alone or has lost a member. Another address of cluster.join may belong
  /// to a node that is being set up.
  Level level = Level::warn;
};

template <typename Predicate>
Affected peers_where(const DoctorFacts& facts, Predicate has_fault) {
  Affected affected;
  const bool is_alone = alive_others(facts) == 0;
  for (const Peer& peer : facts.peers) {
    if (peer.is_self || !has_fault(peer)) continue;
    if (affected.labels.empty()) affected.port = port_of(peer.address);
    affected.labels.push_back(peer_label(peer));
    if (is_alone || (!peer.name.empty() && !peer.is_alive)) affected.level = Level::fail;
  }
  return affected;
}

void check_bind(const DoctorFacts& facts, Findings& out) {
  for (const std::string& note : facts.awaited_binds) {
    out.push_back({Level::warn, "bind", note,
                   "start what creates the interface, or correct the entry; `ip address` lists "
                   "this machine's addresses"});
  }
  if (facts.awaited_binds.empty())
    out.push_back({Level::ok, "bind", "every entry of the bind keys has an address", ""});
}

void check_members(const DoctorFacts& facts, Findings& out) {
  std::vector<std::string> missing;
  for (const auto& member : facts.members) {
    if (member.state == "suspect" || member.state == "faulty")
      missing.push_back(member.name + " (" + member.state + ")");
  }
  const bool has_hints = std::ranges::any_of(
      facts.hints, [&](const auto& hint) { return !names_only_self(facts, hint); });
  if (!missing.empty()) {
    out.push_back(
        {Level::warn, "members", "these members do not answer: " + listed(missing),
         "check that waggled runs there; if it does, see the 'cluster' and 'udp' checks"});
  } else if (alive_others(facts) == 0 && has_hints) {
    out.push_back({Level::fail, "members", "this node is alone, although cluster.join names others",
                   "see the 'hints', 'cluster' and 'udp' checks for the cause"});
  } else {
    out.push_back({Level::ok, "members",
                   counted(alive_others(facts) + 1, "member") + " alive, this node included", ""});
  }
}

void check_hints(const DoctorFacts& facts, Findings& out) {
  // While other members are alive, an entry that fails is usually a node that reboots.
  const Level level = alive_others(facts) == 0 ? Level::fail : Level::warn;
  const std::size_t before = out.size();
  std::size_t reached = 0;
  for (const auto& hint : facts.hints) {
    if (names_only_self(facts, hint)) continue;
    const std::string entry = "cluster.join entry " + hint.text;
    const auto is_unreachable = [&](std::size_t index) {
      return facts.peers[index].tcp == Tcp::unreachable;
    };
    if (hint.has_no_records) {
      out.push_back({level, "hints", entry + " has no address records in DNS",
                     "correct the name, or add an A or AAAA record for a member; in Kubernetes, "
                     "check that the headless Service exists and selects waggle's pods"});
    } else if (hint.peers.empty()) {
      out.push_back(
          {level, "hints", entry + " cannot be resolved: " + hint.problem,
           "check the DNS servers in /etc/resolv.conf, or list addresses in cluster.join"});
    } else if (std::ranges::all_of(hint.peers, is_unreachable)) {
      const Peer& first = facts.peers[hint.peers.front()];
      out.push_back({level, "hints", entry + " accepts no TCP connection: " + first.problem,
                     "check that waggled runs there, and that no firewall blocks TCP port " +
                         port_of(first.address)});
    } else {
      ++reached;
    }
  }
  if (out.size() > before) return;
  out.push_back({Level::ok, "hints",
                 reached == 0 ? "cluster.join has no other address to test"
                              : "every address or name in cluster.join accepts TCP connections",
                 ""});
}

/// The nodes whose key, or whose cluster name, is not this node's.
struct Mismatch {
  Affected nodes;
  bool is_own_fault = false;  ///< this node tries to join them, and has no other member
};

Mismatch find_mismatch(const DoctorFacts& facts, Tcp kind) {
  const auto is_refusing = [&](const Peer& peer) { return peer.tcp == kind && !peer.gossips; };
  const bool is_alone = alive_others(facts) == 0;
  Mismatch mismatch{peers_where(facts, is_refusing), false};
  mismatch.is_own_fault = is_alone && !mismatch.nodes.labels.empty();
  for (const auto& join : facts.rejected_joins) {
    if (join.has_known_key != (kind == Tcp::other_name) || (join.is_multicast && !is_alone))
      continue;
    // A probe is more recent than a packet, so it wins whenever it got an answer.
    const bool is_probed = std::ranges::any_of(facts.peers, [&](const Peer& peer) {
      return peer.address == join.address && peer.tcp != Tcp::unreachable &&
             peer.tcp != Tcp::silent;
    });
    if (is_probed) continue;
    mismatch.nodes.labels.push_back(join.address);
    mismatch.is_own_fault = mismatch.is_own_fault || join.is_multicast;
  }
  return mismatch;
}

void check_cluster(const DoctorFacts& facts, Findings& out) {
  const std::size_t before = out.size();
  const std::string name = '"' + facts.cluster_name + '"';
  const std::string file = facts.keys.empty() ? "cluster.key_files" : facts.keys.front().path;
  if (const Mismatch key = find_mismatch(facts, Tcp::other_key); !key.nodes.labels.empty()) {
    out.push_back({key.nodes.level, "cluster",
                   "this node's cluster key (" + facts.rotation.sealing +
                       ") differs from the key of " + listed(key.nodes.labels),
                   key.is_own_fault
                       ? "copy the key file of a working member to " + file +
                             " on this node, then run `waggle reload`"
                       : "copy this node's " + file +
                             " to each of those nodes, then run `waggle reload` there"});
  }
  if (const Mismatch other = find_mismatch(facts, Tcp::other_name); !other.nodes.labels.empty()) {
    // The wire carries one byte of a key's hash, so 1 wrong key in 256 looks like a wrong name.
    out.push_back({other.nodes.level, "cluster",
                   "this node's cluster.name (" + name + ") differs from the name used by " +
                       listed(other.nodes.labels),
                   (other.is_own_fault
                        ? "set cluster.name on this node to the name that `waggle status` shows on "
                          "a working member, then restart waggled"
                        : "set cluster.name to " + name + " on those nodes, then restart waggled") +
                       "; if the names are equal, compare the key files"});
  }
  if (out.size() == before) {
    out.push_back({Level::ok, "cluster", "no node was seen with another cluster key or name", ""});
  }
}

void check_udp(const DoctorFacts& facts, Findings& out) {
  const std::size_t before = out.size();
  const Affected blocked = peers_where(
      facts, [](const Peer& peer) { return peer.tcp == Tcp::accepted && !peer.gossips; });
  if (!blocked.labels.empty()) {
    out.push_back({blocked.level, "udp",
                   "UDP is blocked between this node and " + listed(blocked.labels) +
                       ": TCP from this node works and the cluster key and name match, but gossip "
                       "gets no answer",
                   "allow UDP port " + blocked.port +
                       " in both directions, in host firewalls, security groups and network "
                       "policies"});
  }
  const Affected silent =
      peers_where(facts, [](const Peer& peer) { return peer.tcp == Tcp::silent && !peer.gossips; });
  if (!silent.labels.empty()) {
    out.push_back({silent.level, "udp",
                   "TCP connects to " + listed(silent.labels) +
                       ", but neither waggle's handshake nor gossip (UDP) is answered",
                   "check that waggled, not another program, listens on port " + silent.port +
                       " there, and that it is not stopped or overloaded"});
  }
  if (out.size() == before)
    out.push_back({Level::ok, "udp", "no node was found with UDP blocked", ""});
}

void check_tcp(const DoctorFacts& facts, Findings& out) {
  const std::size_t before = out.size();
  std::vector<std::string> unreachable;
  std::vector<std::string> cut_off;
  std::string port;
  for (const Peer& peer : facts.peers) {
    if (!peer.dial_back_problem.empty())
      cut_off.push_back(peer.name + " (" + peer.dial_back_problem + ")");
    if (!peer.is_alive || !peer.gossips || peer.tcp == Tcp::accepted) continue;
    port = port_of(peer.address);
    unreachable.push_back(peer.name + " at " + peer.address + " (" +
                          (peer.tcp == Tcp::unreachable ? peer.problem : "no handshake") + ")");
  }
  if (!unreachable.empty()) {
    out.push_back(
        {Level::warn, "tcp",
         "gossip (UDP) works, but this node cannot connect over TCP to " + listed(unreachable) +
             "; it may download from upstream what they hold",
         "allow TCP from this node to port " + port +
             " of those members, in host firewalls, security groups and network policies"});
  }
  if (!cut_off.empty()) {
    out.push_back(
        {Level::warn, "tcp",
         "gossip (UDP) works, but these members cannot connect over TCP to this node at " +
             facts.own_address + ": " + listed(cut_off),
         "allow incoming TCP to port " + port_of(facts.own_address) +
             " of this node, in host firewalls, security groups and network policies; if "
             "the address is wrong, set cluster.advertise"});
  }
  if (out.size() == before)
    out.push_back({Level::ok, "tcp", "no member was found with TCP blocked", ""});
}

void check_paths(const DoctorFacts& facts, Findings& out) {
  std::vector<std::string> preferred;
  std::vector<std::string> fallbacks;
  for (const auto& session : facts.sessions) {
    const std::string label = session.member + " at " + session.address;
    if (session.preferred.empty()) {
      preferred.push_back(label);
    } else {
      fallbacks.push_back(label + " instead of " + session.preferred);
    }
  }
  if (!fallbacks.empty()) {
    out.push_back({Level::warn, "paths",
                   "peer traffic takes a fallback path to " + listed(fallbacks),
                   "check the links, switches and firewalls of the preferred network; traffic "
                   "moves back by itself when that works"});
  } else {
    out.push_back({Level::ok, "paths",
                   preferred.empty()
                       ? "no transfer session is open"
                       : "peer traffic takes the preferred path to " + listed(preferred),
                   ""});
  }
}

void check_mtu(const DoctorFacts& facts, Findings& out) {
  const std::size_t before = out.size();
  const std::string packet = std::to_string(facts.packet_bytes);
  for (const auto& path : facts.paths) {
    if (path.mtu == 0 || path.mtu >= facts.packet_bytes) continue;
    const std::string mtu = std::to_string(path.mtu);
    out.push_back({Level::warn, "mtu",
                   "the path MTU to " + path.member + " is " + mtu +
                       " bytes, less than cluster.packet_bytes (" + packet + ")",
                   "set cluster.packet_bytes to " + mtu + " on all nodes, or raise the path MTU"});
  }
  for (const auto& peer : facts.peers) {
    if (!peer.loses_full_packets) continue;
    out.push_back({Level::warn, "mtu",
                   "small packets reach " + (peer.name.empty() ? peer.address : peer.name) +
                       ", but those of " + packet + " bytes do not",
                   "lower the interfaces' MTU and cluster.packet_bytes to what the path carries"});
  }
  if (out.size() == before)
    out.push_back(
        {Level::ok, "mtu", "every known path carries packets of " + packet + " bytes", ""});
}

void check_versions(const DoctorFacts& facts, Findings& out) {
  std::set<std::string> versions;
  for (const auto& member : facts.members) {
    if (member.state == "alive") versions.insert(member.version);
  }
  const std::string all = listed({versions.begin(), versions.end()});
  if (versions.size() > 1) {
    out.push_back({Level::warn, "versions", "members support different protocol versions: " + all,
                   "finish the upgrade; `waggle members` shows the version of each"});
  } else {
    out.push_back({Level::ok, "versions", "all members support protocol versions " + all, ""});
  }
}

}  // namespace

void check_network(const DoctorFacts& facts, Findings& out) {
  for (const auto check : {check_bind, check_members, check_hints, check_cluster, check_udp,
                           check_tcp, check_paths, check_mtu, check_versions}) {
    check(facts, out);
  }
}

}  // namespace waggle::ops::doctor
