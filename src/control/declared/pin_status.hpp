// The status of a Pin, and how it follows from the nodes' answers. A core.
#pragma once

#include "control/reports/pin_report.hpp"

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

/// Replaces `kept` by `news`, cut to a limit. A message that differs only in its figures stays as
/// it is, because each new text costs a write to the API.
void note_pin_problem(std::optional<PinProblem>& kept, PinProblem news);

/// The reason that a status gives for the cause.
[[nodiscard]] std::string pin_reason_of(FailureCause cause);

struct PinStatus {
  static constexpr std::size_t problems_max = 10;

  struct Problem {
    std::string node;  ///< empty if it is the Pin's own
    std::string reason;
    std::string message;
    bool operator==(const Problem&) const = default;

    /// True if only a person can end it.
    [[nodiscard]] bool is_lasting() const;
  };
  struct Condition {
    bool is_true = false;
    std::string reason{};
    std::string message{};
    std::string since{};  ///< RFC 3339
    bool operator==(const Condition&) const = default;
  };

  std::uint64_t observed_generation = 0;
  std::string version{};  ///< empty until the source is resolved
  std::uint64_t bytes = 0;
  std::uint64_t desired_count = 0;
  std::uint64_t ready_count = 0;
  std::vector<Problem> problems{};  ///< of nodes
  Condition ready{};
  Condition stalled{};
  bool operator==(const PinStatus&) const = default;

  /// @param status  may be null
  [[nodiscard]] static PinStatus parse(const nlohmann::json& status);
  /// For a merge patch: what is absent is null.
  [[nodiscard]] nlohmann::json to_json() const;

  /// Keeps it if it is among the first problems_max. Lasting ones come first.
  void add(Problem problem);
  /// Sets the conditions from the other fields.
  /// @param needed_count  of ready nodes
  /// @param own  why the Pin is invalid, or why its source could not be resolved
  void conclude(std::uint64_t needed_count, const std::optional<Problem>& own);
  /// A condition keeps its time from `earlier` unless it has changed. @param clock  RFC 3339
  void date(const PinStatus& earlier, const std::string& clock);
};

}  // namespace waggle::node
