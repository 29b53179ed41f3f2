// Findings about the data directory, its disk, containerd's content store, and local buckets.
#include "base/user_text.hpp"
#include "control/doctor/checks.hpp"

#include <algorithm>
#include <cstdint>
#include <string>

namespace waggle::ops::doctor {
namespace {

std::string free_space_advice(const DoctorFacts& facts) {
  if (!facts.disks.empty() && !facts.is_disk_full)
    return "free space on the disks, or add one to cache.disks";
  return "free space on the file system of " + facts.data_dir +
         " (`waggle gc` deletes unused partial downloads), or move node.data_dir to a larger disk";
}

Finding judge_data_dir(const DoctorFacts& facts) {
  if (!facts.missing_mount.empty()) {
    return {Level::fail, "data_dir",
            facts.missing_mount + " is in /etc/fstab but not mounted, so " + facts.data_dir +
                " lies on another disk and this node has none of its data",
            "stop waggled, mount the disk and start it again; add RequiresMountsFor=" +
                facts.data_dir + " to the unit's [Unit] section"};
  }
  if (facts.disk_state == "hung" || facts.disk_state == "failed") {
    return {Level::fail, "data_dir",
            "the disk of " + facts.data_dir + " is " + facts.disk_state +
                (facts.data_dir_problem.empty() ? "" : ": " + facts.data_dir_problem) +
                (facts.is_disk_readable ? "; nothing new is cached"
                                        : "; this node serves only what peers and origins have"),
            "check the disk with `dmesg`; waggled uses it again as soon as it works"};
  }
  if (facts.data_dir_problem.empty() && facts.is_data_dir_noexec) {
    return {
        Level::warn, "data_dir",
        facts.data_dir +
            " is on a noexec file system, so programs and libraries do not run from `waggle mount`",
        "if they should, mount that file system with the option exec or move node.data_dir; then "
        "restart waggled and mount them again"};
  }
  if (facts.data_dir_problem.empty())
    return {Level::ok, "data_dir", facts.data_dir + " is writable", ""};
  const std::string what = "cannot write to " + facts.data_dir + ": " + facts.data_dir_problem;
  if (facts.is_disk_full)
    return {Level::fail, "data_dir", "the disk is full; " + what, free_space_advice(facts)};
  return {Level::fail, "data_dir", what,
          "make node.data_dir writable for waggled's user (uid " + std::to_string(facts.user_id) +
              "), and check the disk for errors"};
}

Finding judge_disk(const DoctorFacts& facts) {
  const std::string usage = "the cache uses " + format_bytes(facts.cache_bytes, UnitStyle::fixed) +
                            " of at most " + format_bytes(facts.cache_max_bytes, UnitStyle::fixed);
  const std::string available = format_bytes(facts.disk_free_bytes, UnitStyle::fixed) + " free";
  const auto has_room = [](const DoctorFacts::Disk& disk) {
    return disk.info.is_listed && disk.info.state == "healthy";
  };
  if (facts.disk_free_bytes >= facts.min_free_bytes || std::ranges::any_of(facts.disks, has_room))
    return {Level::ok, "disk", available + "; " + usage, ""};
  return {Level::warn, "disk",
          "the disk is too full to cache new content: " + available + ", below cache.min_free (" +
              format_bytes(facts.min_free_bytes, UnitStyle::fixed) + "); " + usage,
          free_space_advice(facts) + (facts.is_disk_full ? "" : ", or lower cache.min_free")};
}

/// waggled-containerd.service does not read waggle.yaml.
std::string store_variable_advice(const std::string& path) {
  return "under systemd, put WAGGLE_CACHE_CONTAINERD_CONTENT_STORE=" + path +
         " into /etc/default/waggled";
}

Finding judge_content_store(const DoctorFacts& facts) {
  using State = DoctorFacts::ContentStore::State;
  const auto& store = facts.content_store;
  if (store.path.empty())
    return {Level::ok, "store", "sharing containerd's content store is turned off", ""};
  const std::string subject = "containerd's content store " + store.path;
  const std::string effect = ", so images that containerd already has are not shared";
  const std::string turn_off = ", or to \"\" if this node has no containerd; then restart waggled";
  if (store.state == State::usable) return {Level::ok, "store", subject + " is readable", ""};
  if (store.state == State::unreadable) {
    return {Level::warn, "store", subject + " cannot be read (" + store.problem + ")" + effect,
            (store.is_default ? "under systemd," : store_variable_advice(store.path) + " and") +
                " check `systemctl status waggled-containerd`; elsewhere, set "
                "cache.containerd.content_store to a bind mount of the store that waggled's user "
                "can read" +
                turn_off};
  }
  // Many machines have no containerd, and nobody changes the default there.
  if (store.state == State::missing && store.is_default && store.found_at.empty())
    return {Level::ok, "store", "there is no containerd content store at " + store.path, ""};
  return {Level::warn, "store",
          subject +
              (store.state == State::missing ? " does not exist" : " holds no containerd data") +
              effect,
          "set cache.containerd.content_store (Helm: containerd.contentStore) to " +
              (store.found_at.empty()
                   ? "the directory io.containerd.content.v1.content in containerd's root"
                   : store.found_at + " (" + store_variable_advice(store.found_at) + ")") +
              turn_off};
}

Finding judge_replicas(const DoctorFacts::Objects& objects) {
  const std::string wanted = std::to_string(objects.replicas);
  if (!objects.is_synced) {
    return {Level::warn, "replicas", "this node has not compared its object table with another's",
            "check the findings about members, udp and tcp; local buckets answer 503 meanwhile"};
  }
  if (objects.lost > 0) {
    return {Level::fail, "replicas",
            "no live node has a good copy of " + counted(objects.lost, "object"),
            "start the nodes that are down; `waggle objects status` names the objects, which "
            "otherwise must be uploaded again or deleted"};
  }
  if (objects.under_replicated > 0 || objects.damaged_here > 0) {
    const std::string damage = "; " + counted(objects.damaged_here, "replica") + " here damaged";
    return {Level::warn, "replicas",
            counted(objects.under_replicated, "object") + " with fewer than " + wanted +
                " confirmed copies" + (objects.damaged_here > 0 ? damage : ""),
            "stop no further node until this ends; if it lasts, start the nodes that are down, add "
            "nodes, or give the cache more room"};
  }
  if (objects.misplaced > 0) {
    return {Level::warn, "replicas",
            counted(objects.misplaced, "object") +
                " with copies in too few zones, or with more than " + wanted,
            "the nodes move them; if this lasts, give each zone enough room and all nodes the same "
            "objects.replicas"};
  }
  return {Level::ok, "replicas", "every local object has its copies (" + wanted + ")", ""};
}

Finding judge_hidden_bucket(const std::string& name) {
  return {Level::warn, "buckets", "objects.buckets." + name + " hides the local bucket " + name,
          "on one node, give that entry another name (keep the store's in `bucket`) and run "
          "`waggle reload`; move the local objects through that node, delete the local bucket, and "
          "restore the name"};
}

}  // namespace

void check_storage(const DoctorFacts& facts, Findings& out) {
  out.push_back(judge_data_dir(facts));
  out.push_back(judge_disk(facts));
  check_disks(facts, out);
  out.push_back(judge_content_store(facts));
  if (facts.objects.entries > 0) out.push_back(judge_replicas(facts.objects));
  for (const std::string& name : facts.hidden_buckets) out.push_back(judge_hidden_bucket(name));
}

}  // namespace waggle::ops::doctor
