// The directory that a mount shows: hard links to the cache's blobs, which therefore share their
// bytes and their page cache. Every call blocks.
#pragma once

#include "cache/io/store_driver.hpp"
#include "cache/store_paths.hpp"
#include "control/snapshots/snapshot.hpp"

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace waggle::node {

class VolumeTree {
 public:
  struct Outcome {
    std::string problem;
    std::set<Digest> damaged{};  ///< blobs whose files are missing or wrong
  };

  /// @param layout  "hf-cache" needs a snapshot of the Hub
  /// @param is_cancelled  asked during long reads
  VolumeTree(cache::StorePaths store, std::string root, SnapshotPtr snapshot,
             const std::string& layout, std::function<bool()> is_cancelled);

  /// Of an existing tree it keeps what is right, and removes or replaces the rest. A blob that
  /// something has written to since it was verified is verified again.
  /// @param foreign  the blobs that only containerd has; they are copied
  [[nodiscard]] Outcome build(const std::map<Digest, cache::BlobHandle>& foreign) const;
  /// Replaces the files of these blobs by the cache's present ones.
  [[nodiscard]] Outcome relink(const std::set<Digest>& blobs) const;
  static void remove(const std::string& root);

 private:
  /// @return 0, an errno, or EBADMSG if the bytes are wrong
  [[nodiscard]] int place(const SnapshotEntry& file, const std::string& path, int foreign) const;
  [[nodiscard]] int verify(const SnapshotEntry& file, const std::string& path) const;
  /// Removes all that does not belong into the tree, and makes its directories writable.
  /// @param directories, kept  paths below the root; `kept` gets those that are left
  /// @return the problem, or empty
  [[nodiscard]] std::string prune(const std::set<std::string>& directories,
                                  std::set<std::string>& kept) const;
  [[nodiscard]] Outcome add_missing(const std::set<std::string>& directories,
                                    const std::set<std::string>& kept,
                                    const std::map<Digest, cache::BlobHandle>& foreign) const;
  static void note(Outcome& outcome, const SnapshotEntry& file, int number);

  cache::StorePaths store_;
  std::string root_;
  SnapshotPtr snapshot_;
  std::function<bool()> is_cancelled_;
  std::string prefix_;          ///< of the files' paths below the root
  std::set<std::string> refs_;  ///< files that hold the commit
  std::string blobs_;           ///< an empty directory that the Hub's clients expect
};

}  // namespace waggle::node
