// A ReplicaSet and an Outbox for the tests of the announcement protocol's parts. Nodes and blobs
// are named by number; node 0 is the local node.
#pragma once

#include "base/limits.hpp"
#include "gossip/announce/outbox.hpp"
#include "gossip/replica/replica_set.hpp"
#include "unit/gossip/announce/log_samples.hpp"
#include "unit/gossip/announce/sample_content.hpp"
#include "unit/identity_of.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <utility>
#include <variant>
#include <vector>

namespace waggle::gossip::test {

inline const Identity& identity(std::uint64_t node) {
  static std::map<std::uint64_t, Identity> identities;
  if (!identities.contains(node)) identities.emplace(node, testing::identity_of(node));
  return identities.at(node);
}
inline NodeId node_id(std::uint64_t node) { return identity(node).node_id(); }
inline Definition blob_definition(std::uint64_t blob) { return {digest_of(blob), blob + 1}; }
inline Id64 blob_id(std::uint64_t blob) { return id64_of(cluster_key(), digest_of(blob)); }
inline Record have_blob(std::uint64_t blob) { return DefinedHave{blob_definition(blob)}; }

/// The SET_DATA of a node in incarnation 1 that holds `blobs`.
inline SetData set_of(std::uint64_t node, std::uint64_t seq,
                      const std::vector<std::uint64_t>& blobs) {
  SetData set{node_id(node), 1, seq, 0, 0, 1, {}, {}};
  for (const std::uint64_t blob : blobs) {
    set.ids.push_back(blob_id(blob));
    set.set_hash ^= id_hash(cluster_key(), blob_id(blob));
  }
  std::sort(set.ids.begin(), set.ids.end());
  return set;
}

struct ReplicaFixture {
  TimePoint now{};
  AnnouncementStats stats;
  Outbox outbox{now, 1200, stats};
  ReplicaSet replicas{now, cluster_key(), identity(0).public_key(), 1, 1, stats};

  ReplicaSet::MemberChange up(std::uint64_t node, std::uint64_t incarnation = 1) {
    return replicas.member_up(now, node_id(node), incarnation, identity(node).public_key());
  }
  [[nodiscard]] ReplicaSet::Entry origin(std::uint64_t node) const {
    return replicas.origins().find(node_id(node));
  }
  /// Applies records to the current log of `node`.
  ReplicaSet::SliceResult apply(std::uint64_t node, std::uint64_t first_seq,
                                std::vector<Record> records) {
    const auto incarnation = low_bits(origin(node)->second.log.incarnation());
    return replicas.apply_slice(
        now, origin(node), {NodeRef{node_id(node)}, incarnation, first_seq, std::move(records)});
  }
  /// The number of live slots that hold the blob.
  [[nodiscard]] std::size_t holder_count(std::uint64_t blob) const {
    std::size_t count = 0;
    replicas.index().for_each_holder(blob_id(blob), digest_of(blob), replicas.slots().live_mask(),
                                     [&](NodeSlot) { ++count; });
    return count;
  }
  /// Drains the datagrams and returns those of one type.
  template <typename T>
  std::vector<T> sent() {
    std::vector<T> out;
    while (const auto message = outbox.poll_message(now)) {
      auto decoded = decode_message(message->body).value();
      if (auto* typed = std::get_if<T>(&decoded)) out.push_back(std::move(*typed));
    }
    return out;
  }
  /// Drains the bulk frames and returns those of one type.
  template <typename T>
  std::vector<T> sent_bulk() {
    std::vector<T> out;
    while (const auto bulk = outbox.poll_bulk()) {
      auto decoded = decode_bulk(bulk->frame).value();
      if (auto* typed = std::get_if<T>(&decoded)) out.push_back(std::move(*typed));
    }
    return out;
  }
};

}  // namespace waggle::gossip::test
