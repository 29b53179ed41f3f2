// Walks over images whose manifests are in memory.
#include "mirror/oci/image_walk_driver.hpp"

#include "unit/mirror/memory_source.hpp"

#include <doctest/doctest.h>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_future.hpp>

#include <map>
#include <vector>

using namespace waggle;
using namespace waggle::mirror;
using namespace waggle::mirror::test;

namespace {

namespace asio = boost::asio;
using Texts = std::vector<std::string>;

std::string digest_text(const std::string& bytes) { return sha256_of(as_bytes(bytes)).to_string(); }

std::string manifest_with(const std::string& layer) {
  return R"({"config": {"digest": ")" + digest_text("config") + R"("}, "layers": [{"digest": ")" +
         layer + R"("}]})";
}

std::string index_of(const std::string& first, const std::string& second) {
  return R"({"manifests": [{"digest": ")" + first + R"("}, {"digest": ")" + second + R"("}]})";
}

struct WalkFixture final : ImageWalk::Visitor {
  /// Stores a document. @return its digest
  std::string add(const std::string& text) {
    documents[digest_text(text)] = text;
    return digest_text(text);
  }
  template <typename T>
  T run(asio::awaitable<T> work) {
    auto result = asio::co_spawn(context, std::move(work), asio::use_future);
    context.restart();
    context.run();
    return result.get();
  }
  std::string walk_from(const std::string& root) {
    return run(walk.walk({Digest::parse(root).value(), false}, this));
  }

  asio::awaitable<Result<std::string>> read_document(content::BlobRef blob,
                                                     std::uint64_t) override {
    read.push_back(blob.digest.to_string());
    const auto found = documents.find(blob.digest.to_string());
    if (found == documents.end()) co_return MirrorError::not_found;
    co_return found->second;
  }
  asio::awaitable<bool> wait_stored(Digest) override { co_return true; }
  void add_blob(content::BlobRef blob, const ImageBlob&) override {
    blobs.push_back(blob.digest.to_string());
  }
  void note_not_cached(const std::string& digest) override { not_cached.push_back(digest); }

  asio::io_context context;
  MemorySource registries;
  ImageWalk walk{context.get_executor(), registries, *ImageName::parse("r.test/app:v1"),
                 std::chrono::seconds(60)};
  std::map<std::string, std::string> documents;
  Texts read;
  Texts blobs;
  Texts not_cached;
};

}  // namespace

TEST_SUITE("mirror/image_walk") {
  TEST_CASE("an index leads to its manifests, each read once, and to their blobs") {
    WalkFixture fixture;
    const auto manifest = fixture.add(manifest_with(digest_text("layer")));
    const auto index = fixture.add(index_of(manifest, manifest));
    CHECK(fixture.walk_from(index).empty());
    CHECK(fixture.read == Texts{index, manifest});
    CHECK(fixture.blobs == Texts{digest_text("config"), digest_text("layer")});
    CHECK(fixture.not_cached.empty());
  }

  TEST_CASE("the walk ends at the first missing manifest and names it") {
    WalkFixture fixture;
    const auto missing = digest_text("missing");
    const auto index = fixture.add(index_of(missing, fixture.add(manifest_with(missing))));
    CHECK(fixture.walk_from(index).starts_with("manifest " + missing + ": "));
    CHECK(fixture.blobs.empty());
  }

  TEST_CASE("a malformed layer digest is a problem") {
    WalkFixture fixture;
    CHECK(fixture.walk_from(fixture.add(manifest_with("sha256:xyz"))) ==
          "the manifest lists an invalid layer digest: sha256:xyz");
  }

  TEST_CASE("a signed manifest is read from the registry by its tag, and is not cached") {
    WalkFixture fixture;
    const Digest digest = sha256_of(as_bytes("payload"));
    fixture.registries.tags["r.test/app:v1"] = {
        digest, 1, "application/vnd.docker.distribution.manifest.v1+prettyjws"};
    fixture.registries.forward = ForwardResponse{
        200, "", "",
        R"({"signatures": [{}], "fsLayers": [{"blobSum": ")" + digest_text("layer") + R"("}]})"};
    const ImageRoot root = fixture.run(fixture.walk.resolve()).value();
    CHECK(fixture.run(fixture.walk.walk(root, &fixture)).empty());
    CHECK(fixture.read.empty());
    CHECK(fixture.registries.last_forward == "r.test/v2/app/manifests/v1");
    CHECK(fixture.blobs == Texts{digest_text("layer")});
    CHECK(fixture.not_cached == Texts{digest.to_string()});
  }
}
