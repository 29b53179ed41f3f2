// Only `data:` fields are read, because each event repeats its ID in its JSON.
#include "cli/live/event_feed.hpp"

#include "base/user_text.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <utility>

namespace waggle::cli {

std::optional<std::vector<std::string>> EventStreamParser::add(std::string_view bytes) {
  std::vector<std::string> events;
  for (const char byte : bytes) {
    if (byte != '\n') {
      if (line_.size() + data_.size() >= event_bytes_max) return std::nullopt;
      line_ += byte;
      continue;
    }
    if (line_.ends_with('\r')) line_.pop_back();
    if (line_.starts_with("data:")) {
      data_ += line_.substr(line_.starts_with("data: ") ? 6 : 5) + "\n";
    } else if (line_.empty() && !data_.empty()) {
      data_.pop_back();
      events.push_back(std::exchange(data_, {}));
    }
    line_.clear();
  }
  return events;
}

nlohmann::ordered_json EventCursor::take_new(const nlohmann::ordered_json& recent) {
  auto events = nlohmann::ordered_json::array();
  for (const auto& event : recent) {
    if (event.value("id", std::uint64_t{0}) > id_ || event.value("time", 0.0) > time_)
      events.push_back(event);
  }
  move_to(recent.empty() ? nlohmann::ordered_json::object() : recent.back());
  return events;
}

void EventCursor::move_to(const nlohmann::ordered_json& event) {
  id_ = event.value("id", std::uint64_t{0});
  time_ = std::max(time_, event.value("time", 0.0));
}

std::string format_utc_time(double unix_seconds) {
  constexpr double year_10000 = 253'402'300'800;
  const auto time = static_cast<std::time_t>(std::clamp(unix_seconds, 0.0, year_10000 - 1));
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(time));
}

std::string format_event(const nlohmann::ordered_json& event) {
  return printable_text(
      fmt::format("{}  {:<7}  {:<18}  {}", format_utc_time(event.value("time", 0.0)),
                  event.value("level", ""), event.value("type", ""), event.value("message", "")));
}

}  // namespace waggle::cli
