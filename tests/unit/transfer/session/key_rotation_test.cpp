// Which keys sessions may use, and the schedule on which they move to the primary one.
#include "transfer/session/key_rotation.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

namespace {

struct Rotation {
  SeededRandomSource random{1};
  ClusterKey old_key = ClusterKey::generate(random);
  ClusterKey new_key = ClusterKey::generate(random);
  KeyRotation rotation{{old_key}, 10s, random};
};

}  // namespace

TEST_SUITE("transfer/key_rotation") {
  TEST_CASE_FIXTURE(Rotation, "a demoted key stays valid until it leaves the ring") {
    const SecretKey old_psk = old_key.derive("psk"), new_psk = new_key.derive("psk");
    CHECK(rotation.is_primary(old_psk));
    CHECK_FALSE(rotation.is_valid(new_psk));
    rotation.set_keys({new_key, old_key});
    CHECK(rotation.is_primary(new_psk));
    CHECK_FALSE(rotation.is_primary(old_psk));
    CHECK(rotation.is_valid(old_psk));
    rotation.set_keys({new_key});
    CHECK_FALSE(rotation.is_valid(old_psk));
  }

  TEST_CASE_FIXTURE(Rotation, "a round moves each peer once, shuffled and spread over the window") {
    std::vector<NodeId> peers, moved;
    for (int i = 0; i < 100; ++i) peers.push_back({{static_cast<std::byte>(i)}});
    REQUIRE(rotation.begin_round(peers));
    Duration total{};
    while (const auto move = rotation.next_move()) {
      CHECK(move->delay <= 200ms);
      total += move->delay;
      moved.push_back(move->peer);
    }
    CHECK(std::is_permutation(moved.begin(), moved.end(), peers.begin(), peers.end()));
    CHECK_FALSE(std::is_sorted(moved.begin(), moved.end()));
    CHECK_FALSE(std::is_sorted(moved.rbegin(), moved.rend()));
    CHECK(total > 8s);  // the standard deviation is 0.58 s
    CHECK(total < 12s);
  }

  TEST_CASE_FIXTURE(Rotation, "the rotation runs until a round finds nothing to move") {
    CHECK_FALSE(rotation.is_running());
    REQUIRE(rotation.begin_round({NodeId{}}));
    CHECK(rotation.next_move());
    CHECK_FALSE(rotation.next_move());
    CHECK(rotation.is_running());
    CHECK_FALSE(rotation.begin_round({}));
    CHECK_FALSE(rotation.is_running());
  }
}
