// Gives this node's writes their versions.
#pragma once

#include "base/prng.hpp"
#include "table/format/record.hpp"

#include <cstdint>
#include <map>
#include <set>

namespace waggle::objects {

/// A version's clock is the cluster's time, unless the name has a later version already. Thus a
/// version from a wrong clock affects only its own name.
///
/// The stamps of one writer rise, which History relies on. The node therefore becomes a new, random
/// writer whenever the time goes back, and when it has lost its history.
class Versions {
 public:
  /// @param prng  must outlive the object
  explicit Versions(Prng& prng) : prng_(prng), last_{0, prng.next()} {}

  /// Continues as that writer, after that clock.
  void resume(const Version& last) { last_ = last; }
  /// The stamp of a write that begins its commit. close() must follow.
  [[nodiscard]] Version open(std::uint64_t now_ms);
  /// The write has failed, or its records are in the table.
  void close(const Version& stamp) { open_.erase({stamp.writer, stamp.clock}); }
  /// The version of one record of a write.
  /// @param replaced_clock  of the latest version of that name that is known
  [[nodiscard]] Version version_of(Version stamp, std::uint64_t name_hash,
                                   std::uint64_t replaced_clock);
  /// The present writer, and a clock up to which all its writes are closed.
  [[nodiscard]] Version settled() const;

 private:
  Prng& prng_;
  Version last_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> open_;  ///< writer and clock
  /// By name, the clocks that were given out ahead of their stamp. They keep two concurrent writes
  /// from getting the same version.
  std::map<std::uint64_t, std::uint64_t> ahead_;
};

}  // namespace waggle::objects
