// Which slot a node takes, and which values readers get.
#include "node/names/pin_slots.hpp"

#include <doctest/doctest.h>

#include <set>

using namespace waggle;
using namespace waggle::node;

namespace {

/// Nodes and values are numbers. A higher value is newer, and 0 is none.
struct SlotsFixture {
  using Values = std::vector<std::uint64_t>;

  PinSlots::Records records;
  std::set<std::uint64_t> down;

  static std::optional<PinnedValue> value_of(std::uint64_t value) {
    return value == 0 ? std::nullopt : std::optional(PinnedValue{{Digest(), value, ""}, value});
  }
  /// @return the node's slot, or -1
  int update(std::uint8_t node, std::uint64_t value) {
    const auto write =
        PinSlots(records).update(NodeId{{std::byte{node}}}, value_of(value),
                                 [this](const NodeId& id) { return !down.contains(id.prefix()); });
    if (!write) return -1;
    records.at(write->slot) = write->record;
    return static_cast<int>(write->slot);
  }
  [[nodiscard]] Values values(std::uint64_t own = 0) const {
    Values found;
    for (const auto& [blob, time] : PinSlots(records).values(value_of(own)))
      found.push_back(blob.size);
    return found;
  }
};

}  // namespace

TEST_SUITE("node/pin_slots") {
  TEST_CASE_FIXTURE(SlotsFixture, "different pins stand side by side, the newest first") {
    CHECK(update(1, 10) == 0);
    CHECK(records[0] == content::NamedBlob{Digest(), 10, "01000000000000000000000000000000 10"});
    CHECK(update(2, 20) == 1);
    CHECK(values(10) == Values{20, 10});
    CHECK(update(1, 30) == 0);
    CHECK(update(2, 0) == 1);
    CHECK(values() == Values{30});
  }

  TEST_CASE_FIXTURE(SlotsFixture, "equal pins share a slot, which passes on from a lost holder") {
    CHECK(update(1, 10) == 0);
    CHECK(update(2, 10) == -1);
    CHECK(update(3, 0) == -1);
    down.insert(1);
    CHECK(values() == Values{10});
    CHECK(update(3, 20) == 1);
    CHECK(update(2, 10) == 0);
  }

  TEST_CASE_FIXTURE(SlotsFixture, "a live holder keeps its slot when all are taken") {
    for (std::uint8_t node = 1; node <= 8; ++node) CHECK(update(node, node) == node - 1);
    CHECK(update(9, 9) == -1);
    CHECK(values(9).front() == 9);
    down.insert(4);
    CHECK(update(9, 9) == 3);
  }

  TEST_CASE_FIXTURE(SlotsFixture, "a record that cannot be read is a free slot") {
    for (const char* text : {"", " ", "01 10", "01000000000000000000000000000000 x"}) {
      records[0] = content::NamedBlob{Digest(), 5, text};
      CHECK(values().empty());
      CHECK(update(2, 10) == 0);
    }
  }
}
