// `waggle warm --to` of a publication: copies its tree out of the cache.
#pragma once

#include "control/publications/publication_job_driver.hpp"
#include "mirror/publications/tree_copy_driver.hpp"

#include <boost/asio/thread_pool.hpp>

#include <atomic>

namespace waggle::node {

/// It has its own thread, so that a slow target does not delay the cache. A failure fails the job.
class PublicationCopy {
 public:
  /// @param blobs  must outlive the object, and have all blobs of the manifest
  PublicationCopy(PublicationBlobs& blobs, std::shared_ptr<const mirror::TreeManifest> manifest)
      : blobs_(blobs), manifest_(std::move(manifest)) {}

  /// @return a warning, or empty
  boost::asio::awaitable<std::string> run(WarmDirectory directory, Publication publication);
  void interrupt() { is_interrupted_ = true; }
  /// Also waits for the thread.
  void cancel();

 private:
  using Entries = std::vector<const mirror::TreeEntry*>;

  /// Fetches the blob again if it is damaged.
  boost::asio::awaitable<void> copy_from(content::Piece blob, const Entries* entries);
  /// @param file  null for entries without bytes
  boost::asio::awaitable<bool> add(const Entries* entries, cache::BlobHandle file);
  /// Its result becomes the outcome.
  boost::asio::awaitable<bool> on_thread(std::function<mirror::ModelResult<void>()> work);

  PublicationBlobs& blobs_;
  std::shared_ptr<const mirror::TreeManifest> manifest_;
  std::unique_ptr<mirror::TreeCopy> copy_;
  mirror::ModelResult<void> outcome_;
  std::atomic<bool> is_interrupted_ = false;
  boost::asio::thread_pool thread_{1};
};

}  // namespace waggle::node
