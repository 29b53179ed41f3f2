// Bounds the memory of the chunks that a node fetches from upstream, over all its requests.
#pragma once

#include "base/limits.hpp"
#include "base/tally.hpp"
#include "transfer/memory_scale.hpp"

#include <cstdint>

namespace waggle::node {

/// A chunk is *filling* while its bytes arrive, and then *storing* until it is hashed and written.
/// A fetch that may not begin a chunk stops reading, and TCP's window slows the origin.
class ChunkBudget {
 public:
  static constexpr std::uint64_t storing_bytes_max = 32 * limits::MiB;
  /// Of filling and storing chunks together. It holds back only the large chunks of huge blobs, so
  /// these cannot keep other blobs waiting; the number of requests bounds the smaller ones.
  static constexpr std::uint64_t total_bytes_max = 112 * limits::MiB;
  static constexpr std::uint64_t large_above = limits::MiB;
  /// Smaller chunks are whole blobs or their ends, and never wait.
  static constexpr std::uint64_t waiting_from = limits::chunk_bytes_min;

  explicit ChunkBudget(const transfer::MemoryScale& memory = transfer::MemoryScale()) {
    memory.apply(storing_max_, total_max_);
  }

  /// What one fetch has of the budget.
  struct Use {
    Tally::Share filling, storing;
  };

  /// Counts the chunk as filling. @return false if it has to wait until other chunks have gone
  [[nodiscard]] bool try_begin(Use& use, std::uint64_t bytes) {
    if (bytes >= waiting_from && storing_.count() >= storing_max_) return false;
    if (bytes > large_above && total_bytes() + bytes > total_max_) return false;
    use.filling.add(filling_.take(bytes));
    return true;
  }
  void filled(Use& use, std::uint64_t bytes) {
    use.filling.give_back(bytes);
    use.storing.add(storing_.take(bytes));
  }
  [[nodiscard]] std::uint64_t total_bytes() const { return filling_.count() + storing_.count(); }

 private:
  std::uint64_t storing_max_ = storing_bytes_max;
  std::uint64_t total_max_ = total_bytes_max;
  Tally filling_, storing_;
};

}  // namespace waggle::node
