// A directory that is deleted with the object.
#pragma once

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <string>

namespace waggle::testing {

struct TemporaryDirectory {
  std::string path;
  TemporaryDirectory() {
    std::string pattern = "/tmp/waggle-state-XXXXXX";
    REQUIRE(mkdtemp(pattern.data()) != nullptr);
    path = pattern;
  }
  ~TemporaryDirectory() { std::filesystem::remove_all(path); }
};

}  // namespace waggle::testing
