// Checks an operator's command, and tells which kind of content it names.
#pragma once

#include "base/digest.hpp"
#include "base/time.hpp"
#include "mirror/huggingface/model_reference.hpp"
#include "mirror/object_reference.hpp"
#include "mirror/oci/image.hpp"
#include "ops/commands.hpp"

#include <optional>
#include <string>
#include <variant>

namespace waggle::node {

/// What a command is about, or why its text names nothing.
using CommandSubject = std::variant<std::string, Digest, mirror::ImageName, mirror::ModelReference,
                                    mirror::ObjectReference>;

[[nodiscard]] CommandSubject subject_of(const ops::NodeCommand& command);

/// What is wrong with an operator's command on any node; empty if nothing is.
[[nodiscard]] std::string command_problem(const ops::NodeCommand& command);

/// nullopt for a pause without a time limit. @pre command_problem(command) is empty
[[nodiscard]] std::optional<Duration> pause_duration(const ops::NodeCommand& command);

}  // namespace waggle::node
