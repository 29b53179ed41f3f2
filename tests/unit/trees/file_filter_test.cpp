// File patterns. Expected matches are those of Python's fnmatchcase.
#include "trees/file_filter.hpp"

#include <doctest/doctest.h>

#include <initializer_list>
#include <string>
#include <tuple>

namespace waggle::mirror {

TEST_SUITE("trees/file_filter") {
  TEST_CASE("patterns match as in huggingface_hub") {
    for (const auto& row : std::initializer_list<std::tuple<std::string, std::string, bool>>{
             {"*.json", "a/b.json", true},
             {"*.json", "a.JSON", false},
             {"b.json", "a/b.json", false},
             {"a/", "a/b/c", true},
             {"a", "a/b", false},
             {"a\\*", "a/b", true},
             {"*", ".hidden", true},
             {"?.txt", "ü.txt", true},
             {"m-[0-2]*", "m-1.bin", true},
             {"m-[!0-2]", "m-1", false},
             {"[^a]", "b", false},
             {"[]]", "]", true},
             {"[a-]", "-", true},
             {"[a", "[a", true},
             {"*a*b", "aabab", true},
             {"*a*b", "aaba", false},
             {"{a,b}", "a", false}}) {
      const std::string& pattern = std::get<0>(row);
      CAPTURE(pattern);
      CHECK(FileFilter{{pattern}, {}}.accepts(std::get<1>(row)) == std::get<2>(row));
      CHECK(FileFilter{{}, {pattern}}.accepts(std::get<1>(row)) != std::get<2>(row));
    }
    CHECK_FALSE(FileFilter{{"*.bin"}, {"old/"}}.accepts("old/a.bin"));
  }
}

}  // namespace waggle::mirror
