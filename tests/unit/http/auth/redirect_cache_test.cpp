// How long, and how many, redirects are kept.
#include "http/auth/redirect_cache.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace waggle;
using mirror::RedirectCache;

TEST_SUITE("mirror/redirect_cache") {
  TEST_CASE("a redirect is kept for a fixed time, and a failed one blocks its key until then") {
    const TimePoint start{};
    const TimePoint end = start + RedirectCache::kept_for;
    const RedirectCache::Target target{mirror::Url::parse("https://store.test/a?sig=1").value()};
    RedirectCache cache;
    cache.remember(start, "a", target);
    cache.remember(end - Duration(1), "a", target);
    CHECK(cache.find(end - Duration(1), "a").value().url == target.url);
    CHECK_FALSE(cache.find(start, "b"));
    CHECK_FALSE(cache.find(end, "a"));
    cache.drop("a");
    cache.remember(start, "a", target);
    CHECK_FALSE(cache.find(start, "a"));
    cache.remember(end, "a", target);
    CHECK(cache.find(end, "a"));
  }

  TEST_CASE("a full cache takes no more until entries expire") {
    const TimePoint start{};
    RedirectCache cache;
    for (std::size_t i = 0; i < RedirectCache::entries_max; ++i)
      cache.remember(start, std::to_string(i), {});
    cache.remember(start, "late", {});
    CHECK_FALSE(cache.find(start, "late"));
    cache.remember(start + RedirectCache::kept_for, "late", {});
    CHECK(cache.find(start + RedirectCache::kept_for, "late"));
  }
}
