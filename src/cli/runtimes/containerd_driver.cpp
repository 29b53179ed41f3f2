// waggle containerd apply, show, revert: carries out the plans of hosts_plan.hpp.
#include "cli/arguments.hpp"
#include "cli/runtimes/containerd_files_driver.hpp"
#include "cli/runtimes/files_driver.hpp"
#include "cli/runtimes/host_route.hpp"
#include "cli/runtimes/hosts_plan.hpp"
#include "cli/runtimes/setup_report.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/verb.hpp"
#include "http/auth/registry_name.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>

namespace waggle::cli {
namespace {

namespace fs = std::filesystem;

/// containerd's files as the options locate them.
struct Place {
  ContainerdConfig config;
  std::string hosts_dir;
  HostsTree tree;

  explicit Place(const ContainerdOptions& options)
      : config(load_containerd_config(options.config, options.release)) {
    const auto given = split_paths(options.hosts_dir);
    const auto& named = given.empty() ? config.config_paths : given;
    hosts_dir = named.empty() ? default_hosts_dir : named.front();
    for (auto& path : config.config_paths) {
      if (real_path(path) == real_path(hosts_dir)) path = hosts_dir;
    }
    tree = load_hosts_tree(given.size() > 1 ? given : search_path(config, hosts_dir), hosts_dir,
                           config.release);
    std::error_code error;
    for (const auto& path : config.config_paths) {
      const bool is_later_root = tree.roots.size() > 1 && path != hosts_dir;
      if (options.in_container && is_later_root && !fs::exists(path, error))
        tree.unseen_root = path;
    }
  }

