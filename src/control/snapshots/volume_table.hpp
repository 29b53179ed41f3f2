// The life of volumes: built, confirmed, in use, unmounted, released. A volume holds its blobs for
// all that time. A core. Design: docs/internals/snapshots.md.
#pragma once

#include "base/backoff.hpp"
#include "base/time.hpp"
#include "control/snapshots/snapshot.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace waggle::node {

class Inventory;

/// The 8 hex digits with which the ids of a node's volumes begin. They tell whose a link on a
/// shared file system is, also after the data directory was emptied.
[[nodiscard]] std::string volume_prefix_of(const std::string& cluster, const std::string& node);

struct MountSighting {
  enum class State : std::uint8_t {
    shown,      ///< the directory shows the tree
    elsewhere,  ///< it does not, but another mount does
    absent,     ///< it does not, and neither does any other mount that waggled sees
    unknown,    ///< waggled may not look, or the file system does not answer
  };
  State state = State::unknown;
  std::uint64_t parent_inode = 0;  ///< 0 if there is no such directory
  std::optional<int> process{};    ///< that has the other mount, if it is not waggled
};

/// What a look at a volume's mounts depends on.
struct VolumeState {
  MountRecord record;
  bool was_seen = false;         ///< in this run; of a detached volume, one of its other mounts
  bool is_unmounted = false;     ///< by its user; the next look releases or detaches it
  std::optional<int> process{};  ///< that had another mount of it at the last look

  /// The mount's absence proves its end only if waggled is able to see it.
  [[nodiscard]] bool is_visible(const MountSighting& sighting) const {
    return was_seen || (record.parent_inode != 0 && record.parent_inode == sighting.parent_inode);
  }
};

struct Volume : VolumeState {
  static constexpr std::size_t site_bytes_max = 64;

  /// Tells apart directories with one path, such as those in the private /tmp of two jobs. It is
  /// the volume's id if the caller has named none.
  std::string site{};
  std::vector<SnapshotPtr> snapshots{};  ///< without those whose files were lost
  std::optional<TimePoint> ready_at{};   ///< nullopt while its tree is being built
  std::set<Digest> lost{};  ///< blobs that have left the cache, so that their files may be wrong
  bool is_shown = false;    ///< by its directory, at the last look

  bool replaces = false;  ///< when it is confirmed, the other volumes of its directory
  std::string replaced_by{};
  bool is_known_unused = false;  ///< the one who has unmounted it has seen no other mount
  TimePoint next_refetch{};
  Backoff refetches{{std::chrono::seconds(10), std::chrono::hours(1)}};
  std::uint64_t unplanned_bytes = 0;  ///< see VolumeTree::Outcome
  std::uint64_t unwritten_bytes = 0;  ///< reserved until its tree is built

  /// @param wanted_site  empty: any
  [[nodiscard]] bool is_at(const std::string& directory, const std::string& wanted_site) const {
    return record.directory == directory && (wanted_site.empty() || wanted_site == site);
  }
};

/// The only user beside root and waggled's who may read the volume; nullopt: everybody.
[[nodiscard]] std::optional<std::uint32_t> sole_reader_of(const Volume& volume);

/// The files of a released volume, for readers that are still in it. It holds no blob, and ends
/// when one of them leaves the cache.
struct PreviousTree {
  /// The volume that `--replace` has switched to, with which it ends. Empty: waggled cannot see
  /// whether a container uses the tree, so its blobs are evicted last.
  std::string successor;
  std::vector<SnapshotPtr> snapshots;
  std::set<Digest> blobs{};
  bool is_dropped = false;
  std::uint64_t serial = 0;
};

/// Calls with an unknown id do nothing.
class VolumeTable {
 public:
  static constexpr std::size_t volumes_max = 4096;
  /// Of the previous trees whose use is unknown. The oldest gives way.
  static constexpr std::size_t unknown_trees_max = 64;
  /// A tree that nobody confirms is released after this time.
  static constexpr Duration unconfirmed_time_max = std::chrono::minutes(5);

  /// What the driver does next: nothing, write the record, or call release().
  enum class Verdict : std::uint8_t { keep, save, release };

  /// @param inventory  must outlive the object
  explicit VolumeTable(Inventory& inventory);
  ~VolumeTable();
  VolumeTable(const VolumeTable&) = delete;
  VolumeTable& operator=(const VolumeTable&) = delete;

