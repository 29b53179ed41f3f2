// Versions of objects, and which reads are worth a segment.
#include "content/segments/object_version.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace waggle;
using namespace waggle::mirror;

TEST_SUITE("content/object_version") {
  TEST_CASE("a short description travels in the answer, and a long one only as its hash") {
    ObjectVersion version{9, "\"9b2cf535f27731c974343645a3985328\"", 784111777, {}};
    version.add_header("X-Amz-Meta-Mtime", "12:30");
    version.add_header("Content-Type", "text/plain");
    version.add_header("Date", "Sun, 06 Nov 1994 08:49:37 GMT");
    version.add_header("x-amz-checksum-crc32", "AAAAAA==");
    CHECK(version.headers.size() == 3);
    version.drop_checksums();
    version.note_checksums_told();
    CHECK(version.response_headers().size() == 2);
    CHECK((ObjectVersion::parse(9, version.to_answer().media_type) == version));
    const auto before = version.to_answer();
    version.add_header("x-amz-meta-note", std::string(200, 'n'));
    CHECK_FALSE(ObjectVersion::parse(9, version.to_answer().media_type).has_value());
    CHECK((version.to_answer().digest != before.digest));
  }

  TEST_CASE("unknown headers are kept, but do not tell versions apart") {
    const auto answered = [](const char* generation, const char* varying) {
      ObjectVersion version{9, "\"e\"", 1, {}};
      version.add_header("Expires", varying);
      version.add_header("A-Nonce", varying);
      version.add_header("x-goog-generation", generation);
      version.note_checksums_told();
      return version;
    };
    const ObjectVersion first = answered("1", "a");
    CHECK((first == answered("1", "b")));
    CHECK(first.description() == answered("1", "b").description());
    CHECK((first != answered("2", "a")));
    const ObjectVersion sent =
        ObjectVersion::parse(9, first.to_answer().media_type).value_or(ObjectVersion());
    CHECK((sent == first));
    CHECK(sent.response_headers().size() == 3);
  }

  TEST_CASE("the usual headers of MinIO and AWS take no room in a description") {
    ObjectVersion version{9, "\"e\"", 1, {}};
    for (const char* name : {"Accept-Ranges", "Connection", "Content-Length", "Content-Range",
                             "Content-Security-Policy", "Date", "ETag", "Last-Modified", "Server",
                             "Strict-Transport-Security", "Vary", "X-Amz-Bucket-Region",
                             "X-Amz-Id-2", "X-Amz-Request-Id", "X-Content-Type-Options",
                             "X-Ratelimit-Remaining", "X-Xss-Protection"})
      version.add_header(name, "1");
    CHECK(version.full_description() == "\"e\"\n1");
  }

  TEST_CASE("a weak or missing ETag promises nothing") {
    CHECK(ObjectVersion{1, "\"a\"", 0, {}}.has_strong_etag());
    CHECK_FALSE(ObjectVersion{1, "W/\"a\"", 0, {}}.has_strong_etag());
    CHECK_FALSE(ObjectVersion{1, "\"\"", 0, {}}.has_strong_etag());
    CHECK_FALSE(ObjectVersion{1, "", 0, {}}.has_strong_etag());
  }

  TEST_CASE("scattered small reads fetch chunks only when they add up to an eighth of a segment") {
    constexpr std::uint64_t size = limits::GiB;
    constexpr std::uint64_t read = 128 * limits::KiB;
    ReadPattern pattern;
    for (std::uint64_t i = 0; i < 8; ++i) {
      const ByteRange range{2 * i * read, (2 * i + 1) * read - 1};
      CHECK_FALSE(pattern.add(range, size).is_bulk);
      CHECK(pattern.add_part(range) == (i == 7));
    }
    CHECK(pattern.add({15 * read, 15 * read + 9}, size).is_bulk);  // it continues the last read
    CHECK(pattern.add({0, 2 * limits::MiB}, size).is_bulk);
    CHECK(ReadPattern().add({5, 9}, segment_bytes).is_bulk);
  }

  TEST_CASE("a run begins the following segment once a sixth of its length reaches 1 MiB into it") {
    using limits::MiB;
    ReadPattern pattern;
    const auto read = [&](std::uint64_t mib) {
      return pattern.add({mib * MiB, (mib + 1) * MiB - 1}, 9 * MiB).next_segment;
    };
    for (std::uint64_t mib = 0; mib < 7; ++mib) CHECK_FALSE(read(mib).has_value());
    const ByteRange early = read(7).value();
    CHECK(early.first == 8 * MiB);
    CHECK(early.last == 9 * MiB - 1);
    CHECK_FALSE(read(8).has_value());
  }

  TEST_CASE("a run of ranges is read ahead, unless the client sends them in parallel") {
    ReadPattern pattern;
    CHECK(pattern.add({600, 1199}, limits::GiB).ahead_bytes == 0);
    const ReadPattern::Plan running = pattern.add({1200, 1799}, limits::GiB);
    CHECK(running.ahead_bytes == 200);
    CHECK(pattern.add({1800, 2399}, limits::GiB).ahead_bytes == 0);
  }
}
