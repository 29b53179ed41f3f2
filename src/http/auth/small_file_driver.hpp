// Reads the small files that the upstream client takes credentials and trust from.
#pragma once

#include <array>
#include <cstdint>
#include <fstream>
#include <optional>
#include <string>

namespace waggle::mirror {

/// The file's content; nullopt when it cannot be read or is longer than `bytes_max`.
inline std::optional<std::string> read_small_file(const std::string& path,
                                                  std::uint64_t bytes_max) {
  std::ifstream file(path, std::ios::binary);
  std::string text;
  std::array<char, 4096> piece{};
  while (text.size() <= bytes_max && (file.read(piece.data(), piece.size()) || file.gcount() > 0))
    text.append(piece.data(), static_cast<std::size_t>(file.gcount()));
  if (!file.eof() || text.size() > bytes_max) return std::nullopt;
  return text;
}

}  // namespace waggle::mirror
