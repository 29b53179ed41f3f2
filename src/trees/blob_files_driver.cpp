// A file is open only while the position lies in it.
#include "trees/blob_files_driver.hpp"

#include <algorithm>

namespace waggle::mirror {

FileResult<BlobFiles> BlobFiles::open(const TreeWriter& writer, std::vector<PlacedFile> files) {
  BlobFiles blob(writer);
  for (PlacedFile& placed : files) {
    const auto state = writer.has(placed.file);
    if (!state) return state.error();
    if (*state == TreeWriter::State::missing) blob.waiting_.push_back(std::move(placed));
  }
  std::ranges::sort(blob.waiting_, std::greater(), &PlacedFile::offset);
  // This finishes an empty file.
  if (const auto written = blob.write({}); !written) return written.error();
  return blob;
}

FileResult<void> BlobFiles::write(ByteView bytes) {
  return advance(bytes.size(), [bytes](StagedFile& file, std::uint64_t at, std::uint64_t count) {
    return file.append(bytes.subspan(at, count));
  });
}

FileResult<void> BlobFiles::write(int source, std::uint64_t offset, std::uint64_t size) {
  return advance(size, [source, offset](StagedFile& file, std::uint64_t at, std::uint64_t count) {
    return file.append(source, offset + at, count);
  });
}

FileResult<void> BlobFiles::advance(std::uint64_t size, const Append& append) {
  const std::uint64_t end = position_ + size;
  for (auto file = open_.begin();;) {
    if (file == open_.end()) {
      if (waiting_.empty() || waiting_.back().offset > end) break;
      if (auto opened = open_next(); !opened) return opened;
      file = std::prev(open_.end());
    }
    const std::uint64_t from = file->placed.offset + file->staged.size();
    const std::uint64_t file_end = file->placed.offset + file->placed.file.size;
    FileResult<void> written =
        append(file->staged, from - position_, std::min(end, file_end) - from);
    if (written && file_end <= end) written = finish(*file);
    if (!written) return written;
    file = file_end <= end ? open_.erase(file) : std::next(file);
  }
  position_ = end;
  return {};
}

FileResult<void> BlobFiles::open_next() {
  auto staged = writer_->begin(waiting_.back().file);
  if (!staged) return staged.error();
  OpenFile& file = open_.emplace_back(OpenFile{std::move(*staged), std::move(waiting_.back())});
  const auto is_duplicate = [&first = file.placed.file](const TreeFile& other) {
    return other.hash == first.hash && other.size == first.size;
  };
  for (waiting_.pop_back(); !waiting_.empty() && is_duplicate(waiting_.back().file);
       waiting_.pop_back())
    file.duplicates.push_back(std::move(waiting_.back().file));
  return file.staged.restart(file.placed.is_verified ? StagedFile::Check::never
                                                     : StagedFile::Check::on_arrival);
}

FileResult<void> BlobFiles::finish(OpenFile& file) const {
  FileResult<void> written = file.staged.finish();
  for (const TreeFile& other : file.duplicates) {
    if (written) written = writer_->duplicate(file.placed.file, other);
  }
  return written;
}

}  // namespace waggle::mirror
