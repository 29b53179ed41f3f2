// Marks the mounted files that may have wrong bytes, and replaces them.
// Design: docs/internals/snapshots.md.
#pragma once

#include "control/snapshots/refetch_driver.hpp"
#include "control/snapshots/volume_folders_driver.hpp"

namespace waggle::node {

class ContentPath;
class CoreLoop;

/// All calls on the node's thread.
class MountRepairs {
 public:
  /// All must outlive the object.
  MountRepairs(CoreLoop& core, ContentPath& content, VolumeTable& table, VolumeFolders& folders);
  ~MountRepairs();
  MountRepairs(const MountRepairs&) = delete;
  MountRepairs& operator=(const MountRepairs&) = delete;

  /// Reads the marks that an earlier run has left for the volume. Blocks.
  void restore_marks(const std::string& id);
  /// Marks the files whose blobs have gone while waggled was down. @pre the slices are restored too
  void mark_missing();

  /// Hashes the copied files of a publication's mounts, and has the damaged ones repaired.
  /// @return the blobs of those
  boost::asio::awaitable<std::set<Digest>> check_copies(Digest manifest);
  /// Names who is asked to fetch damaged files again that no node holds.
  void on_refetch(Refetch refetch) { refetch_ = std::move(refetch); }

  /// The next repair also looks for layers that are gone, as after two disks were swapped.
  void disks_changed() { have_disks_changed_ = true; }
  boost::asio::awaitable<void> repair_all();
  /// Replaces the volume's lost files whose blobs are back in the cache.
  boost::asio::awaitable<void> replace_files(std::string id, bool checks_layers = false);

 private:
  using Pool = VolumeFolders::Pool;

  /// @return whether the mark is new
  bool mark_lost(const std::string& id, const Digest& digest);
  void note_lost(const Digest& digest);

  boost::asio::awaitable<void> fetch_lost(std::string id);
  void refetch(const std::string& id);

  CoreLoop& core_;
  ContentPath& content_;
  VolumeTable& table_;
  VolumeFolders& folders_;
  Refetch refetch_;
  bool have_disks_changed_ = true;
};

}  // namespace waggle::node
