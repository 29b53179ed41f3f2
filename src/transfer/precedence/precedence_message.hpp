// The notices by which waiting clients go before prefetches. They travel like claim messages;
// format: docs/internals/wire-claims.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"

namespace waggle::transfer {

struct PrecedenceMessage {
  /// The numbers continue those of the pace messages. Older nodes drop them.
  enum class Kind : std::uint8_t {
    yield = 20,  ///< the sender's link is wanted for other content
    need = 21,   ///< the answer, to all wanters, of a node whose client waits for this blob
    wait = 22,   ///< only release 0.5.0 sends it; ignored
  };
  Kind kind = Kind::yield;
  SwarmTag tag;

  [[nodiscard]] Bytes encode() const;
  /// Fails for anything else, claim messages included.
  [[nodiscard]] static Result<PrecedenceMessage> decode(ByteView payload);
};

/// Concerns all that the sender takes from origins.
struct OriginNotice {
  enum class Kind : std::uint8_t {
    prefetching = 24,  ///< so the sender wants the other two
    waiting = 25,      ///< clients wait for a download
    missing = 26,      ///< a container waits for short reads
  };
  Kind kind = Kind::prefetching;
  std::uint64_t rate = 0;  ///< at which the waiting clients get bytes, per second

  [[nodiscard]] Bytes encode() const;
  /// Fails for anything else.
  [[nodiscard]] static Result<OriginNotice> decode(ByteView payload);
};

}  // namespace waggle::transfer
