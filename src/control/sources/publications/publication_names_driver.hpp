// Connects the histories of publications to this node's records, index, snapshots and pins.
#pragma once

#include "control/engine/job_driver.hpp"
#include "control/sources/publications/publication_history.hpp"

namespace waggle::node {

/// Costs nothing to make. All calls on the node's thread.
class PublicationNames {
 public:
  /// @param deps  must outlive the object
  explicit PublicationNames(const JobDeps& deps) : deps_(deps) {}

  /// With what the index knows of the newest version and of the named one.
  [[nodiscard]] PublicationHistory history(const mirror::PublicationName& name) const;
  [[nodiscard]] PublicationHistory::IsHeld is_held() const;
  /// Follows `rm` on this node: frees the name if no copy is left. Others may be removing theirs
  /// just now.
  boost::asio::awaitable<void> forget(mirror::PublicationName name) const;
  /// Records this node's versions, follows their visibility, and ends their pins when it is time.
  /// @param only  a name; empty: all  @return the versions that were removed while this node was
  /// away
  [[nodiscard]] std::vector<mirror::PublicationName> reconcile(const std::string& only = {}) const;

 private:
  void end_pins(const PublicationHistory& history, const Snapshot& snapshot) const;
  /// Opens or closes this node's copy and its mounts.
  void set_visibility(SnapshotPtr snapshot, bool is_public) const;

  const JobDeps& deps_;
};

}  // namespace waggle::node
