// A cluster whose nodes all make room for the same new image at one moment.
#include "cache/keepers.hpp"

#include "base/crypto/sha256.hpp"
#include "cache/eviction.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

using namespace waggle;
using namespace waggle::cache;

namespace {

constexpr std::size_t node_count = 1'000;
constexpr std::uint64_t blob_bytes = 100;
constexpr std::uint64_t old_blobs = 40;
constexpr std::uint64_t new_blobs = 30;
constexpr std::uint64_t plenty = std::uint64_t{1} << 50U;

const IdKey key = IdKey::for_cluster("test");

Digest digest_of(std::uint64_t number) { return sha256_of(as_bytes(std::to_string(number))); }
TimePoint at(std::uint64_t seconds) { return TimePoint(std::chrono::seconds(seconds)); }

std::vector<NodeId> make_nodes() {
  std::vector<NodeId> nodes(node_count);
  for (std::size_t i = 0; i < node_count; ++i) {
    const Digest hash = digest_of(i);
    std::copy_n(hash.bytes().begin(), nodes[i].bytes.size(), nodes[i].bytes.begin());
  }
  return nodes;
}

/// Old blobs of which no node has a copy, when each makes room for the new ones on the index as it
/// was before.
std::size_t lost_after_rollout(const std::vector<NodeId>& nodes, bool with_keepers) {
  std::vector<bool> kept(old_blobs, false);
  for (const NodeId& node : nodes) {
    Catalog catalog(old_blobs * blob_bytes);
    for (std::uint64_t i = 0; i < old_blobs; ++i) catalog.add_blob(digest_of(i), blob_bytes, at(i));
    const KeeperTest keeps = [&](const Digest& digest) {
      return with_keepers && is_keeper(key, node, nodes, digest);
    };
    const auto room = Eviction({}).make_room(catalog, new_blobs * blob_bytes, plenty, keeps);
    REQUIRE(room.possible);
    for (const auto& victim : room.victims) catalog.erase(victim.copy);
    for (std::uint64_t i = 0; i < old_blobs; ++i)
      if (catalog.find_blob(digest_of(i)) != nullptr) kept[i] = true;
  }
  return static_cast<std::size_t>(std::count(kept.begin(), kept.end(), false));
}

}  // namespace

TEST_SUITE("cache/keepers") {
  TEST_CASE("each blob has two keepers, or all its holders when there are no more") {
    const auto nodes = make_nodes();
    for (const std::size_t count : {1U, 2U, 3U, 50U, 1000U}) {
      const auto holders = std::span(nodes).first(count);
      for (std::uint64_t blob = 0; blob < 20; ++blob) {
        const auto keepers = std::count_if(holders.begin(), holders.end(), [&](const NodeId& node) {
          return is_keeper(key, node, holders, digest_of(blob));
        });
        CHECK(static_cast<std::size_t>(keepers) == std::min(count, keepers_max));
      }
    }
  }

  TEST_CASE(
      "a thousand nodes with full caches pull a new image: every old blob is still somewhere") {
    const auto nodes = make_nodes();
    CHECK(lost_after_rollout(nodes, true) == 0);
    CHECK(lost_after_rollout(nodes, false) == new_blobs);  // age alone loses them all
  }
}
