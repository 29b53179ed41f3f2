// A result that comes after the caller has moved on is cut to fit, or dropped.
#include "content/segments/piece_reader_driver.hpp"

#include "base/limits.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {

PieceReader::PieceReader(content::BlobStore& store, BlobOwner object, const content::Piece& piece,
                         const ByteRange& range, boost::asio::steady_timer& wake)
    : piece_(piece), end_(range.last + 1), wake_(wake) {
  std::optional<RangeSpec> spec;
  if (range.size() < piece.size) spec = {RangeSpec::Kind::closed, range.first, range.last, 0};
  reader_ = store.open(blob_of_holders(piece.digest, piece.size, std::move(object)), spec);
  reader_->async_open([this](const Result<content::BlobInfo>& info) {
    if (!info) return complete(info.error());
    if (info->size != piece_.size) return complete(MirrorError::rejected);
    source_ = info->source;
    complete(BodyPart{});
  });
}

std::optional<Result<BodyPart>> PieceReader::poll(std::uint64_t offset) {
  while (!error_ && !is_pending_) {
    BodyPart part = std::exchange(ready_, std::nullopt).value_or(BodyPart{});
    if (offset >= part.file_offset + part.size) {
      request(offset);
      continue;
    }
    const std::uint64_t skipped = offset - part.file_offset;
    part.size -= skipped;
    part.file_offset = offset;
    if (part.descriptor < 0) part.memory = part.memory.subspan(skipped);
    part.source = source_.value_or(content::Source::peer);
    return part;
  }
  if (error_) return Result<BodyPart>(error_);
  return std::nullopt;
}

void PieceReader::request(std::uint64_t offset) {
  const std::uint64_t rest = end_ - offset;
  if (const auto descriptor = reader_->complete_file_descriptor()) {
    reader_->file_bytes_sent(rest);
    return complete(BodyPart{rest, *descriptor, offset, {}});
  }
  is_pending_ = true;
  if (reader_->is_in_file()) {
    return reader_->async_locate(offset, std::min(rest, limits::http_span_bytes),
                                 [this, offset](const Result<content::FileSpan>& span) {
                                   if (!span) return complete(span.error());
                                   complete(BodyPart{span->size, span->descriptor, offset, {}});
                                 });
  }
  buffer_.resize(std::min(rest, limits::http_write_bytes));
  reader_->async_read(offset, buffer_, [this, offset](const Result<std::size_t>& count) {
    if (!count) return complete(count.error());
    complete(BodyPart{*count, -1, offset, ByteView(buffer_).first(*count)});
  });
}

void PieceReader::complete(const Result<BodyPart>& part) {
  is_pending_ = false;
  if (part) {
    ready_ = *part;
  } else {
    error_ = part.error();
  }
  wake_.cancel();
}

}  // namespace waggle::mirror
