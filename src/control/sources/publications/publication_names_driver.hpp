// Connects the histories of publications to this node's records, index, snapshots and pins.
#pragma once

#include "control/engine/job_driver.hpp"
#include "control/sources/publications/publication_rules.hpp"

namespace waggle::node {

/// Costs nothing to make. All calls on the node's thread.
class PublicationNames {
 public:
  /// @param deps  must outlive the object
  explicit PublicationNames(const JobDeps& deps) : deps_(deps) {}

  /// With what the index knows of the newest version and of the named one.
  [[nodiscard]] PublicationHistory history(const mirror::PublicationName& name) const;
  [[nodiscard]] PublicationHistory::IsHeld is_held() const;
  /// This node's versions, in the order of their latest publications.
  [[nodiscard]] LocalVersions local(const std::string& name) const;
  /// Gives a job's new snapshot the terms of its pin. See PinTerms::after().
  void set_terms(Snapshot& snapshot, Pinner pinner, std::uint64_t ttl_end_ms) const;
  /// Follows `rm` on this node: frees the name if no copy is left. Others may be removing theirs
  /// just now.
  boost::asio::awaitable<void> forget(mirror::PublicationName name) const;
  /// Carries out the PublicationUpkeep.
  /// @param only  a name; empty: all  @return the versions that were removed while this node was
  /// away
  [[nodiscard]] std::vector<mirror::PublicationName> reconcile(const std::string& only = {}) const;

 private:
  /// With these versions of this node, and what the index says of them.
  [[nodiscard]] PublicationHistory history_of(const std::string& name,
                                              const std::vector<LocalVersions::Version>& own) const;
  /// @param records  gets the changes of the records
  void carry_out(const std::string& name, PublicationUpkeep upkeep, NameChanges& records) const;

  const JobDeps& deps_;
};

}  // namespace waggle::node
