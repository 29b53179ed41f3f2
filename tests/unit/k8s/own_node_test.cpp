// Which line of the bypass file counts on which node.
#include "k8s/own_node.hpp"

#include <doctest/doctest.h>

namespace waggle::k8s {
namespace {

TEST_SUITE("k8s/own_node") {
  TEST_CASE("a bypass depends on the node's runtime") {
    const char* const report = "k3s elsewhere\n1.0 no path\n2.0 \n2.1 colon\n2.2 \n";
    CHECK(bypass_cause(report, "containerd://1.6.20~ds1") == "no path");
    CHECK(bypass_cause(report, "containerd://2.0.5").empty());
    CHECK(bypass_cause(report, "containerd://2.1.4") == "colon");
    CHECK(bypass_cause(report, "containerd://2.10.0").empty());
    CHECK(bypass_cause(report, "containerd://2.2.1-k3s1") == "elsewhere");
    CHECK(bypass_cause(report, "cri-o://1.31.0").find("cri-o") != std::string::npos);
    CHECK(bypass_cause("", "cri-o://1.31.0").empty());
  }

  TEST_CASE("with an unknown runtime, only a bypass of every release counts") {
    CHECK(bypass_cause("1.0 no path\n2.0 \n", "").empty());
    CHECK(bypass_cause("k3s elsewhere\n1.0 mirrors\n2.0 mirrors\n", "") == "mirrors");
  }
}

}  // namespace
}  // namespace waggle::k8s
