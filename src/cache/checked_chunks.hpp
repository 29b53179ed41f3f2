// Which chunks of complete blobs may be given out unread: those whose bytes were checked lately, in
// a file that nobody changed since. A core.
#pragma once

#include "base/bitfield.hpp"
#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace waggle::cache {

/// Changes with every write to a file.
struct FileStamp {
  std::int64_t changed_ns = 0;  ///< ctime
  std::uint64_t size = 0;
  std::uint64_t inode = 0;
  auto operator<=>(const FileStamp&) const = default;
};

class CheckedChunks {
 public:
  /// Disks rot slowly, and a check costs a pass over the chunk.
  static constexpr Duration trusted_for = std::chrono::minutes(10);
  /// Beyond, the one checked longest ago is forgotten. A mount asks for all files of a model in
  /// turn.
  static constexpr std::size_t blobs_max = 32'768;

  /// @param chunk_count  of the blob
  void checked(TimePoint now, const Digest& digest, const FileStamp& stamp,
               std::uint32_t chunk_count, ChunkIndex chunk);
  /// Its digest was proven.
  void checked_all(TimePoint now, const Digest& digest, const FileStamp& stamp,
                   std::uint32_t chunk_count);
  /// @param end  one past the last chunk
  [[nodiscard]] bool trusts(TimePoint now, const Digest& digest, const FileStamp& stamp,
                            ChunkIndex first, ChunkIndex end) const;
  /// Our own doing changed the file's times, not its bytes.
  void restamp(const Digest& digest, const FileStamp& before, const FileStamp& after);
  void forget(const Digest& digest);

  /// What is known of one blob.
  struct Blob {
    TimePoint since;  ///< of the oldest check that counts
    FileStamp stamp;
    Bitfield chunks;
    [[nodiscard]] bool trusts(TimePoint now, const FileStamp& file, ChunkIndex first,
                              ChunkIndex end) const;
  };
  /// A copy, for who cannot ask here each time; nullopt: nothing was checked.
  [[nodiscard]] std::optional<Blob> find(const Digest& digest) const;

 private:
  Blob& renew(TimePoint now, const Digest& digest, const FileStamp& stamp,
              std::uint32_t chunk_count);

  std::map<Digest, Blob> blobs_;
  std::set<std::pair<TimePoint, Digest>> by_age_;
};

}  // namespace waggle::cache
