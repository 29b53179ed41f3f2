// S3's tokens and markers carry the walk's position in hex, behind a prefix that tells it from a
// key.
#include "objects/stores/azure_messages.hpp"

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "http/url.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/xml_document.hpp"

#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::mirror::s3 {

namespace {

constexpr const char* azure_version = "2021-12-02";

/// Azure encodes a name that XML cannot hold.
std::string azure_name_of(pugi::xml_node entry) {
  const pugi::xml_node name = entry.child("Name");
  return name.attribute("Encoded").as_bool() ? percent_decoded(text_of(name)) : text_of(name);
}

/// An account with a hierarchical namespace lists each directory as an empty blob, and so does
/// Hadoop.
bool is_azure_directory(pugi::xml_node blob) {
  const auto marks_folder = [](pugi::xml_node item) {
    return iequals(item.name(), "hdi_isfolder") && iequals(text_of(item), "true");
  };
  return text_of(blob.child("Properties").child("ResourceType")) == "directory" ||
         !blob.child("Metadata").find_child(marks_folder).empty();
}

std::optional<std::size_t> azure_keys_max(const std::string& text) {
  constexpr unsigned long long page_keys_max = 1000;
  unsigned long long count = page_keys_max;
  if (!text.empty() && !parse_decimal(text, count)) return std::nullopt;
  return std::min(count, page_keys_max);
}

std::optional<Bytes> azure_position_in(const std::string& token) {
  if (!token.starts_with(azure_marker_prefix)) return std::nullopt;
  return from_hex(token.substr(azure_marker_prefix.size()));
}

}  // namespace

std::string azure_account(const std::string& endpoint) {
  const auto url = Url::parse(endpoint);
  if (!url) return {};
  std::string_view name =
      url->target.size() > 1 ? std::string_view(url->target).substr(1) : url->origin.host;
  return std::string(name.substr(0, name.find_first_of("./-")));  // also of ACCOUNT-secondary
}

void sign_azure_request(const RequestToSign& request, const Credentials& credentials,
                        Fields& headers) {
  const std::string date = http_date(request.unix_seconds);
  headers.emplace_back("x-ms-date", date);
  headers.emplace_back("x-ms-version", azure_version);
  if (credentials.access_key.empty()) return;
  // The five headers of a body, and Date, are empty.
  std::string text = std::string(request.method) + std::string(7, '\n');
  for (const char* name :
       {"if-modified-since", "if-match", "if-none-match", "if-unmodified-since", "range"})
    text.append(header_of(headers, name)).append("\n");
  const TargetParts target = split_target(request.target);
  text += "x-ms-date:" + date + "\nx-ms-version:" + azure_version + "\n/" + credentials.access_key +
          std::string(target.path);
  Fields query = decode_query(target.query);
  std::ranges::sort(query);
  for (const auto& [name, value] : query) text.append("\n").append(name).append(":").append(value);
  const Bytes key = from_base64(credentials.secret_key).value_or(Bytes(1));
  std::array<std::byte, 32> signature{};
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), as_uchar(as_bytes(text)),
       text.size(), as_uchar(MutableByteView(signature)), nullptr);
  headers.emplace_back("Authorization",
                       "SharedKey " + credentials.access_key + ":" + to_base64(signature));
}

bool is_azure_blob_name(std::string key) {
  std::ranges::replace(key, '\\', '/');
  return std::ranges::none_of(split_at(key, '/'), [](std::string_view segment) {
    return segment == "." || segment == "..";
  });
}

Error azure_error(unsigned status, std::string_view code) {
  const std::string text = "Azure answers " + std::to_string(status) + " " + std::string(code);
  if (code == "ContainerNotFound") return {404, "NoSuchBucket", text};
  // These two are what a caller without a credential is told about a private container.
  if (code == "ResourceNotFound" || code == "PublicAccessNotPermitted")
    return {403, "AccessDenied", text + "; the container may need a credential"};
  if (code == "BlobArchived" || code == "BlobBeingRehydrated")
    return {403, "InvalidObjectState", text};
  if (status == 404) return {404, "NoSuchKey", "The specified key does not exist."};
  if (status == 412) return {412, "PreconditionFailed", text};
  if (status == 416) return {416, "InvalidRange", text};
  if (status == 429 || status == 503) return {503, "SlowDown", text};
  return {status, status >= 500 ? "InternalError" : "InvalidRequest", text};
}

