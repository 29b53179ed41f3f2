// Immutable bytes that pass between threads without a copy.
#pragma once

#include "base/bytes.hpp"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

namespace waggle::transfer {

struct SharedBytes {
  std::shared_ptr<const void> owner;  ///< keeps `view` valid
  ByteView view;

  /// Allocates `size` bytes without zeroing them.
  /// @return the bytes, and the view through which to fill them before they are shared
  [[nodiscard]] static std::pair<SharedBytes, MutableByteView> allocate(std::size_t size) {
    std::shared_ptr<std::byte[]> memory = std::make_unique_for_overwrite<std::byte[]>(size);
    const MutableByteView place(memory.get(), size);
    return {SharedBytes{std::move(memory), place}, place};
  }
  /// A copy of `first`, followed by `second`.
  [[nodiscard]] static SharedBytes copy_of(ByteView first, ByteView second = {}) {
    auto made = allocate(first.size() + second.size());
    std::ranges::copy(second, std::ranges::copy(first, made.second.begin()).out);
    return std::move(made.first);
  }
};

}  // namespace waggle::transfer
