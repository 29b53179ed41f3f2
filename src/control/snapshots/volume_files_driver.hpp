// Puts single files into the tree of a volume, and verifies them. Every call blocks.
#pragma once

#include "cache/io/disk_set_driver.hpp"
#include "control/snapshots/volume_layout.hpp"
#include "trees/file_hasher_driver.hpp"

namespace waggle::node {

/// An error is 0, an errno, or EBADMSG if the bytes are wrong. Files may be placed on several
/// threads at once.
class VolumeFiles {
 public:
  /// Where bytes are found besides the cache's own files.
  struct Sources {
    std::map<Digest, cache::BlobHandle> foreign;  ///< see VolumeTree::build()
    std::string sibling;                          ///< likewise
    std::string scratch;  ///< a directory that it may create, and the caller removes
  };
  struct Placed {
    int error = 0;
    std::uint64_t blob_inode = 0;       ///< 0 if the cache has no such file
    std::uint64_t unplanned_bytes = 0;  ///< see VolumeTree::Outcome
  };

  /// @param hashes_all  the mark of a verified blob does not count
  VolumeFiles(const cache::DiskSet& disks, bool hashes_all, std::function<bool()> is_cancelled)
      : disks_(&disks), is_cancelled_(std::move(is_cancelled)), hashes_all_(hashes_all) {}

  [[nodiscard]] Placed place(const VolumeFile& file, const std::string& path,
                             const Sources& sources) const;
  /// Writes the bytes of the blob over the file, unless that is sound.
  [[nodiscard]] int rewrite(const VolumeFile& file, const std::string& path) const;
  /// Also restores the mode and the mark of a sound file.
  [[nodiscard]] int verify(const VolumeFile& file, const std::string& path) const;
  [[nodiscard]] static int write_text(const std::string& path, std::string_view text);

  /// The same, but the mark of a verified blob does not count.
  [[nodiscard]] VolumeFiles strict() const { return {*disks_, true, is_cancelled_}; }
  /// True if the path is a hard link to the cache's file.
  [[nodiscard]] bool is_blob(const VolumeFile& file, const std::string& path) const;
  /// 0 if the cache has no such file.
  [[nodiscard]] std::uint64_t inode_of(const Digest& blob) const;

 private:
  /// EBUSY if other trees show the blob with another mode.
  [[nodiscard]] int link_blob(const VolumeFile& file, const std::string& path) const;
  [[nodiscard]] int copy_blob(const VolumeFile& file, const std::string& path) const;

  const cache::DiskSet* disks_;
  std::function<bool()> is_cancelled_;
  bool hashes_all_;
};

}  // namespace waggle::node
