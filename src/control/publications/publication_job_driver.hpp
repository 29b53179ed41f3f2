// The two jobs of publications, and what they have in common. Design: docs/design/publications.md.
#pragma once

#include "cache/io/store_driver.hpp"
#include "control/jobs/snapshot_builder_driver.hpp"
#include "control/jobs/whole_blob_driver.hpp"
#include "control/publications/publication.hpp"

#include <functional>
#include <list>
#include <memory>
#include <string>

namespace waggle::node {

class LocalBlobs;

struct PublicationDeps {
  JobDeps job;
  LocalBlobs& local;
  content::BlobWriters& writers;
  boost::asio::any_io_executor workers;  ///< may read files
  std::string data_dir;
};

struct PublicationRequest {
  mirror::PublicationName name;
  ops::NodeCommand command;
  WarmOptions options;
};

/// The options and the body of `waggle publish`.
struct Upload {
  bool is_public = false;
  std::size_t keep = 2;
  /// Fills the buffer with the next bytes. False if the caller has given up.
  std::function<boost::asio::awaitable<bool>(MutableByteView)> read{};
  /// The job has ended and reads no more. Gets null after a failure.
  std::function<void(SnapshotPtr)> done{};
};

[[nodiscard]] std::shared_ptr<CacheJob> make_publish(const PublicationDeps& deps,
                                                     PublicationRequest request, Upload upload,
                                                     std::shared_ptr<JobProgress> progress);
[[nodiscard]] std::shared_ptr<CacheJob> make_publication_warm(
    const PublicationDeps& deps, PublicationRequest request, std::shared_ptr<JobProgress> progress);

/// Writes and fetches the blobs of one job, which holds them. A failure to write fails the job.
class PublicationBlobs {
 public:
  /// All must outlive the object.
  PublicationBlobs(const PublicationDeps& deps, std::string name, SnapshotBuilder& builder,
                   JobProgress& progress);

  /// Waits until a node that has just started knows the cluster's names.
  boost::asio::awaitable<void> wait_until_ready();
  /// Call it before the first blob. A private one closes the cache's directories to other users.
  boost::asio::awaitable<void> set_publication(Publication publication);
  /// Holds the blob, and records whose it is.
  void adopt(const Digest& digest);

  [[nodiscard]] std::shared_ptr<WholeBlob> create();
  boost::asio::awaitable<void> end_write(WholeBlob* blob);
  boost::asio::awaitable<content::Piece> commit(WholeBlob* blob);
  boost::asio::awaitable<content::Piece> store(ByteView bytes);
  /// Brings a blob from its holders, and counts its bytes. @return the problem, or empty
  boost::asio::awaitable<std::string> fetch(content::Piece blob);
  /// Replaces a damaged or lost copy, and opens it. Null if the job has failed.
  boost::asio::awaitable<cache::BlobHandle> fetch_again(content::Piece blob,
                                                        cache::BlobHandle damaged);
  /// Null unless it is here with this size.
  boost::asio::awaitable<cache::BlobHandle> open(Digest digest, std::uint64_t size);
  /// Null if it cannot be had. A damaged copy is dropped from the cache.
  boost::asio::awaitable<std::shared_ptr<const mirror::TreeManifest>> read_manifest(
      content::Piece blob);
  /// Runs work that may block. It must own what it touches.
  [[nodiscard]] boost::asio::awaitable<bool> on_worker(std::function<bool()> work) const;

  [[nodiscard]] bool is_here(const Digest& digest) const {
    return deps_.job.storage_of(digest) == BlobStorage::complete;
  }
  /// What can still be stored, with evictions.
  [[nodiscard]] std::uint64_t room_bytes() const;
  /// A base must be held while it is open, because its eviction would free no space. False if so
  /// many bytes need its room.
  [[nodiscard]] bool may_hold(const content::Piece& base, std::uint64_t needed_bytes) const;
  [[nodiscard]] bool is_over() const { return reads_.is_canceled() || progress_.has_failed(); }
  /// Deletes the new blobs of a job that has failed and ended.
  void discard_written();
  void fail(const std::string& problem) { progress_.fail({}, problem); }
  void interrupt() { reads_.interrupt(); }
  void cancel();

 private:
  const PublicationDeps& deps_;
  SnapshotBuilder& builder_;
  JobProgress& progress_;
  BlobPrefetcher reads_;
  mirror::BlobOwner owner_;
  /// Owned here and not by the coroutines, which may outlive the cache.
  std::shared_ptr<std::list<WholeBlob>> writers_ = std::make_shared<std::list<WholeBlob>>();
  std::vector<Digest> written_;
};

}  // namespace waggle::node
