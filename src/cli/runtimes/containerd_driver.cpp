// waggle containerd|docker apply, show, revert: carries out the plans of hosts_plan.hpp.
#include "base/user_text.hpp"
#include "cli/arguments.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/runtimes/containerd_files_driver.hpp"
#include "cli/runtimes/files_driver.hpp"
#include "cli/runtimes/host_route.hpp"
#include "cli/runtimes/hosts_plan.hpp"
#include "cli/runtimes/setup_report.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/verb.hpp"
#include "http/auth/ca_file_driver.hpp"
#include "http/auth/registry_name.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/err.h>
#include <openssl/sslerr.h>
#include <boost/asio/ssl/error.hpp>

#include <algorithm>
#include <optional>

namespace waggle::cli {
namespace {

namespace fs = std::filesystem;

/// The runtime's files as the options locate them.
struct Place {
  std::string hosts_dir;
  HostsTree tree;
  Remarks needs;        ///< what the runtime's own configuration lacks
  std::string problem;  ///< not empty: why nothing can be applied
  bool is_config_read = true;

  explicit Place(const ContainerdOptions& options) {
    if (options.is_docker) {
      load_docker(options);
    } else {
      load_containerd(options);
    }
  }

  void load_docker(const ContainerdOptions& options) {
    auto files = load_docker_files(options.config, options.hosts_dir);
    tree = std::move(files.tree);
    hosts_dir = tree.roots.front();
    needs = {"docker_needs",
             "Docker's own configuration",
             {docker_needs, "apply again after changing registry-mirrors or insecure-registries"}};
    if (!files.config.problem.empty()) problem = options.config + " " + files.config.problem;
  }

  void load_containerd(const ContainerdOptions& options) {
    auto config = load_containerd_config(options.config, options.release);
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
    is_config_read = config.file_faults.empty();
    needs = {"containerd_needs", "containerd's own configuration",
             missing_settings(config, options.config, hosts_dir)};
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
  Outcome outcome{name, place.file(name).string(), "without waggle", place.tree.exclusion(name),
                  false};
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
  outcome.message = place.tree.exclusion(name);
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

/// False also if nothing answers: `apply` may run before waggled starts.
bool has_untrusted_certificate(const std::string& text) {
  const auto url = mirror::Url::parse(text);
  if (!url || !url->origin.tls || is_loopback_url(text)) return false;
  const auto head =
      MirrorConnection({*url, "", std::chrono::seconds(2)}).request({"GET", "/livez"});
  return !head && head.error().category() == boost::asio::error::get_ssl_category() &&
         ERR_GET_REASON(static_cast<unsigned long>(head.error().value())) ==
             SSL_R_CERTIFICATE_VERIFY_FAILED;
}

/// Why the runtime would not use this mirror; empty if nothing is known against it.
std::string mirror_problem(const ContainerdOptions& options, ContainerdRelease release) {
  if (const auto why = mirror_url_problem(options.mirror, release); !why.empty())
    return "--mirror: " + why;
  if (options.mirror_ca.empty()) {
    if (!has_untrusted_certificate(options.mirror)) return {};
    return "--mirror: this machine does not trust the certificate of " + options.mirror +
           "; use a name that it lists, and give a private CA with --mirror-ca";
  }
  if (!options.mirror.starts_with("https:")) return "--mirror-ca needs --mirror https://...";
  // containerd fails every pull if it finds no PEM certificate in the file.
  auto why = mirror::ca_file_problem(options.mirror_ca);
  if (why.empty() && ("\n" + read_text(options.mirror_ca)).find("\n-----BEGIN CERTIFICATE-----") ==
                         std::string::npos)
    why = options.mirror_ca + " is not a plain PEM file";
  return why.empty() ? "" : "--mirror-ca: " + why;
}

/// A pod cannot see containerd's release, but waggled learns it from the Node. So there is a line
/// for each release that reads the files differently: see k8s::bypass_cause().
void write_bypass_file(ContainerdOptions options, const std::vector<Outcome>& outcomes) {
  const auto failed = std::ranges::find_if(outcomes, [&options](const Outcome& outcome) {
    const bool is_wanted = !options.registries.empty() || outcome.registry == default_host;
    return outcome.failed || (is_wanted && outcome.state == "skipped");
  });
  const std::string given = options.release;
  std::string text;
  if (std::error_code error; !fs::exists(options.config, error))
    text =
        "k3s the containerd of k3s and RKE2 has other directories; use the chart's "
        "platforms/k3s.yaml or rke2.yaml\n";
  for (const char* release : {"1.0", "2.0", "2.1", "2.2"}) {
    if (given.empty()) options.release = release;
    const Place place(options);
    std::vector<std::string> causes;
    // containerd has started this pod, so a file that cannot be read here proves nothing.
    if (place.is_config_read) causes = place.needs.lines;
    if (failed != outcomes.end())
      causes.push_back(failed->file + " is without waggle: " + failed->message);
    text += fmt::format("{} {}\n", release, causes.empty() ? "" : printable_text(causes.front()));
  }
  if (const auto written = replace_text(options.bypass_file, text, public_file_mode); !written)
    print_error("cannot write " + options.bypass_file + ": " + written.error().message());
}

}  // namespace

int run_containerd_apply(const Options& options, const ContainerdOptions& containerd) {
  const Place place(containerd);
  const auto registries = named_registries(place, containerd);
  if (!registries) return exit_usage;
  if (const auto why = mirror_problem(containerd, place.tree.release); !why.empty()) {
    print_error(why);
    return exit_usage;
  }
  if (!place.problem.empty()) {
    print_error(place.problem);
    return exit_failed;
  }
  HostsRequest request{*registries, containerd.mirror};
  std::error_code error;
  if (!containerd.mirror_ca.empty())
    request.mirror_ca = fs::absolute(containerd.mirror_ca, error).string();
  if (containerd.resolve_tags) request.tags = TagPolicy::always;
  if (containerd.pull_only) request.tags = TagPolicy::never;
  auto changes = plan_apply(place.tree, request);
  const bool is_current =
      containerd.refresh && !needs_refresh(place.tree, changes, containerd.in_container);
  for (HostsChange& change : changes) {
    if (is_current) change.action = HostsChange::Action::none;
  }
  const auto outcomes = carry_out(place, changes);
  if (!containerd.bypass_file.empty()) write_bypass_file(containerd, outcomes);
  const int status =
      is_current ? exit_ok : report_setup(options, outcomes, &Outcome::file, place.needs);
  // A failing init container would keep waggled from serving the other registries.
  return containerd.in_container ? exit_ok : status;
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
  Remarks needs = place.needs;
  for (const auto& name : stale_directories(place.tree))
    needs.lines.push_back("the settings for " + name + " have changed: run `waggle " +
                          place.tree.runtime + " apply`");
  return report_setup(options, outcomes, &Outcome::file, needs);
}

int run_containerd_revert(const Options& options, const ContainerdOptions& containerd) {
  const Place place(containerd);
  const auto registries = named_registries(place, containerd);
  if (!registries) return exit_usage;
  return report_setup(options, carry_out(place, plan_revert(place.tree, *registries)),
                      &Outcome::file, {place.needs.key, "", {}});
}

}  // namespace waggle::cli
