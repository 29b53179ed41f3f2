// Buffers for the chunks that come from upstream. A new buffer costs a page fault for each 4 KiB,
// so buffers are reused, and workers make the new ones.
#pragma once

#include "base/bytes.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "http/watchdog_driver.hpp"
#include "transfer/memory_scale.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <chrono>
#include <cstddef>
#include <memory>

namespace waggle::node {

/// All calls on the `home` executor's thread. Any thread may drop a buffer, also after this object.
class ChunkBuffers {
 public:
  static constexpr std::size_t spare_bytes_max = 32 * limits::MiB;  ///< beyond: the oldest is freed
  /// The spare buffers are freed when none was taken for so long.
  static constexpr Duration spare_kept = std::chrono::seconds(2);

  ChunkBuffers(boost::asio::any_io_executor home, boost::asio::any_io_executor workers,
               const transfer::MemoryScale& memory = transfer::MemoryScale());

  /// A buffer of `size` bytes with any content.
  boost::asio::awaitable<std::shared_ptr<Bytes>> take(std::size_t size);
  [[nodiscard]] std::size_t spare_bytes() const;

 private:
  class Spares;
  boost::asio::any_io_executor home_;
  boost::asio::any_io_executor workers_;
  std::shared_ptr<Spares> spares_;
  mirror::Watchdog idle_;
};

}  // namespace waggle::node
