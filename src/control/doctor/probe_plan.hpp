// What the doctor has to probe, taken from the configuration and the member list. No I/O.
#pragma once

#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "config/config.hpp"
#include "control/doctor/diagnosis.hpp"
#include "gossip/gossip.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace waggle::node {

struct ProbePlan {
  /// Of the alive members, and again of those that do not answer.
  static constexpr std::size_t members_max = 64;

  ops::DoctorFacts facts;  ///< those that need no probe
  struct Hint {
    std::string text, host;
    std::uint16_t port = 0;
  };
  std::vector<Hint> hints;
  std::vector<Endpoint> own;  ///< what this node advertises
  struct Member {
    NodeId id;
    std::string name;
    std::vector<Endpoint> endpoints;  ///< not empty
    bool is_alive = false;
  };
  std::vector<Member> members;          ///< alive ones first; not this node, and none that left
  std::vector<std::string> registries;  ///< as in `ns`
};

/// @param running  the configuration of the start
/// @param latest   that of the last reload
[[nodiscard]] ProbePlan plan_probes(const Config& running, const Config& latest,
                                    const std::vector<gossip::Member>& members);

}  // namespace waggle::node
