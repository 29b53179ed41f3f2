// Which requests are a browser's, and which of those may pass.
#include "http/server/browser_guard.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror;

namespace {

using SentHeaders = std::vector<std::pair<std::string, std::string>>;
const SentHeaders::value_type browser_agent{"User-Agent", "Mozilla/5.0 (X11; Linux x86_64)"};

bool passes_guard(const char* host, SentHeaders headers, const char* path = "/api/v1/status") {
  headers.emplace_back("Host", host);
  return browser_refusal({{"Node1", "*.nodes.test"}, true}, {"GET", path, headers}).empty();
}

}  // namespace

TEST_SUITE("http/browser_guard") {
  TEST_CASE("a browser needs an address, localhost or a listed name") {
    for (const char* host :
         {"10.0.0.1:1", "[::1]:1", "LOCALHOST.", "a.localhost:1", "node1:1", "a.nodes.test"})
      CHECK_MESSAGE(passes_guard(host, {browser_agent}), host);
    for (const char* host : {"", "a.test", "localhost.a.test", "alocalhost", "127.0.0.1.a.test",
                             "node1.a.test", "anodes.test", "a@localhost"})
      CHECK_FALSE_MESSAGE(passes_guard(host, {browser_agent}), host);
    CHECK_FALSE(passes_guard("a.test",
                             {{"User-Agent", "curl"}, {"Priority", ""}, {"Accept-Language", "*"}}));
  }

  TEST_CASE("other programs pass with any Host and Referer") {
    CHECK(passes_guard("a.test", {{"sec-fetch-mode", "cors"}, {"accept-language", "*"}}));
    CHECK(passes_guard("a.test", {{"User-Agent", "Mozilla/5.0 (Linux) PowerShell/7.4"}}));
    CHECK(passes_guard("a.test", {{"User-Agent", "Mozilla/5.0"}}));
    CHECK(passes_guard("a.test", {{"User-Agent", "Mozilla/5.0 (compatible; Monitor/2.0)"}}));
    CHECK_FALSE(passes_guard("a.test", {{"User-Agent", "Mozilla/5.0"}, {"Accept-Language", "en"}}));
    CHECK(passes_guard("a.test", {{"Referer", "https://registry.test/v2/"}}));
  }

  TEST_CASE("an Origin must have the request's scheme, host and port") {
    CHECK(passes_guard("node1:80", {{"Origin", "http://node1"}}));
    for (const char* origin :
         {"null", "", "https://node1:80", "http://node1:81", "http://localhost"})
      CHECK_FALSE_MESSAGE(passes_guard("node1:80", {{"origin", origin}}), origin);
    CHECK_FALSE(passes_guard("node1", {{"Origin", "http://node1"}, {"Origin", "null"}}));
  }

  TEST_CASE("the page works behind a reverse proxy with a listed name") {
    const SentHeaders::value_type same{"Sec-Fetch-Site", "same-origin"};
    CHECK(passes_guard("10.0.0.1:1", {{"Origin", "https://a.nodes.test"}, same}));
    CHECK_FALSE(passes_guard("10.0.0.1:1", {{"Origin", "https://a.test"}, same}));
  }

  TEST_CASE("another site may only link to the page") {
    const SentHeaders::value_type cross{"Sec-Fetch-Site", "cross-site"};
    CHECK(passes_guard("node1", {cross, {"Sec-Fetch-Dest", "document"}}, "/"));
    CHECK_FALSE(passes_guard("node1", {cross, {"Sec-Fetch-Dest", "iframe"}}, "/"));
    CHECK_FALSE(passes_guard("node1", {cross, {"Sec-Fetch-Dest", "document"}}));
    CHECK_FALSE(passes_guard("node1", {browser_agent, {"Referer", "http://a.test/"}}));
    CHECK(passes_guard("node1", {browser_agent, {"Referer", "http://node1/?a=|"}}));
  }
}
