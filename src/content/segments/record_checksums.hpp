// The checksums of the range records of a layer that has matched its digest. They find accidents,
// not lies. Format: docs/internals/cache-format.md.
#pragma once

#include "base/bytes.hpp"
#include "base/limits.hpp"

#include <xxhash.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

namespace waggle::mirror {

class RecordChecksums {
 public:
  /// What overlaybd itself fetches for a miss. All nodes must use the same.
  static constexpr std::uint64_t record_bytes = 256 * limits::KiB;
  static constexpr std::size_t checksum_bytes = sizeof(XXH64_canonical_t);

  explicit RecordChecksums(std::string text = {}) : text_(std::move(text)) {}

  /// The layer's next bytes.
  void update(ByteView bytes) {
    while (!bytes.empty()) {
      const std::size_t count = std::min<std::size_t>(bytes.size(), record_bytes - record_.size());
      record_ += as_text(bytes.first(count));
      bytes = bytes.subspan(count);
      if (record_.size() == record_bytes) finish();
    }
  }
  /// The layer has ended.
  void finish() {
    if (!record_.empty()) text_ += checksum_of(record_);
    record_.clear();
  }
  /// True if these are the bytes of the record at this offset.
  [[nodiscard]] bool match(std::uint64_t offset, std::string_view bytes) const {
    const std::uint64_t at = offset / record_bytes * checksum_bytes;
    return at < text_.size() && text_.compare(at, checksum_bytes, checksum_of(bytes)) == 0;
  }
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  [[nodiscard]] static std::string checksum_of(std::string_view bytes) {
    XXH64_canonical_t checksum;
    XXH64_canonicalFromHash(&checksum, XXH3_64bits(bytes.data(), bytes.size()));
    return {std::begin(checksum.digest), std::end(checksum.digest)};
  }

  std::string text_;
  std::string record_;  ///< the unfinished one
};

}  // namespace waggle::mirror
