// A step that was hashed from a hint counts only if the step before it ended in that hint.
#include "base/crypto/sha256_steps.hpp"

#include "base/crypto/sha256_lanes.hpp"

#include <algorithm>

namespace waggle {

std::vector<Midstate> sha256_in_steps(Sha256& hash, ByteView bytes,
                                      std::span<const Midstate> hints) {
  constexpr std::size_t step = sha256_step_bytes;
  std::vector<Midstate> states;
  bool uses_hints = hash.length() % step == 0;
  while (uses_hints && states.size() < hints.size() && bytes.size() >= step) {
    const auto next = hints.subspan(states.size());
    std::vector<Sha256Lane> lanes(std::min({sha256_lanes(), next.size(), bytes.size() / step}));
    for (std::size_t i = 0; i < lanes.size(); ++i)
      lanes[i] = {i == 0 ? hash.midstate() : next[i - 1], bytes.subspan(i * step, step)};
    sha256_side_by_side(lanes);
    for (std::size_t i = 0; uses_hints && i < lanes.size(); ++i) {
      hash = Sha256(lanes[i].state, hash.length() + step);
      states.push_back(lanes[i].state);
      bytes = bytes.subspan(step);
      uses_hints = lanes[i].state == next[i];
    }
  }
  while (!bytes.empty()) {
    const std::size_t count = std::min<std::uint64_t>(bytes.size(), step - hash.length() % step);
    hash.update(bytes.first(count));
    bytes = bytes.subspan(count);
    if (hash.length() % step == 0) states.push_back(hash.midstate());
  }
  return states;
}

}  // namespace waggle
