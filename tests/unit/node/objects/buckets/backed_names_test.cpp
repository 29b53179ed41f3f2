// How members learn which bucket names are backed.
#include "node/objects/buckets/backed_names.hpp"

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
  TEST_CASE("a name outlasts refutations, and ends with its removal or its node's run") {
    CountedNames names;
    const NodeId node{{std::byte{1}}};
    BackedNames own(names, node);
    const BackedNames observer(names, NodeId());
    own.publish({"data", "weights"}, 1000);
    CHECK(observer.backs(node, 1003, "data"));
    CHECK_FALSE(observer.backs(NodeId(), 1003, "data"));
    own.publish({"weights"}, 1003);
    CHECK_FALSE(observer.backs(node, 1003, "data"));
    CHECK(observer.backs(node, 1003, "weights"));
    CHECK_FALSE(observer.backs(node, 2000, "weights"));
  }

  TEST_CASE("a record is written only when it is missing or about to end") {
    CountedNames names;
    BackedNames own(names, NodeId());
    own.publish({}, 1000);
    own.publish({"data"}, 1000);
    own.publish({"data"}, 1001);
    CHECK(names.write_count == 1);
    own.publish({"data"}, 1040);
    CHECK(own.backs(NodeId(), 1080, "data"));
    names.records.clear();
    own.publish({"data"}, 1040);
    CHECK(own.backs(NodeId(), 1040, "data"));
  }
}
