// What is asked of upstream for a caller, and what comes of it.
#include "mirror/access_driver.hpp"

#include "http/error.hpp"
#include "unit/http/client/upstream_client.hpp"

#include <doctest/doctest.h>

#include <optional>

using namespace waggle;
using namespace waggle::mirror;
using namespace waggle::mirror::test;

namespace {

AccessQuestion question(std::string authorization, std::string path = "/v2/team/app/blobs/x") {
  AccessQuestion question;
  question.registry = "r.test";
  question.path = std::move(path);
  question.authorization = std::move(authorization);
  return question;
}

/// Runs the client's loop until the answer is there.
Result<AccessVerdict> ask(Client& client, AccessDriver& access, AccessQuestion question) {
  std::optional<Result<AccessVerdict>> answer;
  access.async_ask(std::move(question), [&](Result<AccessVerdict> result) { answer = result; });
  const auto give_up = std::chrono::steady_clock::now() + 20s;
  while (!answer && std::chrono::steady_clock::now() < give_up) {
    client.context.restart();
    client.context.run_one_for(100ms);
  }
  REQUIRE(answer);
  return *answer;
}

}  // namespace

TEST_SUITE("mirror/access_driver") {
  TEST_CASE("upstream's word about the caller is passed on, this node's credential stays out") {
    const ScriptedServer server([](const std::string& request) -> Reply {
      if (has(request, "Authorization: Bearer good")) return {http_text("200 OK", "", "")};
      if (has(request, " /storage ")) return {http_text("200 OK", "", "")};
      if (has(request, "Authorization: Bearer other"))
        return {http_text("307 Temporary Redirect", "Location: /storage\r\n", "")};
      return {
          "HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Bearer "
          "realm=\"http://t/\",service=\"s\"\r\n"
          "Content-Length: 0\r\n\r\n"};
    });
    auto config = config_for(server);
    config.registries["r.test"].username = "node";
    config.registries["r.test"].password = "secret";
    Client client(config);
    AccessDriver access(client.context.get_executor(), client.driver);
    const auto refused = ask(client, access, question(""));
    REQUIRE(refused.has_value());
    CHECK_FALSE(refused->allowed);
    CHECK(refused->status == 401);
    CHECK(refused->challenge == "Bearer realm=\"http://t/\",service=\"s\"");
    CHECK(ask(client, access, question("Bearer good"))->allowed);
    CHECK(ask(client, access, question("Bearer other"))->allowed);
    CHECK(server.requests().size() == 4);
    for (const auto& request : server.requests()) {
      CHECK((request.starts_with("HEAD /v2/team/app/blobs/x ") ||
             request.starts_with("HEAD /storage ")));
      CHECK_FALSE(has(request, "Basic"));
    }
    // Fresh answers are not asked for again.
    CHECK(ask(client, access, question("Bearer good"))->allowed);
    CHECK(server.requests().size() == 4);
  }

  TEST_CASE("many who ask the same at once cost one question") {
    const ScriptedServer server(
        [](const std::string&) -> Reply { return {http_text("200 OK", "", "")}; });
    Client client(config_for(server));
    AccessDriver access(client.context.get_executor(), client.driver);
    int allowed = 0;
    for (int i = 0; i < 50; ++i)
      access.async_ask(question("Bearer x"),
                       [&](auto verdict) { allowed += verdict->allowed ? 1 : 0; });
    CHECK(ask(client, access, question("Bearer x"))->allowed);
    CHECK(allowed == 50);
    CHECK(server.requests().size() == 1);
  }

  TEST_CASE("a URL is asked for its first byte; trouble upstream is no verdict") {
    const ScriptedServer server([](const std::string& request) -> Reply {
      if (has(request, "/layer"))
        return {
            "HTTP/1.1 206 Partial Content\r\nContent-Range: bytes 0-0/9\r\nContent-Length: "
            "1\r\n\r\nx"};
      return {http_text("500 Internal Server Error", "", "")};
    });
    auto config = config_for(server);
    config.allow_local = {server.host()};
    Client client(config);
    AccessDriver access(client.context.get_executor(), client.driver);
    AccessQuestion layer;
    layer.url = server.origin() + "/layer?sig=1";
    CHECK(ask(client, access, layer)->allowed);
    CHECK(has(server.requests()[0], "Range: bytes=0-0"));
    CHECK(ask(client, access, question("Bearer x")).error() == MirrorError::unavailable);
    CHECK(ask(client, access, question("Bearer x")).error() == MirrorError::unavailable);
    CHECK(server.requests().size() == 3);
  }
}
