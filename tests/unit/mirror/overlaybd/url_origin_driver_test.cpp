// What a UrlOrigin sends, and what it keeps out of logs.
#include "mirror/overlaybd/url_origin_driver.hpp"

#include "unit/http/client/upstream_client.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;
using namespace waggle::mirror::test;

TEST_SUITE("mirror/url_origin") {
  TEST_CASE("the URL and the authorization are sent as the client wrote them") {
    const ScriptedServer server([](auto&) { return Reply{http_text("200 OK", "", "x")}; });
    Client client(config_for(server));
    const UrlOrigin origin(client.driver, {"https://r.test/data?sig=1", "Bearer t"});
    CHECK(client.fetch(origin.get(parse_range("bytes=0-0"), std::nullopt)).body == "x");
    CHECK(server.requests().back().starts_with("GET /data?sig=1 "));
    CHECK(has(server.requests().back(), "Authorization: Bearer t\r\n"));
    CHECK(has(server.requests().back(), "Range: bytes=0-0\r\n"));
  }

  TEST_CASE("the signature distinguishes origins but appears in no name") {
    Client client({});
    const UrlOrigin origin(client.driver, {"https://store.test/data?sig=1", ""});
    CHECK(origin.id().value() == "https://store.test:443");
    CHECK(origin.host() == "store.test:443");
    CHECK(origin.collection().empty());
    CHECK(origin.is_same(UrlOrigin(client.driver, origin.source())));
    CHECK_FALSE(origin.is_same(UrlOrigin(client.driver, {"https://store.test/data?sig=2", ""})));
  }
}
