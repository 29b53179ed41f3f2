// The XML documents of S3, listings of the table, and the assembly of multipart uploads.
#include "objects/s3/list_pages.hpp"
#include "objects/s3/listing.hpp"
#include "objects/s3/multipart.hpp"
#include "objects/s3/xml.hpp"

#include <doctest/doctest.h>

#include <map>

using namespace waggle;
using namespace waggle::mirror::s3;

namespace {

class MapTable final : public content::ObjectTable {
 public:
  mutable std::size_t visits = 0;

  [[nodiscard]] bool is_synced() const override { return true; }
  [[nodiscard]] Object find(std::string_view space, std::string_view key) const override {
    const auto found = objects_.find({std::string(space), std::string(key)});
    return found == objects_.end() ? nullptr : found->second;
  }
  void scan(std::string_view space, std::string_view first_key,
            const Visitor& visit) const override {
    auto entry = objects_.lower_bound({std::string(space), std::string(first_key)});
    for (; entry != objects_.end() && entry->first.first == space; ++entry) {
      ++visits;
      if (!visit(entry->first.second, entry->second)) return;
    }
  }
  void locate(std::string_view, std::string_view, const content::Piece&) override {}
  void put(std::string space, std::string key, content::StoredObject object, std::string_view,
           Written) override {
    objects_[{space, key}] = std::make_shared<content::StoredObject>(std::move(object));
  }
  void remove(std::string, std::vector<std::string>, Written) override {}
  [[nodiscard]] bool is_deleted(std::string_view, std::string_view) const override { return false; }
  void scan_deleted(std::string_view, const std::function<void(std::string_view)>&) const override {
  }
  [[nodiscard]] std::vector<std::string> spaces() const override { return {}; }
  [[nodiscard]] Lock lock(std::string_view, std::function<void()>) override { return nullptr; }
  [[nodiscard]] bool is_responsible(std::string_view) const override { return true; }
  [[nodiscard]] std::uint64_t now_ms() override { return 0; }

  [[nodiscard]] std::string list(const std::string& target) const {
    const auto page = list_page_xml(*this, std::get<Request>(parse_request("GET", target, {})));
    return page.index() == 0 ? std::get<0>(page) : std::get<Error>(page).code;
  }

 private:
  std::map<std::pair<std::string, std::string>, Object> objects_;
};

/// The texts that follow each `opening`, joined by spaces.
std::string texts(const std::string& xml, const std::string& opening) {
  std::string joined;
  for (auto at = xml.find(opening); at != std::string::npos; at = xml.find(opening, at)) {
    at += opening.size();
    joined.append(joined.empty() ? "" : " ").append(xml, at, xml.find('<', at) - at);
  }
  return joined;
}

std::string entries(const std::string& xml) {
  return texts(xml, "<Key>") + "|" + texts(xml, "<CommonPrefixes><Prefix>") + "|" +
         texts(xml, "<IsTruncated>");
}

std::string deletion_of(const std::string& key) {
  return "<Delete><Object><Key>" + key + "</Key></Object></Delete>";
}

}  // namespace

