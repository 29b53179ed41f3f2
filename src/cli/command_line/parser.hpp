// What the verbs need from CLI11 beyond its basics: typed options, the wording of usage errors, and
// the command tree as data.
#pragma once

#include "cli/command_line/completion.hpp"

#include <cstdint>
#include <string>

// NOLINTNEXTLINE(readability-identifier-naming): CLI11's own name
namespace CLI {
class App;
class Option;
class ParseError;
}  // namespace CLI

namespace waggle::cli {

/// A file or directory; shells complete its value.
CLI::Option* add_path(CLI::App& verb, const char* name, std::string& path, const char* help);
/// The URL of one of waggled's listeners.
CLI::Option* add_url(CLI::App& verb, const char* name, std::string& url, const char* help);
/// Bytes, or a number with a unit such as 1.5MiB.
CLI::Option* add_size(CLI::App& verb, const char* name, std::uint64_t& bytes, const char* help);
/// Seconds, or a number with ms, s, m, h or d.
CLI::Option* add_duration(CLI::App& verb, const char* name, double& seconds, const char* help);

/// A check for options: an unset shell variable must not change the meaning of a command.
[[nodiscard]] std::string empty_value_problem(const std::string& text);
/// Turns "HOST:PORT" into a URL. What is no address stays as it is, for call_api to judge.
[[nodiscard]] std::string api_address(const std::string& typed);
/// Throws CLI::ValidationError if the text is no URL.
[[nodiscard]] std::string listener_url(const std::string& text);

/// What is wrong with the command line, and on a second line what to do.
[[nodiscard]] std::string usage_error_text(const CLI::App& app, const CLI::ParseError& error);

[[nodiscard]] CommandSpec describe_command(const CLI::App& app);

}  // namespace waggle::cli
