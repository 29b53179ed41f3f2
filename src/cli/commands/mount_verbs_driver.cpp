// waggled makes the tree of files, and this process, which may have the right to mount, attaches
// it. waggled is told first, so that no mount exists without its record.
#include "cli/commands/mount_verbs.hpp"

#include "base/user_text.hpp"
#include "cli/commands/progress_table.hpp"
#include "cli/table.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "mirror/mount_point_driver.hpp"
#include "mirror/mount_tables_driver.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

namespace waggle::cli {
namespace {

using MountJson = nlohmann::ordered_json;
using mirror::MountPoint;

int mount_failed(const mirror::ModelError& error) {
  print_error(error.message);
  return exit_failed;
}

/// Paths must arrive as they are, not escaped for a terminal.
Options exact(const Options& options) { return {options.api, true}; }

void print_mounts(const MountJson& reply) {
  std::vector<std::vector<std::string>> rows = {
      {"DIRECTORY", "NAME", "VERSION", "SIZE", "LAYOUT", "KIND"}};
  for (const MountJson& mount : reply.at("mounts")) {
    const auto damaged = mount.value("damaged_files", std::uint64_t{0});
    rows.push_back(
        {mount.value("directory", ""), mount.value("name", ""),
         short_version(mount.value("version", "")),
         format_bytes(mount.value("bytes", std::uint64_t{0})), mount.value("layout", ""),
         mount.value("kind", "") + (damaged > 0 ? fmt::format(", {} damaged", damaged) : "")});
  }
  fmt::print("{}", format_table(rows));
}

/// The records of mounts at the directory; only the one that it shows, if there is such a one.
std::optional<std::vector<MountJson>> mounts_at(const Options& options,
                                                const std::string& directory,
                                                const mirror::ModelResult<MountPoint>& point) {
  const auto reply = fetch(exact(options), "/api/v1/mounts");
  if (!reply) return std::nullopt;
  std::vector<MountJson> mounts;
  for (const MountJson& mount : reply->at("mounts")) {
    if (point && point->shows(mount.value("path", ""))) return std::vector<MountJson>(1, mount);
    if (mount.value("directory", "") == directory) mounts.push_back(mount);
  }
  return mounts;
}

/// @return the mount as waggled describes it; nullopt after the user was told
std::optional<MountJson> attach_volume(const Options& options, const MountPoint& point,
                                       const std::string& id) {
  const auto confirmed = post(exact(options), volume_target(id) + "&kind=bind");
  if (!confirmed) return std::nullopt;
  const std::string warning = point.exposure_warning();
  const auto kind = point.attach(confirmed->value("path", ""));
  if (kind && !warning.empty()) print_error("warning: " + warning);
  if (kind) return post(exact(options), volume_target(id) + "&kind=" + *kind);
  print_error(kind.error().message);
  // Another `waggle mount` of the same content may have been faster.
  if (!point.shows(confirmed->value("path", "")))
    static_cast<void>(remove(options, volume_target(id)));
  return std::nullopt;
}

/// True if `directory` is only a copy of the mount's link, or a second mount of its files.
bool is_alias(const MountJson& mount, const std::string& directory) {
  const std::string original = mount.value("directory", "");
  const auto point = MountPoint::open(original, MountPoint::Parents::existing);
  return original != directory && point && point->shows(mount.value("path", ""));
}

/// waggled is told first. It may be unable to see the volume's other mounts, and would otherwise
/// release the volume as soon as the directory is unmounted. @return false after the user was told
bool detach_volume(const Options& options, const MountPoint& point, const MountJson& mount) {
  const std::string target = volume_target(mount.value("volume", "")) + "&kind=";
  if (!post(options, target + "detaching")) return false;
  const auto unmounted = point.detach();
  if (unmounted) return true;
  print_error(unmounted.error().message);
  static_cast<void>(post(options, target + mount.value("kind", "")));
  return false;
}

/// Has waggled release the volume, unless another mount shows it.
/// @return whether the volume is kept; nullopt after the user was told of a failure
std::optional<bool> release_volume(const Options& options, const MountJson& mount) {
  const std::string id = mount.value("volume", "");
  const auto process = mirror::find_process_with_mount(id);
  const bool succeeded = process ? post(options, volume_target(id) + "&kind=detached").has_value()
                                 : remove(options, volume_target(id)).has_value();
  if (!succeeded) return std::nullopt;
  if (process) {
    print_error(fmt::format(
        "process {} has another mount of these files, so they are kept; if `waggle mount` still "
        "lists them after that mount has ended, repeat this command",
        *process));
  }
  return process.has_value();
}

int show_mounted(const Options& options, const std::optional<MountJson>& reply) {
  return show_reply(options, reply, [](const MountJson& mount) {
    const std::string line = fmt::format(
        "{} at {}: {}, {} {}", mount.value("name", ""), short_version(mount.value("version", "")),
        format_bytes(mount.value("bytes", std::uint64_t{0})),
        mount.value("kind", "") == "link" ? "linked from" : "mounted on",
        mount.value("directory", ""));
    fmt::print("{}\n", printable_text(line));
  });
}

}  // namespace

std::string volume_target(const std::string& id) {
  return "/api/v1/mounts?volume=" + mirror::encode_component(id);
}

int run_mount(const Options& options, NodeCommandOptions command) {
  if (command.what.empty())
    return show_reply(options, fetch(options, "/api/v1/mounts"), print_mounts);
  command.mount = mirror::mount_path_of(command.mount);
  const auto point = MountPoint::open(command.mount, MountPoint::Parents::create);
  if (!point) return mount_failed(point.error());
  if (point->is_stale_link()) static_cast<void>(point->detach());
  const auto earlier = mounts_at(options, command.mount, point);
  if (!earlier) return exit_failed;
  const bool is_mounted = !earlier->empty() && point->shows(earlier->front().value("path", ""));
  const auto already_mounted = [&] {
    const MountJson& mount = earlier->front();
    return mount_failed({fmt::format("{} already shows {} at {}; run `waggle umount` first",
                                     mirror::quote_name(command.mount), mount.value("name", ""),
                                     short_version(mount.value("version", "")))});
  };
  if (is_mounted && earlier->front().value("name", "") != shown_subject(command.what))
    return already_mounted();
  if (const auto vacant = point->check_vacant(); !vacant && !is_mounted)
    return mount_failed(vacant.error());
  const auto job = run_job(options, "mount", command);
  if (!job) return exit_failed;
  if (job->value("state", "") != "done") {
    if (options.json) print_json(*job);
    return mount_failed({job->value("resolved", "") + ": " + job->value("problem", "")});
  }
  const std::string id = job->value("volume", "");
  if (!is_mounted) return show_mounted(options, attach_volume(options, *point, id));
  if (earlier->front().value("volume", "") == id) return show_mounted(options, earlier->front());
  static_cast<void>(remove(options, volume_target(id)));
  return already_mounted();
}

int run_umount(const Options& options, const NodeCommandOptions& command) {
  if (command.all || !command.nodes.empty()) {
    if (command.mount.starts_with('/'))
      return run_on_nodes(
          options,
          command_target("umount", command.mount, {.nodes = command.nodes, .all = command.all}),
          format_outcome);
    print_error("with --nodes or --all, the directory must be an absolute path");
    return exit_usage;
  }
  const std::string directory = mirror::mount_path_of(command.mount);
  const auto point = MountPoint::open(directory, MountPoint::Parents::existing);
  const auto mounts = mounts_at(options, directory, point);
  if (!mounts) return exit_failed;
  const bool is_stale = point && point->is_stale_link();
  if (mounts->empty() && !is_stale)
    return mount_failed({mirror::quote_name(directory) +
                         " is not a mount of this waggled; `waggle mount` lists them"});
  const MountJson first = mounts->empty() ? MountJson::object() : mounts->front();
  if (!mounts->empty() && !first.contains("volume"))
    return mount_failed({"changes are allowed over the unix socket only"});
  if (is_stale) {
    if (const auto removed = point->detach(); !removed) return mount_failed(removed.error());
  } else if (point && point->shows(first.value("path", ""))) {
    if (is_alias(first, directory))
      return mount_failed({mirror::quote_name(directory) + " only shows the mount at " +
                           mirror::quote_name(first.value("directory", "")) +
                           "; remove it with rm or umount(8), or name that directory"});
    if (!detach_volume(options, *point, first)) return exit_failed;
  } else if (point && point->is_mounted()) {
    return mount_failed({"something else is mounted on " + mirror::quote_name(directory) +
                         "; end that with umount(8) first"});
  }
  bool is_kept = false;
  for (const MountJson& mount : *mounts) {
    const auto kept = release_volume(options, mount);
    if (!kept) return exit_failed;
    is_kept = is_kept || *kept;
  }
  if (options.json)
    print_json({{"directory", directory}, {"name", first.value("name", "")}, {"kept", is_kept}});
  return exit_ok;
}

}  // namespace waggle::cli
