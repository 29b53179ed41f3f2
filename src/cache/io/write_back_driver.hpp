// WriteBack: sends a large file's pages to the disk while the file is written. Otherwise they would
// fill the memory, and the final sync would have to write them all.
#pragma once

#include "base/error.hpp"
#include "base/limits.hpp"
#include "cache/io/file_ops_driver.hpp"

#include <cstdint>
#include <deque>
#include <mutex>
#include <vector>

namespace waggle::cache {

/// For one file. Thread-safe.
class WriteBack {
 public:
  /// Write-back starts for so many bytes at once, so smaller files are left to their sync.
  static constexpr std::uint64_t step_bytes = 16 * limits::MiB;
  /// With more than this not known to be on the disk, run() waits. It keeps any disk busy.
  static constexpr std::uint64_t unwritten_bytes_max = 128 * limits::MiB;

  /// These bytes were written to the page cache.
  void add(std::uint64_t offset, std::uint64_t size);
  /// True if the writer should call run() before it goes on.
  [[nodiscard]] bool is_due() const;
  /// Blocks while the disk is too far behind. After an error the file's content is unknown.
  Result<void> run(const File& file);
  /// Syncs the file. Fails if run() has failed, because the kernel reports each error only once.
  Result<void> sync(const File& file) const;

 private:
  struct Range {
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
  };

  mutable std::mutex wait_mutex_;  ///< held while waiting for the disk; taken before mutex_
  Result<void> outcome_;           ///< under wait_mutex_
  mutable std::mutex mutex_;       ///< guards all below
  std::vector<Range> added_;
  std::deque<Range> started_;
  std::uint64_t added_bytes_ = 0;
  std::uint64_t unwritten_bytes_ = 0;
};

}  // namespace waggle::cache
