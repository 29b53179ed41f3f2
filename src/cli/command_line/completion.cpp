// A "place" is the words of a command, such as "waggle bench scan". The scripts for bash and fish
// find it by walking the line, and skip the values of options.
#include "cli/command_line/completion.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

namespace waggle::cli {
namespace {

struct CommandPlace {
  std::string words;
  const CommandSpec* command;
};

/// The root first.
std::vector<CommandPlace> command_places(const CommandSpec& root) {
  std::vector<CommandPlace> places = {{root.name, &root}};
  for (std::size_t i = 0; i < places.size(); ++i) {
    const CommandSpec* const parent = places[i].command;
    for (const CommandSpec& verb : parent->verbs)
      places.push_back({places[i].words + " " + verb.name, &verb});
  }
  return places;
}

std::set<std::string> options_with_values(const std::vector<CommandPlace>& places) {
  std::set<std::string> names;
  for (const CommandPlace& place : places) {
    for (const ParameterSpec& option : place.command->options) {
      if (option.takes_value) names.insert(option.names.begin(), option.names.end());
    }
  }
  return names;
}

std::string with_backslashes(std::string_view text, std::string_view special) {
  std::string escaped;
  for (const char letter : text) {
    if (special.find(letter) != std::string_view::npos) escaped += '\\';
    escaped += letter;
  }
  return escaped;
}

std::string shell_quoted(std::string_view text) {
  std::string quoted = "'";
  for (const char letter : text) quoted += letter == '\'' ? "'\\''" : std::string(1, letter);
  return quoted + "'";
}

std::vector<std::string> quoted_places(const std::vector<CommandPlace>& places) {
  std::vector<std::string> words;
  words.reserve(places.size());
  for (const CommandPlace& place : places) words.push_back(shell_quoted(place.words));
  return words;
}

constexpr std::string_view bash_completion_template = R"(# bash completion for waggle
_waggle() {{
  local word=${{COMP_WORDS[COMP_CWORD]}} place=waggle option='' words='' options='' paths='' i
  for ((i = 1; i < COMP_CWORD; ++i)); do
    if [[ -n $option ]]; then
      [[ ${{COMP_WORDS[i]}} == = ]] || option=''
      continue
    fi
    case ${{COMP_WORDS[i]}} in
      {}) option=${{COMP_WORDS[i]}} ;;
    esac
    case "$place ${{COMP_WORDS[i]}}" in
      {}) place+=" ${{COMP_WORDS[i]}}" ;;
    esac
  done
  [[ $word == = ]] && word=''
  case "$place${{option:+ $option}}" in
{}  esac
  [[ -z $option && $word == -* ]] && words=$options paths=''
  [[ -z $option$words$paths ]] && words=$options
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
  [[ -z $paths ]] || compopt -o default 2>/dev/null
  return 0
}}
complete -F _waggle waggle
)";

std::string bash_completion(const std::vector<CommandPlace>& places) {
  std::string branches;
  for (const auto& [words, command] : places) {
    std::vector<std::string> offers = command->arguments.choices;
    for (const CommandSpec& verb : command->verbs) offers.push_back(verb.name);
    std::vector<std::string> options;
    for (const ParameterSpec& option : command->options) {
      for (const std::string& name : option.names) {
        options.push_back(name);
        if (!option.takes_path && option.choices.empty()) continue;
        branches +=
            fmt::format("    '{} {}') words='{}'{} ;;\n", words, name,
                        fmt::join(option.choices, " "), option.takes_path ? " paths=1" : "");
      }
    }
    branches +=
        fmt::format("    '{}') words='{}' options='{}'{} ;;\n", words, fmt::join(offers, " "),
                    fmt::join(options, " "), command->arguments.takes_path ? " paths=1" : "");
  }
  return fmt::format(bash_completion_template, fmt::join(options_with_values(places), "|"),
                     fmt::join(quoted_places(places), "|"), branches);
}

std::string zsh_function_name(std::string words) {
  for (char& letter : words) {
    if (letter == ' ' || letter == '-') letter = '_';
  }
  return "_" + words;
}

std::string zsh_action(const ParameterSpec& parameter) {
  if (!parameter.choices.empty()) return fmt::format("({})", fmt::join(parameter.choices, " "));
  return parameter.takes_path ? "_files" : " ";
}

