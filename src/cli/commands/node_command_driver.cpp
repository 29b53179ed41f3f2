// Images and digests on this node alone take the routes of release 0.1, which a daemon that has not
// been restarted since an upgrade also has. All else goes to /api/v1/commands.
#include "base/backoff.hpp"
#include "base/user_text.hpp"
#include "cli/commands/node_command.hpp"

#include "base/text.hpp"
#include "cli/arguments.hpp"
#include "cli/commands/job_verbs.hpp"
#include "cli/commands/mount_verbs.hpp"
#include "cli/commands/progress_table.hpp"
#include "cli/get/hub_home_driver.hpp"
#include "cli/table.hpp"
#include "cli/terminal/interrupt_driver.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "http/auth/auth_challenge.hpp"
#include "http/url.hpp"
#include "naming/content_name.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <functional>
#include <optional>
#include <thread>

namespace waggle::cli {
namespace {

using mirror::names_model;
using CommandJson = nlohmann::ordered_json;

constexpr BackoffPolicy command_polls{std::chrono::milliseconds(10),
                                      std::chrono::milliseconds(250)};
constexpr std::size_t progress_rows_max = 40;

/// Also for a publication.
bool names_objects(const std::string& typed) {
  return mirror::PublicationName::is_meant(typed) ||
         (!names_model(typed) && mirror::ObjectReference::is_meant(typed));
}

/// The caller's S3 keys, which waggled may ask of a user but not of an operator.
std::string s3_authorization() {
  const auto variable = [](const char* name) {
    const char* value = std::getenv(name);
    return std::string(mirror::trim_pasted(value == nullptr ? "" : value));
  };
  const std::string key = variable("AWS_ACCESS_KEY_ID");
  return key.empty() ? ""
                     : mirror::basic_authorization(key, variable("AWS_SECRET_ACCESS_KEY") + "\n" +
                                                            variable("AWS_SESSION_TOKEN"));
}

/// The argument in the spelling that waggled reads; nullopt after the user was told its fault.
std::optional<std::string> resolve_subject(const Options& options, Verb verb,
                                           const std::string& typed) {
  if ((verb == Verb::rm || verb == Verb::unpin) && names_blob(typed))
    return resolve_digest(options, typed);
  if (!names_model(typed) && !names_objects(typed)) return resolve_image(options, typed);
  const mirror::ContentName name = mirror::read_content_name(typed);
  if (const auto* objects = std::get_if<mirror::ObjectReference>(&name))
    return objects->to_string();
  const auto* problem = std::get_if<std::string>(&name);
  if (problem == nullptr) return mirror::shown_name(name);
  print_error(fmt::format("{}: {}", quote_argument(typed.substr(0, typed.find('?'))), *problem));
  return std::nullopt;
}

/// Whether a selected node lists content of this name; nullopt after the user was told a failure.
std::optional<bool> is_listed(const Options& options, const std::string& name,
                              const NodeCommandOptions& command) {
  const auto reply = fetch(options, names_target(name, command));
  return reply ? std::optional(!reply->at("content").empty()) : std::nullopt;
}

/// IMAGE@DIGEST means the image if one is listed under it, and otherwise that one blob.
bool is_blob_to_remove(const Options& options, const NodeCommandOptions& command) {
  if (names_blob(command.what)) return true;
  if (names_model(command.what) || names_objects(command.what) ||
      !parse_digest_argument(command.what))
    return false;
  const auto reply = api_object(call_api(options.api, "GET", names_target(command.what, command)));
  return !reply || reply->at("content").empty();
}

/// Polls until the command has ended; nullopt after the user was told what failed.
/// @param show  gets the list of nodes each time
std::optional<CommandJson> poll_command(const Options& options, const std::string& id,
                                        const std::function<void(const CommandJson&)>& show) {
  for (Backoff backoff(command_polls);;) {
    // A waggled before 0.5.0 answers at once.
    const auto next = std::chrono::steady_clock::now() + backoff.next_delay();
    auto reply = fetch(options, "/api/v1/commands/" + id + "?wait=true&watch=true");
    if (!reply || reply->at("ended").get<bool>()) return reply;
    show(reply->at("nodes"));
    std::this_thread::sleep_until(next);
  }
}

/// Runs a command on this node alone, with a progress bar. @param final_label  for the time after
/// the last byte
std::optional<CommandJson> run_with_bar(const Options& options, const std::string& label,
                                        const std::string& final_label, const std::string& target,
                                        const std::string& authorization) {
  Progress progress(options, label);
  const auto started = post(options, target, authorization);
  if (!started) return std::nullopt;
  bool is_fetched = false;
  return poll_command(options, started->at("id").get<std::string>(), [&](const CommandJson& nodes) {
    if (is_interrupted()) {
      progress.clear();
      static_cast<void>(
          call_api(options.api, "DELETE", job_target(started->value("job", "")) + "&leave=true"));
      end_by_interruption();
    }
    for (const CommandJson& node : nodes) {
      const auto size = node.value("size", std::uint64_t{0});
      const bool has_all =
          size > 0 && node.value("have_bytes", std::uint64_t{0}) >= size && final_label != label;
      if (std::exchange(is_fetched, has_all) != has_all)
        progress.begin({has_all ? final_label : label});
      if (has_all) continue;
      progress.set_totals(size, 0);
      progress.set_done(node.value("have_bytes", std::uint64_t{0}), 0);
    }
  });
}

std::string job_outcome_text(Verb verb, const NodeCommandOptions& command) {
  if (verb == Verb::rm && mirror::PublicationName::is_meant(command.what))
    return "deleted on this node; the publication ends with its last copy";
  if (verb != Verb::warm) return verb == Verb::rm ? "freed" : "unpinned";
  // Its files only pass through the cache.
  if (!command.to.empty() && !command.pin && command.mount.empty())
    return "written to " + command.to;
  return std::string(command.pin ? "cached and pinned" : "cached") +
         (command.to.empty() ? "" : ", and written to " + command.to) +
         (command.mount.empty() ? "" : ", and mounted on " + command.mount);
}

/// A node refuses `rm` of what it has mounted, but by then the others would have deleted their
/// copies. True after the user was told.
bool is_mounted_somewhere(const Options& options, const std::string& name,
                          const NodeCommandOptions& command) {
  const auto reply = api_object(call_api(options.api, "GET", names_target(name, command)));
  for (const CommandJson& row : reply ? reply->at("content") : CommandJson::array()) {
    if (!row.value("mounted", false)) continue;
    const std::string problem =
        fmt::format("{}@{} is mounted on {}, so nothing was removed; run `waggle umount` first",
                    row.value("name", ""), short_version(row.value("version", "")),
                    format_strings(row.value("mounted_on", row.at("holders"))));
    if (options.json)
      print_json({{"ended", true}, {"succeeded", false}, {"nodes", CommandJson::array()}});
    print_error(problem);
    return true;
  }
  return false;
}

/// Prints what the same verb prints on the routes for an image or a digest.
int run_job_here(const Options& options, Verb verb, NodeCommandOptions command) {
  if (!command.to.empty()) command.to = std::filesystem::absolute(command.to).string();
  if (!command.mount.empty()) command.mount = std::filesystem::absolute(command.mount).string();
  if (!command.from.empty()) command.from = std::filesystem::absolute(command.from).string();
  const std::string name = shown_subject(command.what);
  const bool is_name =
      !std::holds_alternative<std::string>(mirror::read_content_name(command.what));
  std::optional<bool> has_copy = true;
  if (verb == Verb::rm && is_name && !names_model(command.what))
    has_copy = is_listed(options, name, command);
  if (!has_copy) return exit_failed;
  const auto report_no_copy = [&name] {
    print_error(fmt::format("this node has no cached copy of {}; see `waggle ls --names`", name));
    return exit_failed;
  };
  // Small objects are listed only under their bucket, so the job has to look for them.
  if (!*has_copy && !name.starts_with("s3://")) return report_no_copy();
  const auto job = run_job(options, verb, command);
  if (!job) return exit_failed;
  const bool has_succeeded = job->value("state", "") == "done";
  if (has_succeeded && !*has_copy && job->at("size") == 0) return report_no_copy();
  const std::string shown = job->at("resolved");
  if (options.json) {
    print_json(*job);
  } else if (has_succeeded) {
    fmt::print("{}: {} {}\n", shown, format_bytes(job->at("size").get<std::uint64_t>()),
               job_outcome_text(verb, command));
  } else {
    print_error(fmt::format("{}: {}", shown, job->value("problem", "")));
  }
  return has_succeeded ? exit_ok : exit_failed;
}

/// What is wrong with the combination of options; empty if nothing is.
std::string_view command_usage_problem(const NodeCommandOptions& command, bool is_local) {
  const bool selects = !command.include.empty() || !command.exclude.empty();
  const bool is_about_files = !command.to.empty() || (selects && command.mount.empty());
  if (is_about_files && !names_model(command.what) && !names_objects(command.what))
    return "--to, --include and --exclude need a model, written hf:REPO[@REV], or objects";
  if (!command.from.empty() && !names_model(command.what))
    return "--from needs a model, written hf:REPO[@REV]";
  if (!is_local && !command.to.empty() && !command.to.starts_with('/'))
    return "with --nodes or --all, --to needs an absolute path";
  if (!is_local && !command.mount.empty() && !command.mount.starts_with('/'))
    return "with --nodes or --all, --mount needs an absolute path";
  return {};
}

}  // namespace

std::string selector_parameters(const NodeCommandOptions& command) {
  std::string text = command.all ? "&nodes=*" : "";
  for (const std::string& selector : command.nodes)
    text += "&nodes=" + mirror::encode_component(selector);
  return text;
}

std::string names_target(const std::string& name, const NodeCommandOptions& command) {
  return "/api/v1/names?what=" + mirror::encode_component(name) + selector_parameters(command);
}

std::string command_target(Verb verb, const std::string& subject,
                           const NodeCommandOptions& command) {
  std::string target = "/api/v1/commands?verb=" + verb_name(verb);
  const auto add = [&](const std::string& name, const std::string& value) {
    target += "&" + name + "=" + mirror::encode_component(value);
  };
  add("what", subject);
  if (command.pin) add("pin", "true");
  if (!command.to.empty()) add("to", command.to);
  if (!command.mount.empty()) add("mount", command.mount);
  if (!command.site.empty()) add("site", command.site);
  if (!command.layout.empty()) add("layout", command.layout);
  if (command.replace) add("replace", "true");
  if (command.offline) add("offline", "true");
  if (!command.from.empty()) add("from", command.from);
  for (const std::string& name : command.with) add("with", shown_subject(name));
  for (const std::string& glob : command.include) add("include", glob);
  for (const std::string& glob : command.exclude) add("exclude", glob);
  return target + selector_parameters(command);
}

std::string shown_subject(const std::string& typed) {
  const std::string name = mirror::shown_name(mirror::read_content_name(typed));
  return name.empty() ? typed.substr(0, typed.find('?')) : name;
}

std::optional<CommandJson> run_job(const Options& options, Verb verb,
                                   const NodeCommandOptions& command) {
  const auto subject = resolve_subject(options, verb, command.what);
  if (!subject) return std::nullopt;
  std::string authorization =
      shown_subject(*subject).starts_with("s3://") ? s3_authorization() : "";
  if (verb != Verb::unpin && names_model(command.what)) {
    const auto token = read_hub_token();
    if (!token) {
      print_error(token.error().message);
      return std::nullopt;
    }
    if (!token->empty()) authorization = "Bearer " + *token;
  }
  const char* action = verb == Verb::rm      ? "deleting "
                       : verb == Verb::unpin ? "unpinning "
                                             : "prefetching ";
  // The query of a URL may hold a token.
  const std::string label = action + subject->substr(0, subject->find('?'));
  const auto reply =
      run_with_bar(options, label, command.mount.empty() ? label : "preparing the mount",
                   command_target(verb, *subject, command), authorization);
  if (!reply) return std::nullopt;
  CommandJson job = reply->at("nodes").at(0);
  // The daemon leaves out the query of a URL.
  const std::string shown = reply->at("what");
  job.update({{"image", names_objects(command.what) ? shown : command.what},
              {"resolved", shown},
              {"not_cached", CommandJson::array()}});
  if (verb == Verb::rm) job["freed_bytes"] = job.at("size").get<std::uint64_t>();
  print_warning(job);
  return job;
}

bool is_bad_publication(const std::string& typed) {
  const auto name = mirror::PublicationName::parse(typed);
  if (name || !mirror::PublicationName::is_meant(typed)) return false;
  print_error(quote_argument(typed) + ": " + name.error().message);
  return true;
}

void print_warning(const CommandJson& job) {
  if (job.contains("warning")) print_error("warning: " + printable_text(job.value("warning", "")));
}

void show_node_progress(ProgressDisplay& display, const nlohmann::ordered_json& nodes) {
  display.show([nodes](const TerminalTraits& terminal) {
    const std::size_t rows = std::max<std::size_t>(terminal.rows, 4) - 3;
    return format_progress(
        nodes, terminal.can_redraw ? std::min(rows, progress_rows_max) : progress_rows_max);
  });
}

std::optional<CommandJson> await_nodes(const Options& options, const CommandJson& started) {
  print_warning(started);
  ProgressDisplay display(options);
  return poll_command(options, started.at("id").get<std::string>(),
                      [&](const CommandJson& nodes) { show_node_progress(display, nodes); });
}

int run_on_nodes(const Options& options, const std::string& target,
                 const std::function<std::string(const CommandJson&)>& outcome_text) {
  auto reply = post(options, target);
  if (reply) reply = await_nodes(options, *reply);
  if (!reply) return exit_failed;
  const CommandJson& nodes = reply->at("nodes");
  if (options.json) {
    print_json(*reply);
  } else if (nodes.empty()) {
    print_error("no live node matches the selector; see `waggle members`");
  } else {
    fmt::print("{}", outcome_text(nodes));
  }
  return reply->at("succeeded").get<bool>() ? exit_ok : exit_failed;
}

int run_node_command(const Options& options, Verb verb, const NodeCommandOptions& command) {
  const bool is_local = command.nodes.empty() && !command.all;
  if (const auto problem = command_usage_problem(command, is_local); !problem.empty()) {
    print_error(problem);
    return exit_usage;
  }
  if (is_bad_publication(command.what)) return exit_usage;
  if (verb != Verb::unpin) release_deleted_links(options);
  const bool removes_blob = verb == Verb::rm && is_blob_to_remove(options, command);
  if (is_local && removes_blob) return run_rm(options, command.what);
  if (is_local && verb != Verb::rm && command.mount.empty() && !names_model(command.what) &&
      !names_objects(command.what))
    return verb == Verb::warm ? run_warm(options, command.what, command.pin)
                              : run_unpin(options, command.what);
  if (is_local) return run_job_here(options, verb, command);
  const auto subject = removes_blob ? resolve_digest(options, command.what)
                                    : resolve_subject(options, verb, command.what);
  if (!subject || (verb == Verb::rm && mirror::PublicationName::is_meant(*subject) &&
                   is_mounted_somewhere(options, *subject, command)))
    return exit_failed;
  return run_on_nodes(options, command_target(verb, *subject, command), format_outcome);
}

}  // namespace waggle::cli
