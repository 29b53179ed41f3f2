// One upstream request of one swarm, and one reader. Values with no behaviour of their own.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"

#include <cstdint>
#include <optional>

namespace waggle::transfer {

enum class FetchKind : std::uint8_t {
  claimed,    ///< a registrar granted the extent
  unclaimed,  ///< the trio is unreachable
  bypass,     ///< one chunk for a reader that waited too long
  whole,      ///< this node fetches all of a refuted blob
};
struct SwarmFetch {
  FetchKind kind{};
  ExtentIndex extent{};
  std::uint32_t first = 0, next = 0, end = 0;  ///< chunks; `end` 0 while the size is unknown
  bool cancel_at_chunk = false;
  bool canceled = false;
  bool has_bytes = false;
  bool is_read = false;  ///< all its bytes are here: its connection is free
  TimePoint last_progress{};
  TimePoint began{};
  std::optional<Duration> answered_in{};
};

/// What upstream's answers have shown so far.
struct SwarmUpstream {
  bool no_range = false;
  bool no_credential = false;
  bool logged_in = false;
  bool not_found = false;
  std::uint32_t failures = 0;
  std::uint32_t backoffs = 0;
  TimePoint paused_until{};  ///< nothing is claimed before
};

struct SwarmReader {
  std::uint64_t offset = 0;
  TimePoint waiting_since{};
  TimePoint sure_since{};           ///< as waiting_since, without blocks that are not proven
  std::uint32_t bypass_chunks = 0;  ///< of its last bypass; 0 once its head came another way
  bool lazy = false;
  Duration patience{};  ///< before a bypass; of a lazy one only where nobody near has the chunk
};

}  // namespace waggle::transfer
