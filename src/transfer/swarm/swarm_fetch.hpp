// One upstream request of one swarm, and one reader. Values with no behaviour of their own.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/origin/slice_pace.hpp"

#include <cstdint>
#include <map>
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
  bool is_read = false;        ///< all its bytes are here: its connection is free
  bool is_leased = false;      ///< a short request of a swarm with lazy readers
  std::uint64_t received = 0;  ///< body bytes
  TimePoint renewed{};         ///< when its lease was last granted or renewed
  TimePoint last_progress{};
  TimePoint began{};
  std::optional<Duration> answered_in{};
};

/// An extent that is fetched slice by slice.
struct SlicedExtent {
  FetchKind kind{};
  bool is_half_requested = false;
};

/// What a swarm needs once a lazy reader has used it.
struct SwarmSlices {
  bool had_lazy_reader = false;
  SlicePace pace;
  std::map<ExtentIndex, SlicedExtent> extents;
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
