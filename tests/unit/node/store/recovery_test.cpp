// How the scan of the store enters the catalog.
#include "base/blob_layout.hpp"
#include "node/store/recovery_driver.hpp"
#include "unit/node/lone_node.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

using namespace waggle;
using namespace waggle::node;
using testing::digest_named;

namespace {

constexpr std::uint64_t size = limits::MiB;
const Digest a = digest_named("a");
const Digest b = digest_named("b");
const Digest c = digest_named("c");
const Digest d = digest_named("d");

cache::StoredPartial partial(const Digest& digest, bool has_all_chunks) {
  const Bitfield held(BlobLayout(size).chunk_count(), has_all_chunks);
  return {digest, "https://origin:443", size, held, has_all_chunks ? size : 0, 0};
}

}  // namespace

TEST_SUITE("node/recovery") {
  TEST_CASE("blobs keep their order of last use, and partial downloads follow them") {
    testing::LoneNode node;
    cache::Recovered found;
    found.blobs = {
        {a, size, 200, false, true}, {b, size, 300, false, true}, {c, size, 100, false, true}};
    found.partials = {partial(d, false)};
    (void)restore_catalog(TimePoint{}, found, node.distributor, [](const auto&) {});
    std::vector<Digest> order;
    for (const auto& use : node.distributor.inventory().catalog().by_use())
      order.push_back(use.copy.digest);
    CHECK(order == std::vector{c, a, b, d});
  }

  TEST_CASE("blobs without a sidecar and full partial downloads are returned as work") {
    testing::LoneNode node;
    cache::Recovered found;
    found.blobs = {{a, size, 1, false, true}, {b, size, 2, false, false}};
    found.partials = {partial(c, false), partial(d, true)};
    found.pins = {a};
    std::vector<Digest> pins;
    const RecoveryWork work =
        restore_catalog(TimePoint{}, found, node.distributor, [&](const auto& pinned) {
          CHECK(node.distributor.inventory().catalog().blob_count() == 2);
          pins = pinned;
        });
    CHECK(pins == std::vector{a});
    REQUIRE(work.unproven.size() == 1);
    CHECK(work.unproven[0].digest == b);
    REQUIRE(work.uncommitted.size() == 1);
    CHECK(work.uncommitted[0].digest == d);
  }
}
