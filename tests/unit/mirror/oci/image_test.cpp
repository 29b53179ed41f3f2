// Image names as docker takes them, manifests as registries give them.
#include "mirror/oci/image.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror;

namespace {

void check_name(const char* text, const char* registry, const char* repository,
                const char* reference) {
  CAPTURE(text);
  const auto name = ImageName::parse(text);
  REQUIRE(name);
  CHECK(name->registry == registry);
  CHECK(name->repository == repository);
  CHECK(name->reference == reference);
}

/// The digests of the entries that an amd64 machine needs of an index with these entries.
std::string chosen_of(const std::string& entries) {
  const auto index = read_image_document(R"({"manifests": [)" + entries + "]}", "amd64");
  REQUIRE(index);
  std::string digests;
  for (const ImageBlob& manifest : index->manifests) digests += manifest.digest;
  return digests;
}

}  // namespace

TEST_SUITE("mirror/image") {
  TEST_CASE("names get their defaults") {
    check_name("nginx", "docker.io", "library/nginx", "latest");
    check_name("nginx:1.27", "docker.io", "library/nginx", "1.27");
    check_name("org/app", "docker.io", "org/app", "latest");
    check_name("ghcr.io/org/app:v1", "ghcr.io", "org/app", "v1");
    check_name("localhost/app", "localhost", "app", "latest");
    check_name("registry.local:5000/team/app@sha256:ab", "registry.local:5000", "team/app",
               "sha256:ab");
    check_name("org/app:v1@sha256:ab", "docker.io", "org/app", "sha256:ab");
    for (const char* bad : {"", ":v1", "ghcr.io/", "app:", "a b", "a\nb"})
      CHECK_FALSE(ImageName::parse(bad));
  }

  TEST_CASE(
      "an index gives the baseline variant, else all entries without a platform, else its first "
      "image") {
    const std::string attestation =
        R"({"digest": "T", "platform": {"os": "unknown", "architecture": "unknown"}})";
    const std::string arm =
        R"({"digest": "R", "platform": {"os": "linux", "architecture": "arm64"}})";
    const std::string v3 =
        R"({"digest": "3", "platform": {"os": "linux", "architecture": "amd64", "variant": "v3"}})";
    const std::string amd =
        R"({"digest": "A", "platform": {"os": "linux", "architecture": "amd64"}})";
    const std::string plain = R"({"digest": "x"}, {"digest": "y", "platform": null})";
    CHECK(chosen_of(attestation + "," + plain + "," + v3 + "," + amd) == "A");
    CHECK(chosen_of(plain + "," + v3) == "3");
    CHECK(chosen_of(attestation + "," + arm + "," + plain) == "xy");
    CHECK(chosen_of(attestation + "," + arm) == "R");
    CHECK(chosen_of("").empty());
  }

  TEST_CASE("foreign and inline blobs are optional; an image's configuration is no manifest") {
    const auto manifest = read_image_document(
        R"({"config": {"digest": "c", "data": "e30="}, "layers": [{"digest": "f", "urls": ["https://example.com/f"]},
        {"digest": "n", "mediaType": "application/vnd.oci.image.layer.nondistributable.v1.tar"}, {"digest": "l", "urls": []}]})",
        "amd64");
    REQUIRE(manifest);
    std::string optional;
    for (const ImageBlob& blob : manifest->blobs) optional += blob.is_optional ? blob.digest : "";
    CHECK(optional == "cfn");
    CHECK(manifest->blobs.front().data == "{}");
    CHECK_FALSE(read_image_document(R"({"os": "linux", "config": {"Cmd": ["sh"]}})", "amd64"));
  }

  TEST_CASE("a manifest gives its blobs, an index the manifest of the machine") {
    const auto manifest = read_manifest(
        R"({"config": {"digest": "sha256:c", "size": 7}, "layers": [{"digest": "sha256:l", "size": 9}]})",
        "amd64");
    REQUIRE(manifest);
    REQUIRE(manifest->blobs.size() == 2);
    CHECK(manifest->blobs[0].digest == "sha256:c");
    CHECK(manifest->blobs[1].size == 9);
    const char* index =
        R"({"manifests": [{"digest": "sha256:arm", "platform": {"os": "linux", "architecture": "arm64"}},
      {"digest": "sha256:amd", "platform": {"os": "linux", "architecture": "amd64"}}]})";
    CHECK(read_manifest(index, "amd64")->platform_digest == "sha256:amd");
    CHECK(read_manifest(index, "riscv64")->platform_digest == "sha256:arm");
    for (const char* bad : {"", "[]", "{}", R"({"manifests": []})", R"({"layers": [1, {}]})"})
      CHECK_FALSE(read_manifest(bad, "amd64"));
  }

  TEST_CASE("a pasted name means the same as a clean one") {
    for (const char* text :
         {"docker://r.test/team/app:v1", "OCI://R.Test/team/app:v1/",
          " https://r.test/team/app:v1\r\n", "http://r.test/v2/team/app:v1",
          "https://r.test/v2/team/app/manifests/v1", "\xEF\xBB\xBFr.test/team/app:v1"})
      check_name(text, "r.test", "team/app", "v1");
    for (const char* text :
         {"docker://nginx", "Index.Docker.io/nginx", "registry-1.docker.io/nginx/"})
      check_name(text, "docker.io", "library/nginx", "latest");
    check_name("https://registry/app:V1", "registry", "app", "V1");
    check_name("r.test/v2/app", "r.test", "v2/app", "latest");
    check_name("[::1]:5000/app:v1@SHA256:AB", "[::1]:5000", "app", "sha256:ab");
    check_name(("org/app@" + std::string(64, 'A')).c_str(), "docker.io", "org/app",
               ("sha256:" + std::string(64, 'a')).c_str());
  }

  TEST_CASE("a refusal names the part that is wrong") {
    for (const auto& wrong : std::vector<std::pair<std::string, std::string>>{
             {"r.test/Team/app", "lower case"},
             {"r.test//app", "a repository is"},
             {"https://r.test", "no repository"},
             {"r.test:port/app", "its registry"},
             {"ftp://r.test/app", "its prefix"},
             {"app:-v1", "a tag is"},
             {"sha256:" + std::string(64, 'a'), "before the digest"}}) {
      std::string problem;
      CHECK_FALSE(ImageName::parse(wrong.first, &problem));
      CHECK_MESSAGE(problem.find(wrong.second) != std::string::npos, problem);
    }
  }
}
