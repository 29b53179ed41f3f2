// Runs with CLI11 2.1 and later.
#include "cli/command_line/parser.hpp"

#include "base/text.hpp"
#include "cli/arguments.hpp"
#include "http/url.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <CLI/CLI.hpp>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::cli {
namespace {

constexpr double fractional_size_max = 0x1p62;

/// CLI11's readers of units refuse some values by an exception.
bool convert_unit(const CLI::Validator& reader, std::string& text) {
  try {
    return reader(text).empty();
  } catch (const CLI::ValidationError&) {
    return false;
  }
}

/// "1.5MiB" in bytes. Whole numbers are left to CLI::AsSizeValue.
std::string without_fraction(const std::string& typed) {
  std::string text(mirror::trim_pasted(typed));
  double number = 0;
  const auto [rest, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  std::string unit = "1" + std::string(rest);
  if (text.find('.') == std::string::npos || error != std::errc() ||
      unit.find_first_of("0123456789", 1) != std::string::npos ||
      !convert_unit(CLI::AsSizeValue(false), unit))
    return text;
  const double bytes = number * std::strtod(unit.c_str(), nullptr);
  if (bytes < 1 || bytes > fractional_size_max) return text;
  return std::to_string(static_cast<std::uint64_t>(bytes));
}

/// Converts a value with `reader`, and words its refusal. @param expected  "a size such as 1MiB"
CLI::Validator unit_reader(CLI::Validator reader, const char* expected) {
  auto read = [reader = std::move(reader), expected](std::string& text) {
    const std::string typed = text;
    if (convert_unit(reader, text) && text.find("nan") == std::string::npos) return std::string();
    return quote_argument(typed) + " is not " + expected;
  };
  return {std::move(read), ""};
}

std::vector<const CLI::App*> verbs_of(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App*) { return true; });
}

std::vector<std::string> verb_names(const CLI::App& app) {
  std::vector<std::string> names;
  for (const CLI::App* verb : verbs_of(app)) names.push_back(verb->get_name());
  return names;
}

/// Names a required option or argument that is missing; empty if there is none.
std::string missing_argument_text(const CLI::App& verb) {
  for (const CLI::Option* option : verb.get_options()) {
    if (option->get_required() && option->count() == 0)
      return option->get_name() + " is missing: " + option->get_description();
  }
  return {};
}

/// The message of a failed conversion or check, without CLI11's jargon.
std::string value_error_text(std::string text) {
  for (const auto& [from, to] :
       {std::pair<std::string_view, std::string_view>{"Could not convert: ", "invalid value: "},
        {": Value ", ": "},
        {" not in range ", " is outside the range "},
        {" not in {", " is not one of {"},
        {" excludes ", " cannot be combined with "}}) {
    if (const std::size_t at = text.find(from); at != std::string::npos)
      text.replace(at, from.size(), to);
  }
  return text;
}

ParameterSpec describe_parameter(const CLI::Option& option) {
  ParameterSpec parameter;
  for (const std::string& name : option.get_snames()) parameter.names.push_back("-" + name);
  for (const std::string& name : option.get_lnames()) parameter.names.push_back("--" + name);
  parameter.help = option.get_description();
  parameter.takes_value = option.get_expected_min() > 0;
  const std::string type = option.get_type_name();
  parameter.takes_path = type.starts_with("PATH");
  // CLI::IsMember describes itself as {a,b}.
  std::string_view choices = type;
  mirror::take_until(choices, '{');
  for (choices = mirror::take_until(choices, '}'); !choices.empty();)
    parameter.choices.emplace_back(mirror::take_until(choices, ','));
  return parameter;
}

}  // namespace

CLI::Option* add_path(CLI::App& verb, const char* name, std::string& path, const char* help) {
  CLI::Option* option = verb.add_option(name, path, help)->type_name("PATH");
  return path.empty() ? option : option->capture_default_str();
}

