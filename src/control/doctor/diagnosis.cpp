// The checks of the node itself, and the order of all checks. The others are in ops/doctor/.
#include "control/doctor/diagnosis.hpp"

#include "base/user_text.hpp"
#include "control/doctor/checks.hpp"

#include <algorithm>
#include <array>
#include <cstdio>

namespace waggle::ops {
namespace doctor {
namespace {

constexpr Duration rotation_unfinished_after = std::chrono::hours(24);
constexpr Duration skew_warn = std::chrono::seconds(30);
constexpr Duration skew_fail = std::chrono::minutes(5);

std::string octal(unsigned mode) {
  std::array<char, 8> text{};
  std::snprintf(text.data(), text.size(), "%04o", mode & 07777U);
  return text.data();
}

void check_config(const DoctorFacts& facts, Findings& out) {
  for (const auto& warning : facts.config_warnings) {
    out.push_back(
        {Level::warn, "config", warning, "correct or remove that setting; see waggle.yaml(5)"});
  }
  if (facts.config_warnings.empty())
    out.push_back({Level::ok, "config", "the configuration has no warnings", ""});
}

void check_keys(const DoctorFacts& facts, Findings& out) {
  for (const auto& key : facts.keys) {
    const std::string subject = "key file " + key.path;
    if (key.is_denied) {
      out.push_back({Level::fail, "key",
                     subject + " cannot be read by waggled's user (uid " +
                         std::to_string(facts.user_id) + ")",
                     "give it the owner root, waggled's group and the mode 0640; with the "
                     "packages, `chown root:waggle " +
                         key.path + "` and `chmod 640 " + key.path + "`"});
    } else if (!key.problem.empty()) {
      out.push_back({Level::fail, "key", subject + " cannot be used: " + key.problem,
                     "copy the cluster's key there; for a new cluster, run `waggle keygen " +
                         key.path + "`"});
    } else if ((key.mode & 07U) != 0 || (key.mode & 020U) != 0) {
      out.push_back({Level::fail, "key",
                     subject + " has mode " + octal(key.mode) +
                         ", so other users can read or replace the cluster key",
                     "run `chmod 600 " + key.path +
                         "`, or 640 if waggled reads it through its group; if others could read "
                         "it, rotate the key"});
    } else {
      out.push_back({Level::ok, "key", subject + " is valid and has mode " + octal(key.mode), ""});
    }
  }
}

void check_rotation(const DoctorFacts& facts, Findings& out) {
  const auto& keys = facts.rotation;
  const std::size_t before = out.size();
  const auto warn = [&](std::string what, std::string to_do) {
    out.push_back({Level::warn, "rotation", std::move(what), std::move(to_do)});
  };
  const std::string install = ", add it to cluster.key_files and run `waggle reload`";
  if (!keys.lacking.empty()) {
    warn("this node's primary key " + keys.sealing + " is not accepted by " + keys.lacking,
         "copy the key to those members" + install);
  }
  if (!keys.mute.empty()) {
    warn("this node lacks the primary key of " + keys.mute, "copy that key to this node" + install);
  }
  if (!keys.lost.empty()) {
    warn("these members do not answer, and were last seen without key " + keys.sealing + ": " +
             keys.lost,
         "if they are running, copy the key to them" + install);
  }
  if (!keys.second.empty() && keys.two_keys_for >= rotation_unfinished_after) {
    warn("this node has had two keys for " +
             std::to_string(keys.two_keys_for / std::chrono::hours(1)) +
             " h: " + std::to_string(keys.sealed_with_by) + " of " +
             counted(keys.members, "member") + " have primary key " + keys.sealing + ", " +
             std::to_string(keys.second_accepted_by) + " accept " + keys.second,
         "finish the rotation: promote the new key on all members, then retire the old one");
  }
  if (out.size() == before)
    out.push_back({Level::ok, "rotation", "every live member accepts key " + keys.sealing, ""});
}

void check_identity(const DoctorFacts& facts, Findings& out) {
  for (const auto& clone : facts.clones) {
    const std::string other =
        clone.other_address + (clone.other_name.empty() ? "" : " (" + clone.other_name + ")");
    out.push_back({clone.is_self ? Level::fail : Level::warn, "identity",
                   clone.is_self ? "another process, at " + other + ", has this node's ID"
                                 : "two processes have the node ID of member " + clone.name +
                                       ": at " + clone.address + " and at " + other,
                   "this happens when a disk is cloned; on one of the two, stop waggled, remove "
                   "node.data_dir/identity and start it again"});
  }
  if (facts.clones.empty()) out.push_back({Level::ok, "identity", "no node ID is duplicated", ""});
}

void check_clock(const DoctorFacts& facts, Findings& out) {
  const auto worst =
      std::max_element(facts.skews.begin(), facts.skews.end(), [](const auto& a, const auto& b) {
        return std::chrono::abs(a.ahead) < std::chrono::abs(b.ahead);
      });
  if (worst != facts.skews.end() && std::chrono::abs(worst->ahead) >= skew_warn) {
    const bool fatal = std::chrono::abs(worst->ahead) >= skew_fail;
    const bool is_ahead = worst->ahead > Duration::zero();
    out.push_back(
        {fatal ? Level::fail : Level::warn, "clock",
         "this node's clock is " +
             format_seconds(to_seconds(std::chrono::abs(worst->ahead)), UnitStyle::fixed) +
             (is_ahead ? " ahead of " : " behind ") + worst->of,
         "start a time service (chrony, systemd-timesyncd); tokens, signatures and "
         "certificates need the right time"});
  } else if (!facts.clock_synchronised) {
    out.push_back({Level::ok, "clock",
                   "no skew was found; waggled may not ask the kernel, but `timedatectl` can", ""});
  } else if (!*facts.clock_synchronised) {
    out.push_back({Level::warn, "clock", "the kernel reports that the clock is not synchronized",
                   "start a time service (chrony, systemd-timesyncd), unless a hypervisor sets the "
                   "clock"});
  } else {
    out.push_back({Level::ok, "clock", "the clock is synchronized", ""});
  }
}

void check_index(const DoctorFacts& facts, Findings& out) {
  if (facts.ready) {
    out.push_back({Level::ok, "index", "the content index is ready", ""});
  } else {
    out.push_back(
        {Level::fail, "index", "this node is not ready, so clients bypass it",
         "wait until 10 s after the start; a node that is shutting down stays not ready"});
  }
}

void check_paused(const DoctorFacts& facts, Findings& out) {
  if (!facts.is_paused) return out.push_back({Level::ok, "paused", "this node is not paused", ""});
  out.push_back(
      {Level::warn, "paused",
       "an operator has paused this node" +
           (facts.pause_left
                ? " for another " + format_seconds(to_seconds(*facts.pause_left), UnitStyle::fixed)
                : "") +
           ": it starts no transfers with peers, and fetches cache misses from upstream",
       "run `waggle resume` to end the pause"});
}

void check_drain(const DoctorFacts& facts, Findings& out) {
  if (facts.drain == DoctorFacts::Drain::none)
    return out.push_back({Level::ok, "drain", "this node is not drained", ""});
  const bool is_done = facts.drain == DoctorFacts::Drain::done;
  out.push_back(
      {Level::warn, "drain",
       std::string(is_done ? "this node is drained" : "this node is draining") +
           ": it takes no replicas and no pins of publications, and `--all` and "
           "`--nodes` leave it out",
       std::string(is_done ? "remove the node" : "wait for the end with `waggle drain --stay`") +
           ", or run `waggle drain --cancel` to keep it"});
}

}  // namespace
}  // namespace doctor

std::vector<Finding> diagnose(const DoctorFacts& facts) {
  using namespace doctor;
  Findings out;
  for (const auto check :
       {check_config, check_keys, check_rotation, check_identity, check_clock, check_index,
        check_paused, check_drain, check_network, check_storage, check_upstreams}) {
    check(facts, out);
  }
  // Member names and the messages of servers are foreign text.
  for (Finding& finding : out) {
    finding.what = printable_text(finding.what);
    finding.to_do = printable_text(finding.to_do);
  }
  return out;
}

}  // namespace waggle::ops
