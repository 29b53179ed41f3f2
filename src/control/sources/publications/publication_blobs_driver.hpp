// Writes and opens the blobs of one publication's job.
#pragma once

#include "cache/io/store_driver.hpp"
#include "control/engine/job_source_driver.hpp"
#include "control/engine/whole_blob_driver.hpp"
#include "control/snapshots/publication.hpp"

namespace waggle::node {

class PublicationBlobs {
 public:
  using Manifest = std::shared_ptr<const mirror::TreeManifest>;

  /// @param job  must outlive the object
  PublicationBlobs(const JobContext& job, const std::string& name)
      : job_(job),
        owner_{content::Protocol::object,
               name,
               {content::Place::of_publication(name), content::Credential::caller}} {}

  /// Waits until a node that has just started knows the cluster's names.
  [[nodiscard]] JobStep wait_until_ready();
  /// Closes the cache's directories to other users. Call it before the first blob.
  [[nodiscard]] JobStep close_cache(bool is_public);
  /// Holds the blob, and records whose it is. @return how it is read from its holders
  content::BlobRef adopt(const content::Piece& blob);

  [[nodiscard]] std::unique_ptr<WholeBlob> create() const {
    return std::make_unique<WholeBlob>(job_.deps);
  }
  [[nodiscard]] JobStep commit(WholeBlob* blob);
  [[nodiscard]] JobStep store(ByteView bytes, content::Piece* stored);
  /// Deletes the new blobs of a job that has failed and ended.
  void discard_written();

  /// Null unless it is here.
  boost::asio::awaitable<cache::BlobHandle> open(Digest digest);
  /// From the cache or its holders. Null if it cannot be decoded.
  content::Async<Manifest> read_manifest(content::Piece blob);
  /// Runs work that may block. False, without running it, once the job has failed.
  boost::asio::awaitable<bool> on_worker(std::function<bool()> work) const;

 private:
  const JobContext& job_;
  mirror::BlobOwner owner_;
  std::vector<Digest> written_;
  bool is_closed_ = false;
};

}  // namespace waggle::node
