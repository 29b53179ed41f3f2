// Pages of the Hub's tree API, and the names that must not become paths.
#include "mirror/huggingface/model_listing.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace waggle::mirror {
namespace {

/// @param path  as JSON writes it
std::string tree_page_of(const std::string& path, int size = 1) {
  return R"([{"type":"file","oid":")" + std::string(40, 'a') + R"(","size":)" +
         std::to_string(size) + R"(,"path":")" + path + R"("}])";
}

}  // namespace

TEST_SUITE("mirror/huggingface/model_listing") {
  TEST_CASE("an LFS file has its sha256, another its git sha1, and a masked one no hash") {
    const std::string sha256(64, 'b');
    ModelListing listing;
    REQUIRE(listing.add_page(tree_page_of("config.json", 612)).has_value());
    REQUIRE(listing
                .add_page(R"([{"type":"directory","path":"onnx","size":0},
        {"type":"file","path":"onnx/m","size":9,"oid":"x","lfs":{"size":9,"oid":")" +
                          sha256 + R"("}},
        {"type":"file","path":"w","size":7,"lfs":{"size":7,"oid":"****"}}])")
                .has_value());
    const std::vector<TreeFile> wanted = {
        {"config.json", 612, std::string(40, 'a')}, {"onnx/m", 9, sha256}, {"w", 7, ""}};
    CHECK(*listing.files() == wanted);
    CHECK(wanted[1].digest()->hex() == sha256);
    CHECK_FALSE(wanted[0].digest());
  }

  TEST_CASE("an unsafe name fails the listing unless it is excluded") {
    for (const std::string path : {"..", "../x", "a/../../x", "/etc/x", "a//b", "./a", "a/", "",
                                   "..\\\\x", "a\\nb", "a\\u0000b", "\\u001b[2J", "\\u009b2J"}) {
      CAPTURE(path);
      const auto added = ModelListing().add_page(tree_page_of(path));
      REQUIRE_FALSE(added.has_value());
      CHECK(added.error().message.find_first_of("\n\x1b\x9b") == std::string::npos);
      CHECK(ModelListing({{"good"}, {}}).add_page(tree_page_of(path)).has_value());
    }
    CHECK(ModelListing().add_page(tree_page_of("..a/b../.c ü")).has_value());
  }

  TEST_CASE("a file cannot be a directory too, or have two contents") {
    ModelListing listing;
    for (const char* path : {"a", "a", "a.txt", "a/b"})
      REQUIRE(listing.add_page(tree_page_of(path)).has_value());
    CHECK_FALSE(listing.files().has_value());
    CHECK_FALSE(listing.add_page(tree_page_of("a", 2)).has_value());
  }

  TEST_CASE("a path selects one file or directory, and an empty selection is an error") {
    ModelListing listing({}, "onnx");
    REQUIRE(listing.add_page(tree_page_of("onnx2/m")).has_value());
    CHECK_FALSE(listing.files().has_value());
    REQUIRE(listing.add_page(tree_page_of("onnx/m")).has_value());
    CHECK(listing.files()->size() == 1);
  }

  TEST_CASE("other text is no listing and names no commit") {
    for (const char* text : {"", "<html>", "{}", "[1]", R"({"sha":"../x"})",
                             R"([{"type":"file","path":"a","size":-1}])"}) {
      CHECK_FALSE(ModelListing().add_page(text).has_value());
      CHECK_FALSE(parse_model_commit(text).has_value());
    }
    CHECK(*parse_model_commit(R"({"sha":")" + std::string(40, 'c') + "\"}") ==
          std::string(40, 'c'));
  }
}

}  // namespace waggle::mirror
