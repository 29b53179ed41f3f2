// What the key `cluster.accept` lets other nodes start on this one.
#pragma once

#include "base/verb.hpp"

#include <algorithm>
#include <vector>

namespace waggle::node {

/// The entry of cluster.accept that allows the verb.
[[nodiscard]] inline std::string accept_entry_of(Verb verb) {
  if (verb == Verb::resume) return "pause";
  if (verb == Verb::umount) return "rm";
  return verb == Verb::bench ? "warm" : verb_name(verb);
}

[[nodiscard]] inline bool is_accepted(Verb verb, const std::vector<std::string>& entries) {
  // `rm` removes pins too, so it includes `unpin`.
  return std::ranges::any_of(entries, [verb](const std::string& entry) {
    return entry == accept_entry_of(verb) || (entry == "rm" && verb == Verb::unpin);
  });
}

}  // namespace waggle::node
