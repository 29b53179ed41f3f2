// Reads a file or a directory tree with the caller's rights, and notices changes meanwhile.
#pragma once

#include "base/io/descriptor_driver.hpp"
#include "cli/publish/link_rules.hpp"
#include "trees/file_error.hpp"
#include "trees/tree_manifest.hpp"

#include <sys/stat.h>
#include <xxhash.h>

#include <array>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace waggle::cli {

class StreamChecksum {
 public:
  StreamChecksum() { XXH3_64bits_reset(state_.get()); }
  void add(ByteView bytes) { XXH3_64bits_update(state_.get(), bytes.data(), bytes.size()); }
  [[nodiscard]] std::uint64_t value() const { return XXH3_64bits_digest(state_.get()); }

 private:
  std::unique_ptr<XXH3_state_t, XXH_errorcode (*)(XXH3_state_t*)> state_{XXH3_createState(),
                                                                         &XXH3_freeState};
};

class LocalTree {
 public:
  /// Always follows a link that is the path itself. A file becomes a tree of one entry.
  [[nodiscard]] static mirror::FileResult<LocalTree> scan(const std::string& path, LinkRules rules,
                                                          std::vector<std::string> exclude = {});

  [[nodiscard]] const mirror::TreeManifest& outline() const { return outline_; }
  /// The paths of the links that were treated so, sorted.
  [[nodiscard]] std::vector<std::string> links(LinkRules::Action action) const;
  /// Left out because this process writes its output there.
  [[nodiscard]] const std::vector<std::string>& own_output() const { return own_output_; }
  /// In a public tree, the paths whose modes keep other users out.
  [[nodiscard]] const std::vector<std::string>& closed() const { return closed_; }
  [[nodiscard]] const std::vector<std::string>& unused_globs() const { return unused_globs_; }
  /// Fails if it is not the file that was scanned.
  [[nodiscard]] mirror::FileResult<Descriptor> open(const mirror::TreeEntry& entry) const;
  /// The next bytes of all files in order; empty at the end. Valid until the next call.
  [[nodiscard]] mirror::FileResult<ByteView> read();
  /// Makes read() begin with the first file.
  void rewind() {
    next_ = 0;
    offset_ = 0;
    file_.reset();
    checksums_.clear();
  }
  /// Scans again, and names the first difference.
  [[nodiscard]] mirror::FileResult<void> check_unchanged() const;

 private:
  /// Inode, size, and the times of modification and change.
  using Stamp = std::array<std::int64_t, 6>;

  [[nodiscard]] std::string full_path(const std::string& relative) const {
    return is_file_ ? root_ : root_ + "/" + relative;
  }
  [[nodiscard]] mirror::FileResult<void> add(const std::string& relative);
  [[nodiscard]] mirror::FileResult<void> add_children(const std::string& prefix);
  [[nodiscard]] LinkRules::Action judge_link(const std::string& relative) const;
  /// Fails if the link leads nowhere, or to a directory from which the scan would come back to it.
  [[nodiscard]] mirror::FileResult<void> check_followable(const std::string& relative) const;
  [[nodiscard]] bool is_excluded(const std::string& relative);
  [[nodiscard]] bool is_left_out(const std::string& relative, const struct stat& status);
  /// Reads the file again.
  [[nodiscard]] bool has_same_bytes(const mirror::TreeEntry& entry) const;
  /// Files of /proc have content although their size is 0.
  [[nodiscard]] bool is_empty(const mirror::TreeEntry& entry) const;
  [[nodiscard]] mirror::FileError changed(const std::string& relative) const;

  std::string root_;
  LinkRules rules_;
  std::vector<std::string> exclude_;
  std::vector<std::string> unused_globs_;
  std::vector<std::string> own_output_;
  std::vector<std::string> closed_;
  std::map<std::string, LinkRules::Action> links_;
  bool is_file_ = false;
  mirror::TreeManifest outline_;
  std::map<std::string, Stamp> stamps_;
  std::size_t next_ = 0;  ///< the entry that read() is at
  std::uint64_t offset_ = 0;
  Descriptor file_;
  StreamChecksum checksum_;
  std::map<std::string, std::uint64_t> checksums_;  ///< of the files that were read
  Bytes buffer_;
};

}  // namespace waggle::cli
