// Ready and Stalled have the meanings that kstatus, and so Flux and Helm, give them.
#include "control/declared/pin_status.hpp"

#include "base/user_text.hpp"
#include "control/declared/pin_record.hpp"
#include "k8s/json_fields.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::node {
namespace {

std::string without_figures(std::string text) {
  std::erase_if(text, [](char c) { return (c >= '0' && c <= '9') || c == '.'; });
  return text;
}

/// The API returns what it was given only if that is valid UTF-8.
std::string as_api_text(const std::string& text) {
  return parse_json(json_quoted(printable_text(text))).get<std::string>();
}

nlohmann::json json_of_condition(const char* type, const PinStatus::Condition& condition,
                                 std::uint64_t generation) {
  return {{"type", type},
          {"status", condition.is_true ? "True" : "False"},
          {"reason", condition.reason},
          {"message", condition.message},
          {"lastTransitionTime", condition.since},
          {"observedGeneration", generation}};
}

PinStatus::Condition condition_of(bool is_true, const PinStatus::Problem& problem) {
  return {is_true, problem.reason,
          problem.node.empty() ? problem.message : problem.node + ": " + problem.message};
}

}  // namespace

void note_pin_problem(std::optional<PinProblem>& kept, PinProblem news) {
  constexpr std::size_t message_bytes_max = 768;
  news.message = as_api_text(news.message.substr(0, message_bytes_max));
  if (!kept || kept->cause != news.cause ||
      without_figures(kept->message) != without_figures(news.message))
    kept = std::move(news);
}

std::string pin_reason_of(FailureCause cause) {
  constexpr std::array reasons{"Failed", "NotFound", "Denied", "NoRoom", "Changed", "Corrupt"};
  return reasons.at(std::to_underlying(cause));
}

bool PinStatus::Problem::is_lasting() const {
  return reason == "Invalid" || reason == "NotFound" || reason == "Denied" || reason == "NoRoom" ||
         reason == "Corrupt";
}

PinStatus PinStatus::parse(const nlohmann::json& status) {
  PinStatus parsed{k8s::count_in(status, "observedGeneration"), text_in(status, "version"),
                   k8s::count_in(status, "bytes"), k8s::count_in(status, "desired"),
                   k8s::count_in(status, "ready")};
  for (const nlohmann::json& one : k8s::field_in(status, "problems"))
    parsed.problems.push_back(
        {text_in(one, "node"), text_in(one, "reason"), text_in(one, "message")});
  for (const nlohmann::json& one : k8s::field_in(status, "conditions")) {
    const Condition condition{text_in(one, "status") == "True", text_in(one, "reason"),
                              text_in(one, "message"), text_in(one, "lastTransitionTime")};
    if (text_in(one, "type") == "Ready") parsed.ready = condition;
    if (text_in(one, "type") == "Stalled") parsed.stalled = condition;
  }
  return parsed;
}

nlohmann::json PinStatus::to_json() const {
  const auto if_resolved = [this](nlohmann::json value) {
    return version.empty() ? nlohmann::json() : std::move(value);
  };
  nlohmann::json listed;
  for (const auto& [node, reason, message] : problems)
    listed.push_back({{"node", node}, {"reason", reason}, {"message", message}});
  return {{"observedGeneration", observed_generation},
          {"version", if_resolved(version)},
          {"shortVersion", if_resolved(short_pin_version(version))},
          {"bytes", if_resolved(bytes)},
          {"size", if_resolved(format_bytes(bytes))},
          {"desired", desired_count},
          {"ready", ready_count},
          {"nodes", fmt::format("{}/{}", ready_count, desired_count)},
          {"problems", listed},
          {"conditions",
           {json_of_condition("Ready", ready, observed_generation),
            json_of_condition("Stalled", stalled, observed_generation)}}};
}

void PinStatus::add(Problem problem) {
  const auto place = problem.is_lasting() ? std::ranges::find_if_not(problems, &Problem::is_lasting)
                                          : problems.end();
  problems.insert(place, std::move(problem));
  if (problems.size() > problems_max) problems.pop_back();
}

void PinStatus::conclude(std::uint64_t needed_count, const std::optional<Problem>& own) {
  const std::string counts = fmt::format("{} of {} nodes hold it", ready_count, desired_count);
  if (version.empty()) {
    ready = own ? condition_of(false, *own) : Condition{false, "Resolving", "asking the origin"};
  } else if (desired_count == 0) {
    ready = {true, "NoNodes", "no Node matches spec.nodeSelector"};
  } else if (ready_count >= needed_count) {
    ready = {true, "Pinned", counts};
  } else {
    ready = problems.empty() ? Condition{false, "Fetching", counts}
                             : condition_of(false, problems.front());
  }
  stalled = {false, "NotStalled"};
  if (!ready.is_true && !problems.empty() && problems.front().is_lasting()) {
    stalled = condition_of(true, problems.front());
  } else if (own) {
    stalled = condition_of(own->is_lasting(), *own);
  }
}

void PinStatus::date(const PinStatus& earlier, const std::string& clock) {
  for (const auto field : {&PinStatus::ready, &PinStatus::stalled}) {
    const Condition& before = earlier.*field;
    const bool is_same = before.is_true == (this->*field).is_true && !before.since.empty();
    (this->*field).since = is_same ? before.since : clock;
  }
}

}  // namespace waggle::node
