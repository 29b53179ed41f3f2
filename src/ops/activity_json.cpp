// Field names are part of the API: see api/openapi.yaml.
#include "ops/activity_json.hpp"
#include "base/files/json_text.hpp"

#include <array>
#include <cmath>
#include <cstddef>
#include <utility>

namespace waggle::ops {

const char* protocol_label(content::Protocol protocol) {
  constexpr std::array names = {"oci", "overlaybd", "huggingface", "object"};
  return names.at(static_cast<std::size_t>(protocol));
}

namespace {

double to_whole_milliseconds(double seconds) { return std::round(seconds * 1000) / 1000; }

Json source_bytes_json(const SourceBytes& bytes) {
  return {{"local", bytes.local}, {"peer", bytes.peer}, {"upstream", bytes.upstream}};
}

Json event_object(const Event& event) {
  constexpr std::array types = {
      "download_started", "download_completed", "download_failed", "fallback", "member", "pause",
      "problem"};
  constexpr std::array levels = {"info", "warning", "error"};
  Json out = {{"id", event.id},
              {"time", event.time},
              {"type", types.at(static_cast<std::size_t>(event.type))},
              {"level", levels.at(static_cast<std::size_t>(event.level))},
              {"message", event.message}};
  if (!event.name.empty()) out["name"] = event.name;
  if (!event.digest.empty()) out["digest"] = event.digest;
  if (event.protocol) out["protocol"] = protocol_label(*event.protocol);
  if (event.size) out["size"] = *event.size;
  if (event.seconds) out["seconds"] = to_whole_milliseconds(*event.seconds);
  if (event.bytes) out["bytes"] = source_bytes_json(*event.bytes);
  if (!event.cause.empty()) out["cause"] = event.cause;
  return out;
}

}  // namespace

Json text_or_null(const std::string& text) { return text.empty() ? Json(nullptr) : Json(text); }

Json traffic_json(const Traffic& traffic) {
  Json out = source_bytes_json(traffic.received);
  out["uploaded"] = traffic.uploaded;
  return out;
}

Json download_json(const DownloadInfo& download) {
  return {{"name", text_or_null(download.name)},
          {"protocol", text_or_null(download.protocol ? protocol_label(*download.protocol) : "")},
          {"size", value_or_null(download.size)},
          {"bytes", source_bytes_json(download.bytes)},
          {"bytes_per_second", std::round(download.bytes_per_second)},
          {"seconds", to_whole_milliseconds(download.seconds)}};
}

Json reads_json(const std::vector<DownloadInfo>& reads) {
  Json out = Json::array();
  for (const DownloadInfo& download : reads) out.push_back(download_json(download));
  return out;
}

Json content_json(const ContentInfo& content) {
  Json groups = Json::array();
  for (const ContentGroup& group : content.largest) {
    groups.push_back({{"name", text_or_null(group.name)},
                      {"blobs", group.blobs},
                      {"bytes", group.bytes},
                      {"complete", group.complete},
                      {"pinned", group.pinned},
                      {"idle_seconds", value_or_null(group.idle_seconds)}});
  }
  return {{"content", std::move(groups)},
          {"names", content.names},
          {"blobs", content.blobs},
          {"bytes", content.bytes}};
}

Json history_json(const HistoryInfo& history) {
  Json samples = Json::array();
  for (const HistoryInfo::Sample& sample : history.samples) {
    samples.push_back(traffic_json(sample.traffic));
    samples.back()["time"] = sample.time;
  }
  return {{"interval_seconds", history.interval_seconds}, {"samples", std::move(samples)}};
}

Json recent_json(const std::vector<Event>& events) {
  Json list = Json::array();
  for (const Event& event : events) list.push_back(event_object(event));
  return {{"events", std::move(list)}};
}

std::string event_json(const Event& event) { return dump_json(event_object(event)); }

}  // namespace waggle::ops
