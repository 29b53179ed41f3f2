// Which member reports on the Pins. A core. Design: docs/internals/pins.md.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>

namespace waggle::node {

/// The reporter says so in a shared name. Membership alone cannot choose it, because a member may
/// be of an older release, run outside Kubernetes, or fail to reach the API.
class ReporterRole {
 public:
  /// A reporter that has been unable for this long makes way.
  static constexpr Duration inability_max = std::chrono::seconds(20);
  /// It then leaves the role to others for this long.
  static constexpr Duration rest_time = std::chrono::minutes(1);
  static constexpr Duration claim_step = std::chrono::seconds(1);

  /// A claim ends with its member's incarnation, and so with a restart.
  struct Claim {
    NodeId node{};  ///< zero: nobody
    std::uint64_t incarnation = 0;
    bool operator==(const Claim&) const = default;

    /// Nobody's for any other text than that of to_string().
    [[nodiscard]] static Claim parse(std::string_view text);
    [[nodiscard]] std::string to_string() const {
      return node.to_string() + " " + std::to_string(incarnation);
    }
  };
  struct View {
    Claim self;
    Claim claim;                        ///< the cluster's latest
    bool is_claim_valid = false;        ///< its member is live and stays, with that incarnation
    bool is_able = false;               ///< this node reaches the API, and can write records
    std::span<const NodeId> members{};  ///< the live ones
  };

  /// Call it every second or so. @return the claim to announce
  [[nodiscard]] std::optional<Claim> see(TimePoint now, const View& view);
  [[nodiscard]] bool is_reporter() const { return is_reporter_; }

 private:
  bool is_reporter_ = false;
  TimePoint able_at_{};
  TimePoint rest_end_{};
  std::optional<TimePoint> claim_at_;  ///< while the role is vacant
};

}  // namespace waggle::node
