// Checks and reads run on the worker pool; sendfile gets the descriptor.
#include "node/blobs/local_reader_driver.hpp"

#include "http/error.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

LocalReader::LocalReader(const Deps& deps, cache::BlobHandle file, const content::BlobRef& blob,
                         const std::optional<mirror::RangeSpec>& range)
    : deps_(deps),
      reading_(deps.activity, blob.digest),
      blob_(std::move(file)),
      digest_(blob.digest),
      asked_(mirror::resolve_range(range.value_or(mirror::RangeSpec{}), blob_->size())),
      is_retained_(deps.inventory.retain(deps.now(), digest_)),
      protocol_(blob.policy.protocol) {
  if (is_retained_) deps_.payload.touch(digest_);
}

LocalReader::~LocalReader() {
  *alive_ = false;
  if (is_retained_) deps_.inventory.release(deps_.now(), digest_);
}

bool LocalReader::is_sound(std::uint64_t offset, std::uint64_t size) const {
  return deps_.payload.is_checked(digest_, *blob_, offset, size);
}

void LocalReader::check(std::uint64_t offset,
                        const std::function<void(Result<std::uint64_t>)>& next) {
  const BlobLayout layout(blob_->size());
  const ChunkIndex chunk = layout.chunk_at(offset);
  const std::uint64_t end = layout.chunk_offset(chunk) + layout.chunk_size(chunk);
  if (is_sound(offset, 1)) return next(end);
  deps_.payload.check(digest_, blob_, offset,
                      [this, alive = alive_, next, end](Result<void> checked) {
                        if (!*alive) return;
                        if (checked) return next(end);
                        deps_.local.report_corrupt(digest_, *blob_);
                        next(mirror::MirrorError::rotten);
                      });
}

void LocalReader::async_open(content::Callback<content::BlobInfo> done) {
  const content::BlobInfo info{blob_->size(), content::Source::local};
  // A range beyond the end is refused because of the size, and the last chunk proves the size.
  check(asked_ ? asked_->first : std::max<std::uint64_t>(info.size, 1) - 1,
        [info, done = std::move(done)](Result<std::uint64_t> end) {
          done(end ? Result<content::BlobInfo>(info) : end.error());
        });
}

void LocalReader::async_read(std::uint64_t offset, MutableByteView buffer,
                             content::Callback<std::size_t> done) {
  check(offset, [this, offset, buffer, done = std::move(done)](Result<std::uint64_t> end) {
    if (!end) return done(end.error());
    auto scratch = std::make_shared<Bytes>(std::min<std::uint64_t>(buffer.size(), *end - offset));
    deps_.payload.read(blob_, offset, *scratch,
                       [this, alive = alive_, scratch, buffer, done](Result<void> read) {
                         if (!*alive) return;
                         if (!read) {
                           deps_.local.report_corrupt(digest_, *blob_);
                           return done(mirror::MirrorError::rotten);
                         }
                         std::copy(scratch->begin(), scratch->end(), buffer.begin());
                         file_bytes_sent(scratch->size());
                         done(scratch->size());
                       });
  });
}

void LocalReader::async_locate(std::uint64_t offset, std::uint64_t size_max,
                               content::Callback<content::FileSpan> done) {
  check(offset, [this, offset, size_max, done = std::move(done)](Result<std::uint64_t> end) {
    if (!end) return done(end.error());
    const content::FileSpan span{blob_->fd(), std::min(size_max, *end - offset)};
    file_bytes_sent(span.size);
    done(span);
  });
}

std::optional<int> LocalReader::complete_file_descriptor() const {
  if (!asked_ || !is_sound(asked_->first, asked_->size())) return std::nullopt;
  return blob_->fd();
}

std::optional<mirror::LastingFile> LocalReader::lasting_file() const {
  mirror::LastingFile file;
  file.kept = blob_;
  file.descriptor = blob_->fd();
  file.size = blob_->size();
  file.is_sound = [is_checked =
                       deps_.payload.checked_part(digest_, blob_)](const mirror::ByteRange& range) {
    return is_checked(range.first, range.size());
  };
  file.sent = [&metrics = deps_.metrics, protocol = protocol_](std::uint64_t bytes) {
    metrics.add_bytes(protocol, ops::ByteSource::local, bytes);
  };
  return file;
}

void LocalReader::file_bytes_sent(std::uint64_t bytes) {
  deps_.metrics.add_bytes(protocol_, ops::ByteSource::local, bytes);
}

}  // namespace waggle::node
