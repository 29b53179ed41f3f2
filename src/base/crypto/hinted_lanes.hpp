// Hashes consecutive pieces of one stream side by side, from midstates that another node supplied.
// A wrong hint only costs time: a result counts only if its piece really begins in that hint.
#pragma once

#include "base/crypto/sha256_lanes.hpp"

#include <optional>
#include <span>
#include <vector>

namespace waggle {

class HintedLanes {
 public:
  /// @param hints  the supposed state after each piece but the last
  HintedLanes(const Midstate& first, std::span<const Midstate> hints) : begins_{first} {
    begins_.insert(begins_.end(), hints.begin(), hints.end());
    lanes_.reserve(begins_.size());
    for (const Midstate& begin : begins_) lanes_.push_back({begin, {}});
  }

  /// Adds `size` bytes to each piece. Those of piece i begin at `bytes[i * stride]`.
  void update(ByteView bytes, std::size_t size, std::size_t stride) {
    for (std::size_t i = 0; i < lanes_.size(); ++i)
      lanes_[i].bytes = bytes.subspan(i * stride, size);
    sha256_side_by_side(lanes_);
  }

  /// The state after a piece, if it was hashed from `true_begin`.
  [[nodiscard]] std::optional<Midstate> end_of(std::size_t piece,
                                               const Midstate& true_begin) const {
    if (piece >= lanes_.size() || begins_[piece] != true_begin) return std::nullopt;
    return lanes_[piece].state;
  }

 private:
  std::vector<Midstate> begins_;
  std::vector<Sha256Lane> lanes_;
};

}  // namespace waggle
