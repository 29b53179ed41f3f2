// FramePool: reuses the buffers that payload frames are decrypted into.
#pragma once

#include "base/bytes.hpp"
#include "base/limits.hpp"
#include "transfer/io/shared_bytes.hpp"
#include "transfer/io/tcp_tuning.hpp"

#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace waggle::transfer {

/// Frames are freed a chunk at a time. The allocator returns such runs to the system, which then
/// clears every page of the next frames. Only the two usual frame sizes are kept. Thread-safe.
class FramePool : public std::enable_shared_from_this<FramePool> {
 public:
  /// @param spare_bytes_max  unused buffers beyond this are freed
  explicit FramePool(std::size_t spare_bytes_max = TcpTuning().spare_bytes_max)
      : spare_bytes_max_(spare_bytes_max) {}

  /// As SharedBytes::allocate. The buffer returns here when its last owner lets go.
  [[nodiscard]] std::pair<SharedBytes, MutableByteView> allocate(std::size_t size) {
    if (size != limits::block_bytes && size != limits::cell_bytes)
      return SharedBytes::allocate(size);
    const MutableByteView place(take(size).release(), size);
    std::shared_ptr<std::byte> owner(
        place.data(),
        [pool = shared_from_this(), size](std::byte* at) { pool->give(Buffer(at), size); });
    return {SharedBytes{std::move(owner), place}, place};
  }
  [[nodiscard]] std::size_t spare_bytes() const {
    const std::lock_guard lock(mutex_);
    return spare_bytes_;
  }

 private:
  using Buffer = std::unique_ptr<std::byte[]>;

  [[nodiscard]] std::vector<Buffer>& spares_of(std::size_t size) {
    return size == limits::block_bytes ? blocks_ : relay_frames_;
  }
  [[nodiscard]] Buffer take(std::size_t size) {
    const std::lock_guard lock(mutex_);
    std::vector<Buffer>& spares = spares_of(size);
    if (spares.empty()) return std::make_unique_for_overwrite<std::byte[]>(size);
    Buffer buffer = std::move(spares.back());
    spares.pop_back();
    spare_bytes_ -= size;
    return buffer;
  }
  void give(Buffer buffer, std::size_t size) {
    const std::lock_guard lock(mutex_);
    if (spare_bytes_ + size > spare_bytes_max_) return;
    spares_of(size).push_back(std::move(buffer));
    spare_bytes_ += size;
  }

  const std::size_t spare_bytes_max_;
  mutable std::mutex mutex_;
  std::vector<Buffer> blocks_;
  std::vector<Buffer> relay_frames_;
  std::size_t spare_bytes_ = 0;
};

}  // namespace waggle::transfer
