// Checks an operator's command, and tells which kind of content it names.
#pragma once

#include "base/time.hpp"
#include "naming/content_name.hpp"
#include "ops/commands.hpp"

#include <optional>
#include <string>

namespace waggle::node {

using CommandSubject = mirror::ContentName;

[[nodiscard]] CommandSubject subject_of(const std::string& name);
/// Also fails if the name does not suit the command.
[[nodiscard]] CommandSubject subject_of(const ops::NodeCommand& command);

/// What is wrong with an operator's command on any node; empty if nothing is.
[[nodiscard]] std::string command_problem(const ops::NodeCommand& command);

/// nullopt for a pause without a time limit. @pre command_problem(command) is empty
[[nodiscard]] std::optional<Duration> pause_duration(const ops::NodeCommand& command);

}  // namespace waggle::node
