// spdlog set-up. Each module's logger has two sinks: stderr, at the configured level, and the
// listener for problems, which gets every warning.
#include "node/system/log_driver.hpp"

#include "base/files/json_text.hpp"
#include "base/user_text.hpp"

#include <spdlog/logger.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <algorithm>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace waggle::node {
namespace {

std::string_view std_view_of(spdlog::string_view_t text) { return {text.data(), text.size()}; }

/// A pattern flag for the message without control characters, as it is or as a JSON string.
class PrintableMessage final : public spdlog::custom_flag_formatter {
 public:
  explicit PrintableMessage(bool as_json) : as_json_(as_json) {}

  void format(const spdlog::details::log_msg& message, const std::tm&,
              spdlog::memory_buf_t& out) override {
    std::string text = printable_text(std_view_of(message.payload));
    if (as_json_) text = json_quoted(text);
    out.append(text.data(), text.data() + text.size());
  }
  [[nodiscard]] std::unique_ptr<spdlog::custom_flag_formatter> clone() const override {
    return std::make_unique<PrintableMessage>(as_json_);
  }

 private:
  bool as_json_;
};

std::unique_ptr<spdlog::formatter> log_formatter(bool as_json) {
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  formatter->add_flag<PrintableMessage>('J', as_json);
  formatter->set_pattern(
      as_json ? R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l","message":%J,"module":"%n"})"
              : "%Y-%m-%dT%H:%M:%S.%e %l %J");
  return formatter;
}

class ProblemSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  ProblemSink() { set_level(spdlog::level::warn); }

  void set_listener(std::function<void(const LogLine&)> listener) {
    const std::lock_guard lock(mutex_);
    listener_ = std::move(listener);
  }

 private:
  // NOLINTNEXTLINE(readability-identifier-naming): spdlog's name
  void sink_it_(const spdlog::details::log_msg& message) override {
    if (!listener_) return;
    const std::string text = printable_text(std_view_of(message.payload));
    listener_({std_view_of(message.logger_name),
               std_view_of(spdlog::level::to_string_view(message.level)), text});
  }
  void flush_() override {}  // NOLINT(readability-identifier-naming): spdlog's name

  std::function<void(const LogLine&)> listener_;
};

struct ModuleLogs {
  ModuleLogs() {
    for (const std::string_view name : log_module_names) {
      // All stderr sinks share one mutex, so lines never interleave.
      const auto output = std::make_shared<spdlog::sinks::stderr_sink_mt>();
      output->set_formatter(log_formatter(false));
      loggers.emplace_back(std::string(name), spdlog::sinks_init_list{output, problems});
    }
  }

  std::shared_ptr<ProblemSink> problems = std::make_shared<ProblemSink>();
  std::vector<spdlog::logger> loggers;  ///< indexed by LogModule; the first sink is stderr
};

ModuleLogs& module_logs() {
  static ModuleLogs logs;
  return logs;
}

spdlog::logger& spdlog_of(LogModule module) {
  return module_logs().loggers[static_cast<std::size_t>(module)];
}

}  // namespace

bool Logger::is_enabled(Level level) const {
  return spdlog_of(module_).should_log(static_cast<spdlog::level::level_enum>(level));
}

void Logger::write(Level level, fmt::string_view format, fmt::format_args args) const {
  if (!is_enabled(level)) return;
  const std::string text = fmt::vformat(format, args);
  spdlog_of(module_).log(static_cast<spdlog::level::level_enum>(level),
                         spdlog::string_view_t(text));
}

void on_logged_problem(std::function<void(const LogLine&)> listener) {
  module_logs().problems->set_listener(std::move(listener));
}

void log_handler_error(std::string_view message) {
  logger(LogModule::node).error("a request failed with an internal error: {}", message);
}

void set_log_format(const std::string& format) {
  for (spdlog::logger& log : module_logs().loggers)
    log.sinks().front()->set_formatter(log_formatter(format == "json"));
}

void set_log_levels(const std::string& level, const std::map<std::string, std::string>& modules) {
  for (spdlog::logger& log : module_logs().loggers) {
    const auto own = modules.find(log.name());
    const auto written = spdlog::level::from_str(own == modules.end() ? level : own->second);
    log.sinks().front()->set_level(written);
    log.set_level(std::min(written, spdlog::level::warn));
  }
}

}  // namespace waggle::node
