// Which objects a name means, and opening each in that version.
#pragma once

#include "control/engine/job_source_driver.hpp"
#include "control/sources/objects/pinned_objects_driver.hpp"
#include "naming/object_reference.hpp"
#include "objects/api/object_reads_driver.hpp"
#include "objects/s3/signer.hpp"

namespace waggle::node {

struct ObjectRequest {
  mirror::ObjectReference objects;
  /// Set: the store must give each object to these credentials, which may be empty.
  std::optional<mirror::s3::Credentials> reader{};
};

class ObjectListing {
 public:
  /// @param job, reads  must outlive the object
  ObjectListing(const JobContext& job, mirror::s3::ObjectReads& reads, ObjectRequest request)
      : job_(job), reads_(reads), request_(std::move(request)) {}

  /// Asks the origin.
  [[nodiscard]] JobStep list();
  /// Takes a pin's objects instead, which are then read from their holders alone. @param pinned
  /// must outlive the object
  void take(const PinnedObjects& pinned);
  /// Leaves out the objects that were added after the snapshot. @pre the job repairs it
  void drop_later(const Snapshot& snapshot);
  /// Corrects the object's size and ETag to those that are read. Fails if files would be of two
  /// versions.
  [[nodiscard]] JobStep open(std::size_t index, mirror::s3::ReadPurpose purpose,
                             mirror::s3::OpenObject* opened);

  [[nodiscard]] const mirror::ObjectReference& name() const { return request_.objects; }
  [[nodiscard]] const std::vector<mirror::SelectedObject>& objects() const { return objects_; }
  /// True if the objects become files or were ordered by version, and must keep the ETags of their
  /// listing.
  [[nodiscard]] bool is_fixed() const {
    return is_listed_ && (makes_files() || !job_.options.order.version.empty());
  }
  [[nodiscard]] std::string version() const;
  [[nodiscard]] mirror::TreeFile file_of(const mirror::SelectedObject& object) const;
  /// Null in a local bucket.
  [[nodiscard]] std::shared_ptr<const mirror::ObjectSource> source_of(
      const std::string& key) const {
    return reads_.source_of({name().bucket, key}, name().url);
  }
  [[nodiscard]] std::vector<content::Piece> known_pieces(
      const mirror::SelectedObject& object) const;

 private:
  [[nodiscard]] bool makes_files() const { return job_.options.to || job_.options.mount; }
  [[nodiscard]] JobStep read_pages();
  [[nodiscard]] JobStep ask(mirror::SelectedObject* object, mirror::s3::ReadPurpose purpose,
                            bool begins_read, mirror::s3::OpenObject* opened);
  [[nodiscard]] JobStep check_reader(std::string key);
  /// Asks for a listing, in which a store may spell ETags differently.
  [[nodiscard]] JobStep check_unchanged(std::string key, std::string listed_etag);
  [[nodiscard]] JobOutcome open_pinned(const std::string& key, mirror::s3::OpenObject& opened);

  const JobContext& job_;
  mirror::s3::ObjectReads& reads_;
  ObjectRequest request_;
  std::vector<mirror::SelectedObject> objects_;
  std::set<std::string> later_keys_;  ///< in a repair: modified after its snapshot was made
  bool is_listed_ = false;
  std::optional<mirror::s3::OpenObject> sized_;  ///< the one object that no listing has described
  const PinnedObjects* pinned_ = nullptr;
};

}  // namespace waggle::node
