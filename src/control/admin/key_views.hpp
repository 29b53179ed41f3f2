// The state of a key rotation as `waggle status`, `waggle doctor` and `waggle reload` report it.
// No I/O.
#pragma once

#include "base/crypto/keys.hpp"
#include "base/time.hpp"
#include "control/doctor/diagnosis.hpp"
#include "gossip/gossip.hpp"
#include "ops/http_api.hpp"

#include <cstddef>
#include <vector>

namespace waggle::node {

/// This node's keys in the order of its ring, then the keys that only other members hold.
/// @param sessions  open transfer sessions per own key, in the order of the ring
[[nodiscard]] std::vector<ops::KeyInfo> key_views(const KeyNames& own,
                                                  const std::vector<gossip::Member>& members,
                                                  const std::vector<std::size_t>& sessions);

/// @param unchanged_for  time since this node's keys last changed
[[nodiscard]] ops::DoctorFacts::Rotation rotation_view(const KeyNames& own,
                                                       const std::vector<gossip::Member>& members,
                                                       Duration unchanged_for);

/// Decides whether a reload may replace the keys. A change that cuts off live members is refused
/// (would_part); with `force` it is allowed (done) with a warning.
[[nodiscard]] ops::ReloadResult judge_key_change(const KeyNames& current, const KeyNames& fresh,
                                                 const std::vector<gossip::Member>& members,
                                                 bool force);

}  // namespace waggle::node
