// Endpoints with a path.
#include "http/auth/registry_endpoint.hpp"

#include <doctest/doctest.h>

#include <tuple>

using namespace waggle::mirror;

TEST_SUITE("mirror/registry_endpoint") {
  TEST_CASE("a path with a v2 segment is the API root; any other gets /v2") {
    for (const auto& [text, manifest, ping, repository] :
         {std::tuple{"r.test", "/v2/a/manifests/1", "/v2/", "a"},
          {"https://r.test/v1/", "/v2/a/manifests/1", "/v2/", "a"},
          {"https://r.test/v2/", "/v2/a/manifests/1", "/v2/", "a"},
          {"https://r.test/v2/hub/x/", "/v2/hub/x/a/manifests/1", "/v2/", "hub/x/a"},
          {"https://r.test/api/v20", "/api/v20/v2/a/manifests/1", "/api/v20/v2/", "a"},
          {"https://r.test/api/v2/hub", "/api/v2/hub/a/manifests/1", "/api/v2/", "hub/a"}}) {
      const std::string_view configured = text;  // Clang 14 cannot capture a structured binding
      CAPTURE(configured);
      const auto endpoint = RegistryEndpoint::parse(configured).value();
      CHECK(endpoint.path_for("/v2/a/manifests/1") == manifest);
      CHECK(endpoint.path_for("/v2/") == ping);
      CHECK(endpoint.repository_for("a") == repository);
    }
  }

  TEST_CASE("the link to a list's next page loses the endpoint's path") {
    const auto endpoint = RegistryEndpoint::parse("https://r.test/v2/hub").value();
    CHECK(endpoint.spec_link("</v2/hub/a/tags/list?last=1>") == "</v2/a/tags/list?last=1>");
  }
}
