// Credential helpers as small shell scripts on PATH.
#include "http/auth/credential_helper_driver.hpp"

#include "http/error.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

using namespace waggle;
using namespace waggle::mirror;
using namespace std::chrono_literals;

namespace {

/// A directory of helpers, first on PATH while the object lives.
class Helpers {
 public:
  Helpers()
      : directory_(std::filesystem::temp_directory_path() / "waggle-helpers"),
        path_(std::getenv("PATH")) {
    std::filesystem::create_directories(directory_);
    ::setenv("PATH", (directory_.string() + ":" + path_).c_str(), 1);
  }
  ~Helpers() {
    ::setenv("PATH", path_.c_str(), 1);
    std::filesystem::remove_all(directory_);
  }
  Helpers(const Helpers&) = delete;
  Helpers& operator=(const Helpers&) = delete;
  void add(const std::string& name, const std::string& script) const {
    const auto file = directory_ / ("docker-credential-" + name);
    std::ofstream(file) << "#!/bin/sh\n" << script << "\n";
    std::filesystem::permissions(file, std::filesystem::perms::owner_all);
  }

 private:
  std::filesystem::path directory_;
  std::string path_;
};

}  // namespace

TEST_SUITE("mirror/credential_helper_driver") {
  TEST_CASE("the helper is told the server and says who we are there") {
    const Helpers helpers;
    helpers.add("echo",
                R"(read server; printf '{"Username": "%s", "Secret": "%s"}' "$1" "$server")");
    const auto found = ask_credential_helper("echo", "r.test:5000");
    REQUIRE(found.has_value());
    CHECK(*found == Credential{"get", "r.test:5000", ""});
    CHECK(ask_credential_helper("echo", "docker.io")->password == "https://index.docker.io/v1/");
  }

  TEST_CASE("a helper that fails, hangs, talks without end or does not exist is none") {
    const Helpers helpers;
    helpers.add("fails", R"(echo '{"Username": "u", "Secret": "s"}'; exit 1)");
    helpers.add("hangs", "exec sleep 60");
    helpers.add("endless", "exec cat /dev/zero");
    for (const char* name : {"fails", "hangs", "endless", "missing", "", "../bin/sh", "a b"}) {
      CAPTURE(name);
      CHECK(ask_credential_helper(name, "r.test", 300ms).error() == MirrorError::no_credential);
    }
  }
}
