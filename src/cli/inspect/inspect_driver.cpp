// waggled reads the arguments and does the work; these functions ask, wait and print.
#include "base/user_text.hpp"
#include "cli/inspect/inspect_verbs.hpp"

#include "cli/arguments.hpp"
#include "cli/commands/node_command.hpp"
#include "cli/inspect/inspect_text.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "http/url.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <thread>

namespace waggle::cli {
namespace {

using InspectReply = std::optional<nlohmann::ordered_json>;

/// Far below the 3 s after which waggled cancels a benchmark that nobody polls.
constexpr std::chrono::milliseconds inspect_poll_period{50};

/// Does nothing for an empty value.
void add_query(std::string& target, const char* name, const std::string& value) {
  if (value.empty()) return;
  target += target.find('?') == std::string::npos ? '?' : '&';
  target += std::string(name) + "=" + mirror::encode_component(value);
}

void add_selectors(std::string& target, const std::vector<std::string>& nodes, bool all) {
  for (const std::string& selector : nodes) add_query(target, "nodes", selector);
  if (all) add_query(target, "nodes", "*");
}

int pause_this_node(const Options& options, const PauseOptions& pause) {
  std::string target = "/api/v1/pause";
  add_query(target, "for", pause.duration);
  if (pause.resume) add_query(target, "resume", "true");
  return show_reply(options, post(options, target), [](const nlohmann::ordered_json& reply) {
    const auto& left = reply.at("pause_seconds_left");
    if (!reply.at("paused").get<bool>()) {
      fmt::print("not paused: this node transfers with peers\n");
    } else {
      // The API has the time left, which is a moment less than the time asked for.
      const std::string end = left.is_number() ? "for " + format_seconds(left.get<double>() + 0.5)
                                               : "until `waggle resume`";
      fmt::print("paused {}: clients get this node's cache and upstream, but no peers\n", end);
    }
  });
}

/// @param step  the label of the step that is shown; is updated
void show_bench_progress(const nlohmann::ordered_json& run, Progress& progress, std::string& step) {
  const auto size = run.at("size").get<std::uint64_t>();
  auto done_bytes = run.at("prepared_bytes").get<std::uint64_t>();
  std::string label = "writing test data";
  const auto& nodes = run.at("nodes");
  const auto active = std::find_if(nodes.begin(), nodes.end(), [](const auto& node) {
    return node.at("state") == "waiting" || node.at("state") == "fetching";
  });
  if (done_bytes == size) {
    if (active == nodes.end()) return;
    label = fmt::format("{} ({} of {})", active->value("name", ""), active - nodes.begin() + 1,
                        nodes.size());
    done_bytes = active->at("have_bytes").get<std::uint64_t>();
  }
  if (label != step) progress.begin({label, size});
  step = label;
  progress.set_done(done_bytes, 0);
}

InspectReply wait_for_bench(const Options& options, const nlohmann::ordered_json& id) {
  Progress progress(options, "starting the benchmark");
  for (std::string step;; std::this_thread::sleep_for(inspect_poll_period)) {
    InspectReply run = fetch(options, "/api/v1/bench/net");
    if (run && run->at("id") != id) {
      print_error("another benchmark replaced this one; run it again");
      return std::nullopt;
    }
    if (!run || run->at("ended").get<bool>()) return run;
    show_bench_progress(*run, progress, step);
  }
}

}  // namespace

int run_explain(const Options& options, const std::string& what) {
  std::optional<std::string> subject = what;
  if (names_blob(what)) subject = resolve_digest(options, what);
  if (!subject) return exit_failed;
  const auto answer = fetch(options, "/api/v1/explain?what=" + mirror::encode_component(*subject));
  return show_reply(options, answer, [](const nlohmann::ordered_json& reply) {
    const std::chrono::duration<double> now = std::chrono::system_clock::now().time_since_epoch();
    fmt::print("{}", format_explanation(reply, now.count()));
  });
}

int run_pause(const Options& options, const PauseOptions& pause) {
  if (pause.nodes.empty() && !pause.all) return pause_this_node(options, pause);
  std::string target = "/api/v1/commands";
  add_query(target, "verb", pause.resume ? "resume" : "pause");
  add_query(target, "for", pause.duration);
  add_selectors(target, pause.nodes, pause.all);
  return run_on_nodes(options, target, [&](const nlohmann::ordered_json& nodes) {
    return format_pause_outcome(nodes, pause.resume ? "resumed" : "paused");
  });
}

int run_bench_net(const Options& options, const NetBenchOptions& bench) {
  std::string target = "/api/v1/bench/net";
  add_query(target, "size", bench.size);
  add_selectors(target, bench.nodes, bench.all);
  const InspectReply started = post(options, target);
  if (!started) return exit_failed;
  const InspectReply run = wait_for_bench(options, started->at("id"));
  if (!run) return exit_failed;
  if (options.json) {
    print_json(*run);
  } else {
    if (!run->at("nodes").empty()) fmt::print("{}", format_net_bench(*run));
    if (const std::string problem = run->value("problem", ""); !problem.empty())
      print_error(problem);
  }
  return run->at("succeeded").get<bool>() ? exit_ok : exit_failed;
}

}  // namespace waggle::cli
