// One file on its way into the staging directory of a TreeWriter. Every call blocks.
#pragma once

#include "base/io/descriptor_driver.hpp"
#include "trees/file_error.hpp"
#include "trees/file_hasher_driver.hpp"

namespace waggle::mirror {

/// It grows as KEY.part, and becomes KEY when it is verified. Must not outlive its TreeWriter.
class StagedFile {
 public:
  /// When the bytes are hashed.
  enum class Check : std::uint8_t {
    on_arrival,
    at_end,
    never,  ///< waggled has verified all of them on their way here
  };

  /// @param descriptor  of KEY.part in the directory `staging`
  StagedFile(TreeFile file, int staging, std::string key, Descriptor descriptor,
             HashOptions hashing);
  StagedFile(StagedFile&&) noexcept = default;
  StagedFile& operator=(StagedFile&&) noexcept = default;
  ~StagedFile();

  /// Bytes so far, including those of an earlier run: the offset of the next append().
  [[nodiscard]] std::uint64_t size() const { return size_; }
  /// Drops the bytes so far.
  [[nodiscard]] FileResult<void> restart(Check check = Check::on_arrival);
  /// Ends Check::never, because the rest comes from another response.
  void doubt() { check_ = check_ == Check::never ? Check::at_end : check_; }
  [[nodiscard]] FileResult<void> append(ByteView bytes);
  /// The same from a file, whose blocks are shared where the file system can do that.
  [[nodiscard]] FileResult<void> append(int source, std::uint64_t offset, std::uint64_t size);
  /// Takes all of `source` by a reflink. False if that is not possible. @pre restart(Check::at_end)
  [[nodiscard]] bool clone(int source);
  /// Stages the file. If size or hash is wrong, it restarts and fails with is_corrupt.
  [[nodiscard]] FileResult<void> finish();

  /// The small files of a publication are too many to be synced one by one.
  [[nodiscard]] static bool is_synced_later(const TreeFile& file) {
    return file.modified_seconds && file.size < marked_file_bytes_min;
  }
  /// Gives a verified file its time and its mark.
  static void stamp(int descriptor, const TreeFile& file);

 private:
  [[nodiscard]] FileError corrupt();
  void grow(std::uint64_t bytes);

  TreeFile file_;
  int staging_;
  std::string key_;
  Descriptor descriptor_;
  HashOptions hashing_;
  FileHasher hasher_{file_};
  Check check_ = Check::on_arrival;
  std::uint64_t size_ = 0;
};

}  // namespace waggle::mirror
