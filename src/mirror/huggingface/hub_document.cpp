// Text without a hint is passed on byte for byte.
#include "mirror/huggingface/hub_document.hpp"

#include "base/files/json_text.hpp"
#include "base/text.hpp"
#include "mirror/huggingface/hub_route.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace waggle::mirror {
namespace {

using HubValue = nlohmann::ordered_json;

/// Only an LFS file's id lets a client skip the mirror's HEAD. Without `lfs`, the id marks a file
/// that has no sha256. @return how many entries `edit` has changed
// NOLINTNEXTLINE(misc-no-recursion): bounded by json_depth_max
std::size_t edit_lfs_entries(HubValue& value, const std::function<bool(HubValue&)>& edit) {
  if (!value.is_structured()) return 0;
  std::size_t count = value.contains("lfs") && value["lfs"].is_object() && edit(value) ? 1 : 0;
  for (HubValue& member : value) count += edit_lfs_entries(member, edit);
  return count;
}

bool hide_xet_id(HubValue& entry) {
  const std::string id = text_in(entry, "xetHash");
  if (!id.empty()) entry[hidden_xet_key] = id;
  return entry.erase("xetHash") + entry["lfs"].erase("xetHash") > 0;
}

}  // namespace

HubDocument HubDocument::from_blob(std::string_view blob) {
  const std::string_view first_line = take_until(blob, '\n');
  return {std::string(blob), std::string(first_line)};
}

bool HubDocument::append(const HubDocument& page) {
  const std::string_view own = trim_pasted(json);
  const std::string_view added = trim_pasted(page.json);
  if (!own.starts_with('[') || !own.ends_with(']') || !added.starts_with('[')) return false;
  const auto has_entries = [](std::string_view list) { return trim_pasted(list.substr(1)) != "]"; };
  const bool needs_comma = has_entries(own) && has_entries(added);
  json.resize(json.rfind(']'));
  json.append(needs_comma ? "," : "").append(added.substr(1));
  next_page = page.next_page;
  return true;
}

std::optional<HubJson> clean_hub_json(std::string_view text) {
  HubValue value = parse_ordered_json(text);
  if (value.is_discarded()) return std::nullopt;
  HubJson json{
      edit_lfs_entries(value, hide_xet_id) > 0 ? dump_json(value) : std::string(text), {}, {}};
  if (!value.is_object()) return json;
  const HubValue sha = value.value("sha", HubValue());
  if (sha.is_string() && is_commit(sha.get<std::string>())) json.commit = sha.get<std::string>();
  if (value.contains("private") && value.contains("gated"))
    json.is_public = value["private"] == false && value["gated"] == false;
  return json;
}

std::string show_xet_ids(std::string json,
                         const std::function<bool(const std::string&, std::uint64_t)>& shows) {
  if (json.find(hidden_xet_key) == std::string::npos) return json;
  HubValue value = parse_ordered_json(json);
  const auto show = [&shows](HubValue& entry) {
    const std::string id = text_in(entry, hidden_xet_key);
    const HubValue size = entry.value("size", HubValue());
    if (shows && !id.empty() && size.is_number_unsigned() &&
        shows(text_in(entry["lfs"], "oid"), size.get<std::uint64_t>()))
      entry["xetHash"] = id;
    return entry.erase(hidden_xet_key) > 0;
  };
  return edit_lfs_entries(value, show) > 0 ? dump_json(value) : json;
}

std::string next_link(std::string_view header) {
  while (header.find('<') != std::string_view::npos) {
    header.remove_prefix(header.find('<') + 1);
    const std::string_view link = header.substr(0, header.find('<'));
    const std::size_t end = std::min(link.find('>'), link.size());
    std::string parameters(link.substr(end));
    std::erase_if(parameters, [](char c) { return c == '"' || c == ' '; });
    if (parameters.find(";rel=next") != std::string::npos) return std::string(link.substr(0, end));
  }
  return {};
}

}  // namespace waggle::mirror
