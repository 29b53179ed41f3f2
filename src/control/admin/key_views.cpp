// Converts the results of key_rotation.hpp into the structs of the ops module.
#include "control/admin/key_views.hpp"

#include "control/admin/key_rotation.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace waggle::node {

std::vector<ops::KeyInfo> key_views(const KeyNames& own, const std::vector<gossip::Member>& members,
                                    const std::vector<std::size_t>& sessions) {
  std::vector<ops::KeyInfo> infos;
  for (auto& standing : key_standings(own, members)) {
    ops::KeyInfo info;
    info.id = waggle::to_text(standing.name);
    info.role = to_text(standing.role);
    info.accepted_by = standing.accepted_by;
    info.sealed_with_by = standing.sealed_with_by;
    info.not_accepted_count = standing.lacking.size();
    info.not_accepted_by = std::move(standing.lacking);
    info.not_accepted_by.resize(std::min(info.not_accepted_by.size(), ops::names_listed_max));
    // Own keys come first, in the order of the ring.
    if (infos.size() < sessions.size()) info.sessions = sessions[infos.size()];
    infos.push_back(std::move(info));
  }
  return infos;
}

ops::DoctorFacts::Rotation rotation_view(const KeyNames& own,
                                         const std::vector<gossip::Member>& members,
                                         Duration unchanged_for) {
  ops::DoctorFacts::Rotation facts;
  for (const auto& standing : key_standings(own, members)) {
    if (standing.role == KeyStanding::Role::unknown) {
      if (standing.sealing.empty()) continue;
      if (!facts.mute.empty()) facts.mute += ", ";
      facts.mute += few_of(standing.sealing) + " (key " + waggle::to_text(standing.name) + ")";
    } else if (standing.role == KeyStanding::Role::seals) {
      facts.sealing = waggle::to_text(standing.name);
      facts.members = standing.accepted_by + standing.lacking.size();
      facts.sealed_with_by = standing.sealed_with_by;
      facts.lacking = few_of(standing.lacking);
      facts.lost = few_of(standing.lost);
    } else {
      facts.second = waggle::to_text(standing.name);
      facts.second_accepted_by = standing.accepted_by;
      facts.two_keys_for = unchanged_for;
    }
  }
  return facts;
}

ops::ReloadResult judge_key_change(const KeyNames& current, const KeyNames& fresh,
                                   const std::vector<gossip::Member>& members, bool force) {
  using Outcome = ops::ReloadResult::Outcome;
  const KeyLoss loss = key_loss(current, fresh, members);
  if (loss.none()) return {};
  if (!force) return {Outcome::would_part, loss.to_string(fresh), {}};
  return {Outcome::done,
          {},
          {"the forced key change cuts off members until they get the same keys: " +
           loss.to_string(fresh)}};
}

}  // namespace waggle::node
