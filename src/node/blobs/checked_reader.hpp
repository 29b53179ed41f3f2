// A blob that is hashed as it passes: for digests whose pieces can't be proven one by one, and for
// a disk that can't keep it.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/sha256.hpp"
#include "base/digest.hpp"
#include "content/blob_reader.hpp"

#include <sodium.h>

#include <cstdint>
#include <memory>
#include <string>

namespace waggle::node {

/// Read from its first byte on, the blob's last limits::held_tail_bytes are given out only when all
/// of it has its digest; wrong bytes end in MirrorError::unavailable, so the client never has a
/// complete wrong blob. Reads that begin elsewhere pass unchecked (their client checks the whole),
/// unless somebody else gave out what is before them: then that is read too, for the digest.
/// @pre  reads follow each other
class CheckedReader final : public content::BlobReader {
 public:
  enum class Before : std::uint8_t { unread, read };
  CheckedReader(std::unique_ptr<content::BlobReader> inner, const Digest& digest,
                Before before = Before::unread);
  /// Is told when all bytes have passed and match the digest.
  void on_proven(std::function<void()> listener) { on_proven_ = std::move(listener); }
  void async_open(content::Callback<content::BlobInfo> done) override;
  void async_read(std::uint64_t offset, MutableByteView buffer,
                  content::Callback<std::size_t> done) override;
  [[nodiscard]] std::string refused() const override { return inner_->refused(); }
  [[nodiscard]] boost::system::error_code upstream_error() const override {
    return inner_->upstream_error();
  }

 private:
  void read_tail(content::Callback<std::size_t> done, MutableByteView out);
  void give_tail(std::uint64_t offset, MutableByteView out,
                 const content::Callback<std::size_t>& done);
  /// Reads and hashes what is before `offset`, then goes on.
  void catch_up(std::uint64_t offset, MutableByteView buffer, content::Callback<std::size_t> done);
  void hash(ByteView bytes);
  /// Ends the hash. True when all that was hashed is the blob.
  [[nodiscard]] bool has_digest();

  Digest digest_;
  std::uint64_t size_ = 0;
  std::uint64_t hashed_ = 0;  ///< bytes from the begin
  Sha256 sha256_;
  crypto_hash_sha512_state sha512_{};
  Before before_;
  Bytes skipped_;
  Bytes tail_;  ///< read so far, then proven
  bool proven_ = false;
  std::function<void()> on_proven_;
  std::unique_ptr<content::BlobReader> inner_;  ///< last: its callbacks touch the rest
};

}  // namespace waggle::node
