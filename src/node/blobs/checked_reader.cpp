// libsodium hashes; the tail is collected before its first byte leaves.
#include "node/blobs/checked_reader.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::node {

CheckedReader::CheckedReader(std::unique_ptr<content::BlobReader> inner, const Digest& digest,
                             Before before)
    : digest_(digest), before_(before) {
  inner_ = std::move(inner);
  crypto_hash_sha512_init(&sha512_);
}

content::Async<content::BlobInfo> CheckedReader::open(content::Deadline deadline) {
  const auto info = co_await inner_->open(deadline);
  if (info) size_ = info->size;
  // Nothing is read of an empty one.
  if (info && size_ == 0 && !has_digest()) co_return mirror::MirrorError::unavailable;
  co_return info;
}

content::Async<content::BodyPart> CheckedReader::hash_next(std::uint64_t last,
                                                           content::Deadline deadline) {
  const auto part = co_await inner_->next({hashed_, last}, deadline);
  if (!part) co_return part;
  WAGGLE_ASSERT(part->descriptor < 0);
  const ByteView bytes = part->memory;
  if (digest_.algorithm() == DigestAlgorithm::sha256) {
    sha256_.update(bytes);
  } else {
    crypto_hash_sha512_update(&sha512_, reinterpret_cast<const unsigned char*>(bytes.data()),
                              bytes.size());
  }
  hashed_ += bytes.size();
  co_return part;
}

bool CheckedReader::has_digest() {
  if (digest_.algorithm() == DigestAlgorithm::sha256) return sha256_.finish() == digest_;
  std::array<unsigned char, crypto_hash_sha512_BYTES> hash{};
  crypto_hash_sha512_final(&sha512_, hash.data());
  const auto* bytes = reinterpret_cast<const std::byte*>(hash.data());
  return Digest(DigestAlgorithm::sha512, ByteView(bytes, hash.size())) == digest_;
}

content::Async<content::BodyPart> CheckedReader::next(mirror::ByteRange rest,
                                                      content::Deadline deadline) {
  while (before_ == Before::read && hashed_ < rest.first) {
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
    proven_ = hashed_ == size_ && has_digest();
    if (proven_ && on_proven_) on_proven_();
  }
  if (!proven_) co_return mirror::MirrorError::unavailable;
  co_return content::BodyPart::of(ByteView(tail_).subspan(rest.first - kept_from, rest.size()));
}

}  // namespace waggle::node
