// Makes a user's directory show one of waggled's read-only trees of files. `waggle mount`, the
// daemon and the CSI driver all do it here. Every call blocks. Design: docs/internals/snapshots.md.
#pragma once

#include "base/io/descriptor_driver.hpp"
#include "trees/file_error.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

/// The absolute path, with the links resolved in all but its last part.
[[nodiscard]] std::string mount_path_of(const std::string& typed);

/// Fails if the path, which need not exist, leads into a volume. Root could write there through a
/// link.
[[nodiscard]] FileResult<void> check_outside_volumes(const std::string& path);

/// Why a link to a volume that this node does not list is left alone.
[[nodiscard]] FileError foreign_link_error(const std::string& path);

[[nodiscard]] FileError already_mounted(const std::string& path, const std::string& name,
                                        const std::string& version);
/// True if the path's file system is mounted with noexec.
[[nodiscard]] bool is_noexec(const std::string& path);

/// The end of a site on a tmpfs, whose links do not outlast a reboot.
inline constexpr std::string_view tmpfs_site_suffix = "-tmpfs";

struct VolumeLink {
  std::string volume;
  std::string directory;
  std::string site;  ///< from MountPoint::site(), when the link was made
};

/// The volumes whose link is certainly gone: the caller sees the directory in which it was made,
/// and nothing there links to the volume. Returns what it has found so far if a file system gives
/// no answer for a second. Forks, so the caller should have no other threads.
[[nodiscard]] std::vector<std::string> find_deleted_links(const std::vector<VolumeLink>& links);

class MountPoint {
 public:
  enum class Parents : std::uint8_t { existing, create };

  /// @param path  from mount_path_of()
  [[nodiscard]] static FileResult<MountPoint> open(const std::string& path, Parents parents);
  /// For a path that someone else chose: no link below `root` is followed.
  [[nodiscard]] static FileResult<MountPoint> open_below(const std::string& root,
                                                         const std::string& relative,
                                                         Parents parents);

  /// True if it is a bind mount of `tree`, an overlay of its layers, or a link to it.
  [[nodiscard]] bool shows(const std::string& tree) const;
  /// True if anything is mounted on it.
  [[nodiscard]] bool is_mounted() const;
  /// If it is a link to a volume that does not exist on this node, that volume's id; else empty.
  [[nodiscard]] std::string missing_volume() const;
  /// The device and inode of its parent, which differ between two private /tmp. Empty if unknown.
  [[nodiscard]] std::string site() const;
  /// True if site() has returned this for the same parent. Older releases add no suffix.
  [[nodiscard]] bool is_at_site(const std::string& other) const;
  /// False only if its parent can be read, and has no link to the volume under any name.
  [[nodiscard]] bool may_have_link_to(const std::string& volume) const;
  /// Empty, unless it is a directory whose mode keeps other users out, which a mount does not.
  [[nodiscard]] std::string exposure_warning() const;
  /// Fails unless it is missing or an empty directory.
  [[nodiscard]] FileResult<void> check_vacant() const;

  /// A read-only bind mount; without the right to mount, a symbolic link.
  /// @param is_replaceable  it is also a link if this kernel cannot replace a mount
  /// @return "bind" or "link"
  [[nodiscard]] FileResult<std::string> attach(const std::string& tree, bool is_replaceable) const;
  /// Fails unless replace() can work. @pre it shows a tree
  [[nodiscard]] FileResult<void> check_replaceable() const;
  /// Shows `tree` instead, with no moment between. Returns when lookups that were under way have
  /// had time to leave the old tree. @return the kind, which stays the same
  [[nodiscard]] FileResult<std::string> replace(const std::string& tree) const;
  /// Mounts the tree again if it shows an overlay of layers that have changed since.
  [[nodiscard]] FileResult<void> refresh(const std::string& tree) const;
  /// Makes other callers of lock() in the same parent directory wait, for up to 10 s.
  [[nodiscard]] Descriptor lock() const;
  [[nodiscard]] FileResult<void> bind(const std::string& tree) const;
  /// An overlay without a writable layer. Unlike a bind mount, it stays read-only when a container
  /// runtime mounts it again with the option `rw`.
  [[nodiscard]] FileResult<void> overlay(const std::string& tree) const;
  /// Unmounts it, or removes the link.
  [[nodiscard]] FileResult<void> detach() const;

 private:
  MountPoint() = default;
  /// Creates the directory if it is missing. errno tells why the result is not open.
  [[nodiscard]] Descriptor open_target() const;
  /// Empty unless it is a link to the tree of a volume.
  [[nodiscard]] std::string linked_tree() const;
  [[nodiscard]] bool is_link() const;
  /// Set if it is an overlay of the tree's layers.
  [[nodiscard]] std::optional<std::uint64_t> shown_generation(const std::string& tree) const;
  /// @param is_beneath  below the mount that is there  @return 0 or an errno
  [[nodiscard]] int try_bind(const std::string& tree, bool is_beneath = false) const;
  [[nodiscard]] FileError failure(const std::string& action, int number) const;

  Descriptor parent_;
  std::string name_;
  std::string shown_;
};

}  // namespace waggle::mirror