  /// @pre the id is new
  void add(TimePoint now, const std::string& id, MountRecord record,
           std::vector<SnapshotPtr> snapshots, const std::string& site = {});
  /// The id of a volume with this directory, site, layout and files; else empty.
  [[nodiscard]] std::string reuse(TimePoint now, const MountRecord& wanted,
                                  const std::vector<SnapshotPtr>& snapshots,
                                  const std::string& site = {});
  void set_ready(TimePoint now, const std::string& id);
  /// The snapshot's version has become public or private.
  /// @return the volumes whose rights must follow. Its previous trees end.
  [[nodiscard]] std::vector<std::string> follow_scope(const Snapshot& snapshot);
  void expect_to_replace(const std::string& id);
  void add_unplanned(const std::string& id, std::uint64_t bytes);
  /// @param kind  see MountRecord  @return nullopt if the volume has ended
  [[nodiscard]] std::optional<Verdict> confirm(const std::string& id, const std::string& kind);
  void set_unmounted(const std::string& id, bool is_known_unused = true);
  /// For all volumes of the directory whose trees are built.
  void set_unmounted_at(const std::string& directory);
  /// A look counts only if the volume has not changed since it began.
  [[nodiscard]] Verdict judge(TimePoint looked_at, const std::string& id, const VolumeState& before,
                              const MountSighting& sighting);
  /// Ends the holds. The blobs count as used now, because reads through a mount are not seen. A
  /// replaced volume becomes a previous tree.
  /// @param is_blind  waggled cannot see other processes' mounts, so any volume may have to stay as
  /// one
  bool release(TimePoint now, const std::string& id, bool is_blind = false);
  /// Counts the blobs of the trees whose use is unknown as used now. Older ones beyond half of the
  /// cache are left to age.
  void touch_unknown_trees(TimePoint now);
  /// True if it is time to ask the origin for the volume's lost blobs. Each try doubles the next
  /// wait.
  [[nodiscard]] bool take_refetch(TimePoint now, const std::string& id);
  void add_previous(const std::string& id, PreviousTree tree);
  /// See Inventory::on_blob_changed(). @return true if a previous tree has to end
  bool blob_changed(const Digest& blob);
  /// Ends as many previous trees as it takes to free `bytes` of the disk. Ends none, and returns
  /// false, if all of them are not enough.
  bool end_previous_for_room(std::uint64_t bytes);
  /// Forgets and returns the previous trees that have ended.
  [[nodiscard]] std::vector<std::string> take_ended_previous();
  /// The space of the trees that have ended since the last call. The caller deletes them, and then
  /// tells Inventory::disk_deleted().
  [[nodiscard]] std::uint64_t take_returned_bytes();
  /// @return whether that is a change
  bool set_lost(const std::string& id, const Digest& blob, bool is_lost);

  /// By id.
  [[nodiscard]] const std::map<std::string, Volume>& all() const { return volumes_; }
  [[nodiscard]] const std::map<std::string, PreviousTree>& previous() const { return previous_; }
  /// The id of a tree that has, or will have, the snapshot's copied files; else empty.
  /// @param own  a volume that does not count
  [[nodiscard]] std::string tree_with_copies(const Snapshot& snapshot,
                                             const std::string& own = {}) const;
  [[nodiscard]] std::uint64_t bytes_of_further_tree(const Snapshot& snapshot) const;
  /// As of the last look. Empty if waggled has seen no mount there.
  [[nodiscard]] std::vector<SnapshotPtr> shown_at(const std::string& directory,
                                                  const std::string& site = {}) const;
  [[nodiscard]] std::set<std::string> snapshot_ids() const;
  /// The user's links that waggled has never seen, so that only a command can notice their end.
  /// Without those whose site is unknown, and those that `--replace` may be about to make.
  [[nodiscard]] std::set<std::string> unwatched_links(std::optional<std::uint32_t> user) const;

 private:
  [[nodiscard]] Volume* find(const std::string& id);
  /// Newest first.
  [[nodiscard]] std::vector<PreviousTree*> unknown_trees();
  [[nodiscard]] bool is_attached(const std::string& id) const;
  [[nodiscard]] std::uint64_t bytes_of_further_trees(
      const std::vector<SnapshotPtr>& snapshots) const;
  void return_space(const std::vector<SnapshotPtr>& snapshots);
  void set_unwritten(Volume& volume, std::uint64_t bytes);
  void set_snapshots(TimePoint now, Volume& volume, std::vector<SnapshotPtr> snapshots);

  Inventory& inventory_;
  std::map<std::string, Volume> volumes_;
  std::map<std::string, PreviousTree> previous_;
  std::uint64_t previous_count_ = 0;
  std::uint64_t unwritten_bytes_ = 0;  ///< of all volumes
  std::uint64_t returned_bytes_ = 0;
  TimePoint next_touch_{};
};

}  // namespace waggle::node
