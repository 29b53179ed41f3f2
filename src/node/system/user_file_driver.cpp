// Puts the errors of read_file into words.
#include "node/system/user_file_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"

#include <utility>

namespace waggle::node {

Parsed<std::string> read_user_file(const std::string& path, std::size_t bytes_max) {
  // The wait for data is long because the writer may ask for a passphrase.
  auto bytes = read_file(path, bytes_max, PipeTimeouts{.writer_ms = 2000, .data_ms = 300'000});
  if (bytes) return *std::move(bytes);
  if (bytes.error() == BaseError::truncated) return refuse("it is a pipe that nothing writes to");
  if (bytes.error() == boost::system::errc::resource_unavailable_try_again)
    return refuse("it is a pipe or device that delivered no data within the limit of 5 min");
  if (bytes.error() != BaseError::limit_exceeded) return refuse(bytes.error().message());
  const bool in_mib = bytes_max % limits::MiB == 0;
  return refuse("it is larger than the limit of " +
                std::to_string(bytes_max / (in_mib ? limits::MiB : limits::KiB)) +
                (in_mib ? " MiB" : " KiB"));
}

}  // namespace waggle::node
