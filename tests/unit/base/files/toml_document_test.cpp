// TOML files as editors save them, and those that are too deep to parse.
#include "base/files/toml_document.hpp"

#include "unit/base/files/saved_forms.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror;

TEST_SUITE("base/toml_document") {
  TEST_CASE("parse_saved_toml reads every encoding, and parse_toml names those it refuses") {
    const std::string text = "# one\n[a]\nb = 'c'\n";
    auto forms = waggle::test::saved_forms(text);
    forms.emplace_back("# caf\xE9\n[a]\nb = 'c'\n");
    for (const std::string& saved : forms) {
      CAPTURE(saved);
      const auto document = parse_saved_toml(saved);
      CHECK(toml_string(toml_member(document.root, "a"), "b") == "c");
      CHECK(document.lines.of("a").of("b").line == 3);
    }
    CHECK(parse_toml(waggle::test::in_utf16(text)).problem.find("UTF-16") != std::string::npos);
    CHECK(parse_toml("a = 1\nb = 2\rc = 3").problem.starts_with("line 2: the line ends with CR"));
  }

  TEST_CASE("nesting has a limit, which strings and comments do not count towards") {
    std::string key = "a";
    for (int i = 0; i < 100'000; ++i) key += ".a";
    for (const std::string& deep : {key + " = 1", "[" + key + "]", "a = " + std::string(999, '[')})
      CHECK(parse_toml("b = ''\n" + deep).problem ==
            "line 2: nested deeper than the limit of 32 levels");
    const std::string noise = std::string(40, '.') + std::string(40, '[');
    CHECK(parse_toml("a = \"\\\"" + noise + "\" # " + noise + "\nb = '''\n'" + noise +
                     "''''\nc = '\\'")
              .problem.empty());
  }

  TEST_CASE("a table's name that starts with a wrong character is a syntax error") {
    for (const std::string line : {"[=", "[[.a]]", "[\\a]", "[\xE2\x80\x9Chost\xE2\x80\x9D]"})
      CHECK_MESSAGE(parse_toml("a = '\xC3\xA9'\n" + line).problem.starts_with("line 2: "), line);
  }

  TEST_CASE("a value of the wrong type is named with its line") {
    const auto document = parse_toml("a = 'x'\nb = ['y', 1]");
    CHECK(toml_type_problem(
              document.root, document.lines,
              {{"a", TomlType::string}, {"z", TomlType::table}, {"b", TomlType::strings}}) ==
          "line 2: b is not a list of strings");
  }
}
