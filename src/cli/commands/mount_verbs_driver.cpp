// waggled makes the tree of files, and this process, which may have the right to mount, attaches
// it. waggled is told first, so that no mount exists without its record.
#include "base/io/users_driver.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "cli/arguments.hpp"
#include "cli/commands/job_verbs.hpp"
#include "cli/commands/mount_verbs.hpp"
#include "cli/commands/progress_table.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/table.hpp"
#include "cli/terminal/interrupt_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "trees/file_error.hpp"
#include "trees/file_names.hpp"
#include "trees/mount_point_driver.hpp"
#include "trees/mount_tables_driver.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <vector>

namespace waggle::cli {
namespace {

using MountJson = nlohmann::ordered_json;
using mirror::MountPoint;

/// waggled takes up to 2 s to list the mounts while a file system hangs.
constexpr std::chrono::seconds link_listing_time_max{3};
constexpr int mount_attempts_max = 8;

int mount_failed(const mirror::FileError& error) {
  print_error(error.message);
  return exit_failed;
}

/// Paths must arrive as they are, not escaped for a terminal.
Options exact(const Options& options) { return {options.api, true}; }

void print_mounts(const MountJson& reply) {
  std::vector<std::vector<std::string>> rows = {
      {"DIRECTORY", "NAME", "VERSION", "SIZE", "LAYOUT", "KIND"}};
  const bool has_users = std::ranges::any_of(
      reply.at("mounts"), [](const MountJson& mount) { return mount.contains("user"); });
  if (has_users) rows.back().emplace_back("USER");
  for (const MountJson& mount : reply.at("mounts")) {
    const auto damaged = mount.value("damaged_files", std::uint64_t{0});
    rows.push_back(
        {mount.value("directory", ""), mount.value("name", ""),
         short_version(mount.value("version", "")),
         format_bytes(mount.value("bytes", std::uint64_t{0})), mount.value("layout", ""),
         mount.value("kind", "") + (damaged > 0 ? fmt::format(", {} damaged", damaged) : "")});
    if (has_users) rows.back().push_back(user_in(mount, "user"));
    for (const MountJson& with : mount.value("with", MountJson::array()))
      rows.push_back({mount.value("directory", ""), with.value("name", ""),
                      short_version(with.value("version", "")), "-", "-", "-"});
  }
  fmt::print("{}", format_table(rows));
}

std::optional<MountJson> fetch_mounts(const Options& options) {
  return fetch(exact(options), "/api/v1/mounts");
}

/// The mount that the directory shows, or a null value. @param listing  from fetch_mounts()
MountJson mount_shown_at(const MountJson& listing, const MountPoint& point) {
  for (const MountJson& mount : listing.at("mounts")) {
    if (point.shows(mount.value("path", ""))) return mount;
  }
  return {};
}

/// The records with this path, except the links that processes still have there, as another job
/// does in its private /tmp. @param point  the caller's own directory
std::vector<MountJson> mounts_left_at(const MountJson& listing, const std::string& directory,
                                      const mirror::FileResult<MountPoint>& point) {
  std::vector<MountJson> mounts;
  for (const MountJson& mount : listing.at("mounts")) {
    const bool is_own = point && point->is_at_site(mount.value("site", ""));
    if (mount.value("directory", "") == directory &&
        (is_own || !mirror::find_link_user(directory, mount.value("path", ""))))
      mounts.push_back(mount);
  }
  return mounts;
}

/// True if it is a link of this node whose volume has gone. On a shared file system, the links of
/// other nodes lead nowhere too.
bool is_own_stale_link(const MountJson& listing, const MountPoint& point) {
  const std::string id = point.missing_volume();
  if (id.empty()) return false;
  const std::string prefix = listing.value("volume_prefix", "");
  return (!prefix.empty() && id.starts_with(prefix)) ||
         std::ranges::any_of(listing.at("mounts"), [&id](const MountJson& mount) {
           return mount.value("volume", "") == id;
         });
}

/// @param attach  gets the tree's path, and returns the kind
/// @return the mount as waggled describes it; null if the volume has ended; nullopt after the user
/// was told
std::optional<MountJson> attach_volume(
    const Options& options, const std::string& id, const std::string& likely_kind,
    const std::function<mirror::FileResult<std::string>(const std::string&)>& attach) {
  const auto reply = call_api(options.api, "POST", volume_target(id) + "&kind=" + likely_kind);
  if (reply && reply->status == 409 && reply->body.find("no such volume") != std::string::npos)
    return std::make_optional<MountJson>();
  const auto confirmed = api_object(reply);
  if (!confirmed) print_api_failure(options, reply);
  if (!confirmed) return std::nullopt;
  const auto kind = attach(confirmed->value("path", ""));
  if (kind) return post(exact(options), volume_target(id) + "&kind=" + *kind);
  print_error(kind.error().message);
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
std::optional<bool> release_volume(const Options& options, const MountJson& mount,
                                   std::string_view advice) {
  const std::string id = mount.value("volume", "");
  const auto process = mirror::find_mount_users({{id, std::nullopt}}).at(id);
  const bool succeeded = process ? post(options, volume_target(id) + "&kind=detached").has_value()
                                 : remove(options, volume_target(id)).has_value();
  if (!succeeded) return std::nullopt;
  if (process) {
    print_error(fmt::format("process {} has another mount of version {}, so its files are kept{}",
                            *process, short_version(mount.value("version", "")), advice));
  }
  return process.has_value();
}

std::optional<MountJson> replace_volume(const Options& options, const MountPoint& point,
                                        const MountJson& old, const std::string& id) {
  const std::string target = volume_target(old.value("volume", "")) + "&kind=";
  if (!post(options, target + "detaching")) return std::nullopt;
  auto mount = attach_volume(options, id, old.value("kind", "") == "link" ? "link" : "bind",
                             [&](const std::string& tree) { return point.replace(tree); });
  if (point.shows(old.value("path", ""))) {
    static_cast<void>(post(options, target + old.value("kind", "")));
  } else {
    static_cast<void>(release_volume(options, old, ""));
  }
  return mount;
}

mirror::FileError already_mounted(const std::string& directory, const MountJson& mount) {
  return mirror::already_mounted(directory, mount.value("name", ""),
                                 short_version(mount.value("version", "")));
}

mirror::FileError only_alias(const std::string& directory, const MountJson& mount) {
  return {mirror::quote_name(directory) + " only shows the mount at " +
          mirror::quote_name(mount.value("directory", "")) +
          "; remove it with rm or umount(8), or name that directory"};
}

/// Releases earlier versions whose containers have ended, which waggled may be unable to see.
void release_replaced(const Options& options, const MountJson& listing,
                      const std::string& directory) {
  for (const MountJson& mount : listing.at("mounts")) {
    if (mount.value("directory", "") == directory && mount.value("kind", "") == "detached")
      static_cast<void>(release_volume(options, mount, ""));
  }
}

/// Finds what would make a download useless. @param shown  from mount_shown_at()
mirror::FileResult<void> check_mount_point(const NodeCommandOptions& command,
                                           const MountPoint& point, const MountJson& shown) {
  if (shown.is_null()) return point.check_vacant();
  if (is_alias(shown, command.mount)) return only_alias(command.mount, shown);
  if (command.replace) return point.check_replaceable();
  const std::string name = shown.value("name", "");
  if (name.empty() || name == shown_subject(command.what) ||
      shown_subject(command.what).starts_with(name + "@sha256:"))
    return {};
  return already_mounted(command.mount, shown);
}

/// Another command may have mounted or replaced the directory during the download.
std::optional<MountJson> place_volume(const Options& options, const NodeCommandOptions& command,
                                      const mirror::FileResult<MountPoint>& point,
                                      const std::string& id) {
  const Descriptor lock = point->lock();
  const auto listing = fetch_mounts(options);
  if (!listing) return std::nullopt;
  const MountJson shown = mount_shown_at(*listing, *point);
  if (!shown.is_null() && shown.value("volume", "") == id) {
    const auto refreshed = point->refresh(shown.value("path", ""));
    if (!refreshed) print_error(refreshed.error().message);
    return refreshed ? std::make_optional(shown) : std::nullopt;
  }
  if (shown.is_null()) {
    const std::string warning = point->exposure_warning();
    auto mount = attach_volume(options, id, "bind", [&](const std::string& tree) {
      return point->attach(tree, command.replace);
    });
    if (mount && !warning.empty()) print_error("warning: " + warning);
    return mount;
  }
  if (command.replace) return replace_volume(options, *point, shown, id);
  static_cast<void>(remove(options, volume_target(id)));
  print_error(already_mounted(command.mount, shown).message);
  return std::nullopt;
}

int show_mounted(const Options& options, const std::optional<MountJson>& reply) {
  return show_reply(options, reply, [](const MountJson& mount) {
    const std::string line = fmt::format(
        "{} at {}: {}, {} {}", mount.value("name", ""), short_version(mount.value("version", "")),
        format_bytes(mount.value("bytes", std::uint64_t{0})),
        mount.value("kind", "") == "link" ? "linked from" : "mounted on",
        mount.value("directory", ""));
    fmt::print("{}\n", printable_text(line));
    for (const MountJson& with : mount.value("with", MountJson::array()))
      fmt::print("  with {} at {}\n", printable_text(with.value("name", "")),
                 short_version(with.value("version", "")));
  });
}

int unmount_here(const Options& options, const std::string& directory) {
  const auto point = MountPoint::open(directory, MountPoint::Parents::existing);
  const auto listing = fetch_mounts(options);
  if (!listing) return exit_failed;
  const bool is_stale = point && is_own_stale_link(*listing, *point);
  if (is_stale) {
    if (const auto removed = point->detach(); !removed) return mount_failed(removed.error());
  }
  const MountJson shown = point ? mount_shown_at(*listing, *point) : MountJson();
  const auto mounts = shown.is_null() ? mounts_left_at(*listing, directory, point)
                                      : std::vector<MountJson>(1, shown);
  if (mounts.empty() && point && !point->missing_volume().empty())
    return mount_failed(mirror::foreign_link_error(directory));
  if (mounts.empty() && !is_stale)
    return mount_failed({mirror::quote_name(directory) +
                         " is not a mount of this waggled; `waggle mount` lists them"});
  const MountJson first = mounts.empty() ? MountJson::object() : mounts.front();
  if (!mounts.empty() && !first.contains("volume"))
    return mount_failed({"changes are allowed over the unix socket only"});
  if (!shown.is_null()) {
    if (is_alias(first, directory)) return mount_failed(only_alias(directory, first));
    if (!detach_volume(options, *point, first)) return exit_failed;
  } else if (point && point->is_mounted()) {
    return mount_failed({"something else is mounted on " + mirror::quote_name(directory) +
                         "; end that with umount(8) first"});
  }
  bool is_kept = false;
  for (const MountJson& mount : mounts) {
    const auto kept = release_volume(
        options, mount,
        "; if `waggle mount` still lists them after that mount has ended, repeat this command");
    if (!kept) return exit_failed;
    is_kept = is_kept || *kept;
  }
  if (options.json)
    print_json({{"directory", directory}, {"name", first.value("name", "")}, {"kept", is_kept}});
  return exit_ok;
}

}  // namespace

std::string user_in(const MountJson& object, const char* field) {
  return object.contains(field) ? user_name_of(object.at(field).get<std::uint32_t>()) : "-";
}

int run_umount_user(const Options& options, const std::string& user) {
  auto uid = uid_of(user);
  if (unsigned long long number = 0;
      !uid && mirror::parse_decimal(user, number) && number < UINT32_MAX)
    uid = static_cast<std::uint32_t>(number);
  if (!uid) {
    print_error(quote_argument(user) + " is no user of this machine; give a name or a numeric id");
    return exit_usage;
  }
  const auto is_users = [&uid](const MountJson& one) {
    return one.value("user", UINT32_MAX) == *uid;
  };
  const auto jobs = fetch(options, "/api/v1/jobs");
  if (!jobs) return exit_failed;
  for (const MountJson& job : jobs->at("jobs")) {
    if (is_users(job) && job.value("verb", "") == verb_name(Verb::mount))
      static_cast<void>(call_api(options.api, "DELETE", job_target(job.value("id", ""))));
  }
  const auto listing = fetch_mounts(options);
  if (!listing) return exit_failed;
  if (options.api.starts_with("http://") || (listing->contains("quota") && *uid != ::geteuid()))
    return mount_failed({"only an operator can end another user's mounts, over the unix socket"});
  if (!listing->contains("volume_prefix"))
    return mount_failed({"--user needs waggled 0.5.0; upgrade and restart it"});
  bool has_failed = false;
  MountJson ended = MountJson::array();
  for (const MountJson& mount : listing->at("mounts")) {
    if (!is_users(mount)) continue;
    // The link in a job's private /tmp is out of sight.
    const auto point =
        MountPoint::open(mount.value("directory", ""), MountPoint::Parents::existing);
    const bool is_detached =
        !point || !point->shows(mount.value("path", "")) || detach_volume(options, *point, mount);
    const auto kept = is_detached ? release_volume(options, mount, "") : std::nullopt;
    has_failed = has_failed || !kept;
    if (kept)
      ended.push_back(
          {{"directory", mount.at("directory")}, {"name", mount.at("name")}, {"kept", *kept}});
  }
  if (options.json) print_json({{"user", *uid}, {"mounts", ended}});
  return has_failed ? exit_failed : exit_ok;
}

std::string volume_target(const std::string& id) {
  return "/api/v1/mounts?volume=" + mirror::encode_component(id);
}

void release_deleted_links(const Options& options) {
  if (options.api.starts_with("http://")) return;
  const auto deadline = std::chrono::steady_clock::now() + link_listing_time_max;
  const auto is_late = [deadline] { return std::chrono::steady_clock::now() > deadline; };
  const auto listing = api_object(call_api(options.api, "GET", "/api/v1/mounts", {}, is_late));
  if (!listing) return;
  std::vector<mirror::VolumeLink> links;
  for (const MountJson& mount : listing->value("mounts", MountJson::array())) {
    if (mount.contains("unwatched"))
      links.push_back(
          {mount.value("volume", ""), mount.value("directory", ""), mount.value("site", "")});
  }
  mirror::MountUsers deleted;
  for (const std::string& id : mirror::find_deleted_links(links)) deleted[id] = std::nullopt;
  for (const auto& [id, process] : mirror::find_mount_users(deleted)) {
    if (!process && !call_api(options.api, "DELETE", volume_target(id))) return;
  }
}

int run_mount(const Options& options, NodeCommandOptions command) {
  release_deleted_links(options);
  if (command.what.empty())
    return show_reply(options, fetch(options, "/api/v1/mounts"), print_mounts);
  if (is_bad_publication(command.what)) return exit_usage;
  command.mount = mirror::mount_path_of(command.mount);
  const auto point = MountPoint::open(command.mount, MountPoint::Parents::create);
  if (!point) return mount_failed(point.error());
  {
    const Descriptor lock = point->lock();
    const auto listing = fetch_mounts(options);
    if (!listing) return exit_failed;
    if (is_own_stale_link(*listing, *point)) static_cast<void>(point->detach());
    const MountJson shown = mount_shown_at(*listing, *point);
    // Releases before 0.5 refuse the parameter. A mount keeps its site, because a reboot may change
    // device numbers.
    if (listing->contains("volume_prefix"))
      command.site = shown.is_null() ? point->site() : shown.value("site", "");
    if (const auto fit = check_mount_point(command, *point, shown); !fit)
      return mount_failed(fit.error());
    if (command.replace) release_replaced(options, *listing, command.mount);
  }
  catch_interruption();
  std::optional<MountJson> job;
  auto mount = std::make_optional<MountJson>();
  // The job may return the directory's present volume, which another `--replace` then releases.
  for (int attempt = 0; mount && mount->is_null(); ++attempt) {
    if (attempt == mount_attempts_max)
      return mount_failed({"other commands keep ending the volume; mount it again"});
    job = run_job(options, Verb::mount, command);
    if (!job) return exit_failed;
    if (job->value("state", "") != "done") {
      if (options.json) print_json(*job);
      return mount_failed({job->value("resolved", "") + ": " + job->value("problem", "")});
    }
    mount = place_volume(options, command, point, job->value("volume", ""));
  }
  if (mount && job->contains("warning")) (*mount)["warning"] = job->at("warning");
  if (mount && mirror::is_noexec(command.mount))
    print_error(
        "warning: programs and libraries do not run from this mount, because waggled's "
        "node.data_dir is on a noexec file system; copy them with `waggle get`");
  return show_mounted(options, mount);
}

int run_umount(const Options& options, const NodeCommandOptions& command) {
  if (command.all || !command.nodes.empty()) {
    if (command.mount.starts_with('/'))
      return run_on_nodes(
          options,
          command_target(Verb::umount, command.mount, {.nodes = command.nodes, .all = command.all}),
          format_outcome);
    print_error("with --nodes or --all, the directory must be an absolute path");
    return exit_usage;
  }
  const std::string directory = mirror::mount_path_of(command.mount);
  const int code = unmount_here(options, directory);
  if (code != exit_ok && options.json) print_json({{"directory", directory}, {"state", "failed"}});
  return code;
}

}  // namespace waggle::cli
