// A model as a snapshot: how one is made from the Hub's listing, and when a stored one will do.
#pragma once

#include "control/jobs/models/model_job_driver.hpp"

#include <string>
#include <vector>

namespace waggle::node {

/// The arguments must outlive the object.
class ModelSnapshots {
 public:
  ModelSnapshots(const ModelJobDeps& deps, const ModelRequest& request)
      : deps_(deps), request_(request) {}

  /// Without files and parts.
  [[nodiscard]] Snapshot outline(const mirror::StoredListing& listing) const;
  /// The stored snapshot, if all its blobs are here and the Hub still lets this caller read them.
  /// Asks about one file at most.
  [[nodiscard]] boost::asio::awaitable<SnapshotPtr> find_stored(Snapshot outline) const;
  /// Asks for the branches and tags, which `listing` can do without.
  boost::asio::awaitable<void> add_refs(ListedModel* listed) const;
  /// Enters the snapshot's files into the listing, and the listing's names into the snapshot.
  /// @return the listing as a blob; null if it is too large
  [[nodiscard]] mirror::SharedText describe(Snapshot& snapshot,
                                            mirror::StoredListing& listing) const;

 private:
  const ModelJobDeps& deps_;
  const ModelRequest& request_;
};

}  // namespace waggle::node
