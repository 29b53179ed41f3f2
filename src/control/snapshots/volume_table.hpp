// The life of volumes: built, confirmed, in use, unmounted, released. A volume holds its blobs for
// all that time. A core. Design: docs/design/snapshots.md.
#pragma once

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

  /// @param wanted_site  empty: any
  [[nodiscard]] bool is_at(const std::string& directory, const std::string& wanted_site) const {
    return record.directory == directory && (wanted_site.empty() || wanted_site == site);
  }
};

/// Calls with an unknown id do nothing.
class VolumeTable {
 public:
  static constexpr std::size_t volumes_max = 4096;
  /// A tree that nobody confirms is released after this time.
  static constexpr Duration unconfirmed_time_max = std::chrono::minutes(5);

  /// What the driver does next: nothing, write the record, or call release().
  enum class Verdict : std::uint8_t { keep, save, release };

  /// @param inventory  must outlive the object
  explicit VolumeTable(Inventory& inventory) : inventory_(inventory) {}

  /// @pre the id is new
  void add(TimePoint now, const std::string& id, MountRecord record,
           std::vector<SnapshotPtr> snapshots, const std::string& site = {});
  /// The id of a volume with this directory, site, layout and files; else empty.
  [[nodiscard]] std::string reuse(TimePoint now, const MountRecord& wanted,
                                  const std::vector<SnapshotPtr>& snapshots,
                                  const std::string& site = {});
  void set_ready(TimePoint now, const std::string& id);
  /// @param kind  see MountRecord  @return nullopt if the volume has ended
  [[nodiscard]] std::optional<Verdict> confirm(const std::string& id, const std::string& kind);
  void set_unmounted(const std::string& id);
  /// For all volumes of the directory whose trees are built.
  void set_unmounted_at(const std::string& directory);
  /// A look counts only if the volume has not changed since it began.
  [[nodiscard]] Verdict judge(TimePoint looked_at, const std::string& id, const VolumeState& before,
                              const MountSighting& sighting);
  /// Ends the holds. The blobs count as used now, because reads through a mount are not seen.
  bool release(TimePoint now, const std::string& id);
  /// @return whether that is a change
  bool set_lost(const std::string& id, const Digest& blob, bool is_lost);

  /// By id.
  [[nodiscard]] const std::map<std::string, Volume>& all() const { return volumes_; }
  /// As of the last look. Empty if waggled has seen no mount there.
  [[nodiscard]] std::vector<SnapshotPtr> shown_at(const std::string& directory,
                                                  const std::string& site = {}) const;
  [[nodiscard]] std::set<std::string> snapshot_ids() const;
  /// The user's links that waggled has never seen, so that only a command can notice their end.
  /// Without those whose site is unknown, and those that `--replace` may be about to make.
  [[nodiscard]] std::set<std::string> unwatched_links(std::optional<std::uint32_t> user) const;

 private:
  [[nodiscard]] Volume* find(const std::string& id);
  void set_snapshots(TimePoint now, Volume& volume, std::vector<SnapshotPtr> snapshots);

  Inventory& inventory_;
  std::map<std::string, Volume> volumes_;
};

}  // namespace waggle::node
