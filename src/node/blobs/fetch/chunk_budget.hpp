// Bounds the memory of the chunks that a node fetches from upstream, over all its requests.
#pragma once

#include "base/limits.hpp"
#include "base/tally.hpp"
#include "cache/disk_id.hpp"
#include "transfer/memory_scale.hpp"

#include <cstdint>
#include <vector>

namespace waggle::node {

/// A chunk is *filling* while its bytes arrive, and then *storing* until it is hashed and written.
/// A fetch that may not begin a chunk stops reading, and TCP's window slows the origin. Each disk
/// may use its part of the budget also when others have all of it, so one that hangs stops no
/// other.
class ChunkBudget {
 public:
  static constexpr std::uint64_t storing_bytes_max = 32 * limits::MiB;
  /// Of filling and storing chunks together. It holds back only the large chunks of huge blobs, so
  /// these cannot keep other blobs waiting; the number of requests bounds the smaller ones.
  static constexpr std::uint64_t total_bytes_max = 112 * limits::MiB;
  static constexpr std::uint64_t large_above = limits::MiB;
  /// Smaller chunks are whole blobs or their ends, and never wait.
  static constexpr std::uint64_t waiting_from = limits::chunk_bytes_min;

  explicit ChunkBudget(const transfer::MemoryScale& memory = transfer::MemoryScale(),
                       std::size_t disk_count = 1)
      : disks_(disk_count) {
    memory.apply(storing_max_, total_max_);
  }

  /// What one fetch has of the budget.
  struct Use {
    Tally::Share filling, storing;
    cache::DiskId disk = cache::home_disk;  ///< may change only while it has nothing
  };

  /// Counts the chunk as filling. @return false if it has to wait until other chunks have gone
  [[nodiscard]] bool try_begin(Use& use, std::uint64_t bytes) {
    Disk& own = disks_.at(use.disk);
    if (bytes >= waiting_from && own.storing.count() >= storing_max_ / disks_.size() &&
        storing_bytes() >= storing_max_)
      return false;
    const bool is_idle = disks_.size() > 1 && own.filling.count() + own.storing.count() == 0;
    if (bytes > large_above && total_bytes() + bytes > total_max_ && !is_idle) return false;
    use.filling.add(own.filling.take(bytes));
    return true;
  }
  void filled(Use& use, std::uint64_t bytes) {
    use.filling.give_back(bytes);
    use.storing.add(disks_.at(use.disk).storing.take(bytes));
  }
  [[nodiscard]] std::uint64_t total_bytes() const {
    std::uint64_t bytes = storing_bytes();
    for (const Disk& disk : disks_) bytes += disk.filling.count();
    return bytes;
  }

 private:
  struct Disk {
    Tally filling, storing;
  };

  [[nodiscard]] std::uint64_t storing_bytes() const {
    std::uint64_t bytes = 0;
    for (const Disk& disk : disks_) bytes += disk.storing.count();
    return bytes;
  }

  std::uint64_t storing_max_ = storing_bytes_max;
  std::uint64_t total_max_ = total_bytes_max;
  std::vector<Disk> disks_;
};

}  // namespace waggle::node
