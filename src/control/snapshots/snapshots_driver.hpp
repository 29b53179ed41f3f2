// This node's snapshots, in memory and under snapshots/, and the names by which peers find them.
#pragma once

#include "cache/io/disk_set_driver.hpp"
#include "control/snapshots/snapshot.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace waggle::node {

class ClusterLookups;
class Inventory;

/// Keeps other users out of the cache's directories, because any publication's blobs may have bytes
/// of a version that is private or removed. Blocks.
[[nodiscard]] bool close_to_users(const std::string& data_dir);

/// A snapshot holds no blob: pins and mounts do. All calls on the executor's thread.
class Snapshots {
 public:
  /// Beyond this count, the oldest that are neither pinned nor mounted are forgotten.
  static constexpr std::size_t snapshots_max = 4096;

  struct State {
    std::uint64_t have_bytes = 0;
    bool is_complete = true;  ///< all files are here; without files, all parts
    bool has_all_blobs = true;
    bool has_any_blob = false;
    bool is_pinned = false;
  };

  /// @param disk  runs the file operations  @param disks, inventory, pins, lookups  must outlive
  /// the object
  Snapshots(const boost::asio::any_io_executor& disk, const cache::DiskSet& disks,
            Inventory& inventory, const cache::PinTable& pins, ClusterLookups& lookups);

  /// Blocks.
  void load();
  /// Lists the snapshot in that file. Null if it cannot be read. Blocks.
  SnapshotPtr load_file(const std::string& path);
  /// Lists it at once, and writes its file in the background. A failure to write is logged.
  void add(const SnapshotPtr& snapshot);
  /// Waits for the writes so far. @return whether the snapshot is on disk
  [[nodiscard]] boost::asio::awaitable<bool> is_saved(std::string id);
  void remove(const std::string& id);
  /// Forgets the snapshots of which nothing is left, and renews the shared names.
  /// @param mounted  ids of snapshots that must stay
  void upkeep(const std::set<std::string>& mounted);
  /// Announces the names of complete snapshots and the tags of pinned images that the cluster
  /// lacks.
  void share_names();
  /// Makes a new pin the one that answers for its tag or branch without the origin.
  void note_pinned(const Snapshot& snapshot);
  /// A mounted snapshot answers in an outage like a pinned one.
  void note_mounted(const std::string& id);

  /// By id.
  [[nodiscard]] const std::map<std::string, SnapshotPtr>& all() const { return snapshots_; }
  /// Null if there is none.
  [[nodiscard]] SnapshotPtr find(const std::string& id) const;
  /// The one that was made last among those that match; null if there is none.
  [[nodiscard]] SnapshotPtr newest(const std::function<bool(const Snapshot&)>& matches) const;
  /// The manifest of this node's newest snapshot of an image.
  [[nodiscard]] std::optional<Digest> newest_root(const std::string& image) const;
  /// As of the last upkeep, or when it was added.
  [[nodiscard]] bool was_complete(const Snapshot& snapshot) const {
    return !incomplete_.contains(snapshot.id());
  }
  /// Costs O(its blobs).
  [[nodiscard]] State state_of(const Snapshot& snapshot) const;

 private:
  void mark_superseded();
  [[nodiscard]] const std::string& data_dir() const { return disks_.home().data_dir(); }
  /// Oldest first.
  [[nodiscard]] std::vector<SnapshotPtr> by_age() const;

  boost::asio::any_io_executor disk_;
  const cache::DiskSet& disks_;
  std::string directory_;
  Inventory& inventory_;
  const cache::PinTable& pins_;
  ClusterLookups& lookups_;
  std::map<std::string, SnapshotPtr> snapshots_;
  std::set<std::string> incomplete_;  ///< ids, as of the last upkeep
  std::set<std::string> mounted_;     ///< likewise, and those mounted since
  /// Changes whenever a blob or a snapshot comes or goes, so that upkeep() has work to do.
  std::tuple<std::uint64_t, std::size_t, std::size_t, std::size_t> examined_{};
};

}  // namespace waggle::node
