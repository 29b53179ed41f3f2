// The end of every warm, whatever its protocol: records the snapshot, and pins or mounts it.
#pragma once

#include "content/small_blobs_driver.hpp"
#include "control/jobs/job_driver.hpp"
#include "control/jobs/warm_directory.hpp"
#include "control/snapshots/mounts_driver.hpp"
#include "control/snapshots/snapshot.hpp"
#include "mirror/huggingface/model_reference.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace waggle::node {

struct WarmOptions {
  mirror::ModelFilter filter;
  bool pin = false;
  std::optional<WarmDirectory> to{};
  std::optional<MountRequest> mount{};
  /// Set: only this Authorization header counts, which may be empty, and none of the node's
  /// credentials give access.
  std::optional<std::string> caller{};
  /// Runs the job once more with the same progress; empty in that second run.
  std::function<void()> start_again{};
  JobId job = 0;
  bool is_offline = false;
  /// An operator has given the command to this node alone, so no recent answer of the origin will
  /// do.
  bool asks_afresh = false;
  bool makes_version = false;           ///< so its pin is the newest, whenever it began
  std::optional<std::uint32_t> user{};  ///< nullopt: an operator, who has no quota
  std::uint64_t user_bytes_max = 0;

  /// A directory that is complete needs the cache no more.
  [[nodiscard]] bool needs_cache() const { return pin || mount || !to; }
  /// See Snapshot::selection.
  [[nodiscard]] std::string selection() const;
  /// One line for each glob, for hashes that tell selections apart.
  [[nodiscard]] std::string filter_text() const;
};

/// A job that fails leaves snapshots, pins and mounts as they were.
class SnapshotBuilder {
 public:
  SnapshotBuilder(JobDeps deps, WarmOptions options, std::shared_ptr<JobProgress> progress)
      : deps_(std::move(deps)), options_(std::move(options)), progress_(std::move(progress)) {}

  [[nodiscard]] const WarmOptions& options() const { return options_; }
  /// What a job has yet to store; nullopt if nothing.
  using Missing = std::function<std::optional<std::uint64_t>()>;
  /// Waits until a pin or a mount may download, or fails it: see JobTable::admit.
  /// @param outline  the snapshot without its blobs; must outlive the call
  boost::asio::awaitable<void> reserve(const Snapshot* outline, Missing missing);
  /// A node that has just started evicts nothing until it knows its replicas. Waits for that, if so
  /// many bytes may need an eviction. reserve() includes it.
  boost::asio::awaitable<void> wait_until_evictable(std::uint64_t bytes);
  /// These pins do not count against the user's quota.
  void expect_to_replace(cache::PinTable::Filter pins) { replaced_ = std::move(pins); }
  /// The origin has not confirmed that this version is the current one.
  void warn_last_known(const std::string& version, std::string_view origin);
  /// Keeps a blob from eviction and `rm` until finish(), if the job needs the cache. Call it before
  /// the download, so that later blobs do not evict earlier ones.
  void hold(const Digest& digest);
  /// The same, whatever the options are, and until release().
  void hold_briefly(const Digest& digest);
  void release(const Digest& digest);
  /// Stores and holds bytes that are at hand. @return whether they are in the cache
  boost::asio::awaitable<bool> keep_small_blob(mirror::BlobOwner owner, Digest digest,
                                               mirror::SharedText bytes);

  /// Completes a new snapshot's selection and time.
  [[nodiscard]] SnapshotPtr seal(Snapshot snapshot) const;
  /// @param replaced  the pins that a new pin takes the place of
  /// @param second_pin  is put on the first file, together with the snapshot's own
  void add(SnapshotPtr snapshot, cache::PinTable::Filter replaced,
           std::optional<cache::ImagePin> second_pin = std::nullopt);
  /// Ends the job. Its snapshots are ignored if it has failed.
  boost::asio::awaitable<void> finish();
  /// See CacheJob::stop.
  bool stop(const std::string& problem);
  void cancel() { is_canceled_ = true; }

 private:
  struct Made {
    SnapshotPtr snapshot;
    cache::PinTable::Filter replaced;
    std::optional<cache::ImagePin> second_pin;
    bool needs_pin = false;
  };

  [[nodiscard]] bool is_over() const { return is_canceled_ || progress_->has_failed(); }
  /// Fails a mount whose directory shows another version.
  void check_directory(const Snapshot& outline);
  [[nodiscard]] std::string room_problem(std::uint64_t bytes) const;
  /// Fails the job if its snapshots and so many bytes more exceed the user's quota.
  void check_user_quota(std::uint64_t more_bytes);
  /// Fails a mount if the files that it has to copy do not fit.
  void check_copies();
  /// Fails the job if its pin or mount would undo that of a later command.
  void check_order();
  boost::asio::awaitable<void> record();
  /// @return whether the job should run again
  boost::asio::awaitable<bool> mount();
  /// @return whether any snapshot needed a pin
  bool pin();
  void release_all();
  /// Waits until the other members know this node's blobs and names, so that any can serve the pin.
  boost::asio::awaitable<void> wait_until_announced();

  JobDeps deps_;
  WarmOptions options_;
  std::shared_ptr<JobProgress> progress_;
  std::set<Digest> held_;
  std::vector<Made> made_;
  cache::PinTable::Filter replaced_;
  bool is_finishing_ = false;
  bool is_canceled_ = false;
  bool is_finished_ = false;
};

}  // namespace waggle::node
