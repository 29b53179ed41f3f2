// How members learn which bucket names are backed.
#include "node/objects/backed_names.hpp"

#include <doctest/doctest.h>

#include <map>

using namespace waggle;
using namespace waggle::node;

namespace {

struct CountedNames final : content::NameService {
  [[nodiscard]] std::optional<content::NamedBlob> resolve(std::string_view name) const override {
    const auto found = records.find(name);
    return found == records.end() ? std::nullopt : std::optional(found->second);
  }
  void publish(std::string_view name, const content::NamedBlob& blob) override {
    records[std::string(name)] = blob;
    ++write_count;
  }

  std::map<std::string, content::NamedBlob, std::less<>> records;
  int write_count = 0;
};

}  // namespace

TEST_SUITE("node/backed_names") {
  TEST_CASE("a new run withdraws the buckets of the last one, and of no other node") {
    CountedNames names;
    const NodeId first{{std::byte{1}}};
    const NodeId second{{std::byte{2}}};
    BackedNames observer(names, second);
    observer.publish({"data"});
    BackedNames(names, first).publish({"data", "weights"});
    CHECK(observer.backs(first, "data"));
    BackedNames(names, first).publish({"weights"});
    CHECK_FALSE(observer.backs(first, "data"));
    CHECK(observer.backs(first, "weights"));
    BackedNames(names, first).publish({});
    CHECK_FALSE(observer.backs(first, "weights"));
    CHECK(observer.backs(second, "data"));
  }

  TEST_CASE("only missing records are published") {
    CountedNames names;
    BackedNames own(names, NodeId());
    own.publish({});
    CHECK(names.write_count == 1);
    own.publish({"data"});
    own.publish({"data"});
    CHECK(names.write_count == 3);
    names.records.clear();
    own.publish({"data"});
    CHECK(own.backs(NodeId(), "data"));
  }
}
