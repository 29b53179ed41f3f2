// A cached page of a backed bucket's listing: a record with the store's headers and its XML. The
// input is tried as the record, as each of these two parts, and as a page that `warm` has stored.
#include "node/objects/segments/pack_format.hpp"
#include "objects/s3/listing.hpp"
#include "objects/s3/s3_request.hpp"
#include "target.hpp"

#include <algorithm>

namespace waggle::fuzz {
namespace {

namespace s3 = mirror::s3;

void check_headers(std::string_view description) {
  const auto headers = s3::decode_query(description);
  expect(std::ranges::is_permutation(s3::decode_query(s3::encode_query(headers)), headers),
         "headers survive a round trip");
}

void check_document(std::string_view xml) {
  const auto objects = s3::parse_listed_objects(xml);
  if (!objects) return;
  std::string again = "<ListBucketResult><EncodingType>url</EncodingType>";
  for (const s3::ListedObject& object : *objects) {
    expect(!object.key.empty(), "a listed object has a key");
    again += "<Contents><Key>" + s3::encode_path(object.key) + "</Key><Size>" +
             std::to_string(object.size) + "</Size></Contents>";
  }
  const auto is_same = [](const s3::ListedObject& a, const s3::ListedObject& b) {
    return a.key == b.key && a.size == b.size;
  };
  const auto listing = s3::parse_listing(again + "</ListBucketResult>");
  expect(listing && std::ranges::equal(listing->objects, *objects, is_same),
         "keys and sizes survive a round trip");
}

void check_stored_page(std::string_view bytes) {
  const auto objects = s3::decode_listed_objects(bytes);
  if (!objects) return;
  const auto again = s3::decode_listed_objects(s3::encode_listed_objects(*objects));
  expect(again && again->size() == objects->size(), "a stored page survives a round trip");
}

void run(ByteView bytes) {
  check_stored_page(as_text(bytes));
  check_headers(as_text(bytes));
  check_document(as_text(bytes));
  const auto page = node::decode_record(bytes);
  if (!page) return;
  const auto again = node::decode_record(node::encode_record(*page));
  expect(again && again->name == page->name && again->label == page->label &&
             again->description == page->description && again->bytes == page->bytes,
         "a page survives a round trip");
  check_headers(page->description);
  check_document(page->bytes);
}

std::vector<Bytes> seeds() {
  content::CachedRecord page;
  page.name = sha256_of({});
  page.label = "s3://b/data/";
  page.description = s3::encode_query({{"Content-Type", "application/xml"}, {"Server", "a b"}});
  page.bytes =
      "<ListBucketResult><IsTruncated>false</IsTruncated>"
      "<EncodingType>url</EncodingType><Contents><Key>a+%2B&amp;</Key>"
      "<Size>12</Size><ETag>&quot;0a&quot;</ETag>"
      "<LastModified>2024-02-29T01:02:03.000Z</LastModified></Contents></ListBucketResult>";
  return {node::encode_record(page), bytes_of(page.description), bytes_of(page.bytes),
          bytes_of(s3::encode_listed_objects({{"a/k", 12, "0a", 1}}))};
}

const Target target("s3_listing", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
