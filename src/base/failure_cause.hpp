// Why content could not be fetched, as far as the remedy differs.
#pragma once

#include <cstdint>

namespace waggle {

/// The numbers are part of the cluster protocol.
enum class FailureCause : std::uint8_t {
  other = 0,
  not_found = 1,  ///< the origin does not have the name
  denied = 2,     ///< the credentials are missing or refused
  no_room = 3,    ///< in the cache, on the disk or in a quota
  changed = 4,    ///< the origin no longer has the version that was asked for
  corrupt = 5,    ///< the origin has sent bytes that do not match their digest
};

}  // namespace waggle
