// The blobs that are whole objects, for a mount: finds those of earlier mounts, and lets a new one
// take the place of its segments.
#pragma once

#include "content/segments/object_source_driver.hpp"
#include "control/engine/job_source_driver.hpp"
#include "node/objects/segments/cached_segments_driver.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

class ObjectFiles {
 public:
  using Pieces = std::vector<content::Piece>;

  /// All must outlive the object.
  ObjectFiles(const JobDeps& deps, JobCore& core, CachedSegments& copies)
      : deps_(deps), core_(core), copies_(copies) {}

  /// Learns the files of the snapshots whose names begin with this.
  void find_earlier(const std::string& prefix);
  /// Holds and returns such a file, if it is still here. @param hash  its SnapshotEntry::etag
  [[nodiscard]] std::optional<content::Piece> take(const std::string& hash, std::uint64_t size);
  /// The segments that the file stands for; none if they are not known.
  [[nodiscard]] Pieces pieces_of(const content::Piece& file) const;
  /// Records whose bytes the blob has. @param source  null in a local bucket
  void attribute(const Digest& blob, const mirror::ObjectSource* source);
  /// Does nothing unless the pieces make up the file.
  boost::asio::awaitable<void> join(content::Piece file, Pieces pieces,
                                    const mirror::ObjectSource* source);

 private:
  const JobDeps& deps_;
  JobCore& core_;
  CachedSegments& copies_;
  std::map<std::string, content::Piece> earlier_;
};

}  // namespace waggle::node
