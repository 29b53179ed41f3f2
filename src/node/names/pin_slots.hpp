// A name has one value in the index, but nodes may have pinned different ones. Each of those stands
// in a slot, which is a name of its own. A core; format: docs/internals/wire-claims.md.
#pragma once

#include "base/ids.hpp"
#include "content/name_service.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

namespace waggle::node {

struct PinnedValue {
  content::NamedBlob blob;       ///< without a media type
  std::uint64_t created_ms = 0;  ///< wall clock
};

/// The slots of one name as a node sees them. If two nodes take a slot at once, the loser takes
/// another at its next update.
class PinSlots {
 public:
  /// Further values of one name get a slot when one becomes free.
  static constexpr std::size_t count = 8;
  using Records = std::array<std::optional<content::NamedBlob>, count>;

  struct Write {
    std::size_t slot = 0;
    content::NamedBlob record;
  };

  /// A record that cannot be read counts as a free slot.
  explicit PinSlots(const Records& records);

  /// Each once, the newest first. The value of a holder that is down counts, since other nodes may
  /// have pinned it too. @param own  this node's value, which may have no slot
  [[nodiscard]] std::vector<PinnedValue> values(const std::optional<PinnedValue>& own) const;
  /// What this node's slot must hold; nullopt if it has none, and needs or finds none.
  /// @param own  nullopt: this node has no pin of the name
  [[nodiscard]] std::optional<Write> update(
      const NodeId& self, const std::optional<PinnedValue>& own,
      const std::function<bool(const NodeId&)>& is_live) const;

 private:
  struct Slot {
    PinnedValue value;
    NodeId holder;
  };

  std::array<std::optional<Slot>, count> slots_;
};

}  // namespace waggle::node
