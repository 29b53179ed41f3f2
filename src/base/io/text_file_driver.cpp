// Reading stops at the limit, so a huge file or a device is refused at once.
#include "base/io/text_file_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"

#include <utility>

namespace waggle::mirror {

static_assert(text_file_mebibytes_max * limits::MiB == limits::docker_config_bytes_max);

TextFile read_text_file(const std::string& path) {
  auto bytes = read_file(path, text_file_mebibytes_max * limits::MiB);
  if (bytes) return {*std::move(bytes), {}};
  if (bytes.error() != BaseError::limit_exceeded)
    return {{}, "cannot be read: " + bytes.error().message()};
  return {{}, "is larger than the limit of " + std::to_string(text_file_mebibytes_max) + " MiB"};
}

}  // namespace waggle::mirror
