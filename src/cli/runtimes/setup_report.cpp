// Both forms go to standard output, also when an entry failed.
#include "cli/runtimes/setup_report.hpp"
#include "base/user_text.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/terminal/terminal_text.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace waggle::cli {

int report_setup(const Options& options, const std::vector<Outcome>& outcomes,
                 std::string Outcome::*label, const Remarks& remarks) {
  using Json = nlohmann::ordered_json;
  const bool failed = std::any_of(outcomes.begin(), outcomes.end(),
                                  [](const Outcome& outcome) { return outcome.failed; });
  if (options.json) {
    Json list = Json::array();
    for (const auto& outcome : outcomes) {
      list.push_back({{"registry", outcome.registry},
                      {"file", outcome.file},
                      {"state", outcome.state},
                      {"message", outcome.message}});
    }
    const Json document{{"registries", list}, {remarks.key, remarks.lines}};
    print_json(document);
    return failed ? exit_failed : exit_ok;
  }
  for (const auto& outcome : outcomes) {
    fmt::print("{:<10}  {}\n", outcome.state, printable_text(outcome.*label));
    if (!outcome.message.empty()) fmt::print("{:<10}  {}\n", "", printable_lines(outcome.message));
  }
  if (!remarks.lines.empty()) fmt::print("\n{}:\n", remarks.heading);
  for (const auto& line : remarks.lines) fmt::print("  {}\n", printable_lines(line));
  return failed ? exit_failed : exit_ok;
}

}  // namespace waggle::cli
