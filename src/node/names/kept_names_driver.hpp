// The names that this node has kept, in memory and in a journal, so that they outlive a restart of
// the whole cluster.
#pragma once

#include "node/names/name_journal.hpp"
#include "node/system/journal_driver.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace waggle::node {

/// A crash may lose the latest names, which the origin still has.
class KeptNames {
 public:
  /// Reads the journal if there is one; the file is created with the first name.
  /// @param writer  must outlive the object  @param names_max  beyond this the oldest name goes
  KeptNames(StateWriter& writer, std::string path, std::size_t names_max);

  void insert(const KeptName& name, bool must_sync = false);
  [[nodiscard]] const std::map<std::uint64_t, KeptName>& all() const { return names_; }
  /// True if the file was damaged or unreadable, so that names may be missing.
  [[nodiscard]] bool was_damaged() const { return was_damaged_; }

 private:
  void remember(const KeptName& name);

  std::size_t names_max_;
  std::map<std::uint64_t, KeptName> names_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> by_age_;  ///< observed_ms and key
  Journal journal_;
  bool was_damaged_ = false;
};

}  // namespace waggle::node
