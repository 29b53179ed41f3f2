// Selects a page of keys and common prefixes, and writes it in each listing's format.
#include "objects/s3/list_pages.hpp"

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/multipart.hpp"
#include "objects/s3/object_headers.hpp"
#include "objects/s3/xml_document.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::mirror::s3 {
namespace {

using TableObject = content::ObjectTable::Object;

/// Sorts after any text that can follow a prefix in a key, because UTF-8 has no such byte.
constexpr char past_any_key = '\xff';

struct PageQuery {
  std::string prefix;
  std::string delimiter;
  std::string after;  ///< only keys and common prefixes greater than this are listed
  std::size_t entries_max = 0;
};

struct Page {
  std::vector<std::pair<std::string, TableObject>> objects;
  std::vector<std::string> prefixes;
  std::string last;  ///< the greatest key or common prefix
  bool is_truncated = false;

  [[nodiscard]] std::size_t size() const { return objects.size() + prefixes.size(); }
};

/// The object's key in a key of the table. That of an upload goes on after a NUL.
std::string_view object_key_of(std::string_view key) { return key.substr(0, key.find('\0')); }

/// Empty if the key is listed by itself.
std::string_view common_prefix_of(std::string_view key, const PageQuery& query) {
  if (query.delimiter.empty()) return {};
  const auto at = object_key_of(key).find(query.delimiter, query.prefix.size());
  return key.substr(0, at == std::string_view::npos ? 0 : at + query.delimiter.size());
}

Page read_page(const KeyScan& scan, std::string_view space, const PageQuery& query) {
  Page page;
  std::optional<std::string> next = std::max(query.prefix, query.after);
  const content::ObjectTable::Visitor visit = [&](std::string_view key, const TableObject& object) {
    if (!key.starts_with(query.prefix)) return false;
    const std::string_view common = common_prefix_of(key, query);
    const std::string_view entry = common.empty() ? key : common;
    if (entry > query.after) {
      page.is_truncated = page.size() == query.entries_max;
      if (page.is_truncated) return false;
      page.last = entry;
      if (common.empty()) page.objects.emplace_back(key, object);
      if (!common.empty()) page.prefixes.emplace_back(common);
    }
    if (!common.empty())
      next = std::max(std::string(common) + past_any_key, std::string(key) + '\0');
    return common.empty();
  };
  while (next && query.entries_max > 0) {
    const std::string first_key = *std::exchange(next, std::nullopt);
    scan(space, first_key, visit);
  }
  return page;
}

std::variant<std::size_t, Error> count_parameter(const Request& request, const char* name,
                                                 std::size_t absent) {
  const auto text = request.parameter(name).value_or("");
  if (text.empty()) return absent;
  unsigned long long count = 0;
  if (!parse_decimal(text, count) || count > unsigned{std::numeric_limits<std::int32_t>::max()})
    return Error{400, "InvalidArgument",
                 std::string(name) + " must be a number from 0 to 2147483647."};
  return static_cast<std::size_t>(count);
}

/// Writes one response.
class PageWriter {
 public:
  PageWriter(const KeyScan& scan, const Request& request, std::size_t entries_max)
      : scan_(scan),
        request_(request),
        is_encoded_(request.parameter("encoding-type") == "url"),
        requested_max_(std::to_string(entries_max)),
        query_{parameter("prefix"), parameter("delimiter"), "",
               std::min(entries_max, page_entries_max)} {}

  std::string objects_v1() {
    const Page page = begin_objects("ListBucketResult", parameter("marker"));
    add_key(root_, "Marker", query_.after);
    if (page.is_truncated) add_key(root_, "NextMarker", page.last);
    for (const auto& [key, object] : page.objects) add_owner(add_object("Contents", key, *object));
    return end(page);
  }

  std::variant<std::string, Error> objects_v2(std::string_view token_prefix) {
    const std::string token = parameter("continuation-token");
    const std::string start_after = parameter("start-after");
    const auto resumed = from_hex(token);
    if (!resumed) return Error{400, "InvalidArgument", "The continuation token is not valid."};
    const Page page = begin_objects("ListBucketResult",
                                    token.empty() ? start_after : std::string(as_text(*resumed)));
    add_text(root_, "KeyCount", std::to_string(page.size()));
    if (request_.parameter("continuation-token")) add_text(root_, "ContinuationToken", token);
    if (page.is_truncated)
      add_text(root_, "NextContinuationToken",
               std::string(token_prefix) + to_hex(as_bytes(page.last)));
    if (!start_after.empty()) add_key(root_, "StartAfter", start_after);
    const bool shows_owner = iequals(parameter("fetch-owner"), "true");
    for (const auto& [key, object] : page.objects) {
      const pugi::xml_node entry = add_object("Contents", key, *object);
      if (shows_owner) add_owner(entry);
    }
    return end(page);
  }

