// One blob in progress on disk: a sparse data file and its journal of verified chunks.
// Made by StoreDriver::begin. Format: docs/internals/cache-format.md.
#pragma once

#include "base/bitfield.hpp"
#include "base/blob_layout.hpp"
#include "base/crypto/sha256.hpp"
#include "cache/disk_id.hpp"
#include "cache/error.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "cache/io/write_back_driver.hpp"
#include "cache/journal.hpp"

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace waggle::cache {

/// A chunk that a resume found in the journal. Its bytes are checked against the journal when first
/// read.
struct HeldChunk {
  ChunkIndex chunk{};
  ProofKind kind = ProofKind::linked;
  Bytes proof;
  std::optional<Midstate> end;  ///< its link, when one was added
};

/// Thread-safe: calls may come from several threads at once, also for different chunks of the same
/// blob. Blocking. Dropping the last handle keeps the files for a later begin();
/// StoreDriver::abandon deletes them. When another program changes the data file, all held chunks
/// are checked again like those of a resume.
class Partial {
 public:
  Partial(const Partial&) = delete;
  Partial& operator=(const Partial&) = delete;
  ~Partial() = default;

  /// A partial that lies in memory and can be neither resumed nor committed. Writing a chunk drops
  /// those that lie more than `kept_bytes` before it. Errors: io.
  [[nodiscard]] static Result<std::shared_ptr<Partial>> in_memory(const Digest& digest,
                                                                  std::uint64_t size,
                                                                  std::uint64_t kept_bytes);

  [[nodiscard]] const Digest& digest() const { return header_.digest; }
  [[nodiscard]] const std::string& origin() const { return header_.origin; }
  [[nodiscard]] const BlobLayout& layout() const { return layout_; }
  [[nodiscard]] DiskId disk() const { return disk_; }
  /// What the resume found, ascending; empty for a new partial. Moves the list out: the second call
  /// gives nothing.
  [[nodiscard]] std::vector<HeldChunk> take_resumed();
  /// A snapshot of the chunks held now.
  [[nodiscard]] Bitfield held() const;

  /// Stores a chunk the caller has verified: data first, then the journal record. On success it
  /// survives kill -9 (a crash of the machine may lose it; the checksum finds that out). A chunk
  /// that is held and was checked is success and not written. Errors: invalid (index, size of
  /// `parts`, proof over limits::journal_proof_bytes_max), busy (the same chunk is being written by
  /// another thread), disk_full, io, closed, limit_exceeded (journal full: abandon). After an error
  /// the chunk is not held and may be written again.
  Result<void> write_chunk(ChunkIndex chunk, ByteViews parts, ProofKind kind, ByteView proof);
  Result<void> write_chunk(ChunkIndex chunk, ByteView bytes, ProofKind kind, ByteView proof) {
    return write_chunk(chunk, ByteViews(&bytes, 1), kind, proof);
  }
  /// As WriteBack::is_due() and run(). After an error the partial must be abandoned.
  [[nodiscard]] bool needs_write_back() const { return write_back_.is_due(); }
  Result<void> write_back() { return write_back_.run(data_); }
  /// Reads out.size() bytes from `offset`; every chunk touched must be held. The first read of a
  /// resumed chunk checks it whole. Errors: invalid, not_held, corrupt (the chunk was dropped: see
  /// take_dropped), io, closed.
  Result<void> read(std::uint64_t offset, MutableByteView out);
  /// As read() without reading: checks what a resume found and nobody has read yet.
  Result<void> check(std::uint64_t offset, std::uint64_t size);
  /// True when check() would have nothing to do. Reads no data. @pre offset + size <=
  /// layout().size()
  [[nodiscard]] bool is_checked(std::uint64_t offset, std::uint64_t size);
  /// Journals the end midstate of a held chunk. Errors: as write_chunk; not_held.
  Result<void> add_link(ChunkIndex chunk, const Midstate& end);
  /// Chunks that failed their checksum since the last call; they are no longer held.
  [[nodiscard]] std::vector<ChunkIndex> take_dropped();
  [[nodiscard]] bool is_in_memory() const { return kept_bytes_.has_value(); }
  /// See StoreDriver::begin_temporary.
  [[nodiscard]] bool is_temporary() const { return !temporary_path_.empty(); }
  /// The data file's descriptor, for sendfile of held chunks that were written or read by this
  /// process.
  [[nodiscard]] int fd() const { return data_.descriptor(); }

 private:
  friend class StoreDriver;
  enum class ChunkState : std::uint8_t { absent, writing, unchecked, held };
  /// retired: nothing more is written here, another handle may; sealed: data synced, nothing more
  /// is written; renamed: the data file lies in blobs/; closed: the files are gone.
  enum class Phase : std::uint8_t { open, retired, sealed, renamed, committed, closed };

  Partial(FileOps& ops, std::string directory, JournalHeader header);
  /// Resumes what lies in `directory_`, or starts anew when that is nothing or not this blob.
  Result<void> open_files();
  Result<void> resume(JournalState state);
  Result<void> create();
  /// Appends the record that `make` returns. Releases `lock`, which holds `mutex_`, meanwhile.
  Result<void> append(std::unique_lock<std::mutex>& lock,
                      const std::function<Bytes(JournalWriter&)>& make);
  /// Runs `write` without `lock`, which holds `mutex_`, and counts it among the writers.
  void write_unlocked(std::unique_lock<std::mutex>& lock, const std::function<void()>& write);
  Result<void> check_chunk(ChunkIndex chunk);
  /// Marks the held chunks as unchecked if the data file's size or modification time is not what
  /// this object left behind. `mutex_` is held.
  /// @return true if the file must get its size back
  bool notice_foreign_writes();
  /// Remembers the data file's modification time as this object's own doing. `mutex_` is held.
  void note_own_write();
  /// Writes the data to a new file at its path, if the open file is no longer there.
  Result<void> restore_data_file();
  void drop(std::unique_lock<std::mutex>& lock, ChunkIndex chunk);
  /// Frees the memory before `offset`, less `kept_bytes_`.
  void forget_before(std::uint64_t offset);
  void settle(ChunkIndex chunk, bool stored);
  void set_read_only();
  /// Checks every chunk, then syncs the data; `commit_mutex_` is held.
  Result<void> seal();
  /// open -> retired, once no write is under way. False when the partial was not open.
  bool retire();
  [[nodiscard]] Phase phase() const;
  void set_phase(Phase phase);

  FileOps& ops_;
  const std::string directory_;
  const JournalHeader header_;
  const BlobLayout layout_;
  DiskId disk_ = home_disk;
  std::string temporary_path_;  // not empty: of the only file
  File data_;
  File journal_;
  WriteBack write_back_;
  std::optional<std::uint64_t> kept_bytes_;  // set: in memory, without a journal
  std::mutex commit_mutex_;                  // one commit or abandon at a time; taken before mutex_

  std::mutex journal_mutex_;  // guards the next two; never taken while mutex_ is held
  JournalWriter writer_;
  std::uint64_t journal_bytes_ = 0;

  // The event loop takes this one, so it is not held while the disk is written.
  mutable std::mutex mutex_;  // guards everything below
  Phase phase_ = Phase::open;
  std::size_t writers_ = 0;    // of the data file
  std::size_t appenders_ = 0;  // to the journal
  std::uint64_t forgotten_bytes_ = 0;
  std::int64_t modified_ns_ = 0;     // of the data file, when writers_ last became 0
  std::condition_variable written_;  // one of the two became 0
  std::vector<ChunkState> states_;
  std::vector<std::uint64_t> checksums_;
  std::size_t held_count_ = 0;  // unchecked ones included
  std::vector<HeldChunk> resumed_;
  std::vector<ChunkIndex> dropped_;
};

using PartialHandle = std::shared_ptr<Partial>;

/// Names inside a partial's directory.
inline constexpr const char* partial_data_name = "/data";
inline constexpr const char* partial_journal_name = "/journal";

/// Replays the journal in `directory` and checks that its data file has the journalled size.
/// Errors: not_found (no journal or no data), corrupt (nothing to resume from), io, denied.
[[nodiscard]] Result<JournalState> read_partial(FileOps& ops, const std::string& directory);

}  // namespace waggle::cache
