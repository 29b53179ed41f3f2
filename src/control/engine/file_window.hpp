// Paces the files that only pass through the cache on their way to a directory.
// A core. Design: docs/internals/snapshots.md.
#pragma once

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

  /// Begins the next file, unless it has to wait. Files are numbered from 0.
  [[nodiscard]] bool open(TimePoint now, std::uint64_t size);
  void close(std::size_t number);
  /// Releases all files. Nobody waits for this node afterwards.
  void end();

  /// The other nodes' positions may have changed.
  void positions_changed() { has_news_ = true; }
  /// Set while it waits for other nodes: when open() is worth another call.
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;
  /// So many of the first files may be evicted.
  [[nodiscard]] std::size_t released_count() const { return first_number_; }
  /// This node's position, if the others should be told it.
  [[nodiscard]] std::optional<std::uint64_t> take_position();

 private:
  /// Reading the positions costs a lookup for each node, so news is collected for this long.
  static constexpr Duration ask_period = std::chrono::milliseconds(20);

  struct File {
    std::uint64_t size = 0;
    bool is_open = true;
  };

  [[nodiscard]] bool must_keep_oldest(TimePoint now);
  [[nodiscard]] Duration patience_left(TimePoint now) const {
    return wait_allowance + (now - began_ - waited_) - waited_;
  }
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
  TimePoint began_;
  TimePoint asked_at_;
  Duration waited_{};
  bool is_waiting_ = false;
  bool has_news_ = false;
  bool was_idle_ = false;  ///< no file was open at `asked_at_`
};

}  // namespace waggle::node
