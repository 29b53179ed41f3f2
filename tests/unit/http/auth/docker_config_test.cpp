// Credentials from docker's config.json.
#include "http/auth/docker_config.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror;

TEST_SUITE("mirror/docker_config") {
  TEST_CASE("auth, plain members and identity tokens are read") {
    const auto config = DockerConfig::parse(R"({"auths":{
      "https://index.docker.io/v1/":{"auth":"dXNlcjpwYTpzcw=="},
      "r.test:5000":{"username":"u","password":"p"},
      "unpadded.test":{"auth":"dXNlcjpwYTpzcw"},
      "acr.test":{"auth":"dTo=","identitytoken":"refresh"},
      "helper.test":{}, "bad.test":{"auth":"!"}, "nocolon.test":{"auth":"dXNlcg=="}}})");
    CHECK(config->size() == 4);
    CHECK(config->find("docker.io", "library/x") == Credential{"user", "pa:ss", ""});
    CHECK(config->find("registry-1.docker.io", "x").has_value());
    CHECK(config->find("R.test:5000", "x") == Credential{"u", "p", ""});
    CHECK(config->find("unpadded.test", "x")->password == "pa:ss");
    CHECK(config->find("acr.test", "x")->identity_token == "refresh");
    CHECK_FALSE(config->find("r.test", "x").has_value());
    CHECK_FALSE(config->find("bad.test", "x").has_value());
  }

  TEST_CASE("the longest matching path wins") {
    const auto config = DockerConfig::parse(R"({"auths":{
      "r.test":{"username":"all","password":"p"},
      "r.test/team":{"username":"team","password":"p"},
      "https://r.test/team/app/":{"username":"app","password":"p"}}})");
    CHECK(config->find("r.test", "other")->username == "all");
    CHECK(config->find("r.test", "teams/x")->username == "all");
    CHECK(config->find("r.test", "team/x")->username == "team");
    CHECK(config->find("r.test", "team/app")->username == "app");
    CHECK(config->find("r.test", "team/app/x")->username == "app");
  }

  TEST_CASE("an empty table is fine, another form is malformed") {
    CHECK(DockerConfig::parse("{}")->size() == 0);
    for (const char* text : {"", "[]", R"({"auths":[]})", "{\"auths\":"}) {
      CHECK(DockerConfig::parse(text).error() == MirrorError::malformed);
    }
  }

  TEST_CASE("helpers are named per registry, a store for all others") {
    const auto config = DockerConfig::parse(R"({"credsStore": "pass", "credHelpers": {
      "123.dkr.ecr.eu-west-1.amazonaws.com": "ecr-login", "https://index.docker.io/v1/": "hub"}})");
    CHECK(config->helper("123.dkr.ecr.eu-west-1.amazonaws.com") == "ecr-login");
    CHECK(config->helper("docker.io") == "hub");
    CHECK(config->helper("ghcr.io") == "pass");
    CHECK(DockerConfig::parse("{}")->helper("ghcr.io").empty());
  }

  TEST_CASE("a helper's answer is a user and a secret, or an identity token") {
    CHECK(*parse_helper_answer(R"({"ServerURL": "x", "Username": "AWS", "Secret": "s"})") ==
          Credential{"AWS", "s", ""});
    CHECK(parse_helper_answer(R"({"Username": "<token>", "Secret": "t"})")->identity_token == "t");
    for (const char* text : {"", "credentials not found", R"({"Username": "u"})", "[]"})
      CHECK(parse_helper_answer(text).error() == MirrorError::no_credential);
  }

  TEST_CASE("a wildcard stands for one label, ports must be equal, and every match is offered") {
    const auto config = DockerConfig::parse(R"({"auths":{
      "*.r.test":{"username":"any","password":"p"},
      "eu.r.test:443":{"username":"eu","password":"p"},
      "https://eu.r.test/v2/team":{"username":"team","password":"p"}}})");
    std::vector<std::string> users;
    for (const auto& credential : config->find_all("eu.r.test", "team/app"))
      users.push_back(credential.username);
    CHECK(users == std::vector<std::string>{"team", "eu", "any"});
    for (const char* registry : {"r.test", "a.b.r.test", "eu.r.test:5000", "eu.r.test.evil"})
      CHECK_MESSAGE(config->find_all(registry, "team/app").empty(), registry);
  }

  TEST_CASE("a .dockercfg without `auths`, and a registry token, are read") {
    CHECK(DockerConfig::parse(R"({"r.test":{"auth":"dXNlcjpwYTpzcw=="}})")
              ->find("r.test", "x")
              ->username == "user");
    CHECK(DockerConfig::parse(R"({"auths":{"r.test":{"registrytoken":"t"}}})")
              ->find("r.test", "x")
              ->registry_token == "t");
    CHECK(DockerConfig::parse(R"({"auths":{"r.test":{"registrytoken":"t\r\nA: b"}}})")->size() ==
          0);
  }

  TEST_CASE("a client's Authorization is Basic, Bearer, or no credential") {
    CHECK(parse_authorization("basic dXNlcjpwYTpzcw==") == Credential{"user", "pa:ss", "", ""});
    CHECK(parse_authorization("Bearer abc") == Credential{"", "", "", "abc"});
    for (const char* value : {"", "Bearer ", "Basic !", "Negotiate abc"})
      CHECK_FALSE(parse_authorization(value));
  }

  TEST_CASE("every spelling of an entry gives the same credential") {
    // `printf 'u:p?>>?' | base64` prints dTpwPz4+Pw==, and with a line end dTpwPz4+Pwo=.
    for (const char* text :
         {R"({"Auths": {"HTTPS://R.Test/v2/": {"AUTH": "dTpwPz4+Pw=="}}})",
          R"({"auths": {" r.test/": {"Username": "u", "Password": "p?>>?"}}})",
          R"({"auths": {"docker://r.test": {"auth": "dTpw\r\nPz4+ Pw\n"}}})",
          R"({"auths": {"r.test": {"auth": "dTpwPz4+Pwo=", "email": null}}})",
          R"({"auths": {"r.test": {"auth": "dTpwPz4-Pw"}}, "auths": {"b": {}}})",
          "\xEF\xBB\xBF{\"r.test\": {\"auth\": \"dTpwPz4+Pw==\"}, \"x\": 1}\r\n"}) {
      CAPTURE(text);
      std::string problem;
      CHECK(DockerConfig::parse(text, &problem).value().find("r.test", "x") ==
            Credential{"u", "p?>>?", "", ""});
      CHECK(problem == "");
    }
  }

  TEST_CASE("an entry that cannot be used is named without its secret, and the others stay") {
    for (const auto& entry : std::vector<std::pair<std::string, std::string>>{
             {R"("a": {"auth": "secret!"})", R"("a"."auth" is not the base64 of USER:PASSWORD)"},
             {R"("a": {"username": "u", "password": 1234})",
              R"("a"."password" is not a string in quotes)"},
             {R"("a": {"password": "secret"})", R"("a" has a password but no user name)"},
             {R"("https://u:secret@a": "secret", "z": [])",
              R"("a" is not an object in { } (and 1 more))"}}) {
      std::string problem;
      const auto config = DockerConfig::parse(
          "{\"auths\": {\"r.test\": {\"auth\": \"dTpw\"},\n" + entry.first + "}}", &problem);
      CHECK(config.value().size() == 1);
      CHECK(problem == "line 2: \"auths\"." + entry.second);
    }
  }
}
