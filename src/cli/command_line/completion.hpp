// Completion scripts for bash, zsh and fish, from a description of the command line.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace waggle::cli {

/// An option, or the positional arguments of a verb.
struct ParameterSpec {
  std::vector<std::string> names{};  ///< "-o", "--output"
  std::string help{};
  bool takes_value = false;
  bool takes_path = false;
  std::vector<std::string> choices{};
};

struct CommandSpec {
  std::string name;
  std::string help{};
  std::vector<ParameterSpec> options{};  ///< also those of the commands above it
  ParameterSpec arguments{};
  std::vector<CommandSpec> verbs{};
};

/// @param shell  bash, zsh or fish
[[nodiscard]] std::string completion_script(std::string_view shell, const CommandSpec& root);

}  // namespace waggle::cli