  [[nodiscard]] fs::path file(const std::string& name) const {
    return fs::path(hosts_dir) / name / "hosts.toml";
  }
};

/// The registries of the command line as containerd names them; nullopt after telling the user
/// that one is no registry. A directory that exists keeps its spelling.
std::optional<std::vector<std::string>> named_registries(const Place& place,
                                                         const ContainerdOptions& options) {
  std::vector<std::string> names;
  for (const auto& typed : options.registries) {
    const bool exists = place.tree.find(place.tree.own_root, place.tree.own_name(typed)) != nullptr;
    const auto name = exists ? typed : mirror::normalize_registry_name(typed);
    if (!name) {
      print_error(
          fmt::format("{} is not a registry such as docker.io, registry.example:5000 or _default",
                      quote_argument(typed)));
      return std::nullopt;
    }
    names.push_back(*name);
  }
  return names;
}

/// Removes the file, and each directory that `apply` created and that is empty now.
std::error_code remove_created(const fs::path& file, HostsOrigin origin) {
  std::error_code error;
  std::error_code not_empty;
  fs::remove(file, error);
  if (!error && origin >= HostsOrigin::new_directory) fs::remove(file.parent_path(), not_empty);
  return error;
}

std::error_code write_hosts(const fs::path& file, const HostsChange& change) {
  const auto mode = change.is_private ? private_file_mode : public_file_mode;
  std::error_code error;
  const auto written = fs::exists(file.parent_path(), error)
                           ? replace_text(file, change.text, mode)
                           : create_directory_with(file, change.text, mode);
  return written ? std::error_code()
                 : std::error_code(written.error().value(), std::system_category());
}

std::vector<Outcome> carry_out(const Place& place, const std::vector<HostsChange>& changes) {
  std::vector<Outcome> outcomes;
  HostsOrigin created = HostsOrigin::file;
  bool has_failed = false;
  for (const auto& change : changes) {
    const auto file = place.file(change.name);
    std::error_code error;
    if (change.action == HostsChange::Action::remove) {
      error = remove_created(file, change.origin);
      created = std::max(created, change.origin);
    } else if (change.action == HostsChange::Action::write) {
      error = has_failed && change.needs_earlier
                  ? std::make_error_code(std::errc::operation_canceled)
                  : write_hosts(file, change);
    }
    has_failed |= static_cast<bool>(error);
    outcomes.push_back({change.name, file.string(), error ? "failed" : change.state,
                        error ? error.message() : change.message,
                        error || change.state == "refused"});
  }
  std::error_code not_empty;
  const fs::path hosts_dir = place.hosts_dir;
  if (created >= HostsOrigin::new_hosts_dir) fs::remove(hosts_dir, not_empty);
  if (created == HostsOrigin::new_config_dir) fs::remove(hosts_dir.parent_path(), not_empty);
  return outcomes;
}

/// Describes the file that containerd reads for the registry.
Outcome show(const Place& place, const std::string& name, const ContainerdOptions& options) {
  Outcome outcome{name, place.file(name).string(), "without waggle", "", false};
  const auto* directory = place.tree.lookup(name);
  if (directory == nullptr) return outcome;
  if (directory != place.tree.find(place.tree.own_root, name))
    outcome.file = place.tree.path(*directory) + "/hosts.toml";
  const auto text = directory->hosts_toml.value_or("");
  const auto hosts = parse_hosts_toml(text);
  outcome.message = directory->read_problem.empty() ? hosts.problem : directory->read_problem;
  outcome.failed = !outcome.message.empty();
  if (!outcome.failed) outcome.message = invalid_setting(text, place.tree.release);
  if (!outcome.message.empty()) {
    outcome.state = "not read";
    return outcome;
  }
  std::vector<std::string> others;
  for (std::size_t i = 0; i < hosts.hosts.size(); ++i) {
    if (hosts.hosts[i].url == options.mirror) {
      outcome.state = i == 0 ? "first" : "not first";
    } else {
      others.push_back(hosts.hosts[i].url);
    }
  }
  if (!others.empty()) outcome.message = fmt::format("other hosts: {}", fmt::join(others, ", "));
  return outcome;
}

int report(const Options& options, const std::vector<Outcome>& outcomes,
           std::vector<std::string> missing) {
  return report_setup(options, outcomes, &Outcome::file,
                      {"containerd_needs", "containerd's own configuration", std::move(missing)});
}

}  // namespace

int run_containerd_apply(const Options& options, const ContainerdOptions& containerd) {
  const Place place(containerd);
  const auto registries = named_registries(place, containerd);
  if (!registries) return exit_usage;
  HostsRequest request{*registries, containerd.mirror};
  if (containerd.resolve_tags) request.tags = TagPolicy::always;
  if (containerd.pull_only) request.tags = TagPolicy::never;
  if (containerd.refresh && stale_directories(place.tree).empty()) return exit_ok;
  return report(options, carry_out(place, plan_apply(place.tree, request)),
                missing_settings(place.config, containerd.config, place.hosts_dir));
}

int run_containerd_show(const Options& options, const ContainerdOptions& containerd) {
  const Place place(containerd);
  const auto registries = named_registries(place, containerd);
  if (!registries) return exit_usage;
  std::vector<Outcome> outcomes;
  for (const auto& registry : *registries)
    outcomes.push_back(show(place, place.tree.own_name(registry), containerd));
  for (const auto& directory : place.tree.directories) {
    if (containerd.registries.empty() && place.tree.lookup(directory.name) == &directory)
      outcomes.push_back(show(place, directory.name, containerd));
  }
  if (outcomes.empty() && !options.json)
    fmt::print("no registry has a directory in {}\n", place.hosts_dir);
  auto missing = missing_settings(place.config, containerd.config, place.hosts_dir);
  for (const auto& name : stale_directories(place.tree))
    missing.push_back("the settings for " + name + " have changed: run `waggle containerd apply`");
  return report(options, outcomes, std::move(missing));
}

int run_containerd_revert(const Options& options, const ContainerdOptions& containerd) {
  const Place place(containerd);
  const auto registries = named_registries(place, containerd);
  if (!registries) return exit_usage;
  return report(options, carry_out(place, plan_revert(place.tree, *registries)), {});
}

}  // namespace waggle::cli
