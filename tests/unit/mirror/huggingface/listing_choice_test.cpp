// When a pinned listing takes the place of the latest one.
#include "mirror/huggingface/offline/listing_choice.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;

namespace {

/// @param files  content by path; an empty content is a file that is not stored
StoredListing listing_with(const std::map<std::string, std::string>& files) {
  StoredListing listing;
  for (const auto& [path, content] : files) {
    listing.entries[path].size = 1;
    if (!content.empty()) listing.entries[path].stored = sha256_of(as_bytes(content));
  }
  return listing;
}

bool is_not_lost(const Digest& blob) { return blob != sha256_of(as_bytes(std::string("lost"))); }

}  // namespace

TEST_SUITE("mirror/listing_choice") {
  TEST_CASE("only the stored files decide whether a listing is complete") {
    CHECK(is_complete(listing_with({{"a", "1"}, {"b", ""}}), is_not_lost));
    CHECK_FALSE(is_complete(listing_with({{"a", "1"}, {"b", "lost"}}), is_not_lost));
  }

  TEST_CASE("a pin takes over only if it is complete and makes up for a loss") {
    const StoredListing latest = listing_with({{"a", "2"}, {"b", "lost"}});
    CHECK(offers_more(listing_with({{"a", "1"}, {"b", "1"}}), latest, is_not_lost));
    CHECK(offers_more(listing_with({{"a", "1"}, {"renamed", "1"}}), latest, is_not_lost));
    CHECK(offers_more(listing_with({{"a", "2"}}), latest, is_not_lost));
    CHECK_FALSE(offers_more(listing_with({{"a", "1"}, {"b", ""}}), latest, is_not_lost));
    CHECK_FALSE(offers_more(listing_with({{"a", "lost"}, {"b", "1"}}), latest, is_not_lost));
  }

  TEST_CASE("a pin offers more than a selection of files, but not than a commit that deletes one") {
    const StoredListing pinned = listing_with({{"a", "1"}, {"b", "1"}});
    CHECK(offers_more(pinned, listing_with({{"a", "2"}, {"b", ""}}), is_not_lost));
    CHECK_FALSE(offers_more(pinned, listing_with({{"a", "2"}}), is_not_lost));
  }

  TEST_CASE("a check holds for 100 microseconds for each file") {
    RecentChecks<int> checks;
    const TimePoint now{};
    checks.insert(now, "key", listing_with({{"a", "1"}, {"b", "1"}}), 5);
    CHECK(checks.find(now + std::chrono::microseconds(199), "key") == 5);
    CHECK_FALSE(checks.find(now + std::chrono::microseconds(200), "key"));
    CHECK_FALSE(checks.find(now, "other"));
  }
}
