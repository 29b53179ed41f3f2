// How far a node is with the Pins that select it. Format: docs/internals/wire-commands.md.
#pragma once

#include "base/failure_cause.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace waggle::node {

struct PinProblem {
  FailureCause cause = FailureCause::other;
  std::string message;
  bool operator==(const PinProblem&) const = default;
};

struct PinReport {
  struct Row {
    bool is_ready = false;
    std::optional<PinProblem> problem{};  ///< of the latest attempt
    bool operator==(const Row&) const = default;
  };

  std::string node;                     ///< the name of its Node
  std::map<std::uint64_t, Row> rows{};  ///< by PinRecord::stamp
  bool operator==(const PinReport&) const = default;
};

}  // namespace waggle::node
