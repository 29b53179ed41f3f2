// Reads a configuration or certificate file of another program, and says why it cannot.
#pragma once

#include <cstddef>
#include <string>

namespace waggle::mirror {

inline constexpr std::size_t text_file_mebibytes_max = 4;

struct TextFile {
  std::string bytes;    ///< as they are on disk; empty after a problem
  std::string problem;  ///< not empty: "cannot be read: ..." or "is larger than the limit of ..."
};
[[nodiscard]] TextFile read_text_file(const std::string& path);

}  // namespace waggle::mirror
