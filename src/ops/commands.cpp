// A command's parameters and words.
#include "ops/commands.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <array>

namespace waggle::ops {
namespace {

constexpr std::array<std::pair<std::string_view, bool NodeCommand::*>, 5> command_flags{
    {{"pin", &NodeCommand::pin},
     {"as_caller", &NodeCommand::as_caller},
     {"copy", &NodeCommand::is_copy},
     {"replace", &NodeCommand::replace},
     {"offline", &NodeCommand::offline}}};

/// @return what is wrong with the parameter, or empty
std::string take_command_parameter(NodeCommand& command, const std::string& name,
                                   const std::string& value) {
  if (value.empty()) return "the parameter '" + name + "' is empty";
  if (std::ranges::any_of(value, [](unsigned char c) { return c < ' ' || c == 0x7f; }))
    return "the parameter '" + name + "' has a control character";
  for (const auto& [flag, member] : command_flags) {
    if (name != flag) continue;
    command.*member = value == "true";
    if (value == "true" || value == "false") return {};
    return "the parameter '" + name + "' must be true or false";
  }
  if (name == "verb") {
    const auto verb = parse_verb(value);
    if (!verb) return "this version of waggled does not know the command '" + value + "'";
    command.verb = *verb;
  } else if (name == "what") {
    command.what = value;
  } else if (name == "with") {
    command.with.push_back(value);
  } else if (name == "from") {
    command.from = value;
  } else if (name == "draft") {
    command.draft = value;
  } else if (name == "mount") {
    command.mount = value;
  } else if (name == "site") {
    command.site = value;
  } else if (name == "layout") {
    command.layout = value;
  } else if (name == "to") {
    command.to = value;
  } else if (name == "include") {
    command.include.push_back(value);
  } else if (name == "exclude") {
    command.exclude.push_back(value);
  } else if (name == "nodes") {
    command.nodes += (command.nodes.empty() ? "" : ",") + value;
  } else if (name == "for") {
    command.duration = value;
  } else if (name == "user") {
    unsigned long long uid = 0;
    if (!mirror::parse_decimal(value, uid) || uid >= LocalCaller::unknown)
      return "the parameter 'user' must be a user id";
    command.for_user = static_cast<std::uint32_t>(uid);
  } else if (name == "size") {
    unsigned long long size = 0;
    if (!mirror::parse_decimal(value, size)) return "the parameter 'size' must be a number";
    command.size = size;
  } else {
    return "this version of waggled does not know the parameter '" + name + "'";
  }
  return {};
}

}  // namespace

std::optional<NodeCommand> NodeCommand::parse(const Parameters& parameters, std::string& problem) {
  NodeCommand command;
  for (const auto& [name, value] : parameters) {
    problem = take_command_parameter(command, name, value);
    if (!problem.empty()) return std::nullopt;
  }
  if (std::ranges::count(parameters, "verb", &Parameters::value_type::first) > 0) return command;
  problem = "the parameter 'verb' is missing";
  return std::nullopt;
}

Parameters NodeCommand::to_parameters() const {
  Parameters parameters{{"verb", verb_name(verb)}};
  if (!what.empty()) parameters.emplace_back("what", what);
  for (const auto& [flag, member] : command_flags) {
    if (this->*member) parameters.emplace_back(flag, "true");
  }
  if (!to.empty()) parameters.emplace_back("to", to);
  if (!mount.empty()) parameters.emplace_back("mount", mount);
  if (!site.empty()) parameters.emplace_back("site", site);
  if (!layout.empty()) parameters.emplace_back("layout", layout);
  if (!from.empty()) parameters.emplace_back("from", from);
  if (!draft.empty()) parameters.emplace_back("draft", draft);
  for (const std::string& name : with) parameters.emplace_back("with", name);
  for (const std::string& glob : include) parameters.emplace_back("include", glob);
  for (const std::string& glob : exclude) parameters.emplace_back("exclude", glob);
  if (!nodes.empty()) parameters.emplace_back("nodes", nodes);
  if (!duration.empty()) parameters.emplace_back("for", duration);
  if (size > 0) parameters.emplace_back("size", std::to_string(size));
  if (for_user) parameters.emplace_back("user", std::to_string(*for_user));
  return parameters;
}

std::string NodeCommand::shown_what() const {
  const bool is_url = mirror::iequals(mirror::trim_pasted(what).substr(0, 4), "http");
  return is_url ? what.substr(0, what.find('?')) : what;
}

std::string NodeCommand::to_string() const {
  std::string text = verb_name(verb) + (what.empty() ? "" : " " + shown_what()) +
                     (pin ? " --pin" : "") + (to.empty() ? "" : " --to " + to);
  if (!mount.empty()) text += " --mount " + mount;
  if (!layout.empty()) text += " --layout " + layout;
  if (replace) text += " --replace";
  if (offline) text += " --offline";
  if (!from.empty()) text += " --from " + from;
  for (const std::string& name : with) text += " --with " + name;
  if (!duration.empty()) text += " --for " + duration;
  if (size > 0) text += " --size " + std::to_string(size);
  for (const std::string& glob : include) text += " --include " + glob;
  for (const std::string& glob : exclude) text += " --exclude " + glob;
  return text;
}

std::string_view to_text(CommandState state) {
  constexpr std::array<std::string_view, 9> words = {"resolving", "fetching", "done",
                                                     "failed",    "refused",  "skipped",
                                                     "waiting",   "too_old",  "unreachable"};
  return words.at(static_cast<std::size_t>(state));
}

std::optional<std::uint64_t> CommandProgress::seconds_left() const {
  if (state != CommandState::fetching || bytes_per_second == 0) return std::nullopt;
  return have_bytes < size ? ((size - have_bytes - 1) / bytes_per_second) + 1 : 0;
}

bool CommandInfo::has_ended() const {
  return std::ranges::all_of(nodes, [](const auto& node) { return node.progress.has_ended(); });
}

bool CommandInfo::has_succeeded() const {
  return !nodes.empty() && std::ranges::all_of(nodes, [](const auto& node) {
    return node.progress.state == CommandState::done;
  });
}

}  // namespace waggle::ops
