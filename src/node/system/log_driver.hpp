// The log: one logger for each module, writing to stderr as text or as one JSON object per line.
#pragma once

#include <spdlog/logger.h>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace waggle::node {

/// The keys of log.modules.
enum class LogModule : std::uint8_t {
  node,
  config,
  gossip,
  transfer,
  upstream,
  mirror,
  huggingface,
  objects,
  cache,
  commands,
  kubernetes,
};
[[nodiscard]] spdlog::logger& logger(LogModule module);

struct LogLine {
  std::string_view module;
  std::string_view level;  ///< "warning", "error" or "critical"
  std::string_view message;
};
/// Calls `listener` for each warning and error, whatever the log levels are, on the thread that
/// logs. Replaces the previous listener; an empty function removes it.
void on_logged_problem(std::function<void(const LogLine&)> listener);

/// @param level   a level of log.level  @param format  "text" or "json"
void set_up_log(const std::string& level, const std::string& format);
void set_log_level(const std::string& level);

}  // namespace waggle::node
