// The XML documents that S3 clients and stores send.
#include "objects/s3/listing.hpp"
#include "objects/s3/multipart.hpp"
#include "objects/s3/xml.hpp"
#include "objects/s3/xml_document.hpp"
#include "target.hpp"

namespace waggle::fuzz {
namespace {

using namespace waggle::mirror::s3;

void check_as_key(std::string_view text) {
  pugi::xml_document document;
  const pugi::xml_node root = load_xml(document, flat_xml("R", {{"Key", std::string(text)}}));
  expect(!root.empty(), "a document that is written can be read");
  const std::string read = text_of(root.child("Key"));
  expect(is_utf8(read), "written text is UTF-8");
  if (is_utf8(text) && text.find('\0') == std::string_view::npos)
    expect(read == text, "a key that is written is read as it was");
}

void run(ByteView bytes) {
  const std::string_view text = as_text(bytes);
  check_as_key(text);
  if (const auto parsed = parse_delete_request(text); parsed.index() == 0) {
    const auto& request = std::get<0>(parsed);
    expect(!request.objects.empty() && request.objects.size() <= deleted_keys_max,
           "a delete request has 1 to 1,000 keys");
    (void)delete_result_xml(request);
  }
  if (const auto parsed = parse_completed_parts(text); parsed.index() == 0) {
    std::size_t before = 0;
    for (const CompletedPart& part : std::get<0>(parsed)) {
      expect(part.number > before && part.number <= part_number_max, "part numbers ascend");
      before = part.number;
    }
    (void)multipart_etag(std::get<0>(parsed));
  }
  const auto listing = parse_listing(text);
  const auto renamed = parse_listing(rename_bucket(text, "other"));
  if (listing && renamed) {
    expect(listing->objects.size() == renamed->objects.size(), "renaming keeps every object");
    for (std::size_t index = 0; index < listing->objects.size(); ++index)
      expect(listing->objects[index].key == renamed->objects[index].key, "renaming keeps the keys");
  }
  (void)describe_error_xml(text);
}

std::vector<Bytes> seeds() {
  return {
      bytes_of("<?xml version=\"1.0\"?><Delete><Quiet>true</Quiet><Object><Key> a&amp;&#13;"
               "<![CDATA[<]]></Key><VersionId>null</VersionId><ETag>e</ETag></Object></Delete>"),
      bytes_of("<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>\"0a\"</ETag>"
               "<ChecksumCRC32>AAAAAA==</ChecksumCRC32></Part></CompleteMultipartUpload>"),
      bytes_of("<ListBucketResult><Name>b</Name><IsTruncated>true</IsTruncated>"
               "<NextContinuationToken>t</NextContinuationToken><EncodingType>url</EncodingType>"
               "<Contents><Key>a+%2B</Key><Size>1</Size></Contents></ListBucketResult>"),
      bytes_of("<Error><Code>NoSuchKey</Code><Message>\xC3\xBC</Message></Error>")};
}

const Target target("s3_xml", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