  std::string versions() {
    const Page page = begin_objects("ListVersionsResult", parameter("key-marker"));
    add_key(root_, "KeyMarker", query_.after);
    add_text(root_, "VersionIdMarker", parameter("version-id-marker"));
    if (page.is_truncated) {
      add_key(root_, "NextKeyMarker", page.last);
      add_text(root_, "NextVersionIdMarker", "null");
    }
    for (const auto& [key, object] : page.objects) {
      const pugi::xml_node entry = add_object("Version", key, *object);
      add_text(entry, "VersionId", "null");
      add_text(entry, "IsLatest", "true");
      add_owner(entry);
    }
    return end(page);
  }

  std::string uploads() {
    const std::string key_marker = parameter("key-marker");
    const std::string id_marker = parameter("upload-id-marker");
    if (!key_marker.empty())
      query_.after =
          upload_key(key_marker, id_marker.empty() ? std::string(1, past_any_key) : id_marker);
    const Page page = read_page(scan_, upload_space(request_.name.bucket), query_);
    begin("ListMultipartUploadsResult", "Bucket", "MaxUploads", page);
    add_selection();
    add_key(root_, "KeyMarker", key_marker);
    add_text(root_, "UploadIdMarker", id_marker);
    add_key(root_, "NextKeyMarker", object_key_of(page.last));
    add_text(root_, "NextUploadIdMarker", upload_id_of(page.last));
    for (const auto& [key, upload] : page.objects) {
      const pugi::xml_node entry = root_.append_child("Upload");
      add_key(entry, "Key", object_key_of(key));
      add_upload(entry, upload_id_of(key), *upload);
      add_text(entry, "Initiated", xml_date(upload->modified_ms));
    }
    return end(page);
  }

  std::variant<std::string, Error> parts() {
    const auto marker = count_parameter(request_, "part-number-marker", 0);
    if (const auto* error = std::get_if<Error>(&marker)) return *error;
    const std::string id = parameter("uploadId");
    const std::string& bucket = request_.name.bucket;
    const std::size_t after = std::min(std::get<std::size_t>(marker), part_number_max);
    const Page page = read_page(scan_, part_space(bucket),
                                {part_prefix(id), "", part_key(id, after), query_.entries_max});
    begin("ListPartsResult", "Bucket", "MaxParts", page);
    add_text(root_, "Key", request_.name.key);
    scan_(upload_space(bucket), upload_key(request_.name.key, id),
          [&](std::string_view, const TableObject& upload) {
            add_upload(root_, id, *upload);
            return false;
          });
    add_text(root_, "PartNumberMarker", std::to_string(after));
    add_text(root_, "NextPartNumberMarker", std::to_string(part_number_of(page.last)));
    for (const auto& [key, part] : page.objects) {
      const pugi::xml_node entry = root_.append_child("Part");
      add_text(entry, "PartNumber", std::to_string(part_number_of(key)));
      add_content(entry, *part);
      add_checksums(entry, *part);
    }
    return end(page);
  }

 private:
  [[nodiscard]] std::string parameter(std::string_view name) const {
    return std::string(request_.parameter(name).value_or(""));
  }

  void add_key(pugi::xml_node parent, const char* name, std::string_view key) const {
    add_text(parent, name, is_encoded_ ? encode_path(key) : std::string(key));
  }

  void begin(const char* root, const char* bucket_element, const char* max_element,
             const Page& page) {
    root_ = add_root(document_, root);
    add_text(root_, bucket_element, request_.name.bucket);
    add_text(root_, max_element, requested_max_);
    add_text(root_, "IsTruncated", page.is_truncated ? "true" : "false");
  }

  void add_selection() const {
    add_key(root_, "Prefix", query_.prefix);
    if (!query_.delimiter.empty()) add_key(root_, "Delimiter", query_.delimiter);
    if (is_encoded_) add_text(root_, "EncodingType", "url");
  }

