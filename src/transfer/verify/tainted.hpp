// Digests whose bytes turned out wrong after some of them may have been given out. Used by the
// exchange; what follows from the mark: docs/internals/verification.md.
#pragma once

#include "base/digest.hpp"
#include "base/time.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::transfer {

/// Why a digest is marked.
enum class Taint : std::uint8_t {
  convicted,  ///< whose list it rested on was convicted: who else speaks for it is worth as before
  refuted,    ///< every word that there was for it passed, and the digest is another
};

/// Holds at most limits::tainted_digests_max marks, each for limits::tainted_for; full: the oldest
/// goes. Not kept over a restart. Every call O(marks).
class TaintedDigests {
 public:
  /// True when the digest was not marked. A mark is renewed by another mismatch, and stays
  /// `refuted` once it was.
  /// @param origin  of the swarm's key; a mark holds for the origins with the same isolation_of()
  bool mark(TimePoint now, const Digest& digest, Taint taint, std::string_view origin = {});
  [[nodiscard]] bool contains(TimePoint now, const Digest& digest,
                              std::string_view origin = {}) const;
  [[nodiscard]] bool is_refuted(TimePoint now, const Digest& digest,
                                std::string_view origin = {}) const;
  /// Of all scopes, ascending.
  [[nodiscard]] std::vector<Digest> list(TimePoint now) const;

 private:
  struct Mark {
    TimePoint until;
    /// The server of the last refuted download. Its wrong bytes say nothing about other servers.
    std::optional<std::string> refuted_at;
  };
  std::map<std::pair<Digest, std::string>, Mark> marks_;
};

}  // namespace waggle::transfer
