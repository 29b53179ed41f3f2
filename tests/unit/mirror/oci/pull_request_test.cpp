// Which registries a client's login reaches.
#include "mirror/oci/pull_request.hpp"

#include "http/auth/docker_config.hpp"
#include "unit/mirror/memory_lookups.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;

namespace {

struct LoginDesk {
  /// Docker's request for a name, with a token for the user's login.
  PullRequest request(const std::string& user, const std::string& name) {
    const std::vector names = {name};
    const std::string token = tokens.seal({}, basic_authorization(user, "secret"), names, random);
    return request_with("Bearer " + token, "/v2/" + name + "/manifests/v1");
  }
  [[nodiscard]] PullRequest request_with(const std::string& authorization,
                                         const std::string& target,
                                         ClientKind kind = ClientKind::docker) const {
    return PullRequest::of(*route_oci("GET", target), {.kind = kind}, authorization, tokens, now);
  }
  /// "REGISTRY=USER " for each attempt.
  [[nodiscard]] std::string plan(const PullRequest& asked, bool is_ambiguous = false) const {
    std::string text;
    for (const PullAttempt& attempt : asked.attempts("default.test", is_ambiguous, owners)) {
      const auto sent = parse_authorization(attempt.authorization).value_or(Credential());
      text += attempt.route.registry + "=" + sent.username + sent.registry_token + " ";
    }
    return text;
  }

  SeededRandomSource random{1};
  MirrorTokens tokens{SecretKey()};
  mirror::test::MemoryLookups kept;
  LoginOwners owners{kept, SecretKey()};
  std::chrono::sys_seconds now;
};

}  // namespace

TEST_SUITE("mirror/pull_request") {
  TEST_CASE("a login is sent after a refusal, and then only to the registry that accepted it") {
    LoginDesk desk;
    const PullRequest first = desk.request("ann", "a.test/app");
    CHECK(desk.plan(first) == "a.test= a.test=ann ");
    const PullAttempt anonymous = first.attempts("default.test", false, desk.owners).front();
    CHECK(anonymous.gives_way(MirrorError::no_credential));
    CHECK(!anonymous.gives_way(MirrorError::not_found));
    desk.owners.note_accepted(first.login, "a.test");
    CHECK(desk.plan(desk.request("ann", "a.test/other")) == "a.test=ann ");
    CHECK(desk.plan(desk.request("ann", "b.test/app")) == "b.test= ");
    CHECK(desk.plan(desk.request("ann", "app")) == "default.test= ");
    CHECK(desk.plan(desk.request("bob", "b.test/app")) == "b.test= b.test=bob ");
  }

  TEST_CASE("a login without a token is bound to one host and port too") {
    LoginDesk desk;
    const auto request = [&](const std::string& host) {
      return desk.request_with(basic_authorization("ann", "x"), "/v2/" + host + "/app/manifests/v1",
                               ClientKind::apptainer);
    };
    desk.owners.note_accepted(request("a.ac.test").login, "a.ac.test");
    CHECK(desk.plan(request("a.ac.test")) == "a.ac.test=ann ");
    CHECK(desk.plan(request("b.ac.test")) == "b.ac.test= ");
    CHECK(desk.plan(request("a.ac.test_5000")) == "a.ac.test:5000= ");
  }

  TEST_CASE("Docker Hub gets no unbound login under any of its names") {
    LoginDesk desk;
    for (const std::string host :
         {"docker.io", "registry-1.docker.io", "docker.io_443", "registry.hub.docker.com"})
      CHECK(desk.plan(desk.request("ann", host + "/app")).find("ann") == std::string::npos);
    CHECK(desk.plan(desk.request("docker.io/ann", "docker.io/app")) == "docker.io=ann ");
    CHECK(desk.plan(desk.request("ann", "mydocker.io/app")) == "mydocker.io= mydocker.io=ann ");
  }

  TEST_CASE("a user name can name its registry") {
    LoginDesk desk;
    CHECK(desk.plan(desk.request("A.test_5000/ann", "a.test_5000/app")) == "a.test:5000=ann ");
    CHECK(desk.plan(desk.request("a.test_5000/ann", "a.test/app")) == "a.test= ");
    CHECK(desk.plan(desk.request("tenancy/ann", "a.test/app")) == "a.test= a.test=tenancy/ann ");
  }

  TEST_CASE("the default registry gets no login for a name that may be another registry's") {
    LoginDesk desk;
    CHECK(desk.plan(desk.request("ann", "a.test/app"), true) ==
          "default.test= a.test= a.test=ann ");
    CHECK(
        desk.plan(desk.request_with("Bearer own", "/v2/a.test/app/manifests/v1", ClientKind::curl),
                  true) == "default.test= a.test=own ");
    CHECK(desk.plan(desk.request("default.test/ann", "my.team/app"), true) ==
          "default.test=ann my.team= ");
  }

  TEST_CASE("a token opens only its own name on its own node, for a day, and is never passed on") {
    LoginDesk desk;
    const std::vector<std::string> names = {"a.test/app"};
    const std::string bearer =
        "Bearer " +
        desk.tokens.seal({}, basic_authorization("a.test/ann", "x"), names, desk.random);
    const auto plan = [&](const std::string& target) {
      return desk.plan(desk.request_with(bearer, target));
    };
    const std::string own = "/v2/a.test/app/manifests/v1";
    CHECK(plan(own) == "a.test=ann ");
    CHECK(plan("/v2/a.test/app2/manifests/v1") == "a.test= ");
    CHECK(plan(own + "?ns=b.test") == "b.test= ");
    CHECK(plan("http://b.test" + own) == "b.test= ");
    for (std::size_t size = std::string_view("Bearer waggle.").size(); size < bearer.size(); ++size)
      CHECK(desk.plan(desk.request_with(bearer.substr(0, size), own)) == "a.test= ");
    desk.now += MirrorTokens::lifetime;
    CHECK(plan(own) == "a.test= ");
    desk.now = {};
    desk.tokens = MirrorTokens(ClusterKey::generate(desk.random).derive("other node"));
    CHECK(plan(own) == "a.test= ");
  }

  TEST_CASE("a ticket opens one blob at one registry") {
    LoginDesk desk;
    const std::string path = "/v2/app/blobs/sha256:" + std::string(63, 'a');
    const std::vector names = {ticket_name(*route_oci("GET", "http://a.test" + path + "1"))};
    const std::string ticket = desk.tokens.seal({}, "Bearer own", names, desk.random);
    const auto plan = [&](const std::string& url) {
      return desk.plan(desk.request_with("", with_ticket(url, ticket), ClientKind::ollama));
    };
    CHECK(plan("http://a.test" + path + "1") == "a.test=own ");
    CHECK(plan("http://a.test" + path + "2") == "a.test= ");
    CHECK(plan("http://b.test" + path + "1") == "b.test= ");
  }
}
