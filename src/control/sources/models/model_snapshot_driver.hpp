// A model as a snapshot: how one is made from the Hub's listing, and when a stored one will do.
#pragma once

#include "control/sources/models/model_job_driver.hpp"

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
  /// The time of the commit among the stored versions of the revision.
  [[nodiscard]] boost::asio::awaitable<std::optional<std::uint64_t>> time_of(
      std::string commit) const;
  /// Asks for the branches and tags, which `listing` can do without.
  boost::asio::awaitable<void> add_refs(ListedModel* listed) const;
  /// Enters the files that other selections from the commit have stored, here or on other nodes.
  boost::asio::awaitable<void> add_stored_files(std::string scope,
                                                mirror::StoredListing* listing) const;
  /// Makes the snapshot's listing the one that answers for its revision during an outage, unless
  /// the present one offers more of the model. A pin of another commit always takes its place.
  boost::asio::awaitable<void> announce(SnapshotPtr snapshot) const;
  /// Enters the snapshot's files into the listing, and the listing's names into the snapshot.
  /// @return the listing as a blob; null if it is too large
  [[nodiscard]] mirror::SharedText describe(Snapshot& snapshot,
                                            mirror::StoredListing& listing) const;

 private:
  /// Null if no node has it.
  [[nodiscard]] boost::asio::awaitable<std::shared_ptr<const mirror::StoredListing>> load(
      std::optional<content::NamedBlob> blob) const;

  const ModelJobDeps& deps_;
  const ModelRequest& request_;
};

}  // namespace waggle::node
