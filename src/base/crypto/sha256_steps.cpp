// After the first wrong hint, the rest is hashed in order.
#include "base/crypto/sha256_steps.hpp"

#include "base/crypto/hinted_lanes.hpp"

#include <algorithm>

namespace waggle {

std::vector<Midstate> sha256_in_steps(Sha256& hash, ByteView bytes,
                                      std::span<const Midstate> hints) {
  constexpr std::size_t step = sha256_step_bytes;
  std::vector<Midstate> states;
  bool uses_hints = hash.length() % step == 0;
  while (uses_hints && states.size() < hints.size() && bytes.size() >= step) {
    const auto next = hints.subspan(states.size());
    const std::size_t count = std::min({sha256_lanes(), next.size(), bytes.size() / step});
    HintedLanes lanes(hash.midstate(), next.first(count - 1));
    lanes.update(bytes, step, step);
    for (std::size_t i = 0; const auto end = lanes.end_of(i, hash.midstate()); ++i) {
      hash = Sha256(*end, hash.length() + step);
      states.push_back(*end);
      bytes = bytes.subspan(step);
      uses_hints = *end == next[i];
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