AzureListing::AzureListing(Fields s3_query)
    : query_(std::move(s3_query)),
      is_version_2_(asked("list-type") == "2"),
      keys_max_(azure_keys_max(asked("max-keys"))),
      walk_(asked("prefix"), asked("delimiter"), keys_max_.value_or(0),
            azure_position_in(token()) ? "" : asked(is_version_2_ ? "start-after" : "marker")) {
  if (!keys_max_)
    error_ = {400, "InvalidArgument", "max-keys must be a number that is not negative."};
  const auto position = azure_position_in(token());
  if (position ? !walk_.resume(as_text(*position)) : is_version_2_ && !token().empty())
    error_ = {400, "InvalidArgument", "The continuation token is not one of this bucket."};
}

std::optional<Fields> AzureListing::next_query() const {
  const auto next = walk_.next_query();
  if (error_ || !next) return std::nullopt;
  Fields query{{"restype", "container"}, {"comp", "list"},
               {"include", "metadata"},  {"maxresults", std::to_string(next->entries_max)},
               {"prefix", next->prefix}, {"delimiter", next->delimiter},
               {"marker", next->marker}};
  std::erase_if(query, [](const auto& field) { return field.second.empty(); });
  return query;
}

bool AzureListing::add_page(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load_xml(document, xml);
  if (std::string_view(root.name()) != "EnumerationResults" || root.child("Blobs").empty())
    return false;
  AzureWalk::Page page{{}, text_of(root.child("NextMarker"))};
  for (const pugi::xml_node entry : root.child("Blobs").children("BlobPrefix"))
    page.entries.push_back({{azure_name_of(entry), 0, ""}, true});
  for (const pugi::xml_node entry : root.child("Blobs").children("Blob")) {
    const pugi::xml_node properties = entry.child("Properties");
    std::string name = azure_name_of(entry);
    unsigned long long size = 0;
    if (name.empty() || !parse_decimal(text_of(properties.child("Content-Length")), size))
      return false;
    if (size == 0 && is_azure_directory(entry)) continue;
    const auto modified = parse_http_date(text_of(properties.child("Last-Modified")));
    page.entries.push_back(
        {{std::move(name), size, std::string(unquote_etag(text_of(properties.child("Etag")))),
          std::max<std::int64_t>(0, modified.value_or(0))}});
  }
  return walk_.add_page(std::move(page));
}

std::string AzureListing::to_xml(const std::string& bucket) const {
  const bool is_encoded = asked("encoding-type") == "url";
  const auto add_name = [is_encoded](pugi::xml_node parent, const char* element,
                                     const std::string& name) {
    add_text(parent, element, is_encoded ? encode_path(name) : name);
  };
  pugi::xml_document document;
  pugi::xml_node root = add_root(document, "ListBucketResult");
  add_text(root, "Name", bucket);
  add_name(root, "Prefix", asked("prefix"));
  if (!is_version_2_) add_name(root, "Marker", asked("marker"));
  for (const auto& [name, element] :
       {std::pair("delimiter", "Delimiter"), std::pair("start-after", "StartAfter"),
        std::pair("continuation-token", "ContinuationToken"),
        std::pair("encoding-type", "EncodingType")}) {
    if (!asked(name).empty()) add_name(root, element, asked(name));
  }
  const std::string position = walk_.position();
  add_text(root, "MaxKeys", std::to_string(keys_max_.value_or(0)));
  if (is_version_2_) add_text(root, "KeyCount", std::to_string(walk_.entries().size()));
  add_text(root, "IsTruncated", position.empty() ? "false" : "true");
  if (!position.empty())
    add_text(root, is_version_2_ ? "NextContinuationToken" : "NextMarker",
             std::string(azure_marker_prefix) + to_hex(as_bytes(position)));
  for (const auto& [object, is_prefix] : walk_.entries()) {
    if (is_prefix) continue;
    const pugi::xml_node entry = root.append_child("Contents");
    add_name(entry, "Key", object.key);
    add_text(entry, "LastModified",
             xml_date(static_cast<std::uint64_t>(object.modified_seconds) * 1000));
    add_text(entry, "ETag", quote_etag(object.etag));
    add_text(entry, "Size", std::to_string(object.size));
    add_text(entry, "StorageClass", "STANDARD");
  }
  for (const auto& [object, is_prefix] : walk_.entries()) {
    if (is_prefix) add_name(root.append_child("CommonPrefixes"), "Prefix", object.key);
  }
  return save_xml(document);
}

}  // namespace waggle::mirror::s3
