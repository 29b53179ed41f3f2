// Writes verified files into a directory that belongs to a user. Every call blocks.
//
// Files wait in a hidden staging directory, which outlives a failed run so that the next one
// resumes. A new target is staged beside itself and appears with one rename. An existing one may be
// a mount point or hold other files, so it is staged inside itself, and each file is renamed into
// place once all are complete. Nothing is written through a symbolic link below the target.
#pragma once

#include "base/bytes.hpp"
#include "base/io/descriptor_driver.hpp"
#include "mirror/huggingface/model_listing.hpp"

#include <cerrno>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>

namespace waggle::mirror {

class FileHasher;

struct SnapshotOptions {
  /// Files get mode 0644 and new directories 0755, whatever the umask is.
  bool is_world_readable = false;
  /// A symbolic link to a file with the right content is kept, not replaced. It is only read.
  bool keeps_right_links = false;
  /// Asked during long reads and waits, from the calling thread; true fails the call.
  std::function<bool()> is_cancelled;
  /// Called once if another writer has the target and this one starts to wait for it.
  std::function<void()> on_wait;
  /// Writers with different names do not wait for each other.
  std::string staging_name = ".waggle-partial";
};

/// "cannot ACTION PATH: CAUSE"
[[nodiscard]] ModelError file_error(const std::string& action, const std::string& path,
                                    int number = errno);

/// Opens the directory in which `path` lies below `root`, following no link; errno tells why not.
/// @param creates  how missing directories are made; nullptr: they are not
[[nodiscard]] Descriptor open_directory_of(int root, const std::string& path,
                                           const SnapshotOptions* creates);

/// One file on its way into the staging directory. Must not outlive its SnapshotDirectory.
class SnapshotFile {
 public:
  SnapshotFile(SnapshotFile&&) noexcept;
  SnapshotFile& operator=(SnapshotFile&&) noexcept;
  ~SnapshotFile();

  /// Bytes so far, including those of an earlier run: the offset of the next append().
  [[nodiscard]] std::uint64_t size() const { return size_; }
  [[nodiscard]] ModelResult<void> append(ByteView bytes);
  /// Drops the bytes so far.
  [[nodiscard]] ModelResult<void> restart();
  /// Stages the file. If size or hash is wrong, it restarts and fails with is_corrupt.
  [[nodiscard]] ModelResult<void> finish();

 private:
  friend class SnapshotDirectory;
  SnapshotFile(ModelFile file, int staging, Descriptor descriptor);
  [[nodiscard]] ModelError corrupt();

  ModelFile file_;
  int staging_;
  Descriptor descriptor_;
  std::unique_ptr<FileHasher> hasher_;
  std::uint64_t size_ = 0;
};

/// has(), begin() and copy() may run on several threads at once, for different files. A file's hash
/// is a git sha1, a sha256 or a sha512, told apart by length, or it comes from version_as_hash().
class SnapshotDirectory {
 public:
  enum class State : std::uint8_t { missing, present };
  enum class Method : std::uint8_t { reflink, copy };

  /// For a path that the user chose: links in it are followed, and its parents are created.
  [[nodiscard]] static ModelResult<SnapshotDirectory> open(const std::string& target,
                                                           SnapshotOptions options = {});
  /// For a path that someone else chose. `root` must exist; `relative` must be a safe path (or
  /// empty, for `root` itself), and no link in it is followed.
  [[nodiscard]] static ModelResult<SnapshotDirectory> open_below(const std::string& root,
                                                                 const std::string& relative,
                                                                 SnapshotOptions options = {});
  SnapshotDirectory(SnapshotDirectory&&) noexcept = default;
  SnapshotDirectory& operator=(SnapshotDirectory&&) noexcept = default;
  /// Removes the staging directory if it is empty.
  ~SnapshotDirectory();

  /// For messages.
  [[nodiscard]] std::string staging_path() const;

  /// Whether an earlier run staged the file or the target has it. Reads the file, unless it is
  /// large and unchanged since it was verified. Fails if something else is in the file's way.
  [[nodiscard]] ModelResult<State> has(const ModelFile& file) const;
  /// Continues after the bytes that an earlier run left.
  [[nodiscard]] ModelResult<SnapshotFile> begin(const ModelFile& file) const;
  /// Stages and verifies the whole of a regular file. The result shares no inode with `source`.
  [[nodiscard]] ModelResult<Method> copy(const ModelFile& file, int source) const;
  /// Stages a symbolic link in the file's place.
  [[nodiscard]] ModelResult<void> link(const ModelFile& file, const std::string& destination) const;
  /// Moves the files into the target and removes the staging directory. Other files in the target
  /// stay. @pre each file was present, finished, copied or linked
  [[nodiscard]] ModelResult<void> publish(std::span<const ModelFile> files);

 private:
  SnapshotDirectory() = default;
  [[nodiscard]] ModelResult<void> lock_staging();
  [[nodiscard]] int staging_parent() const { return (target_.is_open() ? target_ : parent_).get(); }
  [[nodiscard]] std::string staging_name() const;
  [[nodiscard]] ModelResult<Descriptor> open_partial(const ModelFile& file) const;
  [[nodiscard]] ModelResult<void> move_files(std::span<const ModelFile> files, int root) const;

  SnapshotOptions options_;
  std::string shown_;  ///< the target's path, for messages
  Descriptor parent_;
  std::string name_;   ///< of the target in its parent
  Descriptor target_;  ///< not open if the target does not exist
  Descriptor staging_;
};

}  // namespace waggle::mirror
