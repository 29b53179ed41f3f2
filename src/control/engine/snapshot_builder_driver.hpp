// The end of every job, whatever its source: records the snapshots, and pins or mounts them.
#pragma once

#include "control/engine/job_source_driver.hpp"

namespace waggle::node {

/// A job that fails leaves snapshots, pins and mounts as they were.
class SnapshotBuilder {
 public:
  /// @param job  must outlive the object
  explicit SnapshotBuilder(const JobContext& job)
      : deps_(job.deps), options_(job.options), progress_(job.progress) {}

  // These three find what would make a download useless.
  /// Fails a mount whose directory shows another version.
  [[nodiscard]] JobStep check_directory(const Snapshot* outline);
  /// Fails if the versions so far, this one and so many bytes more exceed the user's quota.
  [[nodiscard]] JobOutcome check_user_quota(const JobVersion& version,
                                            std::uint64_t more_bytes) const;
  /// What the job's mount adds to the disk for this snapshot.
  [[nodiscard]] std::uint64_t tree_bytes(const Snapshot& snapshot) const;

  /// Follows the refusal of a version that does not fit; may be empty.
  [[nodiscard]] std::string room_advice(const JobVersion& version) const;

  void add(JobVersion version) { made_.push_back(std::move(version)); }
  /// A trouble that may be retried at once means that damaged blobs have left the cache. @pre add()
  /// was called
  [[nodiscard]] JobStep finish();
  /// Instead of add() and finish(), for a repair: the version takes the place and the pins of the
  /// same version, if that has other metadata.
  [[nodiscard]] JobStep renew(JobVersion version);

 private:
  [[nodiscard]] bool pins_anew() const { return options_.pin && !options_.repaired; }
  [[nodiscard]] std::vector<SnapshotPtr> shown() const;
  /// True if the job mounts the snapshot where it is not shown yet.
  [[nodiscard]] bool needs_tree(const Snapshot& snapshot) const;
  /// Fails if the job's pin or mount would undo that of a later command.
  [[nodiscard]] JobOutcome check_order() const;
  [[nodiscard]] JobStep record();
  [[nodiscard]] JobStep mount();
  void pin_for(const std::string& owner, const JobVersion& made, cache::PinTable& table) const;
  [[nodiscard]] JobStep pin();

  const JobDeps& deps_;
  const WarmOptions& options_;
  JobProgress& progress_;
  std::vector<JobVersion> made_;
  /// Each with the owners that get a pin of it.
  std::vector<std::pair<const JobVersion*, std::set<std::string>>> to_pin_;
  bool has_volume_ = false;
};

}  // namespace waggle::node