std::string zsh_function(const CommandPlace& place) {
  const CommandSpec& command = *place.command;
  std::string specs;
  for (const ParameterSpec& option : command.options) {
    for (const std::string& name : option.names) {
      const bool may_use_equals = option.takes_value && name.starts_with("--");
      const std::string spec = fmt::format(
          "*{}{}[{}]{}", name, may_use_equals ? "=" : "", with_backslashes(option.help, "\\[]:"),
          option.takes_value ? ":value:" + zsh_action(option) : "");
      specs += "    " + shell_quoted(spec) + " \\\n";
    }
  }
  const std::string name = zsh_function_name(place.words);
  if (command.verbs.empty()) {
    // With an empty action for the arguments, zsh would list options but not insert them.
    const std::string action = zsh_action(command.arguments);
    const std::string arguments = action == " " ? "" : "    '*: :" + action + "'";
    return fmt::format("{}() {{\n  _arguments \\\n{}{}\n}}\n\n", name, specs, arguments);
  }
  std::string verbs;
  std::string calls;
  for (const CommandSpec& verb : command.verbs) {
    verbs += "    " + shell_quoted(verb.name + ":" + verb.help) + "\n";
    calls += fmt::format("    rest:{}) {} ;;\n", verb.name,
                         zsh_function_name(place.words + " " + verb.name));
  }
  return fmt::format(
      "{}() {{\n  local curcontext=$curcontext state line\n  local -a verbs=(\n{}  )\n"
      "  _arguments -C \\\n{}    '1: :->verb' '*:: :->rest'\n"
      "  case $state:$line[1] in\n    verb:*) _describe verb verbs ;;\n{}  esac\n}}\n\n",
      name, verbs, specs, calls);
}

std::string zsh_completion(const std::vector<CommandPlace>& places) {
  std::string script = "#compdef waggle\n\n";
  for (const CommandPlace& place : places) script += zsh_function(place);
  // The file works both from $fpath and when it is sourced.
  return script +
         "if [[ $funcstack[1] == _waggle ]]; then\n  _waggle \"$@\"\nelse\n"
         "  compdef _waggle waggle\nfi\n";
}

constexpr std::string_view fish_completion_template = R"(# fish completion for waggle
function __waggle_at
    set -l place waggle
    set -l is_value
    for word in (commandline -opc)[2..-1]
        if test -n "$is_value"
            set is_value
        else if contains -- $word {}
            set is_value yes
        else if contains -- "$place $word" {}
            set place "$place $word"
        end
    end
    test "$place" = "$argv"
end
complete -c waggle -f
)";

std::string fish_quoted(std::string_view text) { return "'" + with_backslashes(text, "\\'") + "'"; }

std::string fish_values(const ParameterSpec& parameter) {
  if (!parameter.choices.empty())
    return fmt::format(" -f -a '{}'", fmt::join(parameter.choices, " "));
  return parameter.takes_path ? " -F" : " -f";
}

std::string fish_completion(const std::vector<CommandPlace>& places) {
  std::string script =
      fmt::format(fish_completion_template, fmt::join(options_with_values(places), " "),
                  fmt::join(quoted_places(places), " "));
  for (const auto& [words, command] : places) {
    const std::string start = "complete -c waggle -n '__waggle_at " + words + "'";
    for (const CommandSpec& verb : command->verbs)
      script += fmt::format("{} -a {} -d {}\n", start, verb.name, fish_quoted(verb.help));
    for (const ParameterSpec& option : command->options) {
      script += start;
      for (const std::string& name : option.names)
        script += name.starts_with("--") ? " -l " + name.substr(2) : " -s " + name.substr(1);
      if (option.takes_value) script += " -r" + fish_values(option);
      script += " -d " + fish_quoted(option.help) + "\n";
    }
    if (command->arguments.takes_value) script += start + fish_values(command->arguments) + "\n";
  }
  return script;
}

}  // namespace

std::string completion_script(std::string_view shell, const CommandSpec& root) {
  const std::vector<CommandPlace> places = command_places(root);
  if (shell == "bash") return bash_completion(places);
  return shell == "zsh" ? zsh_completion(places) : fish_completion(places);
}

}  // namespace waggle::cli
