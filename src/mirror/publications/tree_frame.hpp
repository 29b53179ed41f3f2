// The frames in which waggled sends a publication to `waggle get`.
// Format: docs/reference/publication-format.md.
#pragma once

#include <cstdint>
#include "base/bytes.hpp"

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

}  // namespace waggle::mirror
