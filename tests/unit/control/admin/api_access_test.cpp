// How far a caller of the operator's API is trusted.
#include "control/admin/api_access.hpp"

#include <doctest/doctest.h>

#include <optional>

using namespace waggle;
using namespace waggle::node;
using Access = ops::ApiRequest::Access;

TEST_SUITE("control/api_access") {
  TEST_CASE("only the unix socket may change anything") {
    CHECK(api_access(std::nullopt, "health") == Access::admin);
    CHECK(api_access(*Endpoint::parse("127.0.0.1:50000"), "all") == Access::read);
  }

  TEST_CASE("other machines may read only with ops.expose: all") {
    const Endpoint remote = *Endpoint::parse("10.0.0.2:50000");
    CHECK(api_access(remote, "health") == Access::health);
    CHECK(api_access(remote, "all") == Access::read);
    CHECK(api_access(*Endpoint::parse("[::1]:50000"), "health") == Access::read);
  }
}
