// Listings that are made from stored pages, and their tokens.
#include "objects/s3/offline_listing.hpp"

#include <doctest/doctest.h>
#include <fmt/format.h>

using namespace waggle;

namespace {

/// 3,000 keys below "a/" and as many below "b/", in pages of 700.
struct StoredPages {
  std::vector<std::vector<mirror::s3::ListedObject>> pages;
  std::vector<mirror::s3::ListedObject> index;
  std::size_t loaded_count = 0;

  StoredPages() {
    for (std::size_t number = 0; number < 6000; ++number) {
      if (number % 700 == 0) pages.emplace_back();
      pages.back().push_back(
          {fmt::format("{}/{:04}", number < 3000 ? 'a' : 'b', number), number, "e"});
    }
    for (const auto& page : pages)
      index.push_back({page.back().key, 0, std::to_string(index.size())});
  }
  std::string list(mirror::s3::Fields query) {
    mirror::s3::Request request;
    request.operation = mirror::s3::Operation::list_objects_v2;
    request.query = std::move(query);
    replace_offline_token(request);
    REQUIRE(mirror::s3::OfflineListing::can_answer(request));
    mirror::s3::OfflineListing listing(request, index);
    while (const auto name = listing.next_page()) {
      const std::string stored = encode_listed_objects(pages.at(std::stoul(*name)));
      listing.add_page(mirror::s3::decode_listed_objects(stored).value());
      ++loaded_count;
    }
    return std::get<std::string>(listing.response());
  }
};

}  // namespace

TEST_SUITE("objects/offline_listing") {
  TEST_CASE_FIXTURE(StoredPages, "its tokens lead through each key of a prefix once") {
    std::uint64_t next = 3000;
    std::string token;
    for (int page = 0; page < 3; ++page) {
      const auto listing =
          mirror::s3::parse_listing(list({{"prefix", "b/"}, {"continuation-token", token}}))
              .value();
      for (const auto& object : listing.objects) REQUIRE(object.size == next++);
      token = listing.next_token;
    }
    CHECK(next == 6000);
    CHECK(token.empty());
  }

  TEST_CASE_FIXTURE(StoredPages, "a common prefix is listed once, without loading its pages") {
    const std::string first = list({{"delimiter", "/"}, {"max-keys", "1"}});
    CHECK(first.find("<Prefix>a/</Prefix>") != std::string::npos);
    CHECK(loaded_count == 2);
    const std::string token = mirror::s3::parse_listing(first).value().next_token;
    const std::string second = list({{"delimiter", "/"}, {"continuation-token", token}});
    CHECK(second.find("<Prefix>a/</Prefix>") == std::string::npos);
    CHECK(second.find("<Prefix>b/</Prefix>") != std::string::npos);
  }
}
