// The JSON form of a node's activity, for the routes of the ops API.
#pragma once

#include "ops/activity_info.hpp"

#include <nlohmann/json.hpp>

#include <optional>
#include <string>
#include <vector>

namespace waggle::ops {

using Json = nlohmann::ordered_json;

[[nodiscard]] Json text_or_null(const std::string& text);
template <typename T>
[[nodiscard]] Json value_or_null(const std::optional<T>& value) {
  return value ? Json(*value) : Json(nullptr);
}

[[nodiscard]] Json traffic_json(const Traffic& traffic);
/// Without the chunks.
[[nodiscard]] Json download_json(const DownloadInfo& download);
[[nodiscard]] Json reads_json(const std::vector<DownloadInfo>& reads);
[[nodiscard]] Json content_json(const ContentInfo& content);
[[nodiscard]] Json history_json(const HistoryInfo& history);
[[nodiscard]] Json recent_json(const std::vector<Event>& events);
[[nodiscard]] const char* protocol_label(content::Protocol protocol);

}  // namespace waggle::ops
