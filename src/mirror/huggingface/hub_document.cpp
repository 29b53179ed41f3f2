// Text without a hint is passed on byte for byte.
#include "mirror/huggingface/hub_document.hpp"

#include "mirror/huggingface/hub_route.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace waggle::mirror {
namespace {

using HubValue = nlohmann::ordered_json;

/// @return false if `value` is nested deeper than `levels`
// NOLINTNEXTLINE(misc-no-recursion): bounded by `levels`
bool erase_xet_hashes(HubValue& value, unsigned levels, std::size_t& erased) {
  if (!value.is_structured()) return true;
  if (levels == 0) return false;
  if (value.is_object()) erased += value.erase("xetHash");
  for (HubValue& member : value) {
    if (!erase_xet_hashes(member, levels - 1, erased)) return false;
  }
  return true;
}

}  // namespace

HubDocument HubDocument::from_blob(std::string_view blob) {
  const std::size_t end = std::min(blob.find('\n'), blob.size());
  return {std::string(blob.substr(std::min(end + 1, blob.size()))),
          std::string(blob.substr(0, end))};
}

std::optional<HubJson> clean_hub_json(std::string_view text) {
  HubValue value = HubValue::parse(text, nullptr, false);
  std::size_t erased = 0;
  if (value.is_discarded() || !erase_xet_hashes(value, 128, erased)) return std::nullopt;
  HubJson json{erased > 0 ? value.dump() : std::string(text), {}, {}};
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
