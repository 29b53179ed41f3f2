// Grows the transfer's buffers with transfer.max_memory.
#pragma once

#include "base/limits.hpp"

#include <cstdint>

namespace waggle::transfer {

class MemoryScale {
 public:
  explicit MemoryScale(std::uint64_t bytes = limits::transfer_memory_bytes_min)
      : factor_(static_cast<double>(bytes) / limits::transfer_memory_bytes_min) {}

  /// @param amounts  as they are stated for limits::transfer_memory_bytes_min
  template <typename... Amount>
  void apply(Amount&... amounts) const {
    ((amounts = static_cast<Amount>(factor_ * static_cast<double>(amounts))), ...);
  }

 private:
  double factor_;
};

}  // namespace waggle::transfer
