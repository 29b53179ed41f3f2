// Writes the entries of a publication into an ordinary directory. Every call blocks.
#pragma once

#include "base/io/descriptor_driver.hpp"
#include "mirror/publications/tree_manifest.hpp"

#include <functional>
#include <optional>
#include <string>

namespace waggle::mirror {

/// Each entry is renamed into place, and no link in the target is followed.
class TreeCopy {
 public:
  struct Options {
    mode_t mode = 0700;  ///< of directories and programs
    bool ignores_umask = false;
    std::optional<std::uint32_t> reader{};  ///< a further user who may read a private copy
    /// Is told the bytes that were copied; false fails the call.
    std::function<bool(std::uint64_t)> goes_on{};
  };

  /// Makes the target unless it exists. Links are followed in `root`, but not in `relative`.
  /// @param relative  empty: the root is the target
  [[nodiscard]] static ModelResult<TreeCopy> open(const std::string& root,
                                                  const std::string& relative, Options options);

  /// Call it before add(). Fails if a directory with files is in an entry's way.
  /// @return a warning if an existing directory keeps the copy's readers out, or empty
  [[nodiscard]] ModelResult<std::string> check(const std::vector<TreeEntry>& entries) const;
  /// A file that has a digest is verified, and fails with is_corrupt.
  /// @param source, offset  where a file's bytes are  @pre the entry's directory was added
  [[nodiscard]] ModelResult<void> add(const TreeEntry& entry, int source = -1,
                                      std::uint64_t offset = 0) const;
  [[nodiscard]] ModelResult<void> sync() const;

 private:
  TreeCopy(std::string shown, Options options);

  /// The reader, if it takes an ACL to admit them.
  [[nodiscard]] std::optional<std::uint32_t> other_reader() const;
  [[nodiscard]] bool admits_readers(int directory) const;
  [[nodiscard]] ModelError failure(const std::string& action, const std::string& path,
                                   int number) const;
  // These return false with errno set.
  [[nodiscard]] bool set_rights(int descriptor, mode_t allowed) const;
  [[nodiscard]] bool make_directory(int parent, const std::string& name) const;
  [[nodiscard]] bool stage_file(const TreeEntry& entry, int parent, int source,
                                std::uint64_t offset) const;
  [[nodiscard]] bool verify(const TreeEntry& entry, int file) const;

  std::string shown_;
  Options options_;
  std::string staged_;
  Descriptor target_;
};

}  // namespace waggle::mirror
