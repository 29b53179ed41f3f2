// The received parts of one chunk, kept in the buffers that their frames were decrypted into.
#pragma once

#include "base/bytes.hpp"
#include "transfer/io/shared_bytes.hpp"

#include <cstddef>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// No byte is ever overwritten, so other threads may read a slice while the chunk grows or is
/// repaired. Adding and slicing cost O(pieces) and copy no payload, except for small pieces.
class ChunkPieces {
 public:
  /// Adjacent pieces below this size are merged, so that tiny frames cost bounded memory.
  static constexpr std::size_t piece_bytes_min = 4096;

  /// Adds `data` at `offset`, in place of any bytes that are there.
  void put(std::size_t offset, SharedBytes data);
  /// The bytes from `offset` on as pieces that begin at 0; nullopt if some of them are missing.
  [[nodiscard]] std::optional<ChunkPieces> slice(std::size_t offset, std::size_t size) const;
  /// Returns out.size() bytes from `offset` on: in place if they are one piece, else copied to
  /// `out`. Missing bytes read as zero.
  [[nodiscard]] ByteView join(MutableByteView out, std::size_t offset = 0) const;
  /// The first `size` bytes where they lie. Missing bytes read as zero.
  [[nodiscard]] std::vector<ByteView> views(std::size_t size) const;
  [[nodiscard]] std::size_t piece_count() const { return pieces_.size(); }

 private:
  struct Piece {
    std::size_t offset = 0;
    SharedBytes data;
    [[nodiscard]] std::size_t end() const { return offset + data.view.size(); }
    /// What lies within these offsets of the chunk. @pre they overlap the piece
    [[nodiscard]] Piece part(std::size_t from, std::size_t to) const;
  };
  using Iterator = std::vector<Piece>::const_iterator;

  [[nodiscard]] Iterator first_ending_after(std::size_t offset) const;
  /// Removes these bytes. @return where a piece that replaces them belongs
  Iterator cut(std::size_t from, std::size_t to);

  std::vector<Piece> pieces_;  ///< ascending, disjoint, none empty
};

}  // namespace waggle::transfer
