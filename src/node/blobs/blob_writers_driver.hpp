// The node's BlobWriters: temporary files in the cache that become blobs.
#pragma once

#include "base/tally.hpp"
#include "cache/catalog.hpp"
#include "content/blob_writer.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <cstdint>
#include <functional>
#include <memory>

namespace waggle::node {

class CoreLoop;
class PayloadDriver;

/// All calls on the executor's thread.
class CacheWriters final : public content::BlobWriters {
 public:
  /// @param core, payload  must outlive the object
  CacheWriters(boost::asio::any_io_executor executor, CoreLoop& core, PayloadDriver& payload);

  [[nodiscard]] std::unique_ptr<content::BlobWriter> create(Observer observer) override;
  /// A writer of an object's piece. The blob is a replica while the writer lives, and is deleted
  /// later unless the object table holds it by then.
  [[nodiscard]] std::unique_ptr<content::BlobWriter> create_piece(Observer observer);
  /// Stores a small blob that can be had again, if there is room. `done` runs later in any case.
  void store_copy(const Digest& digest, std::shared_ptr<const Bytes> bytes,
                  std::function<void()> done);

  /// True if a writer that has just failed would succeed if it began again: see Inventory.
  [[nodiscard]] bool has_other_disk(std::uint64_t size) const;

  [[nodiscard]] std::unique_ptr<content::BlobWriter> create_of_kind(cache::CopyKind kind);
  /// Their blobs are segments of datasets. They take no observer.
  [[nodiscard]] content::BlobWriters& for_datasets() { return datasets_; }

 private:
  class Writer;
  struct DatasetWriters final : content::BlobWriters {
    explicit DatasetWriters(CacheWriters& writers) : all(writers) {}
    [[nodiscard]] std::unique_ptr<content::BlobWriter> create(Observer /*observer*/) override {
      return all.create_of_kind(cache::CopyKind::segment);
    }
    CacheWriters& all;
  };

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  PayloadDriver& payload_;
  DatasetWriters datasets_{*this};
  Tally open_segment_bytes_;  ///< of the writers that are not ordinary, also committed
};

}  // namespace waggle::node
