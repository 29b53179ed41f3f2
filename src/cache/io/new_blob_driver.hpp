// A blob that is written from its first byte to its last, before its digest and size are known.
#pragma once

#include "base/crypto/sha256.hpp"
#include "cache/disk_id.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "cache/io/write_back_driver.hpp"
#include "cache/journal.hpp"

#include <string>
#include <vector>

namespace waggle::cache {

/// Made by StoreDriver::begin_new. For one thread at a time. The file is deleted with the object,
/// unless StoreDriver::commit_new has moved it.
class NewBlob {
 public:
  NewBlob(File file, std::string path, DiskId disk)
      : file_(std::move(file)), path_(std::move(path)), disk_(disk) {}
  ~NewBlob();
  NewBlob(const NewBlob&) = delete;
  NewBlob& operator=(const NewBlob&) = delete;

  /// Errors: invalid (beyond limits::blob_bytes_max), disk_full, io.
  Result<void> append(ByteView bytes);
  /// The two halves of append(), which two threads may run at once.
  Result<void> write(ByteView bytes);
  /// @param hints  see sha256_in_steps()
  void add_to_hash(ByteView bytes, std::span<const Midstate> hints);
  /// The same for bytes whose steps the caller has verified. @pre they are whole steps, as were all
  /// earlier bytes
  void add_steps(std::vector<Midstate> steps);
  /// What sha256_in_steps() has returned for the last bytes.
  [[nodiscard]] const std::vector<Midstate>& last_steps() const { return last_steps_; }
  /// As WriteBack::is_due() and run().
  [[nodiscard]] bool needs_write_back() const { return write_back_.is_due(); }
  Result<void> write_back() { return write_back_.run(file_); }
  /// As WriteBack::sync(). Also fails if bytes were hashed but not written.
  Result<void> sync() const;
  /// Digest, size and midstates of the bytes so far.
  [[nodiscard]] MidstateList proof() const;

  [[nodiscard]] const Sha256& hash() const { return hash_; }
  [[nodiscard]] DiskId disk() const { return disk_; }
  [[nodiscard]] const File& file() const { return file_; }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  /// @param length  of the bytes before last_steps_
  void keep_chunk_states(std::uint64_t length);

  File file_;
  std::string path_;
  DiskId disk_;
  WriteBack write_back_;
  std::uint64_t size_ = 0;
  Sha256 hash_;
  /// After each limits::chunk_bytes_min, because the chunk size depends on the final size.
  std::vector<Midstate> states_;
  std::vector<Midstate> last_steps_;
};

}  // namespace waggle::cache