TEST_SUITE("objects/s3/documents") {
  TEST_CASE("a key in a document is exactly its text") {
    const Fields keys = {
        {" ", " "}, {" a&amp;&lt;&#xD;&#1; ", " a&<\r\x01 "}, {"a<![CDATA[<b>]]>c", "a<b>c"}};
    for (const auto& [xml, key] : keys)
      CHECK(std::get<DeleteRequest>(parse_delete_request(deletion_of(xml))).objects[0].key == key);
    CHECK(texts(flat_xml("R", {{"Key", " <&\r\xFF "}}), "<Key>") == " &lt;&amp;&#13;\xEF\xBF\xBD ");
    CHECK(describe_error_xml(error_xml({400, "Code", "</a>\x01"}, "/b", "1")) == "Code: </a>?");
  }

  TEST_CASE("a delete request that could name another key, or too many, is refused") {
    for (const char* key : {"a&#0;b", "a&#x100000000;b", "", "<a"})
      CHECK(std::holds_alternative<Error>(parse_delete_request(deletion_of(key))));
    std::string keys = "k";
    for (int count = 1; count < 1000; ++count) keys += "</Key></Object><Object><Key>k";
    CHECK(std::get<DeleteRequest>(parse_delete_request(deletion_of(keys))).objects.size() == 1000);
    CHECK(std::holds_alternative<Error>(
        parse_delete_request(deletion_of(keys + "</Key></Object><Object><Key>k"))));
  }

  TEST_CASE("a page that is cut, malformed or contradicts itself has no objects") {
    const auto page = [](const std::string& content) {
      return "<ListBucketResult>" + content + "</ListBucketResult>";
    };
    const std::string last = "<IsTruncated>false</IsTruncated>";
    const std::string more = "<IsTruncated>true</IsTruncated>";
    const std::string entry = "<Contents><Key>k</Key><Size>1</Size></Contents>";
    const std::string whole = page(last + entry);
    for (const std::string& good :
         {whole + "\n", page(last), page(more + "<Marker/>" + entry),
          page(more + "<NextContinuationToken>t</NextContinuationToken>")})
      CHECK_MESSAGE(parse_listed_objects(good).has_value(), good);
    for (std::size_t size = 0; size < whole.size(); ++size)
      CHECK(parse_listed_objects(whole.substr(0, size)).has_error());
    for (const std::string& bad :
         {whole + whole, whole + "text", page(entry), page(more + entry), page(last + "<Error/>"),
          page("<IsTruncated>tr</IsTruncated>"), page(last + "<KeyCount>2</KeyCount>" + entry),
          page(last + "<Contents><Key>k</Key></Contents>")})
      CHECK_MESSAGE(parse_listed_objects(bad).has_error(), bad);
  }

  TEST_CASE("a store's listing is read, and keeps its keys when the bucket is renamed") {
    const std::string xml =
        "<ListBucketResult><Name>far</Name><IsTruncated>true</IsTruncated><NextContinuationToken>t+"
        "</NextContinuationToken><Contents><Key>far+b%2B</Key><ETag>&quot;e&quot;</ETag>"
        "<Size>5368709120</Size></Contents><EncodingType>url</EncodingType></ListBucketResult>";
    const std::string renamed = rename_bucket(xml, "near");
    CHECK(texts(renamed, "<Name>") == "near");
    const Listing listing = parse_listing(renamed).value();
    CHECK(listing.next_token == "t+");
    CHECK(listing.objects.at(0).key == "far b+");
    CHECK(listing.objects.at(0).etag == "e");
    CHECK(listing.objects.at(0).size == 5368709120);
    CHECK(parse_listing(xml.substr(0, xml.size() - 2)).has_error());
    CHECK(rename_bucket("no xml", "near") == "no xml");
  }

  TEST_CASE("a listing pages through keys and common prefixes") {
    MapTable table;
    for (const char* key : {"a +", "boo/bar", "boo/baz/x", "cq/t", "d"})
      table.put("b", key, {}, "", {});
    CHECK(entries(table.list("/b?delimiter=/&encoding-type=url")) == "a%20%2B d|boo/ cq/|false");
    CHECK(entries(table.list("/b?delimiter=/&prefix=boo/")) == "boo/bar|boo/baz/|false");
    CHECK(entries(table.list("/b?delimiter=/&marker=boo/&max-keys=2")) == "d|cq/|false");
    CHECK(entries(table.list("/b?versions&key-marker=boo/bar&max-keys=1")) == "boo/baz/x||true");
    CHECK(entries(table.list("/b?max-keys=0")) == "||false");
    const std::string target = "/b?list-type=2&delimiter=/&max-keys=2&continuation-token=";
    const std::string first = table.list(target);
    CHECK(entries(first) == "a +|boo/|true");
    CHECK(entries(table.list(target + texts(first, "<NextContinuationToken>"))) == "d|cq/|false");
    CHECK(table.list(target + "?") == "InvalidArgument");
    CHECK(table.list("/b?max-keys=-1") == "InvalidArgument");
  }

  TEST_CASE("a listing does not visit the keys below a common prefix") {
    MapTable table;
    for (int index = 0; index < 1001; ++index)
      table.put("b", "a/" + std::to_string(index), {}, "", {});
    CHECK(entries(table.list("/b?delimiter=/")) == "|a/|false");
    CHECK(table.visits == 1);
    CHECK(texts(table.list("/b?list-type=2&max-keys=5000"), "<KeyCount>") == "1000");
  }

  TEST_CASE("uploads are listed by key and id") {
    MapTable table;
    for (const auto& [key, id] : Fields{{"k", "a1"}, {"k", "a2"}, {"k!", "a0"}})
      table.put(upload_space("b"), upload_key(key, id), {}, "", {});
    const auto ids = [&](const std::string& query) {
      return texts(table.list("/b?uploads&" + query), "<UploadId>");
    };
    CHECK(ids("delimiter=a") == "a1 a2 a0");
    CHECK(ids("key-marker=k") == "a0");
    CHECK(ids("key-marker=k&upload-id-marker=a1") == "a2 a0");
  }

  // The expected ETag and checksums are from Python's hashlib and zlib.
  TEST_CASE("parts become one object") {
    MapTable table;
    const std::string first = "0cc175b9c0f1b6a831c399e269772661";
    const std::string second = "92eb5ffee6ae2fec3ad71c777531578f";
    const content::Piece large{sha256_of(as_bytes("a")), part_bytes_min};
    const content::Piece small{sha256_of(as_bytes("b")), 1};
    const std::string crc = "x-amz-checksum-crc32";
    table.put(part_space("b"), part_key("u", 2),
              {large.size, first, 0, {{crc, "r/zBbw=="}}, {large}, ""}, "", {});
    for (const std::size_t number : {1U, 10U})
      table.put(part_space("b"), part_key("u", number),
                {1, second, 0, {{crc, "cb7v+Q=="}}, {small}, ""}, "", {});
    const auto begin = [&](const char* type) {
      const auto upload =
          describe_upload({{"x-amz-checksum-algorithm", "CRC32"}, {"x-amz-checksum-type", type}});
      table.put(upload_space("b"), upload_key("k", "u"), std::get<0>(upload), "", {});
    };
    const auto complete = [&](const Fields& listed, const Fields& headers = {}) {
      std::string xml = "<CompleteMultipartUpload>";
      for (const auto& [number, etag] : listed)
        xml += "<Part><PartNumber>" + number + "</PartNumber><ETag>\"" + etag + "\"</ETag></Part>";
      const auto parts = parse_completed_parts(xml + "</CompleteMultipartUpload>");
      if (parts.index() == 1) return std::variant<content::StoredObject, Error>(std::get<1>(parts));
      return assemble_object(table, std::get<0>(parse_request("POST", "/b/k?uploadId=u", {})),
                             headers, std::get<0>(parts));
    };
    const Fields good = {{"2", first}, {"10", second}};
    CHECK(std::get<Error>(complete(good)).code == "NoSuchUpload");
    begin("");
    CHECK(texts(table.list("/b/k?uploadId=u&part-number-marker=1"), "<PartNumber>") == "2 10");
    const auto object = std::get<0>(complete(good));
    CHECK(object.etag == "96e024ba2074fe77e8e965ba43a704be-2");
    CHECK(object.pieces == std::vector{large, small});
    CHECK(header_of(object.headers, crc) == "dYPmEQ==-2");
    begin("FULL_OBJECT");
    CHECK(complete(good, {{crc, "rBxv8Q=="}}).index() == 0);
    CHECK(std::get<Error>(complete(good, {{crc, "dYPmEQ=="}})).code == "BadDigest");
    CHECK(std::get<Error>(complete({{"1", second}, {"2", first}})).code == "EntityTooSmall");
    CHECK(std::get<Error>(complete({{"2", second}})).code == "InvalidPart");
    CHECK(std::get<Error>(complete({{"10", second}, {"2", first}})).code == "InvalidPartOrder");
    CHECK(std::get<Error>(complete({})).code == "MalformedXML");
  }
}
