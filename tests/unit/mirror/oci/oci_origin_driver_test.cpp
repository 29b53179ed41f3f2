// The requests that an OciOrigin sends, against a scripted registry.
#include "mirror/oci/oci_origin_driver.hpp"

#include "unit/http/client/upstream_client.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;
using namespace waggle::mirror::test;

namespace {

OciLocation location(OciLocation::Kind kind = OciLocation::Kind::blob) {
  return {"r.test", "team/app", kind, sha256_of(as_bytes("x")), ""};
}

}  // namespace

TEST_SUITE("mirror/oci_origin") {
  TEST_CASE("blobs and manifests are requested at their paths of the distribution spec") {
    const ScriptedServer server([](auto&) { return Reply{http_text("200 OK", "", "x")}; });
    Client client(config_for(server));
    const std::string digest = location().digest.to_string();

    const OciOrigin blob(client.driver, location(), true);
    CHECK(blob.id().value() == server.origin());
    CHECK(blob.serves_ranges());
    CHECK(client.fetch(blob.get(parse_range("bytes=0-9"), std::nullopt)).body == "x");
    CHECK(server.requests().back().starts_with("GET /v2/team/app/blobs/" + digest + " "));
    CHECK(has(server.requests().back(), "Range: bytes=0-9\r\n"));

    const OciOrigin manifest(client.driver, location(OciLocation::Kind::manifest), true);
    CHECK_FALSE(manifest.serves_ranges());
    CHECK(client.fetch(manifest.get(std::nullopt, std::nullopt)).body == "x");
    CHECK(server.requests().back().starts_with("GET /v2/team/app/manifests/" + digest + " "));
    CHECK(has(server.requests().back(), "application/vnd.oci.image.manifest.v1+json"));
  }

  TEST_CASE("another repository or credential is another origin on the same server") {
    Client client({});
    const OciOrigin origin(client.driver, location(), true);
    CHECK(origin.is_same(OciOrigin(client.driver, location(), true)));
    OciLocation elsewhere = location();
    elsewhere.repository = "team/other";
    OciLocation logged_in = location();
    logged_in.authorization = "Bearer t";
    for (const OciLocation& changed : {elsewhere, logged_in}) {
      const OciOrigin other(client.driver, changed, true);
      CHECK_FALSE(origin.is_same(other));
      CHECK(other.id().value() == "https://r.test:443");
    }
  }
}