CLI::Option* add_url(CLI::App& verb, const char* name, std::string& url, const char* help) {
  CLI::Option* option = verb.add_option(name, url, help)->type_name("URL")->transform(listener_url);
  return url.empty() ? option : option->capture_default_str();
}

CLI::Option* add_size(CLI::App& verb, const char* name, std::uint64_t& bytes, const char* help) {
  return verb.add_option(name, bytes, help)
      ->type_name("SIZE")
      ->transform(unit_reader(CLI::AsSizeValue(false), "a size such as 4096, 64KiB or 1.5MiB"))
      ->transform(without_fraction);  // the last transform runs first
}

CLI::Option* add_duration(CLI::App& verb, const char* name, double& seconds, const char* help) {
  const std::map<std::string, double> units = {{"ms", 0.001}, {"s", 1},     {"m", 60},
                                               {"h", 3600},   {"d", 86400}, {"w", 604800}};
  return verb.add_option(name, seconds, help)
      ->type_name("DURATION")
      ->transform(unit_reader(CLI::AsNumberWithUnit(units), "a duration such as 500ms, 10s or 2m"))
      ->capture_default_str();
}

std::string empty_value_problem(const std::string& text) {
  return text.empty() ? "the value is empty" : "";
}

std::string api_address(const std::string& typed) {
  const std::string text(mirror::trim_pasted(typed));
  const auto host = mirror::HostPort::parse(text);
  const bool is_url = mirror::to_lower(text).starts_with("http://") || (host && host->port);
  return is_url ? parse_listener_url(text).value_or(text) : text;
}

std::string listener_url(const std::string& text) {
  if (const auto url = parse_listener_url(text)) return *url;
  throw CLI::ValidationError(quote_argument(text) + " is not a URL such as http://127.0.0.1:30000");
}

std::string usage_error_text(const CLI::App& app, const CLI::ParseError& error) {
  const CLI::App* verb = &app;
  std::string words = app.get_name();
  while (!verb->get_subcommands().empty()) {
    verb = verb->get_subcommands().front();
    words += " " + verb->get_name();
  }
  const std::vector<std::string> verbs = verb_names(*verb);
  const std::vector<std::string> extras = app.remaining(true);
  const bool is_incomplete = error.get_name() == "RequiredError";
  std::string problem = is_incomplete ? missing_argument_text(*verb) : "";
  if (!extras.empty() &&
      (is_incomplete || dynamic_cast<const CLI::ExtrasError*>(&error) != nullptr)) {
    // What follows a "=" may be a secret.
    const std::string& word = extras.front();
    problem = word.starts_with('-') ? "unknown option "
              : verbs.empty()       ? "unexpected argument "
                                    : "unknown verb ";
    problem += quote_argument(word.substr(0, word.find('=')));
  } else if (is_incomplete && !verbs.empty()) {
    problem = "a verb is missing";
  } else if (problem.empty()) {
    problem = value_error_text(error.what());
  }
  if (verb != &app && !verbs.empty() && is_incomplete)
    problem += fmt::format("; `{}` takes one of: {}", words, fmt::join(verbs, ", "));
  return fmt::format("{}\n  Run `{} --help` for the {}.", problem, words,
                     verbs.empty() ? "arguments and options" : "verbs and options");
}

CommandSpec describe_command(const CLI::App& app) {
  CommandSpec command{app.get_name(), app.get_description()};
  for (const CLI::App* owner = &app; owner != nullptr; owner = owner->get_parent()) {
    for (const CLI::Option* option : owner->get_options()) {
      const ParameterSpec parameter = describe_parameter(*option);
      if (owner == &app && option->get_positional() && !command.arguments.takes_value) {
        command.arguments = parameter;
        command.arguments.takes_value = true;
      }
      const bool is_known = std::ranges::any_of(
          command.options, [&](const auto& known) { return known.names == parameter.names; });
      if (!parameter.names.empty() && !is_known) command.options.push_back(parameter);
    }
  }
  for (const CLI::App* verb : verbs_of(app)) command.verbs.push_back(describe_command(*verb));
  return command;
}

}  // namespace waggle::cli
