// What logs and views call a member.
#pragma once

#include "gossip/gossip.hpp"

#include <string>

namespace waggle::node {

/// The member's name; its id if the member is unknown or has no name.
[[nodiscard]] inline std::string member_name(const gossip::Gossip& gossip, const NodeId& id) {
  const gossip::Member* member = gossip.find(id);
  return member == nullptr || member->name.empty() ? id.to_string() : member->name;
}

}  // namespace waggle::node
