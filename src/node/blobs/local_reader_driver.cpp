// Checks and reads run on the worker pool; sendfile gets the descriptor.
#include "node/blobs/local_reader_driver.hpp"

#include "base/io/page_cache_driver.hpp"
#include "base/limits.hpp"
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
      protocol_(blob.policy.protocol),
      needs_copy_(blob.policy.delivery == content::Delivery::memory) {
  if (is_retained_) deps_.payload.touch(digest_);
}

LocalReader::~LocalReader() {
  if (is_retained_) deps_.inventory.release(deps_.now(), digest_);
}

bool LocalReader::is_sound(std::uint64_t offset, std::uint64_t size) const {
  return deps_.payload.is_checked(digest_, *blob_, offset, size);
}

content::Async<void> LocalReader::ask_worker(Work work, std::uint64_t offset, std::uint64_t size,
                                             content::Deadline deadline) {
  const auto result = co_await call<void>(deadline, [&](auto done) {
    if (work == Work::check) return deps_.payload.check(digest_, blob_, offset, done);
    if (work == Work::load) return deps_.payload.load(blob_, offset, size, done);
    deps_.payload.read(blob_, offset, *copy_,
                       [copy = copy_, done](Result<void> read) { done(read); });
  });
  if (result || content::is_interruption(result.error())) co_return result;
  if (result.error() == cache::CacheError::hung) co_return mirror::MirrorError::not_stored;
  deps_.local.report_corrupt(digest_, *blob_);
  co_return mirror::MirrorError::rotten;
}

content::Async<content::BlobInfo> LocalReader::open(content::Deadline deadline) {
  const std::uint64_t size = blob_->size();
  // A range beyond the end is refused because of the size, and the last chunk proves the size.
  const std::uint64_t offset = asked_ ? asked_->first : std::max<std::uint64_t>(size, 1) - 1;
  Result<void> checked;
  if (!is_sound(offset, 1)) checked = co_await ask_worker(Work::check, offset, 1, deadline);
  if (!checked) co_return checked.error();
  co_return content::BlobInfo{size, content::Source::local};
}

content::Async<content::BodyPart> LocalReader::next(mirror::ByteRange rest,
                                                    content::Deadline deadline) {
  const BlobLayout layout(blob_->size());
  const ChunkIndex chunk = layout.chunk_at(rest.first);
  const std::uint64_t end = layout.chunk_offset(chunk) + layout.chunk_size(chunk);
  const std::uint64_t span = std::min(rest.size(), limits::http_span_bytes);
  const std::uint64_t bytes =
      !needs_copy_ && is_sound(rest.first, span) ? span : std::min(span, end - rest.first);
  if (needs_copy_) copy_ = std::make_shared<Bytes>(bytes);
  Result<void> result;
  const bool needs_check = !is_sound(rest.first, 1);
  if (needs_check && !ahead_) ahead_ = std::make_shared<CheckAhead>(deps_.payload, digest_, blob_);
  if (ahead_) ahead_->reader_at(rest.first, rest.last + 1);
  if (needs_check) result = co_await ask_worker(Work::check, rest.first, 1, deadline);
  if (result && (copy_ || !is_in_page_cache(blob_->fd(), blob_->file_offset() + rest.first, bytes)))
    result = co_await ask_worker(copy_ ? Work::copy : Work::load, rest.first, bytes, deadline);
  if (!result) co_return result.error();
  file_bytes_sent(bytes);
  if (copy_) co_return content::BodyPart::of(*copy_);
  co_return content::BodyPart{bytes, blob_->fd(), blob_->file_offset() + rest.first};
}

std::optional<int> LocalReader::complete_file_descriptor() const {
  if (!asked_ || blob_->slice() || !is_sound(asked_->first, asked_->size())) return std::nullopt;
  return blob_->fd();
}

std::optional<mirror::LastingFile> LocalReader::lasting_file() const {
  if (blob_->slice()) return std::nullopt;
  mirror::LastingFile file;
  file.kept = blob_;
  file.descriptor = blob_->fd();
  file.size = blob_->size();
  file.is_sound = [is_checked =
                       deps_.payload.checked_part(digest_, blob_)](const mirror::ByteRange& range) {
    return is_checked(range.first, range.size());
  };
  file.sent = [&metrics = deps_.metrics, protocol = protocol_,
               is_piece = is_piece()](std::uint64_t bytes) {
    metrics.add_bytes(protocol, ops::ByteSource::local, bytes);
    if (is_piece) metrics.add_unsaved(bytes);
  };
  return file;
}

void LocalReader::file_bytes_sent(std::uint64_t bytes) {
  deps_.metrics.add_bytes(protocol_, ops::ByteSource::local, bytes);
  if (is_piece()) deps_.metrics.add_unsaved(bytes);
}

bool LocalReader::is_piece() const {
  return protocol_ == ops::Protocol::object && deps_.inventory.is_piece(digest_);
}

}  // namespace waggle::node
