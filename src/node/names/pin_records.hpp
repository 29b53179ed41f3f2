// Which versions of tags, branches and sets of objects are pinned, and in which order. A core.
#pragma once

#include "content/version_choice.hpp"
#include "node/names/name_records.hpp"

#include <map>

namespace waggle::node {

/// A pinned version has one record, however many nodes pin it. Its keeper deletes it with its own
/// pin, and another node with that pin then writes it again.
class PinRecords {
 public:
  using Pins = std::multimap<std::string, content::HeldVersion>;

  PinRecords(NameRecords records, const NodeId& self) : records_(records), self_(self) {}

  [[nodiscard]] std::vector<content::HeldVersion> of(std::string_view name) const;
  [[nodiscard]] bool is_full() const {
    return records_.count(RecordKind::pin) >= NameRecords::pins_max;
  }
  /// Makes this the name's last pin, whatever the clocks say.
  [[nodiscard]] NameChange pin(std::string_view name, const content::NamedBlob& root,
                               std::uint64_t now_ms);
  /// What makes the records agree with this node's pins.
  [[nodiscard]] NameChanges reconcile(const Pins& own,
                                      const std::function<bool(const NodeId&)>& is_live);

 private:
  [[nodiscard]] NameChange record(const std::string& key, const content::NamedBlob& root) const;

  NameRecords records_;
  NodeId self_;
  std::map<std::string, std::uint64_t, std::less<>>
      times_;  ///< of this node's pins, by key, as last recorded
};

}  // namespace waggle::node
