// The names that this node has kept, in memory and in a journal, so that they outlive a restart of
// the whole cluster.
#pragma once

#include "node/names/name_journal.hpp"
#include "node/system/append_file_driver.hpp"

#include <cstddef>
#include <map>
#include <string>

namespace waggle::node {

/// Records are appended without fsync: a crash may lose the latest, which the origin still has. If
/// the file cannot be written, that is logged once and the names stay in memory.
class KeptNames {
 public:
  /// Reads the journal if there is one; the file is created with the first name.
  /// @param names_max  when the journal is rewritten, only so many of the latest names stay
  KeptNames(std::string path, std::size_t names_max);

  void insert(const KeptName& name);
  [[nodiscard]] const std::map<std::uint64_t, KeptName>& all() const { return names_; }

 private:
  void rewrite();
  void report(const Result<void>& written);

  AppendFile file_;  ///< the first change rewrites it, which removes a torn end
  std::size_t names_max_;
  std::map<std::uint64_t, KeptName> names_;
  std::size_t appended_ = 0;   ///< since the last rewrite
  bool is_rewritten_ = false;  ///< in this run
  bool has_failed_ = false;
};

}  // namespace waggle::node
