// The daemon's events: the stream's framing, which events are new, and an event as a line of text.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::cli {

inline constexpr std::size_t event_bytes_max = std::size_t{1} << 20U;

/// Reads server-sent events (WHATWG HTML, section 9.2.6) whose lines end in LF or CRLF.
class EventStreamParser {
 public:
  /// @return the data of each event that these bytes complete; nullopt if an event is longer than
  ///         event_bytes_max
  [[nodiscard]] std::optional<std::vector<std::string>> add(std::string_view bytes);

 private:
  std::string line_;
  std::string data_;
};

/// The last event that was shown. IDs begin again when the daemon restarts, so times count too.
class EventCursor {
 public:
  /// Returns the events after the cursor, and moves it to the end.
  /// @param recent  all events that the daemon keeps, oldest first
  [[nodiscard]] nlohmann::ordered_json take_new(const nlohmann::ordered_json& recent);
  void move_to(const nlohmann::ordered_json& event);
  /// For Last-Event-ID; 0 before the first event.
  [[nodiscard]] std::uint64_t id() const { return id_; }

 private:
  std::uint64_t id_ = 0;
  double time_ = 0;
};

/// "2026-03-01T12:00:00Z"
[[nodiscard]] std::string format_utc_time(double unix_seconds);
/// Time, level, type and message, without control characters or a line feed.
[[nodiscard]] std::string format_event(const nlohmann::ordered_json& event);

}  // namespace waggle::cli
