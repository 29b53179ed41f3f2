// The doctor's checks by subject, and the helpers for their texts. Internal to
// control/doctor/diagnosis.cpp.
#pragma once

#include "base/user_text.hpp"
#include "control/doctor/diagnosis.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace waggle::ops::doctor {

using Level = Finding::Level;
using Findings = std::vector<Finding>;

/// members, hints, cluster, udp, tcp, mtu, versions.
void check_network(const DoctorFacts& facts, Findings& out);
/// disks, unused_disk, mounts.
void check_disks(const DoctorFacts& facts, Findings& out);
/// data_dir, disk, those of check_disks(), store, replicas.
void check_storage(const DoctorFacts& facts, Findings& out);
/// upstream, pause, huggingface, buckets.
void check_upstreams(const DoctorFacts& facts, Findings& out);

/// "1 member", "2 members".
inline std::string counted(std::size_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

/// "a, b, c", or the first few "and 12 more".
inline std::string listed(const std::vector<std::string>& items) {
  constexpr std::size_t shown_max = 10;
  return comma_list(items, shown_max);
}

}  // namespace waggle::ops::doctor
