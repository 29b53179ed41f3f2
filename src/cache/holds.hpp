// Why a blob may not be deleted, and when a former replica is. Every decision to remove a complete
// blob asks this class. A core: it touches no disk.
#pragma once

#include "base/digest.hpp"
#include "base/time.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace waggle::cache {

enum class Hold : std::uint8_t {
  replica,  ///< the blob may be the only copy of an object's data
  writer,   ///< its writer is still using it
  mount,    ///< a mounted directory has a link to its file
};

/// Holds also apply to a blob that is stored later. They are counted, and last until the process
/// ends. Every call costs O(log blobs) for each digest.
class Holds {
 public:
  void set_pinned(const Digest& digest, bool is_pinned);
  [[nodiscard]] const std::set<Digest>& pinned() const { return pinned_; }
  void hold(const Digest& digest, Hold kind);
  /// @param delete_at  when the blob goes, if this was its last hold as a replica  @pre held
  void release(const Digest& digest, Hold kind, TimePoint delete_at);

  [[nodiscard]] bool is_replica(const Digest& digest) const { return replicas_.contains(digest); }
  [[nodiscard]] bool is_mounted(const Digest& digest) const { return mounted_.contains(digest); }
  /// A held blob is removed by nothing. A pinned one is removed only at the operator's command.
  [[nodiscard]] bool is_held(const Digest& digest) const {
    return is_replica(digest) || written_.contains(digest) || is_mounted(digest);
  }
  [[nodiscard]] bool is_protected(const Digest& digest) const {
    return is_held(digest) || pinned_.contains(digest);
  }

  /// The blobs that have a Hold::writer.
  [[nodiscard]] std::size_t written_count() const { return written_.size(); }

  /// A former replica, which is kept only for reads under way.
  [[nodiscard]] bool is_obsolete(const Digest& digest) const { return obsolete_.contains(digest); }
  /// Does nothing to a replica.
  void set_obsolete(const Digest& digest, TimePoint delete_at);
  /// Returns the obsolete blobs that are due, at most `count_max`, and forgets them.
  [[nodiscard]] std::vector<Digest> take_due(TimePoint now, std::size_t count_max);

  /// The blob's file was damaged or missing. What is left of it stays until a good copy is stored
  /// here, or the blob is obsolete.
  void set_damaged(const Digest& digest, TimePoint now);
  /// True if it was marked.
  bool clear_damaged(const Digest& digest) { return damaged_.erase(digest) > 0; }
  [[nodiscard]] const std::set<Digest>& damaged() const { return damaged_; }
  /// Costs O(damaged blobs).
  [[nodiscard]] std::size_t damaged_replica_count() const;

 private:
  void forget_obsolete(const Digest& digest);
  [[nodiscard]] std::map<Digest, std::size_t>& counts_of(Hold kind);

  std::set<Digest> pinned_;
  std::map<Digest, std::size_t> replicas_;
  std::map<Digest, std::size_t> written_;
  std::map<Digest, std::size_t> mounted_;
  std::set<Digest> damaged_;
  std::map<Digest, TimePoint> obsolete_;
  std::set<std::pair<TimePoint, Digest>> due_;  ///< obsolete_, by time
};

}  // namespace waggle::cache
