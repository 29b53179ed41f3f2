// A file that continues an earlier run is hashed at its end, when waggled may have its midstates.
#include "trees/staged_file_driver.hpp"

#include "trees/file_marks_driver.hpp"
#include "trees/file_names.hpp"
#include "trees/tree_rights_driver.hpp"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>

namespace waggle::mirror {

namespace {

/// The disk starts to write after this many bytes, so that little is left for the final sync.
constexpr std::uint64_t writeback_bytes = 8 * limits::MiB;
constexpr std::uint64_t copy_buffer_bytes = 256 * limits::KiB;

}  // namespace

StagedFile::StagedFile(TreeFile file, int staging, std::string key, Descriptor descriptor,
                       HashOptions hashing)
    : file_(std::move(file)),
      staging_(staging),
      key_(std::move(key)),
      descriptor_(std::move(descriptor)),
      hashing_(std::move(hashing)),
      size_(
          static_cast<std::uint64_t>(std::max<off_t>(::lseek(descriptor_.get(), 0, SEEK_END), 0))) {
  if (size_ > 0) check_ = Check::at_end;
}

StagedFile::~StagedFile() {
  if (descriptor_.is_open() && size_ == 0) ::unlinkat(staging_, (key_ + ".part").c_str(), 0);
}

FileResult<void> StagedFile::restart(Check check) {
  check_ = check;
  if (size_ == 0) return {};
  if (::ftruncate(descriptor_.get(), 0) != 0) return file_error("write", file_.path);
  hasher_ = FileHasher(file_);
  size_ = 0;
  return {};
}

void StagedFile::grow(std::uint64_t bytes) {
  size_ += bytes;
  if ((size_ - bytes) / writeback_bytes == size_ / writeback_bytes) return;
  const auto length = static_cast<off_t>(size_ - size_ % writeback_bytes);
  static_cast<void>(::sync_file_range(descriptor_.get(), 0, length, SYNC_FILE_RANGE_WRITE));
}

FileResult<void> StagedFile::append(ByteView bytes) {
  if (bytes.size() > file_.size - size_) return corrupt();
  while (!bytes.empty()) {
    const ssize_t count =
        ::pwrite(descriptor_.get(), bytes.data(), bytes.size(), static_cast<off_t>(size_));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return file_error("write", file_.path);
    const auto written = static_cast<std::size_t>(count);
    if (check_ == Check::on_arrival) hasher_.update(bytes.first(written));
    bytes = bytes.subspan(written);
    grow(written);
  }
  return {};
}

FileResult<void> StagedFile::append(int source, std::uint64_t offset, std::uint64_t size) {
  if (size > file_.size - size_) return corrupt();
  const std::uint64_t begin = size_;
  bool copies_in_kernel = check_ != Check::on_arrival;
  for (Bytes buffer; size_ < begin + size;) {
    if (hashing_.is_cancelled && hashing_.is_cancelled())
      return file_error("write", file_.path, ECANCELED);
    const std::uint64_t left = begin + size - size_;
    auto from = static_cast<loff_t>(offset + size_ - begin);
    if (copies_in_kernel) {
      auto to = static_cast<loff_t>(size_);
      const ssize_t count = ::copy_file_range(source, &from, descriptor_.get(), &to,
                                              std::min(left, writeback_bytes), 0);
      // After a failure, a plain copy either works or tells which file has the fault.
      copies_in_kernel = count > 0;
      if (count > 0) grow(static_cast<std::uint64_t>(count));
      continue;
    }
    buffer.resize(std::min(left, copy_buffer_bytes));
    if (!read_piece(source, static_cast<std::uint64_t>(from), buffer))
      return FileError{"cannot read the cached copy of " + quote_name(file_.path), true};
    if (auto appended = append(buffer); !appended) return appended;
  }
  return {};
}

bool StagedFile::clone(int source) {
  if (::ioctl(descriptor_.get(), FICLONE, source) != 0) return false;
  size_ = static_cast<std::uint64_t>(::lseek(descriptor_.get(), 0, SEEK_END));
  return true;
}

FileError StagedFile::corrupt() {
  if (const auto restarted = restart(); !restarted) return restarted.error();
  return {"the bytes of " + quote_name(file_.path) + " do not match its size and hash", true};
}

void StagedFile::stamp(int descriptor, const TreeFile& file) {
  if (file.modified_seconds) {
    const std::array<timespec, 2> times{
        {{0, UTIME_OMIT}, {static_cast<time_t>(*file.modified_seconds), 0}}};
    ::futimens(descriptor, times.data());
  }
  if (!is_synced_later(file)) mark_verified(descriptor, file);
}

FileResult<void> StagedFile::finish() {
  if (size_ != file_.size || (check_ == Check::on_arrival && !hasher_.matches())) return corrupt();
  if (check_ == Check::at_end && !has_hash(descriptor_.get(), file_, hashing_)) {
    if (hashing_.is_cancelled && hashing_.is_cancelled())
      return file_error("verify", file_.path, ECANCELED);
    return corrupt();
  }
  if (!is_synced_later(file_) && ::fdatasync(descriptor_.get()) != 0)
    return file_error("write", file_.path);
  stamp(descriptor_.get(), file_);
  // NFS reports a failed write as late as this.
  if (::close(descriptor_.release()) != 0 ||
      ::renameat(staging_, (key_ + ".part").c_str(), staging_, key_.c_str()) != 0)
    return file_error("write", file_.path);
  return {};
}

}  // namespace waggle::mirror
