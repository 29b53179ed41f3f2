// What `unpin --all` leaves for the nodes that were down. A core.
// Format: docs/internals/name-records.md.
#pragma once

#include "node/names/name_records.hpp"

namespace waggle::node {

/// Ends the pins of a name that were made before a time.
struct Unpin {
  std::string what;                   ///< as in the command
  std::optional<std::uint32_t> user;  ///< only this user's publications; nullopt: an operator's
  std::uint64_t time_ms = 0;
  auto operator<=>(const Unpin&) const = default;

  /// For a pin of the name. @param owner  of a publication
  [[nodiscard]] bool ends(std::uint64_t pinned_ms, std::optional<std::uint32_t> owner) const {
    return pinned_ms <= time_ms && (!user || user == owner);
  }
};

class UnpinRecords {
 public:
  explicit UnpinRecords(NameRecords records) : records_(records) {}

  /// It replaces an earlier one of the same name and user, and at the limit the oldest of all.
  [[nodiscard]] NameChanges record(const Unpin& unpin) const;
  [[nodiscard]] std::vector<Unpin> all() const;
  /// The time of a new pin, which no recorded command ends, whatever the clocks say.
  [[nodiscard]] std::uint64_t time_for_pin(std::uint64_t now_ms) const;

 private:
  NameRecords records_;
};

}  // namespace waggle::node
