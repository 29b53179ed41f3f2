// One reader after the other.
#include "node/blobs/mending_reader.hpp"

#include "http/error.hpp"

#include <utility>

namespace waggle::node {

MendingReader::MendingReader(std::unique_ptr<content::BlobReader> first, Reopen reopen)
    : reopen_(std::move(reopen)) {
  readers_.push_back(std::move(first));
}

bool MendingReader::replace(boost::system::error_code error) {
  const bool can_be_mended =
      error == mirror::MirrorError::rotten || error == mirror::MirrorError::not_stored;
  if (!can_be_mended || readers_.size() >= readers_max) return false;
  auto next = reopen_(error);
  if (!next) return false;
  readers_.push_back(std::move(next));
  return true;
}

template <typename T>
void MendingReader::mend(boost::system::error_code error, const content::Callback<T>& done,
                         std::function<void()> again) {
  if (!replace(error)) return done(error);
  now().async_open([this, done, again = std::move(again)](Result<content::BlobInfo> info) {
    if (info) return again();
    mend(info.error(), done, again);
  });
}

void MendingReader::async_open(content::Callback<content::BlobInfo> done) {
  now().async_open([this, done = std::move(done)](Result<content::BlobInfo> info) {
    if (info || !replace(info.error())) return done(std::move(info));
    async_open(done);
  });
}

void MendingReader::async_read(std::uint64_t offset, MutableByteView buffer,
                               content::Callback<std::size_t> done) {
  now().async_read(offset, buffer,
                   [this, offset, buffer, done = std::move(done)](Result<std::size_t> read) {
                     if (read) return done(read);
                     mend(read.error(), done,
                          [this, offset, buffer, done] { async_read(offset, buffer, done); });
                   });
}

void MendingReader::async_locate(std::uint64_t offset, std::uint64_t size_max,
                                 content::Callback<content::FileSpan> done) {
  if (!now().is_in_file()) return done(content::FileSpan{});
  now().async_locate(
      offset, size_max,
      [this, offset, size_max, done = std::move(done)](Result<content::FileSpan> found) {
        if (found) return done(found);
        mend(found.error(), done,
             [this, offset, size_max, done] { async_locate(offset, size_max, done); });
      });
}

}  // namespace waggle::node
