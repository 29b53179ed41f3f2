// A file that the server may send repeatedly without calling the request's handler.
#pragma once

#include "http/range.hpp"

#include <cstdint>
#include <functional>
#include <memory>

namespace waggle::mirror {

/// A complete file whose bytes may be given again and again without asking the node, also by other
/// threads.
struct LastingFile {
  std::shared_ptr<const void> kept;  ///< holds the descriptor open
  int descriptor = -1;
  std::uint64_t size = 0;
  /// Whether these bytes may still go out as they are. Any thread. @pre last < size
  std::function<bool(const ByteRange&)> is_sound;
  /// So many of its bytes went to clients. The node's thread.
  std::function<void(std::uint64_t)> sent;
};

}  // namespace waggle::mirror
