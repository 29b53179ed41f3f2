// Where a job's files go besides the cache.
#pragma once

#include "content/blob_reader_driver.hpp"
#include "control/engine/job_driver.hpp"
#include "control/snapshots/warm_directory.hpp"
#include "trees/tree_guard.hpp"

namespace waggle::node {

/// What a publication's tree has beyond plain files.
struct TargetTree {
  std::shared_ptr<const mirror::TreeManifest> manifest;  ///< null for other sources
  std::optional<std::uint32_t> sole_reader;              ///< nullopt: everybody
  mirror::TreeGuard guard{};
};

/// Calls for different files may run at once. `file` is the index of a JobCore.
class JobTarget {
 public:
  virtual ~JobTarget() = default;
  /// Waits for other writers. A job resolves its name only then, so that it does not undo theirs.
  [[nodiscard]] virtual JobStep lock() { co_return std::nullopt; }
  /// False if it lacks a file of this version. @pre before open()
  virtual boost::asio::awaitable<bool> may_have_all(const TargetTree* tree) = 0;
  [[nodiscard]] virtual JobStep open(const TargetTree* tree, JobProgress* progress) = 0;
  /// Begins an attempt at the file's first byte. @param placed  what its bytes become
  [[nodiscard]] virtual JobStep begin(std::size_t file, std::vector<mirror::PlacedFile> placed) = 0;
  /// False if it has all of that.
  [[nodiscard]] virtual bool needs(std::size_t file) const = 0;
  [[nodiscard]] virtual JobStep write(std::size_t file, content::BodyPart part) = 0;
  /// Follows each lock(), when no other call is running. @param is_complete  all files were written
  [[nodiscard]] virtual JobStep close(bool is_complete) = 0;
  /// Lets go of a caller that takes no bytes, because another job needs the room of its files.
  virtual void drop_if_stalled() {}
  /// Ends long calls early, because the job has failed.
  virtual void interrupt() {}
};

/// For `warm --to`. It has threads of its own, so that neither a slow directory nor the wait for
/// another writer delays the cache.
[[nodiscard]] std::shared_ptr<JobTarget> make_directory_target(WarmDirectory directory,
                                                               const std::string& data_dir);

}  // namespace waggle::node
