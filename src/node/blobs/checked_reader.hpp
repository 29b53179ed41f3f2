// A blob that is hashed as it passes: for digests whose pieces can't be proven one by one, and for
// a disk that can't keep it.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/digest_check.hpp"
#include "base/digest.hpp"
#include "content/blob_reader_driver.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace waggle::node {

/// The blob's last limits::held_tail_bytes are given out only when all
/// of it has its digest; wrong bytes end in MirrorError::rejected, so the client never has a
/// complete wrong blob. If the first read begins later, the bytes before it are read too.
/// @pre  reads follow each other, and the inner reader's parts are in memory
class CheckedReader final : public content::WrappingReader {
 public:
  CheckedReader(std::unique_ptr<content::BlobReader> inner, const Digest& digest);
  /// Is told when all bytes have passed and match the digest.
  void on_proven(std::function<void()> listener) { on_proven_ = std::move(listener); }
  content::Async<content::BlobInfo> open(content::Deadline deadline) override;
  content::Async<content::BodyPart> next(mirror::ByteRange rest,
                                         content::Deadline deadline) override;

 private:
  /// Reads and hashes the next bytes, up to `last` at most.
  content::Async<content::BodyPart> hash_next(std::uint64_t last, content::Deadline deadline);

  DigestCheck check_;
  std::uint64_t size_ = 0;
  std::uint64_t hashed_ = 0;  ///< bytes from the begin
  Bytes tail_;                ///< read so far, then proven
  bool proven_ = false;
  std::function<void()> on_proven_;
};

}  // namespace waggle::node
