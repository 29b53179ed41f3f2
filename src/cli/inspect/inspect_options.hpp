// The command lines of `waggle explain`, `pause`, `resume` and `bench net`. Inline, because every
// source file that includes CLI11 is slow to compile.
#pragma once

#include "cli/inspect/inspect_verbs.hpp"

#include <CLI/CLI.hpp>

#include <memory>
#include <string>
#include <vector>

namespace waggle::cli {

/// An unset shell variable must not change the meaning of a command.
inline std::string refuse_empty_value(const std::string& text) {
  return text.empty() ? "is empty" : "";
}

inline void add_node_selector(CLI::App& verb, std::vector<std::string>& nodes, bool& all) {
  auto* selector = verb.add_option("--nodes", nodes,
                                   "select nodes: name globs, zone=X, label=K=V, joined by commas")
                       ->type_name("SELECTOR")
                       ->allow_extra_args(false)
                       ->check(refuse_empty_value);
  verb.add_flag("--all", all, "select all nodes")->excludes(selector);
}

/// Adds `explain`, `pause` and `resume`.
inline void add_inspect_verbs(CLI::App& app, const Options& options, int& code) {
  const auto what = std::make_shared<std::string>();
  auto* explain = app.add_subcommand(
      "explain", "show who holds content, what a request would do, and why the last one failed");
  explain
      ->add_option("WHAT", *what,
                   "an image, a digest, a URL, hf:REPO[@REV][/FILE] or s3://BUCKET/KEY")
      ->required();
  explain->callback([&options, &code, what] { code = run_explain(options, *what); });

  const auto switched = std::make_shared<PauseOptions>();
  auto* pause = app.add_subcommand("pause", "stop new transfers with peers; clients use upstream");
  auto* duration = pause
                       ->add_option("--for", switched->duration,
                                    "resume after this time, such as 10m (default: never)")
                       ->type_name("DURATION")
                       ->check(refuse_empty_value);
  pause->add_flag("--resume", switched->resume, "end the pause")->excludes(duration);
  add_node_selector(*pause, switched->nodes, switched->all);
  pause->callback([&options, &code, switched] { code = run_pause(options, *switched); });

  auto* resume = app.add_subcommand("resume", "end a pause");
  add_node_selector(*resume, switched->nodes, switched->all);
  resume->callback([&options, &code, switched] {
    switched->resume = true;
    code = run_pause(options, *switched);
  });
}

/// Adds `net` to the verb `bench`.
inline void add_bench_net(CLI::App& bench, const Options& options, int& code) {
  const auto net = std::make_shared<NetBenchOptions>();
  auto* verb =
      bench.add_subcommand("net", "measure the transfer speed to other nodes (default: three)");
  verb->add_option("--size", net->size, "bytes to send to each node (default: 256MiB)")
      ->type_name("SIZE")
      ->check(refuse_empty_value);
  add_node_selector(*verb, net->nodes, net->all);
  verb->callback([&options, &code, net] { code = run_bench_net(options, *net); });
}

}  // namespace waggle::cli
