// Verifies the chunks of a complete blob in parallel, ahead of their reader.
#pragma once

#include "node/blobs/payload_driver.hpp"

#include <algorithm>
#include <memory>

namespace waggle::node {

/// It only saves time: the reader still asks for each chunk, and so learns of damage. It ends with
/// its last owner.
class CheckAhead : public std::enable_shared_from_this<CheckAhead> {
 public:
  static constexpr std::uint64_t window_chunks = 32;

  /// @param payload  must outlive the object
  CheckAhead(PayloadDriver& payload, const Digest& digest, cache::BlobHandle blob)
      : payload_(payload), digest_(digest), blob_(std::move(blob)) {}

  /// The reader has yet to read [offset, end).
  void reader_at(std::uint64_t offset, std::uint64_t end) {
    next_ = std::max(next_, offset - offset % chunk_bytes_);
    end_ = std::min(end, offset + window_chunks * chunk_bytes_);
    go_on();
  }

 private:
  void go_on() {
    for (; next_ < end_ && payload_.can_check_ahead(digest_); next_ += chunk_bytes_) {
      if (payload_.is_checked(digest_, *blob_, next_, 1)) continue;
      payload_.check(digest_, blob_, next_, [weak = weak_from_this()](const Result<void>& sound) {
        if (const auto self = weak.lock(); self && sound) self->go_on();
      });
    }
  }

  PayloadDriver& payload_;
  Digest digest_;
  cache::BlobHandle blob_;
  std::uint64_t chunk_bytes_ = BlobLayout(blob_->size()).chunk_bytes();
  std::uint64_t next_ = 0;
  std::uint64_t end_ = 0;
};

}  // namespace waggle::node
