// This node's content by name: its snapshots, the pins of older releases, and what clients have
// fetched file by file.
#pragma once

#include "cache/pin_table.hpp"
#include "control/snapshots/name_row.hpp"
#include "control/snapshots/snapshot.hpp"
#include "naming/content_name.hpp"

#include <boost/asio/awaitable.hpp>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace waggle::node {

class ContentPath;
class CoreLoop;
class Mounts;
class Snapshots;

/// All calls on the executor's thread. Listings cost O(blobs).
class NamedContent {
 public:
  /// A blob of no snapshot and no pin.
  struct LooseBlob {
    Digest digest;
    std::uint64_t bytes = 0;
    std::string name;        ///< an image, a repository of the Hub, an object or a URL
    std::string group;       ///< the same, but the bucket of an object
    std::uint64_t size = 0;  ///< when it is complete
  };

  /// All references must outlive the object.
  NamedContent(CoreLoop& core, ContentPath& content, const cache::PinTable& pins,
               Snapshots& snapshots, const Mounts& mounts)
      : core_(core), content_(content), pins_(pins), snapshots_(snapshots), mounts_(mounts) {}

  /// Makes a snapshot of each image that a client has pulled by its tag.
  void observe_images();
  /// @param with_holders  also asks the content index which other nodes have all blobs of each
  [[nodiscard]] std::vector<NameRow> rows(bool with_holders);
  /// Without replicas, and without blobs whose origin is not known.
  [[nodiscard]] std::vector<LooseBlob> loose_blobs() const;
  /// As content::RecordCache::packs().
  [[nodiscard]] std::map<Digest, bool> packs() const;

  /// Removes the cached small objects that `name` means, and returns their size.
  boost::asio::awaitable<std::uint64_t> remove_small_objects(mirror::ContentName name);

 private:
  /// From the manifests in the cache; null if one of them is missing.
  [[nodiscard]] SnapshotPtr read_image(const std::string& name, const Digest& root) const;
  [[nodiscard]] NameRow row_of(const cache::ImagePin& pin, const std::vector<Digest>& blobs) const;
  [[nodiscard]] std::vector<NodeId> holders_of_all(const std::vector<Digest>& blobs) const;

  CoreLoop& core_;
  ContentPath& content_;
  const cache::PinTable& pins_;
  Snapshots& snapshots_;
  const Mounts& mounts_;
  std::set<cache::ImagePin> observed_;  ///< so that a removed image does not come back
};

/// The version that a pin's root stands for; empty for objects.
[[nodiscard]] std::string version_of_pin(const cache::ImagePin& pin);

}  // namespace waggle::node
