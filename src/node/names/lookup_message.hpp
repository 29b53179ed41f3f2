// The messages that let one node ask an origin for all. Format: docs/internals/wire-claims.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "content/shared_lookups.hpp"

#include <chrono>
#include <cstdint>

namespace waggle::node {

/// No answer is valid for longer, whatever its sender says.
inline constexpr Duration lookup_valid_max = std::chrono::hours(1);

struct LookupMessage {
  enum class Kind : std::uint8_t {
    ask = 1,  ///< to the registrar; from the holder of the lease it renews it
    report,   ///< to the registrar: the origin's answer
    release,  ///< to the registrar: there is no answer to share
    grant,    ///< to an asker: ask the origin
    wait,     ///< to an asker: another node has the lease
    answer,   ///< to an asker
  };
  Kind kind = Kind::ask;
  std::uint64_t key = 0;           ///< the name's hash
  content::SharedAnswer answer{};  ///< of `report` and `answer`

  [[nodiscard]] bool is_for_registrar() const { return kind <= Kind::release; }
  [[nodiscard]] Bytes encode() const;
  [[nodiscard]] static Result<LookupMessage> decode(ByteView bytes);
};

struct LookupSend {
  NodeId to;
  LookupMessage message;
};

}  // namespace waggle::node
