// Which blobs count as being read.
#include "node/blobs/read_activity.hpp"

#include <doctest/doctest.h>

#include <optional>
#include <string>

using namespace waggle;
using namespace waggle::node;
using namespace std::chrono_literals;

namespace {

Digest numbered_blob(std::size_t number) { return sha256_of(as_bytes(std::to_string(number))); }

}  // namespace

TEST_SUITE("node/read_activity") {
  TEST_CASE("a blob is active until two seconds after its last reader has left") {
    TimePoint now{};
    ReadActivity activity([&] { return now; });
    const Digest digest = numbered_blob(0);
    CHECK_FALSE(activity.is_active(digest));
    std::optional<ReadActivity::Reading> first(std::in_place, activity, digest);
    std::optional<ReadActivity::Reading> second(std::in_place, activity, digest);
    CHECK(activity.reader_count() == 2);
    first.reset();
    now += 1h;
    CHECK(activity.is_active(digest));
    second.reset();
    CHECK(activity.reader_count() == 0);
    now += 1999ms;
    CHECK(activity.is_active(digest));
    now += 1ms;
    CHECK_FALSE(activity.is_active(digest));
  }

  TEST_CASE("beyond the limit only inactive blobs are forgotten") {
    TimePoint now{};
    ReadActivity activity([&] { return now; });
    const ReadActivity::Reading open(activity, numbered_blob(0));
    for (std::size_t number = 1; number <= ReadActivity::blobs_max; ++number) {
      now += 1min;
      const ReadActivity::Reading brief(activity, numbered_blob(number));
    }
    CHECK(activity.blob_count() == 2);
    CHECK(activity.is_active(numbered_blob(0)));
    CHECK(activity.is_active(numbered_blob(ReadActivity::blobs_max)));
  }
}
