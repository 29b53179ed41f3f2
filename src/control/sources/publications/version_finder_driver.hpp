// Finds the version that a publication's name means for one job, and the deltas that lead to it.
#pragma once

#include "content/version_choice.hpp"
#include "control/sources/publications/publication_blobs_driver.hpp"
#include "control/sources/publications/publication_job_driver.hpp"
#include "control/sources/publications/publication_names_driver.hpp"

namespace waggle::node {

inline constexpr const char* no_holder_problem =
    "no live node has all of this version; start or resume the node that published it, or publish "
    "it again";

class VersionFinder {
 public:
  /// Of the versions that a node may have skipped and still take deltas.
  static constexpr std::size_t skipped_versions_max = 4;

  /// All must outlive the object.
  VersionFinder(const JobContext& job, const PublicationRequest& request, PublicationBlobs& blobs)
      : job_(job), request_(request), blobs_(blobs) {}

  /// By the content::VersionChoice. Fails unless the caller may read the result.
  [[nodiscard]] JobStep choose(PublishedVersion* chosen);
  /// Fails unless the caller may read the publication.
  [[nodiscard]] JobOutcome refusal(const Publication& publication) const;
  /// What a directory has to keep, if choose() has passed over newer versions.
  boost::asio::awaitable<mirror::TreeGuard> guard_for(const mirror::TreeManifest* chosen);
  /// The manifest is null if it cannot be decoded.
  [[nodiscard]] JobStep read_manifest(Publication publication,
                                      PublicationBlobs::Manifest* manifest);
  /// Reads the manifests between this node's newest version and the wanted one. @param wanted
  /// nullopt: a draft
  boost::asio::awaitable<void> learn_skipped(std::optional<Publication> wanted);
  /// The blob, after the skipped ones that lead to it from a base which is here, if there are such.
  [[nodiscard]] std::vector<mirror::TreeBlob> chain_to(const mirror::TreeBlob& blob) const;

 private:
  [[nodiscard]] std::string not_found() const;
  /// Null if no live node has it, or the caller may not read it.
  boost::asio::awaitable<PublicationBlobs::Manifest> manifest_if_held(Publication publication);
  /// @param is_arriving  announcements of its blobs may be under way
  /// @param weakest  is set to the blob that decides
  boost::asio::awaitable<content::Holding> examine(Publication publication, bool is_arriving,
                                                   Digest* weakest);

  const JobContext& job_;
  const PublicationRequest& request_;
  PublicationBlobs& blobs_;
  PublicationNames names_{job_.deps};
  std::pair<Digest, PublicationBlobs::Manifest> last_read_;
  std::map<Digest, mirror::TreeBlob> skipped_;
  std::vector<PublishedVersion> newer_;  ///< than the chosen one, if they have other files
  bool may_lack_newer_ = false;  ///< there may be newer versions whose records this node lacks
  std::vector<PublishedVersion> older_;
};

}  // namespace waggle::node
