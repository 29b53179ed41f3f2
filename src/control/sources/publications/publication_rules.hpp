// What a publication's history means for one node's copies: who may read them, and how long they
// stay pinned. A core. Design: docs/internals/publications.md.
#pragma once

#include "control/sources/publications/publication_history.hpp"

#include <set>

namespace waggle::node {

/// What the node has to do so that its copies of one name agree with the history.
struct PublicationUpkeep {
  NameChanges records;
  std::vector<SnapshotPtr> changed;  ///< they replace those with their ids
  std::set<cache::ImagePin> ended_pins;
  std::vector<std::string> gone;  ///< versions that were removed while the node was away
  std::set<Digest> open_blobs;    ///< all that a port may serve

  /// @param history  with the node's own versions  @param local  newest first
  [[nodiscard]] static PublicationUpkeep of(const PublicationHistory& history,
                                            const std::vector<LocalVersions::Version>& local,
                                            const cache::PinTable& pins,
                                            const std::function<bool(const Snapshot&)>& is_complete,
                                            std::uint64_t now_ms);
};

/// The pins that end when a job pins a version which was published before. May be empty.
[[nodiscard]] cache::PinTable::Filter pins_replaced_by(const PublishedVersion& chosen,
                                                       Pinner pinner,
                                                       const PublicationHistory& history,
                                                       const LocalVersions& local,
                                                       const cache::PinTable& pins);

/// The pin of a version on one node, after a job.
struct PinTerms {
  std::uint64_t end_ms = 0;  ///< 0: never
  bool follows_keep = false;

  /// @param present  the node's snapshot of the version; may be null
  /// @param pinner  whose job it is  @param ttl_end_ms  of the publication that the job has chosen
  [[nodiscard]] static PinTerms after(const PublicationHistory& history, const Snapshot* present,
                                      const cache::PinTable& pins, Pinner pinner,
                                      std::uint64_t ttl_end_ms, std::uint64_t now_ms);
  void apply_to(Snapshot& snapshot) const {
    snapshot.pins_end_ms = end_ms;
    snapshot.follows_keep = follows_keep;
  }
};

}  // namespace waggle::node
