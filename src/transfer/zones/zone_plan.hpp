// Which zones exchange one blob with this node's zone. Reasons: docs/design/zones.md.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

namespace waggle::transfer {

using Zone = std::uint64_t;  ///< see ClusterView::zone

/// A zone with a holder serves itself. All zones without one form a *group* with one such zone,
/// their *supplier*. Nodes that know the same holders and wanters compute the same groups.
class ZonePlan {
 public:
  enum class Mode : std::uint8_t {
    fenced,  ///< `transfer.cross_zone: origin`: other zones do not count
    grouped,
    open,  ///< this zone's holders have failed, so any node may be asked
  };

  ZonePlan(Zone own, Mode mode) : own_(own), mode_(mode) {}

  void set_mode(Mode mode) { mode_ = mode; }
  /// @param salt  of the blob, so that blobs have different suppliers
  void update(std::set<Zone> with_holders, const std::set<Zone>& with_wanters, std::uint64_t salt);

  [[nodiscard]] Zone own() const { return own_; }
  [[nodiscard]] Mode mode() const { return mode_; }
  /// The zone whose holders supply this node's group. Empty if there are no holders.
  [[nodiscard]] std::optional<Zone> supplier() const { return supplier_of(own_); }
  /// Equal for the nodes that share one download from the origin; 0 for the whole cluster.
  [[nodiscard]] std::uint64_t origin_scope() const {
    return mode_ == Mode::fenced ? 2 * own_ + 1 : 0;
  }
  /// The same for the nodes that share one download from holders.
  [[nodiscard]] std::uint64_t holder_scope() const {
    return supplier() == supplier_of_rest_ ? origin_scope() : 2 * own_ + 1;
  }
  /// True if the zone's wanters and this node relay a holder's blocks to each other.
  [[nodiscard]] bool is_in_group(Zone zone) const;
  /// True if this node may request chunks of such a node.
  [[nodiscard]] bool reaches(Zone zone, bool is_holder) const;

 private:
  [[nodiscard]] std::optional<Zone> supplier_of(Zone zone) const {
    return mode_ != Mode::grouped || with_holders_.contains(zone) ? zone : supplier_of_rest_;
  }

  Zone own_;
  Mode mode_;
  std::set<Zone> with_holders_;
  std::optional<Zone> supplier_of_rest_;
};

}  // namespace waggle::transfer
