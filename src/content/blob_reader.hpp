// What a BlobReader tells about its content. The reader itself is in blob_reader_driver.hpp.
#pragma once

#include "base/error.hpp"

#include <cstdint>
#include <functional>
#include <string_view>

namespace waggle::content {

/// Where the first byte of an answer came from: the X-Waggle-Source header.
enum class Source : std::uint8_t { local, peer, upstream };
[[nodiscard]] std::string_view to_text(Source source);

struct BlobInfo {
  std::uint64_t size = 0;
  Source source = Source::local;
};

template <typename T>
using Callback = std::function<void(Result<T>)>;

class BlobReader;

}  // namespace waggle::content
