// Paces the files of a model that only pass through the cache on their way to a directory.
// A core. Design: docs/design/snapshots.md.
#pragma once

#include "base/digest.hpp"
#include "base/time.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::node {

/// All nodes take the files in one order. A position is the size of the files that a node has
/// finished without a gap. A finished file stays until the nodes that are behind have passed it.
class FileWindow {
 public:
  /// In all, a node waits for others this long plus as long as it has worked.
  static constexpr Duration wait_allowance = std::chrono::seconds(10);
  using Positions = std::function<std::vector<std::uint64_t>()>;

  /// @param room_bytes  what the cache can take  @param others  of the other nodes
  FileWindow(TimePoint now, std::uint64_t room_bytes, Positions others)
      : room_bytes_(room_bytes), others_(std::move(others)), began_(now), asked_at_(now) {}

  /// Begins the next file, unless it has to wait. @return its number, for close()
  [[nodiscard]] std::optional<std::size_t> open(TimePoint now, std::uint64_t size,
                                                std::optional<Digest> digest);
  void close(std::size_t number);
  /// Releases all files. Nobody waits for this node afterwards.
  void end();

  /// The blobs that may be evicted from now on.
  [[nodiscard]] std::vector<Digest> take_released() { return std::exchange(released_, {}); }
  /// This node's position, if the others should be told it.
  [[nodiscard]] std::optional<std::uint64_t> take_position();

 private:
  struct File {
    std::uint64_t size = 0;
    std::optional<Digest> digest;
    bool is_open = true;
  };

  [[nodiscard]] bool must_keep_oldest(TimePoint now);
  void release_oldest();

  std::uint64_t room_bytes_;
  Positions others_;
  std::deque<File> files_;
  std::size_t first_number_ = 0;
  std::size_t finished_count_ = 0;
  std::uint64_t begin_ = 0;  ///< the position of files_.front()
  std::uint64_t position_ = 0;
  std::uint64_t kept_bytes_ = 0;
  std::uint64_t open_bytes_ = 0;
  std::optional<std::uint64_t> told_;
  std::vector<Digest> released_;
  TimePoint began_;
  TimePoint asked_at_;
  Duration waited_{};
  bool is_waiting_ = false;
};

}  // namespace waggle::node
