// Large files as the difference to their previous version: for the publisher and for a receiver.
#pragma once
#include "control/sources/publications/delta_aligner.hpp"
#include "control/sources/publications/publication_blobs_driver.hpp"

namespace waggle::node {

[[nodiscard]] DeltaInput delta_input_of(const cache::BlobHandle& file);

/// The candidate that the file resembles most; null if it resembles none. @param candidates  from
/// likely_bases()
[[nodiscard]] boost::asio::awaitable<const mirror::TreeEntry*> find_base(
    PublicationBlobs* blobs, std::vector<const mirror::TreeEntry*> candidates,
    const mirror::TreeEntry* file, ByteView first_block);

/// Stores one file, and its delta if that pays. Nothing is written while the file equals its base.
class FileIntake {
 public:
  /// @param blobs  must outlive the object  @param base  may be null
  /// @param makes_delta  false: the base is not the caller's, and only spares the write
  FileIntake(PublicationBlobs& blobs, std::uint64_t size, cache::BlobHandle base,
             const Digest& base_digest, bool makes_delta)
      : blobs_(blobs),
        size_(size),
        base_(std::move(base)),
        base_digest_(base_digest),
        makes_delta_(makes_delta) {}

  /// @param block  of delta_block_bytes, except for the last
  [[nodiscard]] JobStep add(std::shared_ptr<const Bytes> block);
  [[nodiscard]] JobStep finish(mirror::TreeBlob* blob);

 private:
  /// @return its record, without steps; nullopt if the base cannot be read
  boost::asio::awaitable<std::optional<DeltaRecord>> compare(std::shared_ptr<const Bytes> block);
  /// Returns when the write has begun.
  [[nodiscard]] JobStep write(std::shared_ptr<const Bytes> block, DeltaRecord record);
  /// Waits for that write, and adds its record to the delta.
  [[nodiscard]] JobStep end_write();
  /// Writes the blocks that were equal.
  [[nodiscard]] JobStep catch_up();

  PublicationBlobs& blobs_;
  std::uint64_t size_;
  cache::BlobHandle base_;
  Digest base_digest_;
  bool makes_delta_;
  DeltaAligner aligner_{delta_input_of(base_), size_};
  std::unique_ptr<WholeBlob> whole_;
  std::unique_ptr<WholeBlob> delta_ = base_ ? blobs_.create() : nullptr;
  std::optional<DeltaRecord> record_;  ///< of the block that is being written
  Bytes records_;                      ///< not in delta_ yet
  /// Of the equal blocks, so that a base that changes before catch_up() is noticed.
  std::vector<std::uint64_t> checksums_;
  std::uint64_t done_ = 0;
};

/// Stores the last blob of a chain in which each is the base of the next. The first base and all
/// deltas are here. False if the digest does not result, or there is no room beside the base.
[[nodiscard]] boost::asio::awaitable<bool> rebuild_from_deltas(PublicationBlobs* blobs,
                                                               std::vector<mirror::TreeBlob> chain);

}  // namespace waggle::node
