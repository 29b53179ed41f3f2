// Writes verified files into a user's directory, for `waggle get` and `warm --to`. Every call
// blocks.
//
// Files wait in a hidden staging directory, which outlives a failed run so that the next one
// resumes. A new target is staged beside itself and appears with one rename. An existing one may be
// a mount point or hold other files, so it is staged inside itself, and each file is renamed into
// place once all are complete. Nothing is written through a symbolic link below the target.
#pragma once

#include "base/bytes.hpp"
#include "base/io/descriptor_driver.hpp"
#include "trees/file_error.hpp"
#include "trees/file_marks_driver.hpp"
#include "trees/leftovers_driver.hpp"
#include "trees/local_copies_driver.hpp"
#include "trees/staged_file_driver.hpp"
#include "trees/tree_guard.hpp"
#include "trees/tree_rights_driver.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>

namespace waggle::mirror {

/// Part of the name of every staging directory.
inline constexpr const char* staging_mark = ".waggle-partial";

struct TreeOptions {
  TreeRights rights{};
  /// A symbolic link to a file with the right content is kept, not replaced. It is only read.
  bool keeps_right_links = false;
  HashOptions hashing{};  ///< its `is_cancelled` also ends waits
  /// False: publish() does not wait until the small files of a publication are on the disk.
  bool syncs_all = true;
  /// Called once if another writer has the target and this one starts to wait for it.
  std::function<void()> on_wait{};
  /// Writers with different names do not wait for each other.
  std::string staging_name = staging_mark;
};

/// The const members may run on several threads at once, for different files.
class TreeWriter {
 public:
  enum class State : std::uint8_t { missing, present };
  enum class Method : std::uint8_t { reflink, copy };

  /// For a path that the user chose: links in it are followed, and its parents are created.
  [[nodiscard]] static FileResult<TreeWriter> open(const std::string& target,
                                                   TreeOptions options = {});
  /// For a path that someone else chose. `root` must exist; `relative` must be a safe path (or
  /// empty, for `root` itself), and no link in it is followed.
  [[nodiscard]] static FileResult<TreeWriter> open_below(const std::string& root,
                                                         const std::string& relative,
                                                         TreeOptions options = {});
  /// False if the target's parent does not exist, so that no writer has it, and opening it would
  /// create directories.
  [[nodiscard]] static bool may_be_in_use(const std::string& target);
  TreeWriter(TreeWriter&&) noexcept = default;
  TreeWriter& operator=(TreeWriter&&) noexcept = default;
  /// Removes the staging directory if it is empty.
  ~TreeWriter();

  /// For messages.
  [[nodiscard]] std::string staging_path() const;

  /// Replaces those of the options, before the first entry.
  void set_rights(const TreeRights& rights) { options_.rights = rights; }
  void set_hashing(HashOptions hashing) { options_.hashing = std::move(hashing); }
  /// The same. An entry that would replace what the guard keeps then fails.
  void set_guard(TreeGuard guard) { guard_ = std::move(guard); }
  /// Stages directories, links and empty files. Call it before the other files. A directory that is
  /// listed here takes the place of a file or link.
  /// @return a warning if an existing directory keeps the tree's readers out, or empty
  [[nodiscard]] FileResult<std::string> add_entries(std::span<const TreeFile> entries);
  /// Whether an earlier run staged the file or the target has it, maybe under another name. Reads
  /// the file, unless it is large and unchanged since it was verified. Fails if something else is
  /// in the file's way.
  [[nodiscard]] FileResult<State> has(const TreeFile& file) const;
  /// Continues after the bytes that an earlier run left.
  [[nodiscard]] FileResult<StagedFile> begin(const TreeFile& file) const;
  /// Stages and verifies the whole of a regular file. The result shares no inode with `source`.
  [[nodiscard]] FileResult<Method> copy(const TreeFile& file, int source) const;
  /// Stages a file with the bytes of one that was finished before.
  [[nodiscard]] FileResult<void> duplicate(const TreeFile& finished, const TreeFile& file) const;
  /// Moves the files into the target and removes the staging directory. Other files in the target
  /// stay. @pre each was present or is staged, and directories precede their entries
  [[nodiscard]] FileResult<void> publish(std::span<const TreeFile> files);
  /// Ends a run that has failed. What is staged stays for the next run, unless it has filled the
  /// disk. @return a sentence that says which, or empty
  [[nodiscard]] std::string give_up(const FileError& cause);

 private:
  TreeWriter() = default;
  [[nodiscard]] static FileResult<TreeWriter> open_unchecked(const std::string& root,
                                                             const std::string& relative,
                                                             TreeOptions options);
  /// Takes a name with the user's id if another user has the usual one.
  void choose_staging_name(const std::string& usual);
  [[nodiscard]] FileResult<void> lock_staging();
  /// For a tree that has an entry with the staging directory's name.
  void rename_staging();
  [[nodiscard]] int staging_parent() const { return (target_.is_open() ? target_ : parent_).get(); }
  [[nodiscard]] std::string staging_name() const;
  [[nodiscard]] std::string staged_key(const TreeFile& file) const;
  /// Fails if something is in the entry's way. The result is not open if the directory is missing.
  [[nodiscard]] FileResult<Descriptor> open_parent(const TreeFile& file) const;
  /// True for a regular file with the right content.
  [[nodiscard]] bool has_content(int descriptor, const TreeFile& file, bool is_staged) const;
  /// Fails if the guard keeps what the directory has in the entry's place.
  [[nodiscard]] FileResult<void> check_guard(int directory, const TreeFile& entry) const;
  /// Stages a file from one whose content is known to be right.
  [[nodiscard]] FileResult<void> stage_from(int source, const TreeFile& file) const;
  /// True if the target's file will do. It then gets the time that a new one would have.
  [[nodiscard]] bool keep_existing(int existing, const TreeFile& file) const;
  [[nodiscard]] FileResult<void> add_entry(const TreeFile& entry) const;
  /// Puts a staged entry in place where a rename will not do.
  [[nodiscard]] FileResult<void> recreate(const TreeFile& file, int directory) const;
  [[nodiscard]] FileResult<void> move_files(std::span<const TreeFile> files, int root) const;

  TreeOptions options_;
  std::string shown_;  ///< the target's path, for messages
  Descriptor parent_;
  std::string name_;   ///< of the target in its parent
  Descriptor target_;  ///< not open if the target does not exist
  Descriptor staging_;
  std::unique_ptr<Leftovers> leftovers_;
  std::unique_ptr<LocalCopies> copies_;
  std::unique_ptr<Seals> seals_ = std::make_unique<Seals>();
  TreeGuard guard_;
  bool lists_directories_ = false;
};

}  // namespace waggle::mirror
