// Content that is fetched and shared like a blob before its digest is known. Each node stores it
// under the digest of what has arrived. Design: docs/internals/objects.md.
#pragma once

#include "content/blob_reader_driver.hpp"
#include "content/blob_store.hpp"

namespace waggle::content {

/// The blob is stored only while this object lives, and is safe from eviction for as long.
class ProvisionalBlob {
 public:
  virtual ~ProvisionalBlob() = default;

  /// As BlobStore::open. @param blob  has the size, and always the same stand-in for the digest
  [[nodiscard]] virtual std::unique_ptr<BlobReader> open(
      const BlobRef& blob, const std::optional<mirror::RangeSpec>& range) = 0;
  /// The origin has an open response with these chunks. @pre a reader wants them
  virtual void feed(const mirror::ByteRange& chunks) = 0;
  /// See transfer::Exchange::mark_continued.
  virtual void mark_continued() = 0;
  /// True while chunks are arriving, or the complete blob is being stored.
  [[nodiscard]] virtual bool is_under_way() const = 0;
  [[nodiscard]] virtual bool has_bytes() const = 0;
  /// True if some of the bytes came from the origin, and not from other nodes.
  [[nodiscard]] virtual bool is_fetched_here() const = 0;
};

}  // namespace waggle::content
