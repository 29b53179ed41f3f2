// Decides which range of a file waits for the proof, for clients that verify nothing themselves.
#pragma once

#include "base/bitfield.hpp"
#include "base/blob_layout.hpp"
#include "base/limits.hpp"
#include "base/read_runs.hpp"

#include <cstdint>

namespace waggle::content {

/// The proof needs the whole file, which a reader of a footer or of the last slice does not want.
/// Their range is served at once. If the client then reads all the rest, its final range waits.
class TailGuard {
 public:
  enum class Wait : std::uint8_t {
    none,
    at_file_end,   ///< the range has the file's last byte
    at_range_end,  ///< the range leaves no chunk unread
  };

  /// A client reads without a range, or to the end. It may stop there and take the rest in ranges,
  /// as aria2 does, so the last of those is no slice.
  void add_open() { has_open_read_ = true; }

  /// The chunk is from an earlier download, whose client may be continuing after a pause or a
  /// restart.
  void add_resumed(const BlobLayout& layout, ChunkIndex chunk) {
    touch(layout, layout.chunk_offset(chunk), layout.chunk_offset(chunk) + 1);
    has_resumed_ = true;
  }
  [[nodiscard]] bool has_resumed() const { return has_resumed_; }

  /// Records a closed range [begin, end) of a file of `size` bytes.
  /// @param is_sparse  false if the whole file is fetched in any case
  Wait add(std::uint64_t begin, std::uint64_t end, std::uint64_t size, bool is_sparse) {
    const BlobLayout layout(size);
    // A large file's footer may have been passed through, or read in an earlier swarm.
    if (size > large_file_bytes) touch(layout, size - footer_bytes, size);
    touch(layout, begin, end);
    const bool is_slice =
        is_sparse && !ReadRuns::is_nearly_all(touched_.count() * size / touched_.size(), size);
    const bool is_footer = 2 * touched_.count() < touched_.size() && end - begin <= footer_bytes;
    const bool is_spared = is_slice && ((size >= large_file_bytes && !has_open_read_) || is_footer);
    if (end == size && !is_spared) return Wait::at_file_end;
    return touched_.all() ? Wait::at_range_end : Wait::none;
  }

 private:
  static constexpr std::uint64_t footer_bytes = limits::MiB;
  /// The proof of a smaller file costs little, so only its footer is spared.
  static constexpr std::uint64_t large_file_bytes = 16 * limits::MiB;

  void touch(const BlobLayout& layout, std::uint64_t begin, std::uint64_t end) {
    if (touched_.size() != layout.chunk_count()) touched_ = Bitfield(layout.chunk_count());
    const std::uint32_t last = to_value(layout.chunk_at(end - 1));
    for (auto i = to_value(layout.chunk_at(begin)); i <= last; ++i) touched_.set(i);
  }

  Bitfield touched_;  ///< by chunk
  bool has_open_read_ = false;
  bool has_resumed_ = false;
};

}  // namespace waggle::content
