// A simulated cluster with every background protocol on: membership, announcements, name records,
// leases, the directory, the object table and link tests.
#pragma once

#include "sim/background/table_member.hpp"
#include "sim/buckets/bucket_node.hpp"

#include <array>
#include <memory>
#include <optional>
#include <vector>

namespace waggle::sim {

/// What a node sends in a second, on average.
struct TrafficRates {
  struct Rate {
    double bytes = 0;
    double packets = 0;
  };
  /// By the node's own counters, in the order of BackgroundTraffic::names.
  std::array<Rate, node::BackgroundTraffic::names.size()> protocols{};
  /// At the simulated network, with the headers, handshakes and keepalives of sessions.
  double wire_bytes = 0;
  double wire_bytes_max = 0;  ///< of the busiest node that was not replaced
  double cached_share = 0;    ///< of the reads

  [[nodiscard]] const Rate& of(node::BackgroundTraffic::Protocol protocol) const {
    return protocols.at(static_cast<std::size_t>(protocol));
  }
};

/// Each node has announced blobs, holds keys of the directory and a replica of a local bucket, and
/// has read a backed bucket. Some have written name records.
class BackgroundWorld {
 public:
  struct Load {
    bool reads = false;   ///< each node reads a cached object once a second
    bool churns = false;  ///< 1 % of the members are replaced each minute; every second one crashes
  };

  /// Runs until the cluster is at rest.
  BackgroundWorld(std::size_t node_count, std::uint64_t seed);

  /// Runs under that load, first for `warm_up`.
  TrafficRates measure(Load load, Duration warm_up, Duration time);
  /// How long a read takes that the node has cached; nullopt if it asks the store.
  std::optional<Duration> time_read(NodeIndex index);
  Duration time_write(NodeIndex index);

  [[nodiscard]] Simulator& simulator() { return sim_; }
  /// The most nodes whose first link tests ran at the same time.
  [[nodiscard]] std::size_t testers_max() const { return testers_max_; }

 private:
  struct Member {
    BucketDisk disk;
    std::unique_ptr<BucketNode> bucket;
    std::unique_ptr<TableMember> objects;
    std::unique_ptr<TableMember> names;
  };
  struct Totals {
    std::array<node::BackgroundTraffic::Count, node::BackgroundTraffic::names.size()> counts{};
    std::uint64_t wire_bytes = 0;

    void add(const Node& node);
  };

  void start_services(NodeIndex index);
  void fill(NodeIndex index);
  void await_link_tests();
  void replace_one();
  void read(NodeIndex index);
  void run(Load load, Duration time);
  [[nodiscard]] Totals totals();

  BucketWorld buckets_;
  Simulator sim_;
  std::vector<Member> members_;
  Totals departed_;
  std::size_t testers_max_ = 0;
  std::uint64_t replaced_count_ = 0;
  double replacements_due_ = 0.5;
  std::uint64_t read_count_ = 0;
  std::uint64_t cached_count_ = 0;
};

}  // namespace waggle::sim
