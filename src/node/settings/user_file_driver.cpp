// The file is opened without blocking, because opening a named pipe waits for its writer forever.
#include "node/settings/user_file_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "base/limits.hpp"

#include <array>
#include <cerrno>

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

namespace waggle::node {
namespace {

constexpr int pipe_writer_wait_ms = 2000;
constexpr int pipe_data_wait_ms = 300'000;  ///< the writer may ask for a passphrase

bool becomes_readable(const Descriptor& file, int wait_ms) {
  pollfd wanted{file.get(), POLLIN, 0};
  return ::poll(&wanted, 1, wait_ms) != 0;
}

}  // namespace

Parsed<std::string> read_user_file(const std::string& path, std::size_t bytes_max) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (!file.is_open()) return refuse(last_system_error().message());
  const bool was_readable = becomes_readable(file, pipe_writer_wait_ms);
  std::string bytes;
  std::array<char, 16'384> piece{};
  while (bytes.size() <= bytes_max) {
    const ssize_t count = ::read(file.get(), piece.data(), piece.size());
    if (count > 0) {
      bytes.append(piece.data(), static_cast<std::size_t>(count));
    } else if (count == 0) {
      if (was_readable || !bytes.empty()) return bytes;
      return refuse("it is a pipe that nothing writes to");
    } else if (errno != EAGAIN && errno != EINTR) {
      return refuse(last_system_error().message());
    } else if (!becomes_readable(file, pipe_data_wait_ms)) {
      return refuse("it is a pipe or device that delivered no data within the limit of 5 min");
    }
  }
  const bool in_mib = bytes_max % limits::MiB == 0;
  return refuse("it is larger than the limit of " +
                std::to_string(bytes_max / (in_mib ? limits::MiB : limits::KiB)) +
                (in_mib ? " MiB" : " KiB"));
}

}  // namespace waggle::node
