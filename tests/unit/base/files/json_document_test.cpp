// JSON files as editors save them, and the mistakes that people make in them.
#include "base/files/json_document.hpp"

#include "unit/base/files/saved_forms.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror;

TEST_SUITE("base/json_document") {
  TEST_CASE("encoding and line ends change neither values nor positions") {
    const std::string text =
        "{\n\"a\": [1, -2, 0.5, true, null, {\"b\": []}],\n\"c\": {\n\"d\": \"e\"}}\n";
    for (const std::string& saved : waggle::test::saved_forms(text)) {
      CAPTURE(saved);
      CHECK(parse_json_object(saved).root == nlohmann::json::parse(text));
      CHECK(json_line_of(saved, {"c", "d"}) == 4);
    }
    for (const std::string& saved : waggle::test::saved_forms("{\n \"a\": 1,\n}"))
      CHECK(parse_json_object(saved).problem.starts_with("line 2, column 8: JSON allows no trail"));
  }

  TEST_CASE("an error has its position and cause, and quotes nothing") {
    for (const auto& mistake : std::vector<std::pair<std::string, std::string>>{
             {" \n", "the file is empty"},
             {"{\"a\": [1,]}", "line 1, column 9: JSON allows no trailing comma"},
             {"{\n  // secret\n}", "line 2, column 3: JSON allows no comments"},
             {"# secret\n{}", "line 1, column 1: JSON allows no comments"},
             {"{\"a\": \"secret\xFF\"}", "line 1, column 14: not valid JSON: invalid string"},
             {"{\"a\": \"secret - secret\n\"}", "line 1, column 23: not valid JSON"},
             {"{\"a\": secret}", "line 1, column 7: not valid JSON"},
             {"{\"a\": \"secret\"", "line 1, column 15: not valid JSON: unexpected end of input"},
             {"{\"a\": 1e999}", "line 1, column 11: a number is out of range"},
             {std::string("{\0}\0", 4), "line 1, column 2: a NUL byte"},
             {"\n[]", "line 2, column 1: the top level is not an object"},
             {std::string(100'000, '['),
              "line 1, column 129: nested deeper than the limit of 128"}}) {
      const std::string problem = parse_json_object(mistake.first).problem;
      CAPTURE(problem);
      CHECK(problem.starts_with(mistake.second));
      CHECK(problem.find("secret") == std::string::npos);
    }
  }
}
