// `waggle warm`, `rm` and `unpin`: their options, for this node or for many.
#pragma once

#include "base/verb.hpp"
#include "cli/terminal/progress_display_driver.hpp"
#include "cli/verb.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace waggle::cli {

struct NodeCommandOptions {
  std::string what{};
  bool pin = false;
  std::string to{};
  std::string mount{};
  std::string layout{};
  std::vector<std::string> include{};
  std::vector<std::string> exclude{};
  std::vector<std::string> nodes{};  ///< selectors; none: this node alone
  bool all = false;
  bool replace = false;
  bool offline = false;
  std::vector<std::string> with{};
  std::string from{};
  std::string site{};  ///< of the mount's directory
};

/// Starts the command and waits until it has ended on every node that it selects.
/// @param verb  warm, rm or unpin
/// @return exit_ok if there was such a node and all succeeded
[[nodiscard]] int run_node_command(const Options& options, Verb verb,
                                   const NodeCommandOptions& command);

/// Runs the command on this node alone, with a progress bar.
/// @return the job as --json shows it; nullopt after the user was told why it did not begin
[[nodiscard]] std::optional<nlohmann::ordered_json> run_job(const Options& options, Verb verb,
                                                            const NodeCommandOptions& command);

/// The API's target that starts the command.
[[nodiscard]] std::string command_target(Verb verb, const std::string& subject,
                                         const NodeCommandOptions& command);
/// The parameters for `nodes` and `all`, each after a "&".
[[nodiscard]] std::string selector_parameters(const NodeCommandOptions& command);
/// The API's target that lists the content of this name on the selected nodes.
[[nodiscard]] std::string names_target(const std::string& name, const NodeCommandOptions& command);
/// The name as waggled lists it; the text itself if it is no name.
[[nodiscard]] std::string shown_subject(const std::string& typed);

/// True after the user was told that it is a malformed waggle:// name.
[[nodiscard]] bool is_bad_publication(const std::string& typed);
/// Prints the warning of a job or a node, if it has one.
void print_warning(const nlohmann::ordered_json& job);

/// Shows a row for each node. @param nodes  as in the API's answer about a command
void show_node_progress(ProgressDisplay& display, const nlohmann::ordered_json& nodes);

/// Shows a command's progress until it has ended. @param started  the API's answer to its start
[[nodiscard]] std::optional<nlohmann::ordered_json> await_nodes(
    const Options& options, const nlohmann::ordered_json& started);

/// Starts the command of the API's `target`, and shows its progress and then its outcome.
/// @param outcome_text  formats the API's list of nodes
[[nodiscard]] int run_on_nodes(
    const Options& options, const std::string& target,
    const std::function<std::string(const nlohmann::ordered_json&)>& outcome_text);

}  // namespace waggle::cli
