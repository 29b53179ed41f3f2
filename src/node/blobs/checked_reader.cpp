// libsodium hashes; the tail is collected before its first byte leaves.
#include "node/blobs/checked_reader.hpp"

#include "base/limits.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::node {

CheckedReader::CheckedReader(std::unique_ptr<content::BlobReader> inner, const Digest& digest,
                             Before before)
    : digest_(digest), before_(before), inner_(std::move(inner)) {
  crypto_hash_sha512_init(&sha512_);
}

void CheckedReader::async_open(content::Callback<content::BlobInfo> done) {
  inner_->async_open([this, done = std::move(done)](Result<content::BlobInfo> info) {
    if (info) size_ = info->size;
    // Nothing is read of an empty one.
    if (info && size_ == 0 && !has_digest()) return done(mirror::MirrorError::unavailable);
    done(std::move(info));
  });
}

void CheckedReader::hash(ByteView bytes) {
  if (digest_.algorithm() == DigestAlgorithm::sha256) {
    sha256_.update(bytes);
  } else {
    crypto_hash_sha512_update(&sha512_, reinterpret_cast<const unsigned char*>(bytes.data()),
                              bytes.size());
  }
  hashed_ += bytes.size();
}

bool CheckedReader::has_digest() {
  if (digest_.algorithm() == DigestAlgorithm::sha256) return sha256_.finish() == digest_;
  std::array<unsigned char, crypto_hash_sha512_BYTES> hash{};
  crypto_hash_sha512_final(&sha512_, hash.data());
  const auto* bytes = reinterpret_cast<const std::byte*>(hash.data());
  return Digest(DigestAlgorithm::sha512, ByteView(bytes, hash.size())) == digest_;
}

void CheckedReader::async_read(std::uint64_t offset, MutableByteView buffer,
                               content::Callback<std::size_t> done) {
  const std::uint64_t tail_from = size_ - std::min(size_, limits::held_tail_bytes);
  if (proven_ && offset >= tail_from) return give_tail(offset, buffer, done);
  if (offset > hashed_ && before_ == Before::read) return catch_up(offset, buffer, std::move(done));
  if (offset != hashed_) return inner_->async_read(offset, buffer, std::move(done));
  if (offset >= tail_from) return read_tail(std::move(done), buffer);
  buffer = buffer.first(std::min<std::uint64_t>(buffer.size(), tail_from - offset));
  inner_->async_read(offset, buffer,
                     [this, buffer, done = std::move(done)](Result<std::size_t> read) {
                       if (read) hash(buffer.first(*read));
                       done(read);
                     });
}

void CheckedReader::catch_up(std::uint64_t offset, MutableByteView buffer,
                             content::Callback<std::size_t> done) {
  skipped_.resize(std::min<std::uint64_t>(limits::http_write_bytes, offset - hashed_));
  inner_->async_read(hashed_, skipped_,
                     [this, offset, buffer, done = std::move(done)](Result<std::size_t> read) {
                       if (!read) return done(read);
                       hash(ByteView(skipped_).first(*read));
                       async_read(offset, buffer, done);
                     });
}

void CheckedReader::read_tail(content::Callback<std::size_t> done, MutableByteView out) {
  if (hashed_ < size_) {
    const std::size_t had = tail_.size();
    tail_.resize(had + static_cast<std::size_t>(size_ - hashed_));
    const auto room = MutableByteView(tail_).subspan(had);
    return inner_->async_read(
        hashed_, room, [this, had, out, done = std::move(done)](Result<std::size_t> read) mutable {
          if (!read) return done(read);
          tail_.resize(had + *read);
          hash(ByteView(tail_).subspan(had));
          read_tail(std::move(done), out);
        });
  }
  if (!has_digest()) return done(mirror::MirrorError::unavailable);
  proven_ = true;
  if (on_proven_) on_proven_();
  give_tail(size_ - tail_.size(), out, done);
}

void CheckedReader::give_tail(std::uint64_t offset, MutableByteView out,
                              const content::Callback<std::size_t>& done) {
  const auto rest =
      ByteView(tail_).subspan(static_cast<std::size_t>(offset - (size_ - tail_.size())));
  const auto size = std::min(rest.size(), out.size());
  std::copy_n(rest.begin(), size, out.begin());
  done(size);
}

}  // namespace waggle::node
