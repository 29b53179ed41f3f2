// Chunks that wait for a worker to check them against a midstate list. Without SHA instructions,
// those that have piled up are hashed side by side, which is up to five times faster.
#pragma once

#include "base/crypto/sha256.hpp"
#include "transfer/io/chunk_pieces.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace waggle::node {

/// Thread-safe.
class LinkQueue {
 public:
  struct Chunk {
    Midstate begin;
    std::uint64_t size = 0;  ///< a multiple of limits::block_bytes
    std::shared_ptr<const transfer::ChunkPieces> pieces;
    /// Gets the state after the chunk, or nullopt if it has to hash the chunk itself.
    std::function<void(const std::optional<Midstate>&)> then;
  };

  /// @param lanes  as sha256_lanes()
  explicit LinkQueue(std::size_t lanes) : lanes_(lanes) {}

  [[nodiscard]] bool is_useful() const { return lanes_ > 1; }
  /// A call of run() must follow.
  void add(Chunk chunk);
  /// Handles the oldest chunk, if there is one, and perhaps others of its size.
  void run();

 private:
  [[nodiscard]] std::vector<Chunk> take();

  const std::size_t lanes_;
  std::mutex mutex_;
  std::list<Chunk> waiting_;
};

}  // namespace waggle::node
