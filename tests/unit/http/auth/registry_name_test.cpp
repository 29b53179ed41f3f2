// Registry names in the spellings that users paste.
#include "http/auth/registry_name.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror;

TEST_SUITE("mirror/registry_name") {
  TEST_CASE("every ordinary spelling gives the plain name") {
    for (const std::string_view typed :
         {"reg.test", "REG.Test", "reg.test/", "https://reg.test", "HTTPS://Reg.Test/v2/",
          "http://reg.test/v1", "docker://reg.test//", "oci://reg.test", " reg.test\r\n",
          "\xEF\xBB\xBFreg.test", "reg.test\xC2\xA0"}) {
      CAPTURE(typed);
      CHECK(normalize_registry_name(typed).value_or("") == "reg.test");
    }
    CHECK(normalize_registry_name("https://index.docker.io/v1/").value_or("") == "docker.io");
  }

  TEST_CASE("ports, addresses and other names of Docker Hub are kept") {
    for (const std::string_view name : {"reg.test:443", "localhost:5000", "[::1]:5000", "10.0.0.1",
                                        "registry", "registry-1.docker.io"}) {
      CAPTURE(name);
      CHECK(normalize_registry_name(name).value_or("") == name);
    }
  }

  TEST_CASE("text that names no registry is refused") {
    for (const std::string_view typed :
         {"", " ", "https://", "/", "..", "../etc", "reg.test/team", "reg.test/v2/team",
          "me:secret@reg.test", "reg.test:", "reg.test:0", "reg.test:99999", "reg.test:port",
          "ftp://reg.test", "reg test", "*.test", "reg%2Etest", "a.test,b.test", "r\xFFg.test"}) {
      CAPTURE(typed);
      CHECK(!normalize_registry_name(typed));
    }
  }

  TEST_CASE("a scope keeps its path without the API's version") {
    CHECK(split_registry_scope("https://R.test/v2/team/") == RegistryScope{"r.test", "team"});
    CHECK(split_registry_scope("*.test/v2x/a") == RegistryScope{"*.test", "v2x/a"});
  }
}
