// Which content a typed name means.
#include "naming/content_name.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror;

TEST_SUITE("naming/content_name") {
  TEST_CASE("the Hub's addresses are models, and other registries' names are images") {
    for (const char* typed :
         {"hf:a/b", "huggingface.co/a/b/tree/main", "https://huggingface.co/a/b"})
      CHECK(shown_name(read_content_name(typed)) == "hf:a/b");
    for (const char* typed : {"hf.co/a/b", "hf:5000/a/b", "alpine"})
      CHECK(std::holds_alternative<ImageName>(read_content_name(typed)));
    CHECK(std::holds_alternative<ObjectReference>(read_content_name("s3://bucket/key")));
    CHECK(std::holds_alternative<std::string>(read_content_name("/etc")));
  }

  TEST_CASE("the problem of a model's name without hf: suggests that prefix") {
    const auto suggests = [](const char* typed) {
      return std::get<std::string>(read_content_name(typed)).contains(std::string("hf:") + typed);
    };
    CHECK(suggests("Qwen/Qwen3-8B"));
    CHECK(!suggests("ghcr.io/Team/app"));
    CHECK(!suggests("Team/app:v1"));
  }

  TEST_CASE("a name means its own revision, its commit, or the objects below its prefix") {
    const auto means = [](const std::string& typed, const char* name, const std::string& version) {
      return is_named_by(read_content_name(typed), name, version);
    };
    const std::string commit(40, 'c');
    CHECK(means("hf:a/b@" + commit, "hf:a/b", commit));
    CHECK(means("hf:a/b@" + commit.substr(0, 12), "hf:a/b", commit));
    CHECK(!means("hf:a/b@c", "hf:a/b", commit));
    CHECK(!means("hf:a/b@v1", "hf:a/b", commit));
    CHECK(!means("hf:datasets/a/b", "hf:a/b", commit));
    CHECK(means("alpine:3", "docker.io/library/alpine:3", ""));
    CHECK(!means("alpine:3", "docker.io/library/alpine:3.1", ""));
    CHECK(means("s3://data", "s3://data/train/", ""));
    CHECK(!means("s3://data", "s3://data2/train/", ""));
  }
}
