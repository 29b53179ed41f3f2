// Key rotation for open sessions: which cluster keys are valid, and when each session that uses the
// secondary key is dialled again under the primary one. TcpDriver does the dialling.
#pragma once

#include "base/crypto/keys.hpp"
#include "base/crypto/random_source.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// A session's key is identified by the pre-shared key (PSK) that its handshake derived from it.
/// Sessions move in rounds: one at a time, in random order and spread over a window, so that
/// promoting a key in the whole cluster causes no burst of handshakes.
class KeyRotation {
 public:
  struct Move {
    NodeId peer;
    Duration delay{};  ///< after the previous move
  };

  /// @param window  the mean duration of a round
  /// @param random  must outlive the object
  KeyRotation(const KeyRing& keys, Duration window, RandomSource& random);

  /// @pre `keys` is not empty
  void set_keys(const KeyRing& keys);
  /// In the order of the ring.
  [[nodiscard]] const std::vector<SecretKey>& psks() const { return psks_; }
  [[nodiscard]] bool is_valid(const SecretKey& psk) const;
  [[nodiscard]] bool is_primary(const SecretKey& psk) const { return psk == psks_.front(); }

  /// Plans one move for each peer. Returns false, and ends the rotation, if there are none.
  [[nodiscard]] bool begin_round(std::vector<NodeId> peers);
  /// Returns nullopt at the end of the round.
  [[nodiscard]] std::optional<Move> next_move();
  /// True from a round's start until begin_round() finds nothing to move.
  [[nodiscard]] bool is_running() const { return is_running_; }

 private:
  [[nodiscard]] std::uint64_t random_below(std::uint64_t bound);

  Duration window_;
  RandomSource& random_;
  std::vector<SecretKey> psks_;
  std::vector<NodeId> pending_;  ///< peers that have not had their move in this round
  Duration delay_max_{};
  bool is_running_ = false;
};

}  // namespace waggle::transfer
