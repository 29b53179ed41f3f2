// Stages the frames of a publication, as waggled sends them, in a TreeWriter.
#pragma once

#include "cli/terminal/progress_driver.hpp"
#include "trees/blob_files_driver.hpp"
#include "trees/file_error.hpp"
#include "trees/tree_frame.hpp"

#include <map>

namespace waggle::cli {

class TreeReceiver {
 public:
  /// Both must outlive the object.
  TreeReceiver(mirror::TreeWriter& writer, Progress& progress)
      : writer_(writer), progress_(progress) {}

  /// A new stream begins. @param has_data  false: it only shows what is missing
  void restart(bool has_data);
  /// Takes the next bytes of the stream.
  [[nodiscard]] mirror::FileResult<void> take(ByteView bytes);
  /// The JSON of the last frame; empty until that has arrived.
  [[nodiscard]] const std::string& result() const { return result_; }
  /// For the next request; see mirror::SkippedBlobs.
  [[nodiscard]] std::string skipped() const;
  [[nodiscard]] bool is_complete() const;
  /// Moves the files into the target. Fails if one is missing.
  [[nodiscard]] mirror::FileResult<void> publish();

 private:
  struct Blob {
    mirror::BlobFiles files;
    std::uint64_t received_bytes = 0;
    std::optional<mirror::FileError> failure{};
  };

  [[nodiscard]] bool has(std::uint32_t number) const;
  [[nodiscard]] mirror::FileResult<void> write(std::uint32_t number, ByteView bytes);
  [[nodiscard]] mirror::FileResult<void> end_frame(const mirror::TreeFrame& frame);
  [[nodiscard]] mirror::FileResult<void> read_manifest(bool is_public);

  mirror::TreeWriter& writer_;
  Progress& progress_;
  std::optional<mirror::TreeFrame> frame_;              ///< its size is what is left of it
  Bytes buffer_;                                        ///< a head, or a body other than data
  std::vector<mirror::TreeFile> entries_;               ///< without bytes
  std::vector<std::vector<mirror::PlacedFile>> files_;  ///< by blob
  std::map<std::uint32_t, Blob> blobs_;
  std::string result_;
  std::string prefix_;  ///< of the manifest
  bool has_data_ = true;
};

}  // namespace waggle::cli
