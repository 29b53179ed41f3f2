// The ring's pre-shared keys, and the random schedule of session moves.
#include "transfer/session/key_rotation.hpp"

#include "base/assert.hpp"
#include "base/bytes.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace waggle::transfer {

KeyRotation::KeyRotation(const KeyRing& keys, Duration window, RandomSource& random)
    : window_(window), random_(random) {
  set_keys(keys);
}

void KeyRotation::set_keys(const KeyRing& keys) {
  WAGGLE_ASSERT(!keys.empty());
  psks_.clear();
  for (const ClusterKey& key : keys) psks_.push_back(key.derive("psk"));
}

bool KeyRotation::is_valid(const SecretKey& psk) const {
  return std::find(psks_.begin(), psks_.end(), psk) != psks_.end();
}

bool KeyRotation::begin_round(std::vector<NodeId> peers) {
  pending_ = std::move(peers);
  is_running_ = !pending_.empty();
  if (is_running_) delay_max_ = 2 * (window_ / static_cast<Duration::rep>(pending_.size()));
  return is_running_;
}

std::optional<KeyRotation::Move> KeyRotation::next_move() {
  if (pending_.empty()) return std::nullopt;
  std::swap(pending_.back(), pending_[random_below(pending_.size())]);
  const std::uint64_t delay = random_below(static_cast<std::uint64_t>(delay_max_.count()) + 1);
  const Move move{pending_.back(), Duration(static_cast<Duration::rep>(delay))};
  pending_.pop_back();
  return move;
}

std::uint64_t KeyRotation::random_below(std::uint64_t bound) {
  return random_.next_number() % bound;
}

}  // namespace waggle::transfer
