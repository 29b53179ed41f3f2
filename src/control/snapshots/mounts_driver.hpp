// Runs the VolumeTable: builds, watches and removes the trees under volumes/.
// Design: docs/internals/snapshots.md.
#pragma once

#include "base/io/waits_driver.hpp"
#include "base/time.hpp"
#include "control/snapshots/directory_calls_driver.hpp"
#include "control/snapshots/mount_repairs_driver.hpp"
#include "control/snapshots/mount_request.hpp"
#include "control/snapshots/volume_folders_driver.hpp"
#include "control/snapshots/volume_table.hpp"
#include "control/snapshots/warm_directory.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace waggle::node {

class ContentPath;
class CoreLoop;
class Snapshots;

/// All calls on the executor's thread.
class Mounts {
 public:
  struct Created {
    std::string id;  ///< empty after a problem
    std::string problem{};
    bool may_retry = false;  ///< damaged blobs were found, and removed from the cache
  };

  /// @param core, content  must outlive the object
  /// @param volume_prefix  from volume_prefix_of()
  Mounts(boost::asio::any_io_executor executor, CoreLoop& core, ContentPath& content,
         std::string volume_prefix);
  ~Mounts() = default;
  Mounts(const Mounts&) = delete;
  Mounts& operator=(const Mounts&) = delete;

  /// Blocks. @pre the catalog is restored, and nothing has been evicted yet
  void load(Snapshots& snapshots);
  /// Returns the existing volume if it has the same directory, site, files and layout, after it has
  /// undone any changes to its tree.
  [[nodiscard]] boost::asio::awaitable<Created> create(std::vector<SnapshotPtr> snapshots,
                                                       MountRequest request);
  /// Makes the volume outlast waggled. Call it before the tree is attached, and again afterwards.
  /// @param kind  see MountRecord  @return the problem, or empty
  [[nodiscard]] boost::asio::awaitable<std::string> confirm(std::string id, std::string kind);
  /// Lets the caller read an unconfirmed volume, whose time begins anew. False if it has ended.
  [[nodiscard]] boost::asio::awaitable<bool> lend(std::string id);
  /// Ends the holds at once, and removes the tree. Does nothing for an unknown id.
  /// @param is_blind  see VolumeTable::release()
  boost::asio::awaitable<void> release(std::string id, bool is_blind = false);
  boost::asio::awaitable<void> release_unconfirmed(std::string id);
  /// Releases the volume, unless waggled sees a mount of it. It is then kept until that has ended.
  boost::asio::awaitable<void> release_unless_shown(std::string id);
  /// The same for all volumes of a directory, in the background if that takes over 2 s.
  boost::asio::awaitable<void> release_at(std::string directory);
  /// Detaches and releases what waggled has attached. @return the problem, or empty
  [[nodiscard]] boost::asio::awaitable<std::string> unmount(WarmDirectory place);
  /// Releases the volumes whose mounts were ended by other means. Returns within 2 s.
  boost::asio::awaitable<void> sweep();
  /// See Inventory::on_blob_changed().
  void blob_changed(const Digest& digest) {
    if (table_.blob_changed(digest)) remove_previous_trees();
  }
  /// Deletes trees of released volumes if `bytes` fit onto the disk without them. @return whether
  /// it has
  bool make_disk_room(std::uint64_t bytes);
  /// See VolumeTable::follow_scope().
  void follow_scope(const Snapshot& snapshot);
  /// Sweeps, and repairs the files of damaged blobs.
  void upkeep();

  /// By id.
  [[nodiscard]] const std::map<std::string, Volume>& all() const { return table_.all(); }
  [[nodiscard]] const VolumeTable& table() const { return table_; }
  [[nodiscard]] const std::string& volume_prefix() const { return volume_prefix_; }
  [[nodiscard]] std::string tree_of(const std::string& id) const { return folders_.tree_of(id); }
  /// True if the volume must be mounted again to show all its files.
  [[nodiscard]] bool is_outdated(const std::string& id) const { return outdated_.contains(id); }
  [[nodiscard]] MountRepairs& repairs() { return repairs_; }

 private:
  using Pool = VolumeFolders::Pool;
  /// The result of a change to a user's directory.
  struct Changed {
    std::string problem{};
    std::string kind{};  ///< see MountRecord
    std::string warning{};
  };

  /// @return false if the folder is not that of a previous tree
  bool restore_previous(const std::string& id, Snapshots& snapshots);
  void remove_previous_trees();
  /// Runs `work` in the background, and then tells the inventory that the bytes have left the disk.
  void start_removal(boost::asio::any_io_executor threads, std::function<bool()> work,
                     std::uint64_t bytes);
  boost::asio::awaitable<void> run_removal(boost::asio::any_io_executor threads,
                                           std::function<bool()> work, std::uint64_t bytes);
  void set_readers(const std::string& id);
  void restore(const std::string& id, const MountRecord& record, Snapshots& snapshots);
  boost::asio::awaitable<Created> create_alone(std::vector<SnapshotPtr> snapshots,
                                               MountRequest request);
  boost::asio::awaitable<Created> build(std::vector<SnapshotPtr> snapshots, MountRequest request);
  /// Makes the volume's tree match its snapshot. @param is_new  nobody uses the tree yet
  boost::asio::awaitable<Created> fill(std::string id, bool is_new, bool is_for_pod);
  boost::asio::awaitable<std::string> attach(std::string id, WarmDirectory place, bool replaces);
  /// One at a time for each directory. @param work  must own all that it touches
  boost::asio::awaitable<Changed> change(std::string directory, std::function<Changed()> work);
  boost::asio::awaitable<std::string> save(std::string id);
  /// Waits for a sweep that begins after this call. All callers of that time share it.
  boost::asio::awaitable<void> sweep_until(std::chrono::steady_clock::time_point deadline);
  boost::asio::awaitable<void> run_sweeps();
  boost::asio::awaitable<void> release_ended();
  /// Mounts the volumes again whose layers have changed, where waggled may.
  boost::asio::awaitable<void> refresh_overlays();
  boost::asio::awaitable<void> run_upkeep();

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  ContentPath& content_;
  std::string volume_prefix_;
  VolumeTable table_;
  std::vector<std::function<void()>> next_sweep_;  ///< its waiters
  Waits turns_{executor_};          ///< for the next two, and for trees that are being built
  std::set<std::string> creating_;  ///< directories for which create() is running
  std::set<std::string> changing_;  ///< the same for change(); looks at them do not count
  DirectoryCalls looks_;            ///< belongs to the running sweep
  std::size_t removal_count_ = 0;   ///< running calls of run_removal()
  std::set<std::string> outdated_;  ///< ids
  bool is_sweeping_ = false;
  bool is_in_upkeep_ = false;
  VolumeFolders folders_;  ///< its threads end before `looks_`
  MountRepairs repairs_{core_, content_, table_, folders_};
};

}  // namespace waggle::node
