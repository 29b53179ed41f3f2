// A Node's label as a zone.
#include "k8s/node_zone.hpp"

#include <doctest/doctest.h>

using namespace waggle;

namespace {

Result<std::string> zone_labelled(const std::string& value) {
  return k8s::zone_of_node(R"({"metadata": {"labels": {"a/zone": ")" + value + R"("}}})", "a/zone");
}

}  // namespace

TEST_SUITE("k8s/node_zone") {
  TEST_CASE("a value that fits is kept, and longer ones stay different") {
    const std::string longest(32, 'z');
    CHECK(zone_labelled(longest).value() == longest);
    CHECK(zone_labelled(longest + "a").value().size() == longest.size());
    CHECK(zone_labelled(longest + "a").value() != zone_labelled(longest + "b").value());
  }

  TEST_CASE("a Node without the label has no zone") {
    for (const char* node : {R"({"metadata": {}})", R"({"metadata": {"labels": {"b": "c"}}})"})
      CHECK(k8s::zone_of_node(node, "a").value().empty());
  }

  TEST_CASE("other answers are errors") {
    for (const char* node : {"", "[]", "<html>", R"({"metadata": {"labels": {"a": 1}}})"})
      CHECK(k8s::zone_of_node(node, "a").has_error());
    CHECK(zone_labelled("a\\nb").has_error());
  }
}
