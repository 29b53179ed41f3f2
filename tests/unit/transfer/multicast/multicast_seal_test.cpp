// Datagrams of the multicast group: what goes in comes out, and only under the cluster's key.
#include "transfer/multicast/multicast_seal.hpp"

#include "transfer/error.hpp"
#include "transfer/session/session_crypt.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <utility>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;

// In a unity build its helpers would clash with those of group_test.cpp.
namespace multicast_seal_test {
namespace {

ClusterKey key(unsigned seed) {
  SeededRandomSource random(seed);
  return ClusterKey::generate(random);
}
NodeId node(unsigned value) {
  NodeId id;
  id.bytes.fill(static_cast<std::byte>(value));
  return id;
}
Bytes of(std::string_view text) {
  const ByteView bytes = as_bytes(text);
  return {bytes.begin(), bytes.end()};
}

const PayloadHeader header{.chunk = ChunkIndex{3}, .offset = 16'384, .length = 5, .relayed = true};

}  // namespace

TEST_SUITE("transfer/multicast_seal") {
  TEST_CASE("messages and a frame arrive in one datagram, in their order, with their sender") {
    GroupSealer sealer(key(1), "c", node(7), 99);
    GroupOpener opener({key(1)}, "c");
    const std::vector<Bytes> messages{of("first"), of(""), of("third")};
    for (int i = 0; i < 3; ++i) {  // the counter rises: each opens all the same
      Bytes datagram = sealer.seal(messages, &header, as_bytes("bytes"));
      const auto opened = opener.open(datagram);
      REQUIRE(opened.has_value());
      CHECK(opened->sender == node(7));
      REQUIRE(opened->messages.size() == 3);
      for (std::size_t m = 0; m < 3; ++m)
        CHECK(std::ranges::equal(opened->messages[m], messages[m]));
      CHECK(opened->header == header);
      CHECK(std::ranges::equal(opened->data, as_bytes("bytes")));
    }
    Bytes bare = sealer.seal({}, nullptr, {});
    const auto opened = opener.open(bare);
    REQUIRE(opened.has_value());
    CHECK(opened->messages.empty());
    CHECK_FALSE(opened->header.has_value());
  }

  TEST_CASE("no two datagrams are sealed alike, nor those of two runs") {
    GroupSealer sealer(key(1), "c", node(7), 99);
    GroupSealer next_run(key(1), "c", node(7), 100);
    const auto sealed_part = [](const Bytes& datagram) {
      return Bytes(datagram.begin() + multicast_header_bytes, datagram.end());
    };
    const Bytes first = sealed_part(sealer.seal({}, &header, as_bytes("bytes")));
    CHECK(sealed_part(sealer.seal({}, &header, as_bytes("bytes"))) != first);
    CHECK(sealed_part(next_run.seal({}, &header, as_bytes("bytes"))) != first);
  }

  // Both were sealed by the description in docs/internals/wire-transfer.md, with Python's hashlib
  // and the packages cryptography and aeg.
  TEST_CASE("every build opens AES-256-GCM, and AEGIS-128L only with libaegis") {
    const ClusterKey zeros{SecretKey{}};
    const std::vector<Bytes> messages{of("hi")};
    Bytes aes = *from_hex(
        "02ff00000707070707070707070707070707070763000000000000000000000000000000"
        "4d8856fc353168c6a43b4fe47c15171f688df3a9dea322");
    Bytes aegis = *from_hex(
        "01ff00000707070707070707070707070707070763000000000000000000000000000000"
        "9dab13de054992b40552b9b4dbb2648d284c7874e379ea");
    const bool has_aegis = is_built_in(PayloadCipher::aegis_128l);
    CHECK(GroupSealer(zeros, "c", node(7), 99).seal(messages, nullptr, {}) ==
          (has_aegis ? aegis : aes));
    GroupOpener opener({zeros}, "c");
    CHECK(opener.open(aegis).has_value() == has_aegis);
    const auto opened = opener.open(aes);
    REQUIRE(opened.has_value());
    CHECK(std::ranges::equal(opened->messages.at(0), messages[0]));
  }

  TEST_CASE("a run ends when its key has sealed enough, and receivers follow") {
    GroupSealer sealer(key(1), "c", node(7), 99, PayloadCipher::aes_256_gcm, 100);
    GroupOpener opener({key(1)}, "c");
    for (const std::uint64_t run : {99U, 99U, 100U, 100U, 101U}) {
      Bytes datagram = sealer.seal({}, nullptr, {});  // 53 bytes
      CHECK(load_le<std::uint64_t>(ByteView(datagram).subspan(20)) == run);
      CHECK(opener.open(datagram).has_value());
    }
  }

  TEST_CASE("whatever byte was changed, it does not open") {
    GroupSealer sealer(key(1), "c", node(7), 99);
    const Bytes sealed = sealer.seal(std::vector<Bytes>{of("message")}, &header, as_bytes("bytes"));
    GroupOpener opener({key(1)}, "c");
    for (std::size_t i = 0; i < sealed.size(); ++i) {
      Bytes changed = sealed;
      changed[i] ^= std::byte{1};
      CHECK_MESSAGE(opener.open(changed).has_error(), "byte " << i);
    }
    for (std::size_t size = 0; size < sealed.size(); ++size) {
      Bytes cut(sealed.begin(), sealed.begin() + static_cast<std::ptrdiff_t>(size));
      CHECK(opener.open(cut).has_error());
    }
  }

  TEST_CASE("strangers, and clusters of another name, read nothing") {
    GroupSealer sealer(key(1), "c", node(7), 99);
    const Bytes sealed = sealer.seal({}, &header, as_bytes("bytes"));
    for (auto [ring, name] : {std::pair(KeyRing{key(2)}, "c"), std::pair(KeyRing{key(1)}, "d")}) {
      Bytes datagram = sealed;
      CHECK(GroupOpener(ring, name).open(datagram).has_error());
    }
    Bytes during_rotation = sealed;
    CHECK(GroupOpener({key(2), key(1)}, "c").open(during_rotation).has_value());
  }
}

}  // namespace multicast_seal_test
