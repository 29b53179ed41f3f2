// The tail is collected before its first byte leaves.
#include "node/blobs/checked_reader.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

CheckedReader::CheckedReader(std::unique_ptr<content::BlobReader> inner, const Digest& digest)
    : check_(digest) {
  inner_ = std::move(inner);
}

content::Async<content::BlobInfo> CheckedReader::open(content::Deadline deadline) {
  const auto info = co_await inner_->open(deadline);
  if (info) size_ = info->size;
  // Nothing is read of an empty one.
  if (info && size_ == 0 && !check_.finish()) co_return mirror::MirrorError::unavailable;
  co_return info;
}

content::Async<content::BodyPart> CheckedReader::hash_next(std::uint64_t last,
                                                           content::Deadline deadline) {
  const auto part = co_await inner_->next({hashed_, last}, deadline);
  if (!part) co_return part;
  WAGGLE_ASSERT(part->descriptor < 0);
  const ByteView bytes = part->memory;
  check_.update(bytes);
  hashed_ += bytes.size();
  co_return part;
}

content::Async<content::BodyPart> CheckedReader::next(mirror::ByteRange rest,
                                                      content::Deadline deadline) {
  while (hashed_ < rest.first) {
    const auto skipped = co_await hash_next(rest.first - 1, deadline);
    if (!skipped) co_return skipped;
  }
  const std::uint64_t kept_from = hashed_ - tail_.size();
  if (rest.first < kept_from || rest.first > hashed_)
    co_return co_await inner_->next(rest, deadline);
  const std::uint64_t tail_from = size_ - std::min(size_, limits::held_tail_bytes);
  const std::uint64_t last_before_tail = std::min(rest.last, tail_from - 1);
  if (rest.first < tail_from) co_return co_await hash_next(last_before_tail, deadline);
  while (hashed_ < size_) {
    const auto part = co_await hash_next(size_ - 1, deadline);
    if (!part) co_return part;
    tail_.insert(tail_.end(), part->memory.begin(), part->memory.end());
    proven_ = hashed_ == size_ && check_.finish();
    if (proven_ && on_proven_) on_proven_();
  }
  if (!proven_) co_return mirror::MirrorError::rejected;
  co_return content::BodyPart::of(ByteView(tail_).subspan(rest.first - kept_from, rest.size()));
}

}  // namespace waggle::node
