// What a stored listing answers in the Hub's place.
#include "mirror/huggingface/offline/stored_listing.hpp"

#include <doctest/doctest.h>

using namespace waggle::mirror;

namespace {

StoredListing listing_with_one_file(bool is_public) {
  StoredListing listing{std::string(40, 'c'), is_public, "{}", "", {}};
  listing.add_page(R"([{"type":"directory","oid":"d","size":0,"path":"a"},)"
                   R"({"type":"file","size":3,"path":"a/b c","oid":")" +
                   std::string(40, 'f') + R"("}])");
  return StoredListing::decode(listing.encode()).value();
}

auto answer_to(const StoredListing& listing, std::string_view target) {
  return listing.answer(parse_hub_route("GET", target), "");
}

}  // namespace

TEST_SUITE("mirror/huggingface/stored_listing") {
  TEST_CASE("a listed file has its git id; a directory and an absent file are EntryNotFound") {
    const StoredListing listing = listing_with_one_file(true);
    const HubRecord file = answer_to(listing, "/o/m/resolve/main/a/b%20c").value().record;
    CHECK(file.entity_tag() == std::string(40, 'f'));
    CHECK(file.size == 3);
    for (const char* target :
         {"/o/m/resolve/main/a", "/o/m/resolve/main/b", "/api/models/o/m/tree/main/b"})
      CHECK(answer_to(listing, target).value().record.error_code == "EntryNotFound");
  }

  TEST_CASE("of a gated repository, a file that the Hub has not given out gets no answer") {
    CHECK(!answer_to(listing_with_one_file(false), "/o/m/resolve/main/a/b%20c"));
  }

  TEST_CASE("a cut listing does not open") {
    const std::string blob = listing_with_one_file(true).encode();
    for (std::size_t size = 0; size < blob.size(); ++size)
      CHECK(!StoredListing::decode(blob.substr(0, size)));
  }
}
