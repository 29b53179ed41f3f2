// Which challenge a pulling client gets.
#include "mirror/oci/client_challenge.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror;

TEST_SUITE("mirror/client_challenge") {
  TEST_CASE("only a local client is asked for a password") {
    const std::string text =
        R"(Bearer realm="https://a.test/t",service="a\"b",scope="repository:x:pull")";
    const AuthChallenge bearer = parse_challenges(text + R"(,error="insufficient_scope")")->front();
    const AuthChallenge basic = parse_challenges(R"(Basic realm="r")")->front();
    CHECK(challenge_for_client(bearer, {"containerd/1.7", "", true}).starts_with("Basic "));
    CHECK(challenge_for_client(basic, {"curl/8", "", true}).starts_with("Basic "));
    CHECK(challenge_for_client(basic, {"containerd/1.7", "", false}).empty());
    CHECK(challenge_for_client(bearer, {"containerd/1.7", "", false}) == text);
    CHECK(challenge_for_client(bearer, {"curl/8", "Bearer old", true}) ==
          text + R"(,error="invalid_token")");
  }
}
