// Several claim messages in one datagram.
#include "node/core/claim_bundles.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using waggle::node::ClaimBundles;

TEST_SUITE("node/claim_bundles") {
  TEST_CASE("each node's messages follow their lengths, up to the size of a datagram") {
    const NodeId first{{std::byte{1}}};
    const NodeId second{{std::byte{2}}};
    ClaimBundles bundles;
    CHECK_FALSE(bundles.add(first, as_bytes("too long"), 9));
    CHECK(bundles.empty());
    CHECK(bundles.add(first, as_bytes("ab"), 9));
    CHECK(bundles.add(second, as_bytes("x"), 9));
    CHECK_FALSE(bundles.add(first, as_bytes("cdef"), 9));
    CHECK(bundles.add(first, as_bytes("cde"), 9));
    const auto taken = bundles.take();
    CHECK(to_hex(taken.at(first)) == "020061620300636465");
    CHECK(to_hex(taken.at(second)) == "010078");
    CHECK(bundles.empty());
  }

  TEST_CASE("a bundle that is cut off gives only its whole messages") {
    const ByteView wire = as_bytes(std::string_view("\2\0ab\3\0cde", 9));
    for (std::size_t size = 0; size < wire.size(); ++size)
      CHECK(ClaimBundles::split(wire.first(size)).size() == (size < 4 ? 0 : 1));
    const auto messages = ClaimBundles::split(wire);
    REQUIRE(messages.size() == 2);
    CHECK(as_text(messages[0]) == "ab");
    CHECK(as_text(messages[1]) == "cde");
  }
}
