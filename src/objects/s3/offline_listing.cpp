// The response is written by the code that lists local buckets.
#include "objects/s3/offline_listing.hpp"

#include "objects/s3/list_pages.hpp"
#include "objects/stores/azure_messages.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

constexpr std::string_view offline_token_prefix = "waggle-";
/// U+10FFFF, which sorts after the keys below a prefix and is still valid UTF-8.
constexpr std::string_view greatest_character = "\xf4\x8f\xbf\xbf";

}  // namespace

void replace_offline_token(Request& request) {
  const std::string_view token = request.parameter("continuation-token").value_or("");
  if (!token.starts_with(offline_token_prefix)) return;
  const auto last = from_hex(token.substr(offline_token_prefix.size()));
  if (!last) return;
  std::string after(as_text(*last));
  const std::string_view delimiter = request.parameter("delimiter").value_or("");
  const std::size_t prefix_size = request.parameter("prefix").value_or("").size();
  if (!delimiter.empty() && after.find(delimiter, prefix_size) != std::string::npos)
    after += greatest_character;
  std::erase_if(request.query, [](const auto& field) {
    return field.first == "continuation-token" || field.first == "start-after";
  });
  request.query.emplace_back("start-after", std::move(after));
}

OfflineListing::OfflineListing(const Request& request, std::vector<ListedObject> index)
    : request_(request),
      prefix_(request.parameter("prefix").value_or("")),
      delimiter_(request.parameter("delimiter").value_or("")),
      index_(std::move(index)) {
  const bool is_v2 = request.operation == Operation::list_objects_v2;
  const std::string after(request.parameter(is_v2 ? "start-after" : "marker").value_or(""));
  next_key_ = std::max(prefix_, after);
}

bool OfflineListing::can_answer(const Request& request) {
  if (request.parameter("marker").value_or("").starts_with(azure_marker_prefix)) return false;
  constexpr auto known =
      std::to_array<std::string_view>({"list-type", "prefix", "delimiter", "encoding-type",
                                       "max-keys", "marker", "start-after", "fetch-owner", "x-id"});
  return std::ranges::all_of(request.query, [&](const auto& field) {
    return field.second.empty() || std::ranges::count(known, field.first) > 0;
  });
}

std::optional<std::string> OfflineListing::next_page() {
  while (next_index_ < index_.size() && index_[next_index_].key < next_key_) ++next_index_;
  // The first entry may be the marker, and the last one shows that the response is truncated.
  const bool is_full = entries_.size() >= page_entries_max + 2;
  if (is_full || next_index_ == index_.size() || !next_key_.starts_with(prefix_))
    return std::nullopt;
  return index_[next_index_++].etag;
}

void OfflineListing::add_page(const std::vector<ListedObject>& objects) {
  for (const ListedObject& object : objects) {
    if (object.key < next_key_) continue;
    next_key_ = object.key;
    if (!object.key.starts_with(prefix_)) return;
    const auto entry = std::make_shared<content::StoredObject>();
    entry->size = object.size;
    entry->etag = object.etag;
    entry->modified_ms = static_cast<std::uint64_t>(object.modified_seconds) * 1000;
    entries_[object.key] = entry;
    const std::size_t at = object.key.find(delimiter_, prefix_.size());
    if (!delimiter_.empty() && at != std::string::npos)
      next_key_ = object.key.substr(0, at + delimiter_.size()) + '\xff';
  }
}

std::variant<std::string, Error> OfflineListing::response() const {
  const auto scan = [this](std::string_view, std::string_view first_key,
                           const content::ObjectTable::Visitor& visit) {
    auto next = entries_.lower_bound(first_key);
    while (next != entries_.end() && visit(next->first, next->second)) ++next;
  };
  return list_page_xml(scan, request_, offline_token_prefix);
}

}  // namespace waggle::mirror::s3
