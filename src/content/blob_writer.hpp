// Writes bytes whose digest is not known yet into the node's cache. The node implements it.
// Everything runs on the node's one thread, except the observer.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/sha256.hpp"
#include "base/digest.hpp"
#include "content/blob_reader.hpp"

#include <cstdint>
#include <functional>
#include <memory>

namespace waggle::content {

/// One of the blobs that an object consists of.
struct Piece {
  Digest digest;
  std::uint64_t size = 0;
  bool operator==(const Piece&) const = default;
};

/// Contract: one operation at a time. A callback runs once, after the call has returned, and never
/// after the destructor. Operations fail with MirrorError::not_stored if the cache has no room or
/// the disk fails. Without async_commit the destructor deletes the bytes.
class BlobWriter {
 public:
  virtual ~BlobWriter() = default;

  /// Tells how many bytes will be written, before the first write. Optional.
  virtual void expect(std::uint64_t /*size*/) {}
  /// The hints for sha256_in_steps() in the next write. Optional.
  virtual void expect_steps(std::span<const Midstate> /*hints*/) {}
  /// What sha256_in_steps() returned in the last write. Only the cache's own writers know it.
  /// @pre that write has succeeded, and no other has begun
  [[nodiscard]] virtual std::span<const Midstate> last_steps() const { return {}; }
  /// Appends the block. Hashing and writing happen on a worker.
  virtual void async_write(std::shared_ptr<const Bytes> block, Callback<void> done) = 0;
  /// The bytes written so far, for sendfile and pread; valid after the first write has finished,
  /// and until the destructor.
  [[nodiscard]] virtual int descriptor() const = 0;
  /// The sha256 and size of the bytes written so far.
  [[nodiscard]] virtual Piece written() const = 0;
  /// Makes the bytes a complete, durable and announced blob. It is not evicted while the writer
  /// lives.
  virtual void async_commit(Callback<Piece> done) = 0;
};

class BlobWriters {
 public:
  /// Sees every block, in order, on a worker thread. It must own what it touches.
  using Observer = std::function<void(ByteView)>;

  virtual ~BlobWriters() = default;
  /// Never null. Writers must be destroyed before this object. @param observer  may be empty
  [[nodiscard]] virtual std::unique_ptr<BlobWriter> create(Observer observer) = 0;
};

}  // namespace waggle::content
