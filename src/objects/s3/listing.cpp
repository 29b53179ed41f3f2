// Listings and errors from an S3 server.
#include "objects/s3/listing.hpp"

#include "base/msg.hpp"
#include "base/text.hpp"
#include "http/error.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/xml_document.hpp"

namespace waggle::mirror::s3 {

namespace {

std::string truncation_of(const pugi::xml_node& root) {
  return to_lower(trim_pasted(text_of(root.child("IsTruncated"))));
}

/// The parser itself accepts further elements and text after the root.
bool is_one_listing(const pugi::xml_node& root, std::string_view xml) {
  if (std::string_view(root.name()) != "ListBucketResult" || root.next_sibling() ||
      root.child("Error") || !trim_pasted(xml).ends_with('>'))
    return false;
  for (const pugi::xml_node entry : root.children("CommonPrefixes")) {
    if (entry.first_child() && !entry.child("Prefix")) return false;
  }
  const std::string truncation = truncation_of(root);
  return !root.child("IsTruncated") || truncation == "true" || truncation == "false";
}

bool is_whole_page(const pugi::xml_node& root) {
  std::size_t entry_count = 0;
  for (const pugi::xml_node entry : root.children()) {
    const std::string_view name = entry.name();
    if (name == "Contents" || name == "CommonPrefixes") ++entry_count;
  }
  const pugi::xml_node counted = root.child("KeyCount");
  unsigned long long count = 0;
  if (counted && (!parse_decimal(trim_pasted(text_of(counted)), count) || count > entry_count))
    return false;
  if (truncation_of(root) != "true") return !root.child("IsTruncated").empty();
  // Version 1 has a Marker, and goes on after its last key unless it names another.
  return !text_of(root.child("NextContinuationToken")).empty() ||
         !text_of(root.child("NextMarker")).empty() || (root.child("Marker") && entry_count > 0);
}

Result<std::vector<ListedObject>> listed_objects(const pugi::xml_node& root, std::string_view xml) {
  if (!is_one_listing(root, xml)) return MirrorError::malformed;
  const bool is_encoded = text_of(root.child("EncodingType")) == "url";
  std::vector<ListedObject> objects;
  for (const pugi::xml_node entry : root.children("Contents")) {
    ListedObject object;
    object.key = text_of(entry.child("Key"));
    if (is_encoded) object.key = decode_query_text(object.key);
    unsigned long long size = 0;
    if (object.key.empty() || !parse_decimal(trim_pasted(text_of(entry.child("Size"))), size))
      return MirrorError::malformed;
    object.size = size;
    object.etag = unquote_etag(text_of(entry.child("ETag")));
    const std::string modified = text_of(entry.child("LastModified"));
    object.modified_seconds =
        parse_date(modified.substr(0, modified.find_first_of(".Z")), "%Y-%m-%dT%H:%M:%S")
            .value_or(0);
    objects.push_back(std::move(object));
  }
  return objects;
}

}  // namespace

Result<std::vector<ListedObject>> parse_listed_objects(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load_xml(document, xml);
  if (!is_whole_page(root)) return MirrorError::malformed;
  return listed_objects(root, xml);
}

Result<Listing> parse_listing(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load_xml(document, xml);
  auto objects = listed_objects(root, xml);
  if (!objects) return objects.error();
  Listing listing{*std::move(objects), {}};
  if (truncation_of(root) == "true") {
    listing.next_token = text_of(root.child("NextContinuationToken"));
    if (listing.next_token.empty()) return MirrorError::malformed;
  }
  return listing;
}

std::string encode_listed_objects(const std::vector<ListedObject>& objects) {
  MsgWriter out;
  out.array(4 * objects.size());
  for (const ListedObject& object : objects) {
    out.bin(as_bytes(object.key)).uint(object.size).bin(as_bytes(object.etag));
    out.uint(static_cast<std::uint64_t>(std::max<std::int64_t>(object.modified_seconds, 0)));
  }
  return std::string(as_text(out.bytes()));
}

Result<std::vector<ListedObject>> decode_listed_objects(std::string_view bytes) {
  constexpr std::uint64_t seconds_max = 253'402'300'799;  // the end of the year 9999
  MsgReader in = MsgReader::parse(as_bytes(bytes), {.depth = 1, .elements = bytes.size()});
  std::vector<ListedObject> objects;
  while (in.ok() && in.remaining() > 0) {
    objects.push_back({std::string(as_text(in.bin())), in.uint(), std::string(as_text(in.bin())),
                       static_cast<std::int64_t>(in.uint(seconds_max))});
  }
  if (!in.done()) return in.error();
  return objects;
}

std::string describe_error_xml(std::string_view xml) {
  pugi::xml_document document;
  pugi::xml_node error = load_xml(document, xml);
  if (std::string_view(error.name()) == "ErrorResponse") error = error.child("Error");  // STS
  if (std::string_view(error.name()) != "Error") return {};
  const std::string code = text_of(error.child("Code"));
  if (code.empty()) return {};
  return code + ": " + text_of(error.child("Message"));
}

}  // namespace waggle::mirror::s3
