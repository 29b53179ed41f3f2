// Routes of the OCI API and the grammar of names, tags and digests.
#include "mirror/oci/router.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;

namespace {

const std::string sha256_text = "sha256:" + std::string(64, 'a');
const std::string sha512_text = "sha512:" + std::string(128, 'b');

boost::system::error_code error_of(std::string_view target) {
  const auto route = route_oci("GET", target);
  return route ? boost::system::error_code() : route.error();
}

}  // namespace

TEST_SUITE("mirror/router") {
  TEST_CASE("every endpoint of the pull API has its route") {
    CHECK(route_oci("GET", "/v2")->kind == Route::Kind::ping);
    CHECK(route_oci("HEAD", "/v2/?ns=docker.io")->registry == "docker.io");
    const auto manifest = route_oci("HEAD", "/v2/team/app/manifests/v1?ns=registry.test").value();
    CHECK(manifest.kind == Route::Kind::manifest);
    CHECK(manifest.repository == "team/app");
    CHECK(manifest.tag == "v1");
    CHECK_FALSE(manifest.digest.has_value());
    CHECK(manifest.registry == "registry.test");
    const auto by_digest = route_oci("GET", "/v2/a/b/c/manifests/" + sha256_text).value();
    CHECK(by_digest.repository == "a/b/c");
    CHECK(by_digest.digest->to_string() == sha256_text);
    CHECK(by_digest.registry.empty());
    const auto blob =
        route_oci("GET", "/v2/app/blobs/" + sha512_text + "?ns=127.0.0.1%3A5000").value();
    CHECK(blob.kind == Route::Kind::blob);
    CHECK(blob.digest->to_string() == sha512_text);
    CHECK(blob.registry == "127.0.0.1:5000");
  }

  TEST_CASE("tags and referrers go upstream as they came, without ns") {
    const auto tags = route_oci("GET", "/v2/app/tags/list?n=10&ns=r.test&last=a%2Fb").value();
    CHECK(tags.kind == Route::Kind::tags);
    CHECK(tags.forward_target == "/v2/app/tags/list?n=10&last=a%2Fb");
    CHECK(route_oci("GET", "/v2/app/tags/list?ns=r.test")->forward_target == "/v2/app/tags/list");
    const auto referrers =
        route_oci("GET", "/v2/app/referrers/" + sha256_text + "?artifactType=x").value();
    CHECK(referrers.kind == Route::Kind::referrers);
    CHECK(referrers.forward_target == "/v2/app/referrers/" + sha256_text + "?artifactType=x");
  }

  TEST_CASE("segments named like endpoints may stand in a name") {
    CHECK(route_oci("GET", "/v2/a/manifests/b/manifests/latest")->repository == "a/manifests/b");
    CHECK(route_oci("GET", "/v2/tags/list/tags/list")->repository == "tags/list");
  }

  TEST_CASE("other methods are unsupported, other paths unknown") {
    for (const char* method : {"PUT", "POST", "DELETE", "PATCH", "OPTIONS", "get"}) {
      CHECK(route_oci(method, "/v2/").error() == MirrorError::method_unsupported);
    }
    for (const char* target :
         {"/", "", "*", "/v1/x", "/v2x", "/v2/app", "/v2/app/blobs", "/v2/app/tags", "/v2/_catalog",
          "/v2/app/tags/other", "/v2/app/blobs/uploads/", "/v2/app/manifests/a/b",
          "/v2/app/blobs/%zz", "/v2/ app/tags/list"}) {
      CAPTURE(target);
      CHECK(error_of(target) == MirrorError::route_unknown);
    }
  }

  TEST_CASE("bad names, tags, digests and registries say which they are") {
    for (const char* name :
         {"App", "a//b", "/a", "a/", "a..b", "a___b", "-a", "a-", "a/.b", "a b", "a%00", ""}) {
      CAPTURE(name);
      CHECK_FALSE(is_repository_name(name));
    }
    CHECK(error_of("/v2/App/manifests/v1") == MirrorError::name_invalid);
    CHECK(error_of("/v2/manifests/v1") == MirrorError::name_invalid);
    CHECK(error_of("/v2/app%2F..%2Fx/manifests/v1") == MirrorError::name_invalid);
    CHECK(error_of("/v2/app/manifests/.v1") == MirrorError::tag_invalid);
    CHECK(error_of("/v2/app/manifests/") == MirrorError::tag_invalid);
    CHECK(error_of("/v2/app/blobs/v1") == MirrorError::digest_invalid);
    CHECK(error_of("/v2/app/blobs/sha256:abc") == MirrorError::digest_invalid);
    CHECK(error_of("/v2/app/blobs/sha256:" + std::string(64, 'A')) == MirrorError::digest_invalid);
    CHECK(error_of("/v2/app/manifests/md5:abc") == MirrorError::digest_invalid);
    CHECK(error_of("/v2/app/manifests/v1?ns=user@host") == MirrorError::name_invalid);
    CHECK(error_of("/v2/app/manifests/v1?ns=a/b") == MirrorError::name_invalid);
    CHECK(error_of("/v2/app/manifests/v1?ns=a%0d%0ab") == MirrorError::name_invalid);
  }

  TEST_CASE("the grammar's allowed forms and its lengths") {
    for (const char* name :
         {"a", "0", "a.b", "a_b", "a__b", "a-b", "a---b", "library/busybox", "a/b/c/d/e"}) {
      CAPTURE(name);
      CHECK(is_repository_name(name));
    }
    CHECK(is_repository_name(std::string(255, 'a')));
    CHECK_FALSE(is_repository_name(std::string(256, 'a')));
    CHECK(is_tag("_v1.0-RC_2"));
    CHECK(is_tag(std::string(128, 'a')));
    CHECK_FALSE(is_tag(std::string(129, 'a')));
    CHECK_FALSE(is_tag("a/b"));
    CHECK_FALSE(is_tag("-a"));
  }

  TEST_CASE("without ns, a first segment that looks like a host may name the registry") {
    const auto named = [](const std::string& name) {
      return route_oci("GET", "/v2/" + name + "/tags/list?n=1").value();
    };
    CHECK(named("team/app").path_registry.empty());
    CHECK(named("ghcr.io").path_registry.empty());
    CHECK(named("localhost/app").path_registry == "localhost");
    CHECK(named("r.test_5000/app").path_registry == "r.test:5000");
    const Route moved = at_path_registry(named("ghcr.io/team/app"));
    CHECK(moved.registry == "ghcr.io");
    CHECK(moved.repository == "team/app");
    CHECK(moved.forward_target == "/v2/team/app/tags/list?n=1");
    CHECK(named("r.test:5000/app").registry == "r.test:5000");  // no repository has a colon
    CHECK(route_oci("GET", "/v2/ghcr.io/app/tags/list?ns=a.test")->path_registry.empty());
    CHECK(route_oci("GET", "/v2/r.test:5000/app/tags/list?ns=a.test").error() ==
          MirrorError::name_invalid);
  }

  TEST_CASE("the host of a proxy request is its registry, unless it is the mirror") {
    const std::vector listeners = {waggle::Endpoint::v4(127, 0, 0, 1, 30000)};
    const RouteOptions options{listeners};
    const auto of = [&](const char* url) { return route_oci("GET", url, options); };
    const auto dotted = of("http://NVCR.io:80/v2/my.team/app/manifests/v1");
    CHECK(dotted->registry == "nvcr.io");
    CHECK(dotted->repository == "my.team/app");
    CHECK(dotted->path_registry.empty());
    CHECK(of("http://registry-1.docker.io/v2/")->registry == "docker.io");
    CHECK(of("http://127.0.0.1:5000/v2/app/manifests/v1")->registry == "127.0.0.1:5000");
    CHECK(of("http://127.0.0.1:30000/v2/app/manifests/v1?ns=r.test")->registry == "r.test");
    CHECK(of("http://127.0.0.1:30000/v2/token")->kind == Route::Kind::token);
    for (const char* other : {"http://a.test/v2/token", "http://a.test/index.html",
                              "http://a.test/v2/app/manifests/v1?ns=b.test", "ftp://a.test/v2/"})
      CHECK(of(other).error() == MirrorError::proxy_failed);
  }

  TEST_CASE("a token request names the repositories of its scopes") {
    const auto route = route_oci("GET",
                                 "/v2/token?scope=repository%3Ar.test%3A5000%2Fa%3Apull+registry:"
                                 "catalog:*&scope=repository:b:pull,push&service=waggle");
    CHECK(route->scopes == std::vector<std::string>{"r.test:5000/a", "b"});
  }

  TEST_CASE("Ollama's names are an option") {
    const char* target = "/v2/Org/Base_-_Model/manifests/Q4_K_M";
    CHECK(!route_oci("GET", "/v2/Org/../manifests/v1", {.allows_ollama_names = true}).has_value());
    CHECK(route_oci("GET", target).error() == MirrorError::name_invalid);
    CHECK(route_oci("GET", target, {.allows_ollama_names = true})->repository ==
          "Org/Base_-_Model");
  }
}
