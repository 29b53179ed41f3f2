// Joins the parts of an object into one blob of the cache, which a mount can link to.
#pragma once

#include "control/engine/job_source_driver.hpp"
#include "control/engine/whole_blob_driver.hpp"

namespace waggle::node {

/// The first node hashes the object in order, and shares the midstates. With those, the others hash
/// it in parallel. Format: docs/internals/wire-claims.md.
class JoinedObject {
 public:
  /// @param job  must outlive the object
  /// @param file  with a hash that names the object's version
  JoinedObject(const JobContext& job, const mirror::TreeFile& file, mirror::BlobOwner owner)
      : job_(job), file_(file), owner_(std::move(owner)) {}

  /// The blob with the object's midstates, if a node has stored one.
  [[nodiscard]] static std::optional<content::NamedBlob> find_steps(const JobDeps& deps,
                                                                    const mirror::TreeFile& file);

  /// Call it first. @param waits  the bytes stay in memory until flush()
  boost::asio::awaitable<void> begin(bool waits);
  [[nodiscard]] JobStep take(content::BodyPart part);
  [[nodiscard]] JobStep flush();
  /// @pre flush() has followed the last part, in both
  [[nodiscard]] content::Piece written() const { return blob_.written(); }
  [[nodiscard]] JobStep commit();

 private:
  /// Waits for the block that is being written, and begins the buffered one.
  [[nodiscard]] JobStep write_next();

  const JobContext& job_;
  mirror::TreeFile file_;
  mirror::BlobOwner owner_;
  WholeBlob blob_{job_.deps};
  std::shared_ptr<Bytes> buffer_ = std::make_shared<Bytes>();
  std::uint64_t block_bytes_ = limits::MiB;
  std::vector<Midstate> hints_;
  std::vector<Midstate> steps_;
  bool is_writing_ = false;
};

}  // namespace waggle::node
