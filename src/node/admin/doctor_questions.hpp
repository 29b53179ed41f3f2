// The input of the doctor's examination, taken from the configuration and the member list. No I/O.
#pragma once

#include "base/endpoint.hpp"
#include "gossip/gossip.hpp"
#include "node/config/config.hpp"
#include "ops/doctor.hpp"

#include <map>
#include <string>
#include <vector>

namespace waggle::node {

/// What the examination starts from.
struct DoctorQuestions {
  ops::DoctorFacts facts;  ///< what the node knows by itself
  std::vector<std::string> key_files;
  struct Hint {
    std::string text, host, port;
  };
  std::vector<Hint> hints;
  std::vector<Endpoint> own;  ///< what this node advertises
  /// By name: where the members are, self not included.
  std::map<std::string, Endpoint> members;
  std::vector<std::string> registries;  ///< as in `ns`
};

/// The caller adds the key files, warnings, and the facts on keys, clones, readiness and disk.
[[nodiscard]] DoctorQuestions doctor_questions(const ConfigResult& config,
                                               const std::vector<gossip::Member>& members);

}  // namespace waggle::node
