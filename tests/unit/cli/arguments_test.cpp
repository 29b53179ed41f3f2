// Arguments in the spellings that users paste.
#include "cli/arguments.hpp"

#include <doctest/doctest.h>

using namespace waggle::cli;

TEST_SUITE("cli/arguments") {
  TEST_CASE("a digest may be in upper case, bare, or part of an image name") {
    const std::string hex(64, 'a');
    for (const std::string& typed :
         {"sha256:" + hex, "SHA256:" + std::string(64, 'A'), hex, " sha256:" + hex + "\r\n",
          "@sha256:" + hex, "docker-pullable://r.test:5000/app:v1@sha256:" + hex}) {
      CAPTURE(typed);
      CHECK(parse_digest_argument(typed).value_or(waggle::Digest()).to_string() == "sha256:" + hex);
    }
    for (const std::string& typed : {std::string(), hex + "a", "md5:" + hex, std::string("app:v1")})
      CHECK(!parse_digest_argument(typed));
  }

  TEST_CASE("a listener's URL gets its scheme and loses what containerd adds") {
    for (const char* typed : {"localhost:80", "HTTP://LocalHost:80/", " http://localhost:80/v2/\r"})
      CHECK(parse_listener_url(typed).value_or("") == "http://localhost:80");
    CHECK(parse_listener_url("[::1]:1/Blobs/").value_or("") == "http://[::1]:1/Blobs");
    for (const char* typed : {"", "ftp://a", "http://a\"]", "a:b", "http://u:p@a", "http://a/\xFF"})
      CHECK_MESSAGE(!parse_listener_url(typed), std::string(typed));
  }

  TEST_CASE("a prefix of registries.conf keeps its namespace") {
    CHECK(parse_registry_prefix("https://Index.Docker.io/v1/\r") == "docker.io");
    CHECK(parse_registry_prefix("docker://R.test/team/") == "r.test/team");
    CHECK(parse_registry_prefix("https://r.test/v2/team") == "r.test/team");
    CHECK(parse_registry_prefix("r.test/v2/team") == "r.test/v2/team");
  }

  TEST_CASE("a URL that ends like an image is one") {
    const std::string digest = "sha256:" + std::string(64, 'a');
    CHECK(is_blob_url("https://r.test/v2/app/blobs/" + digest));
    CHECK(is_blob_url("HTTP://r.test:5000/layer?until=12:00"));
    CHECK(!is_blob_url("https://r.test/app:v1"));
    CHECK(!is_blob_url("https://r.test/app@" + digest));
    CHECK(!is_blob_url("r.test/app"));
  }

  TEST_CASE("a quoted argument shows odd bytes and hides a password") {
    CHECK(quote_argument("a\r\xFF") == "'a\\x0d\\xff'");
    CHECK(quote_argument("https://me:p@ss@r.test/app@sha256:ab") ==
          "'https://...@r.test/app@sha256:ab'");
    CHECK(quote_argument("app:v1@sha256:ab") == "'app:v1@sha256:ab'");
  }
}
