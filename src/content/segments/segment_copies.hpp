// The lifetime of the blobs in which this node caches objects of stores. The node implements it.
// The design is in docs/internals/objects.md.
#pragma once

#include "content/blob_writer.hpp"
#include "content/versions/subject.hpp"

#include <memory>

namespace waggle::content {

/// All calls on the node's thread. An object is named by Subject::item.
class SegmentCopies {
 public:
  /// Keeps blobs from being freed, but not from eviction. It may outlive this object.
  using Lease = std::shared_ptr<void>;

  virtual ~SegmentCopies() = default;

  /// Its blob displaces nothing that is in demand, and is evicted first until it is read.
  [[nodiscard]] virtual std::unique_ptr<BlobWriter> create_upload_writer() = 0;
  /// Such a writer has committed the blob. It is freed after the lease unless it is linked by then.
  [[nodiscard]] virtual Lease lease_upload(const Digest& blob) = 0;
  /// Ends such a lease. Merely destroying it has the same effect within a second.
  virtual void release(const Digest& blob, Lease lease) = 0;

  /// The blob is a segment of some version of the object.
  virtual void link(SubjectId object, const Digest& blob) = 0;
  /// For a read that should be able to finish if the object is deleted.
  [[nodiscard]] virtual Lease lease_object(SubjectId object) = 0;
  /// That read opens a segment, which is then linked and read, unless the object was deleted.
  /// @param blob  or the stand-in of a partial file
  virtual void open_segment(SubjectId object, const Lease& read, const Digest& blob) = 0;
  /// The partial files that `partial` has now are deleted once this node has `blob`.
  virtual void supersede(const Digest& partial, const Digest& blob) = 0;
  /// Deletes the object's blobs, except those that are pinned, mounted or part of other content.
  virtual void free_object(SubjectId object) = 0;
  /// True while lease_object() has a holder, until free_object().
  [[nodiscard]] virtual bool is_being_read(SubjectId object) const = 0;
  /// A node is still reading the object, which is deleted. Before or after free_object().
  virtual void expect_peer_reads(SubjectId object) = 0;
};

}  // namespace waggle::content
