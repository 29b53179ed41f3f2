// Images and digests on this node alone take the routes of release 0.1, which a daemon that has not
// been restarted since an upgrade also has. All else goes to /api/v1/commands.
#include "cli/commands/node_command.hpp"

#include "cli/arguments.hpp"
#include "cli/commands/progress_display_driver.hpp"
#include "cli/commands/progress_table.hpp"
#include "cli/get/hub_home_driver.hpp"
#include "cli/table.hpp"
#include "http/text.hpp"
#include "http/url.hpp"
#include "mirror/huggingface/model_reference.hpp"
#include "mirror/object_reference.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <thread>

namespace waggle::cli {
namespace {

using CommandJson = nlohmann::ordered_json;

constexpr std::chrono::milliseconds command_poll_first{10};
constexpr std::chrono::milliseconds command_poll_max{250};

bool names_objects(const std::string& typed) {
  return !names_model(typed) && mirror::ObjectReference::is_meant(typed);
}

/// The argument in the spelling that waggled reads; nullopt after the user was told its fault.
std::optional<std::string> resolve_subject(const Options& options, const std::string& verb,
                                           const std::string& typed) {
  if (names_objects(typed)) {
    const auto objects = mirror::ObjectReference::parse(typed);
    if (objects) return objects->to_string();
    fmt::print(stderr, "waggle: {}: {}\n", quote_argument(typed.substr(0, typed.find('?'))),
               objects.error().message);
    return std::nullopt;
  }
  if (!names_model(typed)) {
    const bool is_digest = verb == "rm" || (verb == "unpin" && names_blob(typed));
    return is_digest ? resolve_digest(options, typed) : resolve_image(options, typed);
  }
  const auto model = mirror::ModelReference::parse(typed);
  if (!model) {
    fmt::print(stderr, "waggle: {}: {}\n", quote_argument(typed), model.error().message);
    return std::nullopt;
  }
  return model->to_string();
}

std::string command_target(const std::string& verb, const std::string& subject,
                           const NodeCommandOptions& command) {
  std::string target = "/api/v1/commands?verb=" + verb;
  const auto add = [&](const std::string& name, const std::string& value) {
    target += "&" + name + "=" + mirror::encode_component(value);
  };
  add("what", subject);
  if (command.pin) add("pin", "true");
  if (!command.to.empty()) add("to", command.to);
  for (const std::string& glob : command.include) add("include", glob);
  for (const std::string& glob : command.exclude) add("exclude", glob);
  for (const std::string& selector : command.nodes) add("nodes", selector);
  if (command.all) add("nodes", "*");
  return target;
}

/// The API's answer once the command has ended; nullopt after the user was told what failed.
std::optional<CommandJson> run_to_end(const Options& options, const std::string& target,
                                      const std::string& authorization) {
  const auto started = post(options, target, authorization);
  if (!started) return std::nullopt;
  const std::string path = "/api/v1/commands/" + started->at("id").get<std::string>();
  ProgressDisplay display(options.json ? ProgressDisplay::Where::terminal_only
                                       : ProgressDisplay::Where::everywhere);
  for (auto pause = command_poll_first;; pause = std::min(2 * pause, command_poll_max)) {
    auto reply = fetch(options, path);
    if (!reply) return reply;
    if (reply->at("ended").get<bool>()) {
      display.erase();
      return reply;
    }
    display.show(reply->at("nodes"));
    std::this_thread::sleep_for(pause);
  }
}

int run_on_nodes(const Options& options, const std::string& target) {
  const auto reply = run_to_end(options, target, "");
  if (!reply) return exit_failed;
  const CommandJson& nodes = reply->at("nodes");
  if (options.json) {
    fmt::print("{}\n", reply->dump(2));
  } else if (nodes.empty()) {
    fmt::print(stderr, "waggle: no live node matches the selector; see `waggle members`\n");
  } else {
    fmt::print("{}", format_outcome(nodes));
  }
  return reply->at("succeeded").get<bool>() ? exit_ok : exit_failed;
}

std::string job_outcome_text(const std::string& verb, const NodeCommandOptions& command) {
  if (verb != "warm") return verb == "rm" ? "freed" : "may be evicted again";
  return std::string(command.pin ? "here and pinned" : "here") +
         (command.to.empty() ? "" : ", and written to " + command.to);
}

/// For a model or objects. Prints what the same verb prints for an image or a digest.
int run_job_here(const Options& options, const std::string& verb, const std::string& subject,
                 NodeCommandOptions command) {
  if (!command.to.empty()) command.to = std::filesystem::absolute(command.to).string();
  std::string authorization;
  if (verb != "unpin" && names_model(command.what)) {
    const auto token = read_hub_token();
    if (!token) {
      fmt::print(stderr, "waggle: {}\n", token.error().message);
      return exit_failed;
    }
    if (!token->empty()) authorization = "Bearer " + *token;
  }
  const auto reply = run_to_end(options, command_target(verb, subject, command), authorization);
  if (!reply) return exit_failed;
  const bool has_succeeded = reply->at("succeeded").get<bool>();
  CommandJson job = reply->at("nodes").at(0);
  const auto size = job.at("size").get<std::uint64_t>();
  // The daemon leaves out the query of a URL.
  const std::string shown = reply->at("what");
  if (options.json) {
    job.update({{"image", names_objects(command.what) ? shown : command.what},
                {"resolved", shown},
                {"not_cached", CommandJson::array()}});
    if (verb == "rm") job["freed_bytes"] = size;
    fmt::print("{}\n", job.dump(2, ' ', false, CommandJson::error_handler_t::replace));
  } else if (has_succeeded) {
    fmt::print("{}: {} {}\n", shown, format_bytes(size), job_outcome_text(verb, command));
  } else {
    fmt::print(stderr, "waggle: {}: {}\n", shown, job.value("problem", ""));
  }
  return has_succeeded ? exit_ok : exit_failed;
}

/// What is wrong with the combination of options; empty if nothing is.
std::string_view command_usage_problem(const NodeCommandOptions& command, bool is_local) {
  const bool is_about_files =
      !command.to.empty() || !command.include.empty() || !command.exclude.empty();
  if (is_about_files && !names_model(command.what) && !names_objects(command.what))
    return "--to, --include and --exclude need a model, written hf:REPO[@REV], or objects";
  if (!is_local && !command.to.empty() && !command.to.starts_with('/'))
    return "with --nodes or --all, --to needs an absolute path";
  return {};
}

}  // namespace

int run_node_command(const Options& options, const std::string& verb,
                     const NodeCommandOptions& command) {
  const bool is_local = command.nodes.empty() && !command.all;
  if (const auto problem = command_usage_problem(command, is_local); !problem.empty()) {
    fmt::print(stderr, "waggle: {}\n", problem);
    return exit_usage;
  }
  if (is_local && !names_model(command.what) && !names_objects(command.what)) {
    if (verb == "warm") return run_warm(options, command.what, command.pin);
    return verb == "rm" ? run_rm(options, command.what) : run_unpin(options, command.what);
  }
  const auto subject = resolve_subject(options, verb, command.what);
  if (!subject) return exit_failed;
  return is_local ? run_job_here(options, verb, *subject, command)
                  : run_on_nodes(options, command_target(verb, *subject, command));
}

}  // namespace waggle::cli
