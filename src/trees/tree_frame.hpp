// The frames in which waggled sends a publication to `waggle get`.
// Format: docs/internals/publication-format.md.
#pragma once

#include "base/bytes.hpp"
#include "base/digest.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace waggle::mirror {

/// The head of a frame. `size` bytes follow it.
struct TreeFrame {
  static constexpr std::size_t head_bytes = 9;
  /// A reader skips the kinds that it does not know.
  enum class Kind : std::uint8_t {
    keep_alive,
    manifest,  ///< `number` is 1 if the version is public
    begin,     ///< the blob with the index `number` begins, or begins again
    data,      ///< that blob's next bytes
    end,       ///< the job's result as JSON
    guard,     ///< a TreeGuard, before the manifest that it applies to
  };

  Kind kind = Kind::keep_alive;
  std::uint32_t number = 0;
  std::uint32_t size = 0;

  [[nodiscard]] Bytes encode() const {
    Bytes head{static_cast<std::byte>(kind)};
    append_le(head, number);
    append_le(head, size);
    return head;
  }
  /// @pre head.size() == head_bytes
  [[nodiscard]] static TreeFrame decode(ByteView head) {
    return {static_cast<Kind>(head[0]), load_le<std::uint32_t>(head.subspan(1)),
            load_le<std::uint32_t>(head.subspan(5))};
  }
};

/// The parameter `skip`: the blobs whose files the caller has already.
struct SkippedBlobs {
  static constexpr std::string_view all = "all";
  /// Keeps the request's target below its limit. Later blobs are always sent.
  static constexpr std::size_t count_max = 16'384;

  /// The start of the parameter, which ties the indexes to their manifest and the files' rights.
  [[nodiscard]] static std::string prefix_of(ByteView manifest, bool is_public) {
    return sha256_of(manifest).hex() + (is_public ? "-public-" : "-private-");
  }
  [[nodiscard]] static bool contains(std::string_view skip, std::string_view prefix,
                                     std::size_t blob) {
    const std::size_t at = prefix.size() + blob;
    return skip == all || (skip.starts_with(prefix) && at < skip.size() && skip[at] == '1');
  }
};

}  // namespace waggle::mirror
