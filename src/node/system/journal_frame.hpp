// One record of the name journal or the provenance journal: a checksum, a length and a body.
#pragma once

#include "base/bytes.hpp"

#include <xxhash.h>

#include <algorithm>
#include <cstdint>
#include <optional>

namespace waggle::node {

/// @pre body.size() <= UINT16_MAX
[[nodiscard]] inline Bytes journal_frame(ByteView body) {
  Bytes record;
  append_le<std::uint64_t>(record, XXH3_64bits(body.data(), body.size()));
  append_le(record, static_cast<std::uint16_t>(body.size()));
  append(record, body);
  return record;
}

/// Takes the first record off `file` and returns its body. If that record is torn or damaged,
/// returns nullopt and leaves `file` as it is.
[[nodiscard]] inline std::optional<ByteView> take_journal_frame(
    ByteView& file, std::size_t body_bytes_max = UINT16_MAX) {
  constexpr std::size_t head_bytes = 10;
  if (file.size() < head_bytes) return std::nullopt;
  const std::size_t length = load_le<std::uint16_t>(file.subspan(8));
  if (length > std::min(body_bytes_max, file.size() - head_bytes)) return std::nullopt;
  const ByteView body = file.subspan(head_bytes, length);
  if (XXH3_64bits(body.data(), body.size()) != load_le<std::uint64_t>(file)) return std::nullopt;
  file = file.subspan(head_bytes + length);
  return body;
}

}  // namespace waggle::node
