// Content that travels by the relay before its digest is known. One node feeds it from the origin,
// and each node stores it under the digest of what has arrived. Design: docs/design/objects.md.
#pragma once

#include "base/digest.hpp"
#include "content/blob_reader_driver.hpp"

#include <memory>

namespace waggle::content {

/// Its parts name their source. The stored blob is safe from eviction while the object lives.
class ProvisionalBlob : public BlobReader {
 public:
  /// This node fetches what is missing, with one request to the blob's origin. At most once.
  virtual void feed() = 0;
  /// Waits for the commit. @pre all bytes were read
  virtual Async<Digest> stored() = 0;
  /// Keeps the descriptor of the parts open, also beyond this object's life.
  [[nodiscard]] virtual std::shared_ptr<const void> file() const = 0;
  /// The verified bytes, in any order.
  [[nodiscard]] virtual std::uint64_t received_bytes() const = 0;
  [[nodiscard]] virtual bool has_peers() const = 0;
};

}  // namespace waggle::content
