// Reads a small file into memory. Reading stops at the limit, so a huge file or a device is refused
// at once.
#pragma once

#include "base/error.hpp"
#include "base/io/descriptor_driver.hpp"

#include <array>
#include <cerrno>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

namespace waggle {

/// How long read_file waits for a pipe or a device.
struct PipeTimeouts {
  int writer_ms = 0;  ///< for a writer to open the pipe; then the error is BaseError::truncated
  int data_ms = 0;    ///< for each piece of data; then the error is EAGAIN
};

/// The whole of a file of at most `bytes_max`. Errors: the system's, limit_exceeded.
/// @param timeouts  without them, a pipe can block the call forever
[[nodiscard]] inline Result<std::string> read_file(const std::string& path, std::size_t bytes_max,
                                                   std::optional<PipeTimeouts> timeouts = {}) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | (timeouts ? O_NONBLOCK : 0)));
  if (!file.is_open()) return last_system_error();
  pollfd readable{file.get(), POLLIN, 0};
  const bool was_readable = !timeouts || ::poll(&readable, 1, timeouts->writer_ms) != 0;
  std::string text;
  std::array<char, 16'384> piece{};
  while (text.size() <= bytes_max) {
    const ssize_t count = ::read(file.get(), piece.data(), piece.size());
    if (count > 0) {
      text.append(piece.data(), static_cast<std::size_t>(count));
    } else if (count == 0) {
      if (was_readable || !text.empty()) return text;
      return BaseError::truncated;
    } else if (errno != EINTR) {
      const auto error = last_system_error();
      if (errno != EAGAIN || !timeouts || ::poll(&readable, 1, timeouts->data_ms) == 0)
        return error;
    }
  }
  return BaseError::limit_exceeded;
}

inline constexpr std::size_t text_file_mebibytes_max = 4;

struct TextFile {
  std::string bytes;    ///< as they are on disk; empty after a problem
  std::string problem;  ///< not empty: "cannot be read: ..." or "is larger than the limit of ..."
};

/// Reads a configuration or certificate file of another program, or says why it cannot.
[[nodiscard]] inline TextFile read_text_file(const std::string& path) {
  auto bytes = read_file(path, text_file_mebibytes_max << 20U);
  if (bytes) return {*std::move(bytes), {}};
  if (bytes.error() != BaseError::limit_exceeded)
    return {{}, "cannot be read: " + bytes.error().message()};
  return {{}, "is larger than the limit of " + std::to_string(text_file_mebibytes_max) + " MiB"};
}

}  // namespace waggle
