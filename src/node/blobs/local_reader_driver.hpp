// Reads a blob that is complete on this node, in waggle's store or in containerd's.
#pragma once

#include "cache/io/store_driver.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/blob_store.hpp"
#include "node/blobs/check_ahead_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/blobs/read_activity.hpp"
#include "node/core/inventory.hpp"
#include "ops/metrics.hpp"

#include <functional>
#include <memory>
#include <optional>

namespace waggle::node {

/// Checks each chunk before serving it, unless the chunk was checked recently. A corrupt blob is
/// discarded, and the reader fails with MirrorError::rotten. A blob in waggle's store is not
/// evicted while the reader lives.
class LocalReader final : public content::BlobReader {
 public:
  /// All must outlive the reader.
  struct Deps {
    ReadActivity& activity;
    Inventory& inventory;
    PayloadDriver& payload;
    LocalBlobs& local;
    ops::Metrics& metrics;
    const std::function<TimePoint()>& now;
  };

  /// @param file  from LocalBlobs::open()
  LocalReader(const Deps& deps, cache::BlobHandle file, const content::BlobRef& blob,
              const std::optional<mirror::RangeSpec>& range);
  ~LocalReader() override;

  content::Async<content::BlobInfo> open(content::Deadline deadline) override;
  content::Async<content::BodyPart> next(mirror::ByteRange rest,
                                         content::Deadline deadline) override;
  [[nodiscard]] std::optional<int> complete_file_descriptor() const override;
  [[nodiscard]] std::optional<mirror::LastingFile> lasting_file() const override;
  [[nodiscard]] bool is_proven() const override { return true; }
  void file_bytes_sent(std::uint64_t bytes) override;

 private:
  [[nodiscard]] bool is_sound(std::uint64_t offset, std::uint64_t size) const;
  /// True if a piece of a local bucket is read.
  [[nodiscard]] bool is_piece() const;
  enum class Work : std::uint8_t {
    check,  ///< verifies the chunk that holds the bytes
    load,   ///< brings them into the page cache
    copy,   ///< fills `copy_`
  };
  content::Async<void> ask_worker(Work work, std::uint64_t offset, std::uint64_t size,
                                  content::Deadline deadline);

  Deps deps_;
  ReadActivity::Reading reading_;
  cache::BlobHandle blob_;
  Digest digest_;
  std::optional<mirror::ByteRange> asked_;  ///< nullopt: the range is not satisfiable
  bool is_retained_;                        ///< false for a blob in containerd's store
  ops::Protocol protocol_;
  bool needs_copy_;
  std::shared_ptr<CheckAhead> ahead_;  ///< from the first chunk that needs a check
  std::shared_ptr<Bytes> copy_;        ///< shared with the worker that fills it
};

}  // namespace waggle::node
