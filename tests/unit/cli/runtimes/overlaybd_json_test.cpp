// overlaybd.json as its package ships it, compact, and odd.
#include "cli/runtimes/overlaybd_json.hpp"

#include "unit/base/files/saved_forms.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

using namespace waggle::cli;
using Json = nlohmann::json;

namespace {

const std::string address = "http://localhost:30000/blobs";

void check_round_trip(const std::string& before) {
  CAPTURE(before);
  const auto edit = set_p2p_address(before, address);
  REQUIRE(edit.problem.empty());
  Json expected = Json::parse(before);
  expected["p2pConfig"] = {{"enable", true}, {"address", address}};
  CHECK(Json::parse(edit.text) == expected);
  CHECK(set_p2p_address(edit.text, address).text == edit.text);
  CHECK(restore_p2p(edit.text, before).text == before);
}

}  // namespace

TEST_SUITE("cli/overlaybd_json") {
  TEST_CASE("p2pConfig is set in place and given back byte by byte") {
    check_round_trip(
        "{\n    \"logConfig\": {\n        \"logLevel\": 1,\n        \"logPath\": "
        "\"/var/log/a\\\"}.log\"\n    },\n"
        "    \"p2pConfig\": {\n        \"enable\": false,\n        \"address\": "
        "\"localhost:9731/accelerator\"\n"
        "    },\n    \"ioEngine\": 0\n}\n");
    check_round_trip("{\n  \"ioEngine\": 0,\n  \"list\": [1, {\"p2pConfig\": 3}, \"]\"]\n}");
    check_round_trip("{\"ioEngine\":0}");
    check_round_trip("{\"p2pConfig\":null,\"a\":-1.5e3}");
    check_round_trip("{ }\n");
    check_round_trip("{}");
  }

  TEST_CASE("what was changed elsewhere since stays") {
    const std::string before = "{\"ioEngine\": 0}";
    const std::string later = "{\"ioEngine\": 1, \"p2pConfig\": {\"enable\": true}, \"x\": 2}";
    CHECK(restore_p2p(later, before).text == "{\"ioEngine\": 1, \"x\": 2}");
    CHECK(restore_p2p("{\"p2pConfig\": 1, \"x\": 2}", before).text == "{\"x\": 2}");
  }

  TEST_CASE("the enabled address, or none") {
    std::string problem;
    CHECK(p2p_address(R"({"p2pConfig": {"enable": true, "address": "a"}})", problem) == "a");
    CHECK(p2p_address(R"({"p2pConfig": {"enable": false, "address": "a"}})", problem).empty());
    CHECK(p2p_address(R"({"p2pConfig": []})", problem).empty());
    CHECK(problem.empty());
    CHECK(p2p_address("[]", problem).empty());
    CHECK(!problem.empty());
    CHECK(set_p2p_address("{", address).text == "{");
    CHECK(!set_p2p_address("{", address).problem.empty());
  }

  TEST_CASE("overlaybd gets UTF-8 without a byte order mark, and revert gives the encoding back") {
    for (const std::string& saved : waggle::test::saved_forms("{\n  \"a\": 1\n}\n")) {
      CAPTURE(saved);
      const std::string edited = set_p2p_address(saved, address).text;
      CHECK(edited.starts_with('{'));
      CHECK(Json::parse(edited)["p2pConfig"]["address"] == address);
      CHECK(restore_p2p(edited, saved).text == saved);
    }
  }

  TEST_CASE("certConfig counts only if it names a certificate file") {
    CHECK(has_client_certificate(R"({"certConfig": {"certFile": "a", "keyFile": "b"}})"));
    for (const char* json :
         {"{", "{}", R"({"certConfig": []})", R"({"certConfig": {}})",
          R"({"certConfig": {"certFile": ""}})", R"({"certConfig": {"certFile": 1}})"})
      CHECK(!has_client_certificate(json));
  }

  TEST_CASE("of two p2pConfig members the first counts, as in RapidJSON") {
    std::string problem;
    CHECK(p2p_address(R"({"p2pConfig": 1, "p2pConfig": {"enable": true, "address": "a"}})",
                      problem) == "");
  }
}
