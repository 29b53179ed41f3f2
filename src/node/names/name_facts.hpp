// The refusals of origins and the refutations of bytes, as the name records have them. A core.
// Format: docs/internals/name-records.md.
#pragma once

#include "node/names/name_records.hpp"

#include <map>

namespace waggle::node {

/// A change counts at once, although the table shows it only after its write.
class NameFacts {
 public:
  explicit NameFacts(NameRecords records) : records_(records) {}

  /// nullopt if nothing is recorded; false if the origin has admitted the caller since.
  [[nodiscard]] std::optional<bool> refusal(std::string_view name) const;
  /// The time of the last refutation, in ms since 1970.
  [[nodiscard]] std::optional<std::uint64_t> refutation(std::string_view name) const;

  // These return what the table must be told: nothing if it knows that, and nullopt at its limit.
  [[nodiscard]] std::optional<NameChanges> set_refused(std::string_view name, bool refuses);
  [[nodiscard]] std::optional<NameChanges> refute(std::string_view name, std::uint64_t time_ms);
  /// The table shows all changes so far.
  void written() { unwritten_.clear(); }

 private:
  [[nodiscard]] std::optional<NameChanges> change(NameChange change, std::size_t count_max);

  NameRecords records_;
  std::map<std::pair<RecordKind, std::string>, std::optional<Bytes>> unwritten_;
};

}  // namespace waggle::node