  Page begin_objects(const char* root, std::string after) {
    query_.after = std::move(after);
    Page page = read_page(scan_, request_.name.bucket, query_);
    begin(root, "Name", "MaxKeys", page);
    add_selection();
    return page;
  }

  static void add_content(pugi::xml_node entry, const content::StoredObject& object) {
    add_text(entry, "LastModified", xml_date(object.modified_ms));
    add_text(entry, "ETag", quote_etag(object.etag));
    add_text(entry, "Size", std::to_string(object.size));
  }

  static void add_checksums(pugi::xml_node entry, const content::StoredObject& object) {
    for (const auto& [name, value] : checksum_elements(object.headers))
      add_text(entry, name.c_str(), value);
  }

  static void add_upload(pugi::xml_node entry, std::string_view id,
                         const content::StoredObject& upload) {
    add_text(entry, "UploadId", id);
    add_owner(entry, "Initiator");
    add_owner(entry);
    add_text(entry, "StorageClass", "STANDARD");
    add_checksums(entry, upload);
  }

  pugi::xml_node add_object(const char* name, std::string_view key,
                            const content::StoredObject& object) {
    const pugi::xml_node entry = root_.append_child(name);
    add_key(entry, "Key", key);
    add_content(entry, object);
    add_text(entry, "StorageClass", "STANDARD");
    return entry;
  }

  std::string end(const Page& page) {
    for (const std::string& prefix : page.prefixes)
      add_key(root_.append_child("CommonPrefixes"), "Prefix", prefix);
    return save_xml(document_);
  }

  const KeyScan& scan_;
  const Request& request_;
  const bool is_encoded_;
  const std::string requested_max_;
  PageQuery query_;
  pugi::xml_document document_;
  pugi::xml_node root_;
};

}  // namespace

std::variant<std::string, Error> list_page_xml(const content::ObjectTable& table,
                                               const Request& request) {
  return list_page_xml(std::bind_front(&content::ObjectTable::scan, &table), request, {});
}

std::variant<std::string, Error> list_page_xml(const KeyScan& scan, const Request& request,
                                               std::string_view token_prefix) {
  const char* max_name = "max-keys";
  if (request.operation == Operation::list_multipart_uploads) max_name = "max-uploads";
  if (request.operation == Operation::list_parts) max_name = "max-parts";
  const auto entries_max = count_parameter(request, max_name, page_entries_max);
  if (const auto* error = std::get_if<Error>(&entries_max)) return *error;
  if (const auto type = request.parameter("encoding-type").value_or("");
      !type.empty() && type != "url")
    return Error{400, "InvalidArgument", "encoding-type must be url."};
  PageWriter writer(scan, request, std::get<std::size_t>(entries_max));
  switch (request.operation) {
    case Operation::list_objects_v2:
      return writer.objects_v2(token_prefix);
    case Operation::list_object_versions:
      return writer.versions();
    case Operation::list_multipart_uploads:
      return writer.uploads();
    case Operation::list_parts:
      return writer.parts();
    default:
      return writer.objects_v1();
  }
}

std::variant<std::string, Error> list_buckets_xml(
    const std::map<std::string, std::uint64_t>& buckets, const Request& request) {
  const auto limit = count_parameter(request, "max-buckets", buckets.size());
  if (const auto* error = std::get_if<Error>(&limit)) return *error;
  const std::string_view prefix = request.parameter("prefix").value_or("");
  std::string last(request.parameter("continuation-token").value_or(""));
  pugi::xml_document document;
  pugi::xml_node root = add_root(document, "ListAllMyBucketsResult");
  add_owner(root);
  pugi::xml_node list = root.append_child("Buckets");
  if (!prefix.empty()) add_text(root, "Prefix", prefix);
  std::size_t count = 0;
  for (const auto& [name, created_ms] : buckets) {
    if (name <= last || !name.starts_with(prefix)) continue;
    if (count++ == std::max<std::size_t>(std::get<std::size_t>(limit), 1)) {
      add_text(root, "ContinuationToken", last);
      break;
    }
    const pugi::xml_node entry = list.append_child("Bucket");
    add_text(entry, "Name", name);
    add_text(entry, "CreationDate", xml_date(created_ms));
    last = name;
  }
  return save_xml(document);
}

}  // namespace waggle::mirror::s3
