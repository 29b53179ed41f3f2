// The file of a journal whose owner has all records in memory and can write them again.
#pragma once

#include "base/io/descriptor_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <fcntl.h>

namespace waggle::node {

/// Blocking. One call at a time. Errors are the system's.
class AppendFile {
 public:
  /// @param mode  of a file that is created  @param size  of the file that exists
  AppendFile(std::string path, unsigned mode, std::size_t size = 0)
      : path_(std::move(path)), mode_(mode), size_(size) {}

  /// Opens the file that has the path now, or creates it.
  [[nodiscard]] Result<void> open() {
    file_ = Descriptor(::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, mode_));
    return file_.is_open() ? Result<void>() : last_system_error();
  }
  /// Replaces the content as write_file_atomically() does, and opens the new file.
  [[nodiscard]] Result<void> replace(const std::string& content) {
    file_.reset();
    Result<void> result = write_file_atomically(path_, content, mode_);
    if (result) size_ = content.size();
    if (result) result = open();
    is_intact_ = result.has_value();
    return result;
  }
  /// Does not sync. A short write fails with ENOSPC. @pre the file is open
  [[nodiscard]] Result<void> append(ByteView bytes) {
    const ssize_t written = ::write(file_.get(), bytes.data(), bytes.size());
    if (written >= 0) size_ += bytes.size();
    if (written == std::ssize(bytes)) return {};
    is_intact_ = false;
    if (written >= 0) errno = ENOSPC;
    return last_system_error();
  }
  [[nodiscard]] Result<void> sync() const {
    return ::fdatasync(file_.get()) == 0 ? Result<void>() : last_system_error();
  }

  /// True from a successful replace() until a write fails, which may leave a torn record.
  [[nodiscard]] bool is_intact() const { return is_intact_; }
  /// The size that the file should have.
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
  unsigned mode_;
  std::size_t size_;
  Descriptor file_;
  bool is_intact_ = false;
};

}  // namespace waggle::node
