// Cuts the bytes of one blob or object into the files of a TreeWriter. Every call blocks.
#pragma once

#include "trees/file_error.hpp"
#include "trees/tree_writer_driver.hpp"

#include <list>
#include <vector>

namespace waggle::mirror {

/// Each file is staged with its last byte.
class BlobFiles {
 public:
  /// Leaves out the files that the writer has already. @param writer  must outlive the object
  [[nodiscard]] static FileResult<BlobFiles> open(const TreeWriter& writer,
                                                  std::vector<PlacedFile> files);

  /// True if no file needs further bytes.
  [[nodiscard]] bool is_complete() const { return waiting_.empty() && open_.empty(); }
  /// Both take the blob's next bytes.
  [[nodiscard]] FileResult<void> write(ByteView bytes);
  [[nodiscard]] FileResult<void> write(int source, std::uint64_t offset, std::uint64_t size);

 private:
  struct OpenFile {
    StagedFile staged;
    PlacedFile placed;
    std::vector<TreeFile> duplicates{};  ///< copied at the end, so they take no descriptors
  };
  /// Appends `size` of the new bytes, from `offset` on.
  using Append =
      std::function<FileResult<void>(StagedFile&, std::uint64_t offset, std::uint64_t size)>;

  explicit BlobFiles(const TreeWriter& writer) : writer_(&writer) {}
  [[nodiscard]] FileResult<void> advance(std::uint64_t size, const Append& append);
  [[nodiscard]] FileResult<void> open_next();
  [[nodiscard]] FileResult<void> finish(OpenFile& file) const;

  const TreeWriter* writer_;
  std::vector<PlacedFile> waiting_;  ///< the lowest offset last
  std::list<OpenFile> open_;         ///< more than one only if files overlap
  std::uint64_t position_ = 0;
};

}  // namespace waggle::mirror
