// Reads a small file into memory.
#pragma once

#include "base/error.hpp"
#include "base/io/descriptor_driver.hpp"

#include <array>
#include <cerrno>
#include <cstddef>
#include <string>

#include <fcntl.h>
#include <unistd.h>

namespace waggle {

/// The whole of a file of at most `bytes_max`. Errors: the system's, limit_exceeded.
[[nodiscard]] inline Result<std::string> read_file(const std::string& path, std::size_t bytes_max) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return last_system_error();
  std::string text;
  std::array<char, 16'384> piece{};
  while (text.size() <= bytes_max) {
    const ssize_t count = ::read(file.get(), piece.data(), piece.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return last_system_error();
    if (count == 0) return text;
    text.append(piece.data(), static_cast<std::size_t>(count));
  }
  return BaseError::limit_exceeded;
}

}  // namespace waggle
