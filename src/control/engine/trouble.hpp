// Why a step of a job has failed, and whether it is worth repeating.
#pragma once

#include "base/failure_cause.hpp"
#include "base/time.hpp"
#include "http/error.hpp"

#include <boost/system/error_code.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace waggle::node {

/// For the error of a request to an origin.
[[nodiscard]] inline FailureCause cause_of(boost::system::error_code error) {
  if (mirror::is_unauthorized(error)) return FailureCause::denied;
  return error == mirror::MirrorError::not_found ? FailureCause::not_found : FailureCause::other;
}

/// For the HTTP status of an origin.
[[nodiscard]] inline FailureCause cause_of_status(unsigned status) {
  if (status == 401 || status == 403) return FailureCause::denied;
  return status == 404 ? FailureCause::not_found : FailureCause::other;
}

struct Trouble {
  enum class Retry : std::uint8_t {
    never,
    once,     ///< see Setback::refusal
    later,    ///< see Setback::brief
    passing,  ///< see Setback::passing
    at_once,
  };

  Trouble(std::string text, Retry when = Retry::never) : problem(std::move(text)), retry(when) {}
  Trouble(const char* text) : problem(text) {}
  Trouble(std::string text, FailureCause why, Retry when = Retry::never)
      : problem(std::move(text)), retry(when), cause(why) {}
  /// A read has failed. Its source may have better words for that.
  explicit Trouble(boost::system::error_code code)
      : problem(code.message()), retry(Retry::later), error(code), cause(cause_of(code)) {}

  std::string problem;  ///< for the user
  Retry retry = Retry::never;
  Duration pause{};  ///< that the origin has asked for
  boost::system::error_code error;
  FailureCause cause = FailureCause::other;
};

/// For the error of a request to an origin.
[[nodiscard]] inline Trouble::Retry retry_after_origin(boost::system::error_code error) {
  if (mirror::is_passing(error)) return Trouble::Retry::passing;
  const bool is_refusal = mirror::is_unauthorized(error) || error == mirror::MirrorError::not_found;
  return is_refusal ? Trouble::Retry::once : Trouble::Retry::later;
}

/// nullopt: success.
using JobOutcome = std::optional<Trouble>;

/// Success for an empty problem.
[[nodiscard]] inline JobOutcome trouble_if(std::string problem) {
  return problem.empty() ? JobOutcome() : Trouble(std::move(problem));
}

/// Says what the trouble is about. @param subject  may be empty
[[nodiscard]] inline JobOutcome about(const std::string& subject, JobOutcome outcome) {
  if (outcome && !subject.empty()) outcome->problem.insert(0, subject + ": ");
  return outcome;
}

}  // namespace waggle::node
