// Short node references and the root hash.
#include "gossip/replica/origin_table.hpp"

#include "unit/gossip/replica/replica_fixture.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

namespace {

NodeId id_with(std::uint8_t first_byte, std::uint8_t last_byte) {
  NodeId id;
  id.bytes.front() = std::byte{first_byte};
  id.bytes.back() = std::byte{last_byte};
  return id;
}

}  // namespace

TEST_SUITE("gossip/origin_table") {
  TEST_CASE("origins that share a 4-byte prefix are named by their whole id") {
    OriginTable table(cluster_key());
    const auto first = table.insert(id_with(1, 1), {}, 1, 0);
    const auto other = table.insert(id_with(2, 1), {}, 1, 1);
    const NodeRef short_ref = NodeRef::short_of(first->first);
    CHECK(table.ref_of(first) == short_ref);
    CHECK((table.resolve(short_ref) == first));

    const auto twin = table.insert(id_with(1, 2), {}, 1, 2);
    CHECK(table.ref_of(first).whole);
    CHECK(table.ref_of(twin).whole);
    CHECK_FALSE(table.ref_of(other).whole);
    CHECK((table.resolve(short_ref) == table.end()));
    CHECK((table.resolve(table.ref_of(twin)) == twin));
    CHECK((table.resolve(NodeRef::short_of(id_with(0, 1))) == table.end()));
  }

  TEST_CASE("the root covers exactly the live origins that have records") {
    OriginTable table(cluster_key());
    const auto origin = table.insert(id_with(1, 1), {}, 3, 0);
    table.update_root(origin);
    CHECK(table.roots().root() == 0);

    table.edit(origin).log.append({LogRecord::Kind::have, Id64{7}, nullptr}, true);
    table.update_root(origin);
    const OriginState state{id_with(1, 1), 3, 1, id_hash(cluster_key(), Id64{7}), 1};
    CHECK(table.roots().root() == RootTable::hash_of(cluster_key(), state));
    CHECK(table.live_states() == std::vector{state});

    table.edit(origin).live = false;
    table.update_root(origin);
    CHECK(table.roots().root() == 0);
    CHECK(table.live_states().empty());
  }
}
