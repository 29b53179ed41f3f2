// What waggled can see of the mounts that other processes have made. Every call blocks.
#pragma once

#include "control/snapshots/volume_table.hpp"

#include <string>

namespace waggle::node {

/// Sets the record's boot id and uptime to the machine's.
void note_boot(MountRecord& record);
/// True only if the machine has certainly been started since note_boot().
[[nodiscard]] bool has_rebooted_since(const MountRecord& record);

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
