// Request targets as huggingface_hub and browsers write them.
#include "mirror/huggingface/hub_route.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror;
using Kind = HubRoute::Kind;

TEST_SUITE("mirror/hub_route") {
  TEST_CASE("a file has a type, a repository of one or two segments, a revision and a path") {
    const auto model = parse_hub_route("GET", "/org/m/resolve/main/a/b.json?download=true");
    CHECK(model.kind == Kind::file);
    CHECK(model.typed_repository() == "models/org/m");
    CHECK(model.path == "a/b.json");
    CHECK(model.at("v2").target() == "/org/m/resolve/v2/a/b.json");
    CHECK(parse_hub_route("HEAD", "/gpt2/resolve/main/x").repository == "gpt2");
    const auto dataset = parse_hub_route("GET", "/datasets/org/d/resolve/main/x");
    CHECK(dataset.typed_repository() == "datasets/org/d");
    CHECK(dataset.target() == "/datasets/org/d/resolve/main/x");
  }

  TEST_CASE("spellings of one request have one target") {
    CHECK(parse_hub_route("GET", "/o/m/resolve/refs/pr/1/a%2bb%20c").target() ==
          "/o/m/resolve/refs%2Fpr%2F1/a%2Bb%20c");
    CHECK(parse_hub_route("GET", "/o/m/resolve/refs%2fpr%2f1/a+b%20c").target() ==
          "/o/m/resolve/refs%2Fpr%2F1/a%2Bb%20c");
    for (const char* query : {"recursive=True&expand=False", "expand=false&recursive=true"}) {
      CHECK(parse_hub_route("GET", std::string("/api/models/o/m/tree/main?") + query).target() ==
            "/api/models/o/m/tree/main?recursive=true");
    }
  }

  TEST_CASE("API calls are shared, proxied as reads, or proxied without the node's token") {
    CHECK(parse_hub_route("GET", "/api/models/o/m").kind == Kind::info);
    CHECK(parse_hub_route("GET", "/api/models/gpt2/revision/main").repository == "gpt2");
    CHECK(parse_hub_route("GET", "/api/datasets/o/d/tree/main/dir").kind == Kind::tree);
    CHECK(parse_hub_route("GET", "/api/models/o/m/refs").kind == Kind::read);
    CHECK(parse_hub_route("POST", "/api/models/o/m/paths-info/main").kind == Kind::read);
    for (const char* target :
         {"/api/whoami-v2", "/api/models", "/api/models/o/m/xet-write-token/main",
          "/api/spaces/o/s/jwt", "/o/m/resolve/main", "/", "*"}) {
      CAPTURE(target);
      CHECK(parse_hub_route("GET", target).kind == Kind::other);
    }
    for (const char* target : {"/api/models/o/m/commit/main", "/api/models/m/commit/paths-info/x",
                               "/api/models/o/m", "/o/m/resolve/main/x"}) {
      CAPTURE(target);
      CHECK(parse_hub_route("POST", target).kind == Kind::other);
    }
  }

  TEST_CASE("dot segments cannot lead the node's token to another route") {
    for (const char* target : {"/o/m/resolve/main/../../../../api/whoami-v2",
                               "/o/m/resolve/main/%2e%2e/x", "/o/m/resolve/..%2F..%2Fapi/x"}) {
      CAPTURE(target);
      CHECK(parse_hub_route("GET", target).kind == Kind::other);
    }
  }
}
