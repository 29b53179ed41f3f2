// UnprovenRanges: which ranges of a wrong file may still be served.
#include "mirror/huggingface/unproven_ranges.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;

namespace {

/// A file of four ranges.
struct WrongFile {
  UnprovenRanges ranges;

  static ByteRange range_at(std::uint64_t number) { return {10 * number, 10 * number + 9}; }
  void serve_unproven(std::uint64_t number, bool is_cut = false) {
    ranges.begin({}, "f", range_at(number));
    ranges.end({}, "f", range_at(number), is_cut);
  }
  bool admits(std::uint64_t number) { return ranges.admits({}, "f", range_at(number), 40); }
};

}  // namespace

TEST_SUITE("mirror/unproven_ranges") {
  TEST_CASE_FIXTURE(WrongFile, "neither a HEAD nor another download frees the earlier one") {
    serve_unproven(0);
    CHECK_FALSE(admits(1));
    ranges.note_head("f");
    CHECK_FALSE(admits(1));
    for (std::uint64_t number = 0; number < 4; ++number) CHECK(admits(number));
    for (std::uint64_t number = 1; number < 4; ++number) CHECK_FALSE(admits(number));
    CHECK_FALSE(ranges.has(TimePoint(UnprovenRanges::remembered_for), "f"));
  }

  TEST_CASE_FIXTURE(WrongFile, "a reader of the header frees no range") {
    serve_unproven(0);
    CHECK(ranges.admits({}, "f", {0, 3}, 40));
    CHECK_FALSE(admits(1));
  }

  TEST_CASE_FIXTURE(WrongFile, "a first range that was cut begins no new download by itself") {
    serve_unproven(1);
    serve_unproven(0, true);
    CHECK_FALSE(admits(0));
    ranges.note_head("f");
    CHECK(admits(0));
  }

  TEST_CASE_FIXTURE(WrongFile, "a new download may repeat a range that was cut") {
    serve_unproven(0);
    CHECK(admits(0));
    CHECK(admits(1));
    ranges.note_cut("f", range_at(1));
    CHECK(admits(1));
  }
}
