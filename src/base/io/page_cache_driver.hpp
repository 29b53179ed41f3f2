// Tells whether a read of a file would wait for the disk, and does the waiting in advance.
#pragma once

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/uio.h>
#include <unistd.h>

namespace waggle {

/// True if the bytes are in the page cache. Before Linux 6.5 it tests one byte in each 256 KiB, and
/// is true where the file system cannot tell. It is false if the read fails, as on a dead disk.
[[nodiscard]] inline bool is_in_page_cache(int descriptor, std::uint64_t offset,
                                           std::uint64_t size) {
  if (size == 0) return true;
  constexpr long cachestat_call = 451;  // on all architectures that waggle supports
  const std::array<std::uint64_t, 2> range{offset, size};
  std::array<std::uint64_t, 5> counts{};  // the first is that of the cached pages
  const std::uint64_t last = offset + size - 1;
  std::uint64_t step_bytes = std::uint64_t{256} << 10U;
  // A file of a stacked file system, such as overlayfs, has no pages of its own.
  if (::syscall(cachestat_call, descriptor, range.data(), counts.data(), 0) == 0 &&
      counts.front() > 0) {
    const auto page_bytes = static_cast<std::uint64_t>(::getpagesize());
    if (counts.front() <= last / page_bytes - offset / page_bytes) return false;
    step_bytes = size;  // the count includes pages whose read has not ended
  }
  std::byte sample{};
  const iovec part{&sample, 1};
  for (std::uint64_t at = offset;; at = std::min(last, at + step_bytes)) {
    if (::preadv2(descriptor, &part, 1, static_cast<off_t>(at), RWF_NOWAIT) < 0)
      return errno == EOPNOTSUPP || errno == EINVAL || errno == ENOSYS;
    if (at == last) return true;
  }
}

/// Waits until the bytes are in the page cache, without copying them. False on any error.
[[nodiscard]] inline bool load_into_page_cache(int descriptor, std::uint64_t offset,
                                               std::uint64_t size) {
  static const int sink = ::open("/dev/null", O_WRONLY | O_CLOEXEC);
  auto position = static_cast<off_t>(offset);
  while (size > 0) {
    const ssize_t count = ::sendfile(sink, descriptor, &position, size);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return false;
    size -= static_cast<std::uint64_t>(count);
  }
  return true;
}

}  // namespace waggle
