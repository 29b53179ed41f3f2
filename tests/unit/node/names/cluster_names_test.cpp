// How names map to NAME records.
#include "node/names/cluster_names.hpp"

#include <doctest/doctest.h>

#include <map>

using namespace waggle;
using namespace waggle::node;

namespace {

/// The records that several ClusterNames share.
struct RecordIndex {
  ClusterNames names_of(std::string_view cluster) {
    ClusterNames::Callbacks callbacks;
    callbacks.find = [this](std::uint64_t key) {
      return records.contains(key) ? std::optional(records.at(key)) : std::nullopt;
    };
    callbacks.announce = [this](const gossip::NameRecord& record, std::uint64_t observed_ms) {
      records[record.key64] = record;
      last_observed_ms = observed_ms;
    };
    callbacks.wall_ms = [this] { return wall_ms; };
    return {cluster, std::move(callbacks)};
  }

  std::map<std::uint64_t, gossip::NameRecord> records;
  std::uint64_t wall_ms = 5000;
  std::uint64_t last_observed_ms = 0;
};

}  // namespace

TEST_SUITE("node/cluster_names") {
  TEST_CASE("a name resolves on other nodes of the same cluster only") {
    RecordIndex index;
    const Digest digest = sha256_of(as_bytes("x"));
    index.names_of("a").publish("tag:x", {digest, 7, "text/plain"});
    const auto found = index.names_of("a").resolve("tag:x");
    REQUIRE(found);
    CHECK(found->digest == digest);
    CHECK(found->size == 7);
    CHECK(found->media_type == "text/plain");
    CHECK_FALSE(index.names_of("a").resolve("tag:y"));
    CHECK_FALSE(index.names_of("b").resolve("tag:x"));
  }

  TEST_CASE("a current observation beats an old one, even when the clock is unset") {
    RecordIndex index;
    ClusterNames names = index.names_of("a");
    names.publish("x", {});
    CHECK(index.last_observed_ms == 5000);
    index.wall_ms = 0;
    names.publish("x", {});
    CHECK(index.last_observed_ms == 1);
  }
}
