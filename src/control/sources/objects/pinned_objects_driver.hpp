// The list of a pin's objects and their segments, as a named blob. With it any node can mount the
// pinned version without the store. Format: docs/internals/cache-format.md.
#pragma once

#include "content/blob_writer.hpp"
#include "control/engine/job_source_driver.hpp"

#include <map>
#include <string>
#include <vector>

namespace waggle::node {

class PinnedObjects {
 public:
  /// About 100,000 objects. A longer list is not stored.
  static constexpr std::size_t bytes_max = std::size_t{32} << 20U;

  struct Object {
    std::uint64_t size = 0;
    std::string etag;  ///< with quotes
    std::vector<content::Piece> pieces;
  };

  /// @param deps  must outlive the object  @param supply  of the objects
  PinnedObjects(const JobDeps& deps, cache::ImagePin pin, content::Supply supply)
      : deps_(deps), pin_(std::move(pin)), supply_(std::move(supply)) {}

  void add(const std::string& key, Object object) { objects_[key] = std::move(object); }
  /// Makes the list a part of the snapshot, unless an object lacks pieces or the cache is full.
  boost::asio::awaitable<void> store(Snapshot* snapshot, JobBlobs* blobs) const;
  /// Takes the list of the cluster's latest pin. @return its version; empty if there is none
  boost::asio::awaitable<std::string> load();
  /// Takes the list of this version. False if no node has it.
  boost::asio::awaitable<bool> load_version(std::string version);

  /// By key.
  [[nodiscard]] const std::map<std::string, Object>& all() const { return objects_; }

 private:
  boost::asio::awaitable<std::string> load_list(content::NamedBlob named);
  [[nodiscard]] std::string name() const;
  [[nodiscard]] bool is_whole() const;

  const JobDeps& deps_;
  cache::ImagePin pin_;
  content::Supply supply_;
  std::map<std::string, Object> objects_;
};

}  // namespace waggle::node
