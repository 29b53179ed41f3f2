// A job's reads and waits. All of them end when the job fails.
#pragma once

#include "base/io/waits_driver.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/small_blobs_driver.hpp"
#include "control/engine/job_core.hpp"
#include "control/engine/job_driver.hpp"
#include "control/engine/warm_options.hpp"
#include "control/snapshots/snapshot.hpp"

#include <set>

namespace waggle::node {

/// Reads from the BlobStore like any client, so blobs are shared, verified and counted as usual.
/// Several calls may run at once.
class JobBlobs {
 public:
  using Reader = std::shared_ptr<content::BlobReader>;
  /// Takes each part. A trouble ends the read.
  using Sink = std::function<JobStep(content::BodyPart)>;
  struct OpenBlob {
    Reader reader;
    content::BlobInfo info;
  };

  /// All must outlive the object, which must outlive its readers.
  JobBlobs(const JobDeps& deps, const WarmOptions& options, JobCore& core)
      : deps_(deps), options_(options), core_(core) {}

  /// With --offline, a blob that no node holds fails with MirrorError::not_found.
  [[nodiscard]] content::Async<OpenBlob> open(content::BlobRef blob);
  /// The same with a trouble that says whether to go on trying.
  [[nodiscard]] JobStep open(content::BlobRef blob, OpenBlob* opened);
  /// Repeats a step that is no file's, while its trouble is `passing` or `once`.
  [[nodiscard]] JobStep persist(std::function<JobStep()> step);
  /// Reads past the cache. Fails unless the origin has this size.
  [[nodiscard]] JobStep read_origin(std::shared_ptr<const content::Origin> origin,
                                    content::Protocol protocol, std::uint64_t size, Sink sink);
  /// Makes any reader one of the job's. @param blob  whose download ends with a failed job
  [[nodiscard]] Reader adopt(std::unique_ptr<content::BlobReader> reader,
                             std::optional<Digest> blob = std::nullopt);
  /// Hands the bytes in [begin, end) to the sink.
  [[nodiscard]] JobStep drain(Reader reader, std::uint64_t begin, std::uint64_t end, Sink sink);
  /// Holds and returns the blob. Fails with MirrorError::too_large beyond `bytes_max`.
  [[nodiscard]] content::Async<std::string> read_text(content::BlobRef blob,
                                                      std::uint64_t bytes_max);
  /// Stores and holds bytes that are at hand. @return as kept()
  [[nodiscard]] JobStep keep_small(mirror::BlobOwner owner, Digest digest,
                                   mirror::SharedText bytes);

  /// Waits for the commit of a blob that was read. @return whether it is in the cache
  /// @param arrival  how long it may be absent before its commit begins
  boost::asio::awaitable<bool> stored(Digest digest, Duration arrival = {});
  /// The same, but it is a trouble if a job that needs the cache has not got it there.
  [[nodiscard]] JobStep kept(Digest digest, std::uint64_t size);
  /// The trouble of so many bytes that were read and are not in the cache.
  [[nodiscard]] Trouble not_kept(std::uint64_t bytes) const;
  /// For cached blobs that the job will not read. Verifies those that were written to since their
  /// commit, and those that it is about to pin. A damaged one leaves the cache.
  boost::asio::awaitable<void> check_cached(std::vector<Digest> blobs, bool doubts_all = false);
  /// Verifies the files that no mount has yet, except for what was checked lately.
  boost::asio::awaitable<void> check_for_mount(SnapshotPtr snapshot);

  /// Waits for a change of the node or the cluster. False after `patience`, or if the job has
  /// failed.
  boost::asio::awaitable<bool> until(Waits::Condition condition,
                                     Duration patience = Duration::max());
  /// Gives the announcement of a blob that another node has just stored time to arrive.
  boost::asio::awaitable<bool> announced(Digest digest);
  /// Set once the job has failed.
  [[nodiscard]] JobOutcome stopped() const;

  void blob_changed() const { commits_.notify(); }
  /// Call it when the job has failed.
  void interrupt();

 private:
  const JobDeps& deps_;
  const WarmOptions& options_;
  JobCore& core_;
  std::set<content::BlobReader*> readers_;
  Waits commits_{deps_.executor};
};

}  // namespace waggle::node
