// The further directories of a volume whose files lie on several disks. A mount shows them as one
// overlay. Every call blocks. Design: docs/internals/disks.md.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

/// The file `layers` beside a volume's tree.
struct TreeLayers {
  /// Grows with each change of a layer, which an existing overlay may not show.
  std::uint64_t generation = 0;
  std::vector<std::string> roots;

  [[nodiscard]] static std::string file_of(const std::string& tree);
  /// An empty layer in the data directory. It gives the overlay's root its rights, which can then
  /// be changed while another disk cannot be written.
  [[nodiscard]] static std::string top_of(const std::string& tree);
  /// nullopt if all files lie in the tree itself.
  [[nodiscard]] static std::optional<TreeLayers> read(const std::string& tree);
  [[nodiscard]] std::string encode() const;

  /// Mounts the overlay on the tree itself. @return 0 or an errno
  [[nodiscard]] int mount_on(const std::string& tree, unsigned long flags) const;
  /// True if the table has overlays of the tree, but none of this generation.
  [[nodiscard]] bool is_outdated_in(std::string_view mount_table, const std::string& tree) const;
};

/// This process's; empty if it cannot be read.
[[nodiscard]] std::string own_mount_table();

/// Set if `device` is that of an overlay of the tree.
[[nodiscard]] std::optional<std::uint64_t> overlay_generation(std::string_view mount_table,
                                                              dev_t device,
                                                              const std::string& tree);

}  // namespace waggle::mirror
