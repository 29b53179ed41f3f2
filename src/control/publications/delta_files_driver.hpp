// Large files as the difference to their previous version: for the publisher and for a receiver.
#pragma once
#include "control/publications/publication_blobs_driver.hpp"

namespace waggle::node {

/// Stores one file, and its delta if that pays. Nothing is written while the file equals its base.
class FileIntake {
 public:
  /// @param blobs  must outlive the object  @param base  null, or a file of the same size
  FileIntake(PublicationBlobs& blobs, cache::BlobHandle base, const Digest& base_digest)
      : blobs_(blobs), base_(std::move(base)), base_digest_(base_digest) {}

  /// @param block  of delta_block_bytes, except for the last
  [[nodiscard]] JobStep add(std::shared_ptr<const Bytes> block);
  [[nodiscard]] JobStep finish(mirror::TreeBlob* blob);

 private:
  /// @return its frame; nullopt if the base cannot be read
  boost::asio::awaitable<std::optional<Bytes>> compare(std::shared_ptr<const Bytes> block);
  /// Returns when the write has begun.
  [[nodiscard]] JobStep write(std::shared_ptr<const Bytes> block, Bytes frame);
  /// Waits for that write, and adds its record to the delta.
  [[nodiscard]] JobStep end_write();
  /// Writes the blocks that were equal.
  [[nodiscard]] JobStep catch_up();

  PublicationBlobs& blobs_;
  cache::BlobHandle base_;
  Digest base_digest_;
  std::unique_ptr<WholeBlob> whole_;
  std::unique_ptr<WholeBlob> delta_ = base_ ? blobs_.create() : nullptr;
  std::optional<Bytes> frame_;  ///< of the block that is being written
  Bytes records_;               ///< not in delta_ yet
  /// Of the equal blocks, so that a base that changes before catch_up() is noticed.
  std::shared_ptr<std::vector<std::uint64_t>> checksums_ =
      std::make_shared<std::vector<std::uint64_t>>();
  std::uint64_t done_ = 0;
};

/// Stores the blob from its base and its delta, which are here. False if the digest does not
/// result, or there is no room beside the base.
[[nodiscard]] boost::asio::awaitable<bool> rebuild_from_delta(PublicationBlobs* blobs,
                                                              mirror::TreeBlob blob);

}  // namespace waggle::node
