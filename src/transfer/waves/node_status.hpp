// What a node tells the others about its link and its downloads. It travels like a claim message;
// format: docs/reference/wire-claims.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"

#include <compare>
#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// A node's position among those that download.
struct WavePlace {
  TimePoint wave{};  ///< when its wave began
  /// 0 for the nodes that relay to each other. Followers draw rising numbers, and form a chain.
  std::uint64_t ticket = 0;
  auto operator<=>(const WavePlace&) const = default;
};

struct NodeStatus {
  static constexpr std::size_t segments_max = 32;
  [[nodiscard]] static std::uint64_t mark_of(const SwarmTag& tag);

  std::uint64_t rate = 0;  ///< of its link [bytes/s]; 0: unknown
  bool is_slow = false;    ///< it has found that another node's link is clearly faster
  bool is_fetching = false;
  std::optional<WavePlace> place{};       ///< empty while it downloads no whole blob
  std::optional<WavePlace> feeds{};       ///< the first that it sends to, while its uplink is full
  std::vector<std::uint64_t> segments{};  ///< marks of the provisional swarms in which it pulls

  /// Times are sent as ages, so the clocks need not agree.
  [[nodiscard]] Bytes encode(TimePoint now) const;
  /// Fails for anything else, claim messages included.
  [[nodiscard]] static Result<NodeStatus> decode(TimePoint now, ByteView payload);
  bool operator==(const NodeStatus&) const = default;
};

}  // namespace waggle::transfer
