// Findings about the entries of cache.disks, and about a disk that could be one.
#include "base/limits.hpp"
#include "base/user_text.hpp"
#include "control/doctor/checks.hpp"

#include <algorithm>
#include <cstdint>
#include <string>

namespace waggle::ops::doctor {
namespace {

/// An unused file system is named if it has so many times the size of the cache's free.
constexpr std::uint64_t unused_factor_min = 4;
/// Below this, it is more likely a boot disk than a store for models.
constexpr std::uint64_t unused_warning_bytes_min = 256 * limits::GiB;

Finding judge_unlisted(const DoctorFacts::Disk& disk) {
  const DiskInfo& info = disk.info;
  if (info.blobs == 0) {
    return {
        Level::warn, "disks",
        info.path +
            " was removed from cache.disks and cannot be read, so what is left there is not used",
        "if `waggle objects status` reports lost objects, list it again; this finding ends with "
        "the next restart"};
  }
  return {Level::warn, "disks",
          info.path + " is not in cache.disks, but " + format_bytes(info.bytes) +
              " are left there in " + counted(info.blobs, "blob") + ", with " +
              counted(disk.replicas, "replica") + " of local objects; they are still served",
          "to keep them, list it again, or stop waggled and copy its blobs/ and midstates/ to a "
          "listed disk with `cp -a`; then delete those two"};
}

Finding judge_listed(const DiskInfo& info, const DoctorFacts& facts) {
  const std::string state =
      info.path + " is " + info.state + (info.problem.empty() ? "" : ": " + info.problem);
  if (info.state == "missing" && info.problem.contains("belongs to"))
    return {Level::fail, "disks", state, "check that the right disk is mounted there"};
  if (info.state == "missing") {
    return {Level::fail, "disks", state,
            "mount its disk, with a directory that uid " + std::to_string(facts.user_id) +
                " may write, or remove it from cache.disks; to use the path as it is now, make " +
                info.path + "/waggle-disk an empty file"};
  }
  if (info.state == "full")
    return {Level::warn, "disks", state + "; it takes no new content",
            info.problem.empty() ? "free space there, or lower cache.min_free"
                                 : "delete other files there"};
  if (info.state != "healthy")
    return {Level::fail, "disks", state,
            "check the disk with `dmesg`; waggled uses it again as soon as it works"};
  const auto first = std::ranges::find_if(facts.disks, [&info](const DoctorFacts::Disk& other) {
    return other.info.is_listed && other.info.device == info.device;
  });
  if (info.device != 0 && &first->info != &info) {
    return {Level::warn, "disks",
            info.path + " and " + first->info.path + " lie on one file system",
            "if one of them is meant to be another disk, mount that; else list only one"};
  }
  return {Level::ok, "disks", state + ", with " + format_bytes(info.free_bytes) + " free", ""};
}

}  // namespace

void check_disks(const DoctorFacts& facts, Findings& out) {
  for (const DoctorFacts::Disk& disk : facts.disks)
    out.push_back(disk.info.is_listed ? judge_listed(disk.info, facts) : judge_unlisted(disk));
  const DoctorFacts::FileSystem& unused = facts.unused_file_system;
  if (unused.free_bytes / unused_factor_min > facts.disks_total_bytes) {
    const std::string text = unused.mount_point + " (" + unused.device + ") has " +
                             format_bytes(unused.free_bytes) +
                             " free that waggle does not use; the cache's disks have " +
                             format_bytes(facts.disks_total_bytes) + " in all";
    const bool is_large = unused.free_bytes >= unused_warning_bytes_min;
    out.push_back({is_large ? Level::warn : Level::ok, "unused_disk", text,
                   is_large
                       ? "add a directory on that file system to cache.disks, and restart waggled"
                       : ""});
  }
  if (facts.lost_pinned_blobs > 0) {
    out.push_back({Level::warn, "lost_files",
                   "the pins lack " + counted(facts.lost_pinned_blobs, "blob") +
                       ", which waggled tries to fetch again",
                   "if this stays, the log says why; `waggle ls --names` shows which pins. Repeat "
                   "the command that made one, or unpin it"});
  }
  for (const std::string& directory : facts.damaged_mounts) {
    out.push_back({Level::warn, "lost_files",
                   directory + " has lost or damaged files, which waggled tries to fetch again",
                   "if this stays, the log says why; its `waggle mount` command repairs it with "
                   "your credentials"});
  }
  for (const std::string& directory : facts.outdated_mounts) {
    out.push_back(
        {Level::fail, "mounts",
         "the files of " + directory + " have changed on the disks, and waggled may not mount",
         "run its `waggle mount` command again"});
  }
}

}  // namespace waggle::ops::doctor
