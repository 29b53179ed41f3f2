// Text without a hint is passed on byte for byte.
#include "mirror/huggingface/hub_document.hpp"

#include "mirror/huggingface/hub_route.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace waggle::mirror {
namespace {

using HubValue = nlohmann::ordered_json;

constexpr std::ptrdiff_t hub_json_levels_max = 128;

/// Must be known before parsing, because an ordered object copies its members recursively.
bool is_nested_too_deep(std::string_view text) {
  std::ptrdiff_t levels = 0;
  bool is_in_string = false;
  for (std::size_t at = 0; at < text.size() && levels <= hub_json_levels_max; ++at) {
    const char c = text[at];
    if (c == '\\') ++at;
    if (c == '"') is_in_string = !is_in_string;
    if (!is_in_string && (c == '[' || c == '{')) ++levels;
    if (!is_in_string && (c == ']' || c == '}')) --levels;
  }
  return levels > hub_json_levels_max;
}

/// @return how many it has erased
// NOLINTNEXTLINE(misc-no-recursion): bounded by hub_json_levels_max
std::size_t erase_xet_hashes(HubValue& value) {
  if (!value.is_structured()) return 0;
  std::size_t erased = value.is_object() ? value.erase("xetHash") : 0;
  for (HubValue& member : value) erased += erase_xet_hashes(member);
  return erased;
}

}  // namespace

HubDocument HubDocument::from_blob(std::string_view blob) {
  const std::size_t end = std::min(blob.find('\n'), blob.size());
  return {std::string(blob.substr(std::min(end + 1, blob.size()))),
          std::string(blob.substr(0, end))};
}

std::optional<HubJson> clean_hub_json(std::string_view text) {
  if (is_nested_too_deep(text)) return std::nullopt;
  HubValue value = HubValue::parse(text, nullptr, false);
  if (value.is_discarded()) return std::nullopt;
  HubJson json{erase_xet_hashes(value) > 0 ? value.dump() : std::string(text), {}, {}};
  if (!value.is_object()) return json;
  const HubValue sha = value.value("sha", HubValue());
  if (sha.is_string() && is_commit(sha.get<std::string>())) json.commit = sha.get<std::string>();
  if (value.contains("private") && value.contains("gated"))
    json.is_public = value["private"] == false && value["gated"] == false;
  return json;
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
