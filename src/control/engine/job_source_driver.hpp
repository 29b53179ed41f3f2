// What a kind of content adds to a job: it resolves a name to a version and its files, and fetches
// one file. Design: docs/internals/snapshots.md.
#pragma once

#include "control/engine/job_blobs_driver.hpp"
#include "control/engine/job_target_driver.hpp"
#include "control/snapshots/snapshot.hpp"

namespace waggle::node {

/// The job as its sources see it.
struct JobContext {
  const JobDeps& deps;
  const WarmOptions& options;
  JobCore& core;
  JobProgress& progress;
  JobBlobs& blobs;
  /// Begins the files that were added, although the source is still resolving. They get no
  /// admission, so they must be known to fit.
  std::function<void()> fetch_early;
  JobTarget* target = nullptr;        ///< may be null
  std::weak_ptr<const void> owner{};  ///< keeps all of this and the sources alive

  /// The origin has not confirmed that this version is the current one.
  void warn_last_known(const std::string& version, std::string_view origin) const;
  /// Completes a new snapshot's selection and time, which orders the versions of a name.
  /// @param known_ms  of an unconfirmed version: its present time, which a further copy must not
  ///                  renew
  [[nodiscard]] SnapshotPtr seal(Snapshot snapshot,
                                 std::optional<std::uint64_t> known_ms = std::nullopt) const;
};

/// One attempt at one file.
class FileFetch {
 public:
  FileFetch(const JobContext& job, std::size_t index) : job_(job), index_(index) {}

  [[nodiscard]] std::size_t index() const { return index_; }
  [[nodiscard]] bool is_first_attempt() const { return job_.core.attempt_of(index_) == 1; }

  /// Says what the bytes become in the job's target, if it has one. Call it before the first byte.
  [[nodiscard]] JobStep begin(std::vector<mirror::PlacedFile> placed);
  [[nodiscard]] JobStep begin(const mirror::TreeFile& file) {
    return begin(std::vector{mirror::PlacedFile{file}});
  }
  /// True while the target needs the bytes.
  [[nodiscard]] bool is_copied() const { return target_ != nullptr && target_->needs(index_); }
  /// True if the target has the file, and the cache need not or could not keep it.
  [[nodiscard]] bool is_needless() const {
    return !is_copied() && (job_.options.is_get || job_.core.window() != nullptr);
  }
  void hold(const Digest& blob) const { job_.core.hold_for(index_, blob); }
  /// Progress without bytes for the target.
  void count(std::uint64_t bytes, content::Source source = content::Source::upstream) const;
  /// The file's next bytes, which must be verified when its last one is.
  [[nodiscard]] JobStep take(content::BodyPart part);
  /// All of that for a file that is one blob. A blob without a size corrects the file's.
  [[nodiscard]] JobStep read(content::BlobRef blob);

 private:
  [[nodiscard]] JobStep read_blob(content::BlobRef blob);

  const JobContext& job_;
  JobTarget* target_ = job_.target;
  std::size_t index_;
};

/// One name's version, as far as it is known.
struct JobVersion {
  // From JobSource::resolve().
  Snapshot outline;  ///< its pin and version; of a publication, all of it
  TargetTree tree;
  /// Versions whose pins may end before this one is complete, if it does not fit otherwise.
  std::vector<SnapshotPtr> spare;
  // From JobSource::describe().
  SnapshotPtr snapshot;
  /// The pins that a new pin takes the place of; may be empty. They do not count against a user's
  /// quota.
  cache::PinTable::Filter replaced;
  bool is_pin_fixed = false;  ///< see cache::PinTable::fix()
};

/// Room, retries, progress and stopping are the job's business. A source passes on the troubles of
/// what it calls.
class JobSource {
 public:
  virtual ~JobSource() = default;

  /// Finds the version, and adds its files to the JobCore.
  [[nodiscard]] virtual JobStep resolve(JobVersion* version) = 0;
  /// The room for the files that were added without a digest. Holds what the cache has of them. Is
  /// asked again after each wait for room.
  [[nodiscard]] virtual std::uint64_t other_missing_bytes() { return 0; }
  [[nodiscard]] virtual std::size_t files_at_once() const { return 16; }
  [[nodiscard]] virtual JobStep fetch(FileFetch* file) = 0;
  /// Why the resolved version may not be delivered any more, or empty. Does no I/O.
  [[nodiscard]] virtual std::string withdrawal() const { return {}; }
  /// After the last file: stores the metadata, and makes the snapshot.
  [[nodiscard]] virtual JobStep describe(JobVersion* version) = 0;
  /// The snapshot is recorded, pinned and mounted.
  virtual boost::asio::awaitable<void> finished() { co_return; }
  /// What its troubles are about, if that is not the command's name.
  [[nodiscard]] virtual std::string subject() const { return {}; }
  /// The job has ended, whatever its outcome.
  virtual void ended() {}
};

using JobSources = std::vector<std::unique_ptr<JobSource>>;

}  // namespace waggle::node
