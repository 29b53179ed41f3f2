// The log: one logger for each module, writing to stderr as text or as one JSON object per line.
#pragma once

#include "config/log_modules.hpp"

#include <fmt/core.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace waggle::node {

/// Usable from any thread. Control characters in a message are written as escapes. It hides spdlog,
/// whose templates would compile all of fmt again in each file that logs.
class Logger {
 public:
  enum class Level : std::uint8_t { debug = 1, info, warn, error, critical };  ///< as in spdlog

  explicit Logger(LogModule module) : module_(module) {}

  [[nodiscard]] bool is_enabled(Level level) const;
  void write(Level level, fmt::string_view format, fmt::format_args args) const;
  template <typename... Args>
  void debug(fmt::format_string<Args...> format, Args&&... args) const {
    write(Level::debug, format, fmt::make_format_args(args...));
  }
  template <typename... Args>
  void info(fmt::format_string<Args...> format, Args&&... args) const {
    write(Level::info, format, fmt::make_format_args(args...));
  }
  template <typename... Args>
  void warn(fmt::format_string<Args...> format, Args&&... args) const {
    write(Level::warn, format, fmt::make_format_args(args...));
  }
  template <typename... Args>
  void error(fmt::format_string<Args...> format, Args&&... args) const {
    write(Level::error, format, fmt::make_format_args(args...));
  }
  template <typename... Args>
  void critical(fmt::format_string<Args...> format, Args&&... args) const {
    write(Level::critical, format, fmt::make_format_args(args...));
  }

 private:
  LogModule module_;
};

[[nodiscard]] inline Logger logger(LogModule module) { return Logger(module); }

/// For mirror::HttpServerConfig::on_handler_error.
void log_handler_error(std::string_view message);

struct LogLine {
  std::string_view module;
  std::string_view level;    ///< "warning", "error" or "critical"
  std::string_view message;  ///< valid UTF-8 without control characters
};
/// Calls `listener` for each warning and error, whatever the log levels are, on the thread that
/// logs, one call at a time. The listener must not log a warning itself. Replaces the previous
/// listener, which is not running when this returns; an empty function removes it.
void on_logged_problem(std::function<void(const LogLine&)> listener);

/// @param format  "text" or "json"
void set_log_format(const std::string& format);
/// @param level    the level of every module that is not in `modules`
/// @param modules  log.modules after validation: level by module name
void set_log_levels(const std::string& level, const std::map<std::string, std::string>& modules);

}  // namespace waggle::node
