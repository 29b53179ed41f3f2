// Extended attributes that spare a second reading of a file that `get` or `--to` has written.
// Format: docs/internals/cache-format.md. Every call blocks.
#pragma once

#include "trees/file_hasher_driver.hpp"

#include <atomic>

namespace waggle::mirror {

/// What a file's mark says about its content.
enum class Marked : std::uint8_t {
  unknown,
  other,     ///< it had another hash of the same kind
  unsealed,  ///< it has this hash, unless an edit has kept its size and modification time
  sealed,    ///< it has this hash, and its inode has not changed since
};
/// @pre it is a regular file
[[nodiscard]] Marked mark_of(int descriptor, const TreeFile& file);
/// False for a file that is quicker to read than to mark.
[[nodiscard]] bool gets_mark(const TreeFile& file);
/// Notes hash and modification time, where the file system has extended attributes.
/// @pre the file is verified and synced
void mark_verified(int descriptor, const TreeFile& file);

/// A seal is a time. An inode's change time cannot be set back, so one beyond the seal shows an
/// edit. May be used on several threads at once.
class Seals {
 public:
  /// @pre the file is verified and in its place, with its final rights
  void add(int descriptor);
  /// Waits some milliseconds, until no further edit can fall within a seal.
  void wait() const;

 private:
  std::atomic<std::int64_t> last_ns_ = 0;  ///< by this machine's clock
};

}  // namespace waggle::mirror
