// Tokens and passwords as people write them.
#include "base/files/secret_text.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror;

TEST_SUITE("base/secret_text") {
  TEST_CASE("a token is found among quotes, comments and variables") {
    for (const std::string text :
         {"'hf_a'", "“hf_a”", "hf_a # ci", "\"Bearer hf_a\"", "Authorization: bearer hf_a",
          "token: hf_a", "export HF_TOKEN=\"hf_a\"; # ci", "$env:HF_TOKEN = 'hf_a'",
          "[ci]\nhf_token = hf_a", "GITHUB_TOKEN=b\r\nHF_TOKEN=hf_a\r\nHF_HOME=/x\r\n"})
      CHECK_MESSAGE(parse_token(text).token == "hf_a", text);
  }

  TEST_CASE("the token of another server stays as it is") {
    for (const std::string text : {"cmVmdGtu+/8=", "YQ==", "user:pass", "eyJh.eyJz.c2ln"})
      CHECK(parse_token(text).token == text);
  }

  TEST_CASE("a problem names the line and no secret") {
    for (const std::string text :
         {"hf_a\nhush", "\nhush hush", "\nHF_TOKEN=", "\n\"hush", "\nGITHUB_TOKEN=hush",
          "\nHF_TOKEN=$hush", "\n{\"token\":\"hush\"}", "\nhf_hush,", "\napi_token=hush"}) {
      CAPTURE(text);
      const ParsedToken parsed = parse_token(text);
      CHECK(parsed.token.empty());
      CHECK(parsed.problem.starts_with("line 2: "));
      CHECK(parsed.problem.find("hush") == std::string::npos);
    }
  }

  TEST_CASE("a password is doubted only if it looks like more than one") {
    for (const std::string text :
         {"\"pw\"", "# ci\npw", "pw # ci", "PASSWORD=pw", "export A=pw", "ann:pw", "Bearer pw"})
      CHECK_FALSE_MESSAGE(doubtful_password_part(text, "ann").empty(), text);
    for (const std::string text : {"p=w#1", "two words", "cHc=", "a:b", "{\n\"type\": 1\n}"})
      CHECK_MESSAGE(doubtful_password_part(text, "ann").empty(), text);
  }
}
