// Names of objects on the command line, the files that keys become, and the figures of a load test.
#include "cli/objects/load_report.hpp"
#include "naming/object_reference.hpp"
#include "trees/file_filter.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace waggle::cli {
namespace {

using mirror::ObjectReference;

/// The paths, each followed by a blank, or the error.
std::string paths_of_keys(const std::string& prefix, const std::vector<std::string>& keys,
                          const mirror::FileFilter& filter = {}) {
  mirror::ObjectSelection selection(prefix, filter);
  for (const std::string& key : keys)
    CHECK(selection.add(key, key.ends_with('/') ? 0 : 1, "").has_value());
  const auto objects = selection.take(true);
  if (!objects) return objects.error().message;
  std::string paths;
  for (const mirror::SelectedObject& object : *objects) paths += object.path + " ";
  return paths;
}

}  // namespace

TEST_SUITE("cli/objects") {
  TEST_CASE("a key is taken as typed") {
    const auto object = ObjectReference::parse(" S3://data/a b/%41?.txt");
    REQUIRE(object.has_value());
    CHECK(object->bucket == "data");
    CHECK(object->key == "a b/%41?.txt");
    CHECK(object->file_name() == "%41?.txt");
    CHECK(ObjectReference::parse("s3://data")->is_directory());
    CHECK(ObjectReference::parse("s3://data/a/..")->file_name().empty());
    CHECK(ObjectReference::parse("s3:///key").has_error());
  }

  TEST_CASE("a URL is shown without its query") {
    const auto object = ObjectReference::parse("HTTPS://Files.Test/A b%2B.bin?sig=x/y#top\n");
    REQUIRE(object.has_value());
    CHECK(object->url == "https://files.test/A%20b%2B.bin?sig=x/y");
    CHECK(object->shown() == "https://files.test/A%20b%2B.bin");
    CHECK(object->file_name() == "A b+.bin");
    for (const char* url : {"http://h.test", "http://h.test/..%2Fa", "http://h.test/%2e%2e"})
      CHECK(ObjectReference::parse(url)->file_name().empty());
    CHECK(ObjectReference::parse("https://me:secret@files.test/a").has_error());
  }

  TEST_CASE("a pasted URL is escaped, but two of them are refused") {
    const auto object = ObjectReference::parse("http://[::1]/100%[2].bin?acl=a|b");
    REQUIRE(object.has_value());
    CHECK(object->url == "http://[::1]/100%25%5B2%5D.bin?acl=a%7Cb");
    CHECK(object->file_name() == "100%[2].bin");
    CHECK(ObjectReference::parse("http://h.test/a\nhttp://h.test/b").has_error());
  }

  TEST_CASE("a URL with a tag or a digest of a manifest is an image") {
    const std::string digest = "sha256:" + std::string(64, 'a');
    CHECK(ObjectReference::is_meant("https://r.test/weights.bin"));
    CHECK(ObjectReference::is_meant("https://r.test/a?until=12:00"));
    CHECK(ObjectReference::is_meant("https://r.test/v2/app/blobs/" + digest));
    CHECK(!ObjectReference::is_meant("https://r.test/app:v1"));
    CHECK(!ObjectReference::is_meant("https://r.test/app@" + digest));
    CHECK(!ObjectReference::is_meant("https://r.test/v2/app/manifests/v1"));
    CHECK(!ObjectReference::is_meant("https://r.test/v2/app/manifests/" + digest));
    CHECK(!ObjectReference::is_meant("s3:5000/app"));
  }

  TEST_CASE("keys become paths below the directory, or the selection fails") {
    CHECK(paths_of_keys("d/", {"d/", "d/b/c", "d/a", "d/e/"}) == "a b/c ");
    CHECK(paths_of_keys("d/sh", {"d/shard-1"}) == "shard-1 ");
    CHECK(paths_of_keys("", {"a", "../b"}, {{}, {"../*"}}) == "a ");
    for (const char* key : {"d/../a", "d//etc/a", "d/a\nb", "d/./a"})
      CHECK(paths_of_keys("d/", {key}).find("cannot be a file's name") != std::string::npos);
    CHECK(paths_of_keys("", {"a", "a-b", "a/c"}).find("is also the directory") !=
          std::string::npos);
    CHECK(paths_of_keys("d/", {"d/"}) == "no object has this prefix");
  }

  TEST_CASE("percentiles are by nearest rank") {
    LoadTally tally;
    for (int i = 200; i > 0; --i) tally.milliseconds.push_back(static_cast<float>(i));
    tally.bytes = 8'000'000;
    const auto figures = load_figures(tally, 4);
    CHECK(figures["operations_per_second"].get<double>() == 50);
    CHECK(figures["mb_per_second"].get<double>() == 2);
    CHECK(figures["latency_ms"].dump() ==
          R"({"p50":100.0,"p90":180.0,"p99":198.0,"p99.9":200.0,"max":200.0})");
    CHECK(load_figures({}, 0)["latency_ms"]["p50"].is_null());
  }
}

}  // namespace waggle::cli
