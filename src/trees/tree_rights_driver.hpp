// Who may read a written tree, and how its directories are opened without following links.
#pragma once

#include "base/io/descriptor_driver.hpp"
#include "trees/file_error.hpp"

#include <sys/types.h>

#include <cerrno>
#include <cstdint>
#include <optional>
#include <string>

namespace waggle::mirror {

struct TreeRights {
  mode_t mode = 0777;  ///< of directories and programs
  bool ignores_umask = false;
  std::optional<std::uint32_t> reader{};  ///< a further user who may read a private tree

  /// For what waggled writes: its readers are not waggled's user.
  [[nodiscard]] static TreeRights world_readable() { return {0755, true}; }

  /// The reader, if it takes an ACL to admit them.
  [[nodiscard]] std::optional<std::uint32_t> other_reader() const;
  /// What a new entry gets. @param allowed  0666 for a plain file, else 0777
  [[nodiscard]] mode_t mode_of(mode_t allowed) const;
  /// For an entry that was created with `mode & allowed`. @return false, with errno set
  [[nodiscard]] bool apply(int descriptor, mode_t allowed) const;
  /// False if an existing directory may keep the tree's readers out.
  [[nodiscard]] bool admits_readers(int directory) const;
};

/// "cannot ACTION PATH: CAUSE", with advice for a writer.
[[nodiscard]] FileError file_error(const std::string& action, const std::string& path,
                                   int number = errno);
/// Opens the directory in which `path` lies below `root`, following no link; errno tells why not.
/// @param creates  how missing directories are made; nullptr: they are not
[[nodiscard]] Descriptor open_directory_of(int root, const std::string& path,
                                           const TreeRights* creates);

}  // namespace waggle::mirror
