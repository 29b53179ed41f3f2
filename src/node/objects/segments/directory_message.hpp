// The messages of the segment directory. Format: docs/internals/wire-directory.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::node {

struct DirectoryMessage {
  static constexpr std::size_t values_max = 32'768;
  static constexpr std::size_t nodes_max = 16;

  enum class Kind : std::uint8_t {
    /// To the home of the key in `values`: who holds it? `nodes` have turned out not to.
    ask = 1,
    claim,    ///< the same, and the sender will be a holder
    publish,  ///< to the home: the sender holds the keys in `values`
    confirm,  ///< to the home: `values` are pairs of key and tag, confirmed `age` ago
    read,     ///< to a holder of the key in `values`

    read_blob,  ///< to a holder of the blob whose size is in `values`, and its digest in `body`
    /// To `ask` and `claim`: other holders in `nodes`; the last confirmation in `values` and `age`.
    /// To `read` and `read_blob`: `body`, which is empty if the node has nothing, and its `age`.
    reply,
  };

  Kind kind = Kind::ask;
  std::uint64_t id = 0;  ///< chosen by the sender of a request; 0: it wants no reply
  std::vector<std::uint64_t> values{};
  std::vector<NodeId> nodes{};
  std::optional<Duration> age{};
  Bytes body{};

  [[nodiscard]] Bytes encode() const;
  [[nodiscard]] static Result<DirectoryMessage> decode(ByteView bytes);
};

}  // namespace waggle::node
