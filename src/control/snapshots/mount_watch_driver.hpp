// What waggled can see of the mounts that other processes have made. Every call blocks.
#pragma once

#include "control/snapshots/snapshot.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace waggle::node {

/// Sets the record's boot id and uptime to the machine's.
void note_boot(MountRecord& record);
/// True only if the machine has certainly been started since note_boot().
[[nodiscard]] bool has_rebooted_since(const MountRecord& record);

struct MountSighting {
  enum class State : std::uint8_t {
    shown,      ///< the directory shows the tree
    elsewhere,  ///< it does not, but another mount does
    absent,     ///< it does not, and neither does any other mount that waggled sees
    unknown,    ///< waggled may not look
  };
  State state = State::unknown;
  std::uint64_t parent_inode = 0;  ///< 0 if there is no such directory
  std::optional<int> process{};    ///< that has the other mount, if it is not waggled
};

/// Reads this process's table of mounts once, for several looks.
class MountWatch {
 public:
  MountWatch();
  /// Sees the mounts of waggled's own mount namespace only.
  [[nodiscard]] MountSighting look_at(const std::string& directory, const std::string& tree,
                                      const std::string& id) const;

 private:
  std::string mount_table_;
};

}  // namespace waggle::node
