// Finds a file's content elsewhere in the directory that is written, as after a rename. Every call
// blocks.
#pragma once

#include "base/io/descriptor_driver.hpp"
#include "trees/file_hasher_driver.hpp"

#include <map>
#include <mutex>

namespace waggle::mirror {

/// May be used on several threads at once.
class LocalCopies {
 public:
  /// @param root  must stay open during all calls; may be -1
  explicit LocalCopies(int root) : root_(root) {}

  /// A file that has the content, or a closed descriptor. It looks only where that is cheaper than
  /// a download.
  [[nodiscard]] Descriptor find(const TreeFile& file, const HashOptions& hashing);

 private:
  struct Candidate {
    std::string path;
    std::uint64_t modified_seconds = 0;
    std::optional<Digest> digest{};  ///< once it has been read
  };

  void list();

  int root_;
  std::mutex mutex_;
  bool is_listed_ = false;
  std::multimap<std::uint64_t, Candidate> by_size_;
};

}  // namespace waggle::mirror
