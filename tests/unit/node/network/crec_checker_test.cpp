// Which control frames the socket threads declare to be validly signed.
#include "node/network/crec_checker_driver.hpp"

#include "transfer/session/session_message.hpp"
#include "transfer/verify/proof.hpp"

#include <doctest/doctest.h>

using namespace waggle;

TEST_SUITE("node/crec_checker") {
  TEST_CASE("only a CREC that is signed for this cluster, swarm, size and chunk passes") {
    SeededRandomSource random(1);
    const transfer::SwarmKey key{sha256_of(as_bytes("content")), "https://r:443"};
    const transfer::SwarmKey other{key.digest, "https://s:443"};
    const std::uint64_t size = 2 * limits::MiB;
    const auto crec = transfer::Crec::make(
        Identity::generate(random), {"prod", key.origin, key.digest, size, ChunkIndex{3}}, {});
    const transfer::CrecMessage good{key.tag(),   ChunkIndex{3},  size, crec.hash,
                                     crec.signer, crec.signature, {}};
    const auto frame_of = [](const transfer::SessionMessage& message) {
      Bytes frame{std::byte{1}};  // the exchange's channel
      append(frame, encode(message));
      return frame;
    };
    node::CrecChecker checker("prod");
    CHECK_FALSE(checker.check(frame_of(good)));
    checker.learn(key);
    checker.learn(other);
    CHECK(checker.check(frame_of(good)));
    std::vector<transfer::CrecMessage> changed(5, good);
    changed[0].tag = other.tag();
    changed[1].chunk = ChunkIndex{2};
    changed[2].size += 1;
    changed[3].hash[0] = std::byte{1};
    changed[4].signature.bytes[0] ^= std::byte{1};
    for (const auto& message : changed) CHECK_FALSE(checker.check(frame_of(message)));
    CHECK_FALSE(checker.check(frame_of(transfer::CloseMessage{key.tag()})));
    CHECK_FALSE(checker.check({}));
    node::CrecChecker stranger("test");
    stranger.learn(key);
    CHECK_FALSE(stranger.check(frame_of(good)));
  }
}
