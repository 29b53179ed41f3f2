// A partial's chunk states: absent -> writing -> held; a resume starts at unchecked, and the first
// read decides.
#include "cache/io/partial_driver.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"

#include <algorithm>
#include <utility>

#include <fcntl.h>
#include <sys/mman.h>

namespace waggle::cache {

Result<JournalState> read_partial(FileOps& ops, const std::string& directory) {
  const auto journal = File::open(ops, directory + partial_journal_name, OpenMode::read);
  if (!journal) return journal.error();
  const auto bytes = journal->read_all(limits::journal_bytes_max);
  if (!bytes) return bytes.error();
  auto state = replay_journal(*bytes);
  if (!state) return CacheError::corrupt;
  const auto data = ops.stat(directory + partial_data_name);
  if (!data) return data.error();
  if (!data->regular || data->size != state->header.size) return CacheError::corrupt;
  return state;
}

Partial::Partial(FileOps& ops, std::string directory, JournalHeader header)
    : ops_(ops),
      directory_(std::move(directory)),
      header_(std::move(header)),
      layout_(header_.size),
      states_(layout_.chunk_count(), ChunkState::absent),
      checksums_(layout_.chunk_count(), 0) {}

Result<PartialHandle> Partial::in_memory(const Digest& digest, std::uint64_t size,
                                         std::uint64_t kept_bytes) {
  const int descriptor = ::memfd_create("waggle-partial", MFD_CLOEXEC);
  if (descriptor < 0) return CacheError::io;
  PartialHandle partial(
      new Partial(posix_file_ops(), {}, {.digest = digest, .origin = {}, .size = size}));
  partial->data_ = File(posix_file_ops(), descriptor);
  partial->kept_bytes_ = kept_bytes;
  if (const auto sized = partial->data_.truncate(size); !sized) return sized.error();
  partial->note_own_write();
  return partial;
}

// A hole within a huge page zeroes it in place, also for a socket that is still sending it.
void Partial::forget_before(std::uint64_t offset) {
  constexpr std::uint64_t huge_page_bytes = 2 * limits::MiB;
  const std::uint64_t step = std::max(huge_page_bytes, layout_.chunk_bytes());
  const std::uint64_t end = (offset - std::min(offset, *kept_bytes_)) / step * step;
  std::unique_lock lock(mutex_);
  if (end <= forgotten_bytes_) return;
  const std::uint64_t begin = std::exchange(forgotten_bytes_, end);
  for (std::uint64_t at = begin; at < end; at += layout_.chunk_bytes())
    states_[to_value(layout_.chunk_at(at))] = ChunkState::absent;
  lock.unlock();
  static_cast<void>(::fallocate(fd(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                static_cast<off_t>(begin), static_cast<off_t>(end - begin)));
}

Result<void> Partial::open_files() {
  auto state = read_partial(ops_, directory_);
  if (state && state->header == header_) return resume(std::move(*state));
  if (!state && state.error() != CacheError::not_found && state.error() != CacheError::corrupt) {
    return state.error();
  }
  return create();
}

Result<void> Partial::resume(JournalState state) {
  auto data = File::open(ops_, directory_ + partial_data_name, OpenMode::update);
  if (!data) return data.error();
  auto journal = File::open(ops_, directory_ + partial_journal_name, OpenMode::update);
  if (!journal) return journal.error();
  // The torn tail goes, so that nothing behind the next record is ever read again.
  if (const auto cut = journal->truncate(state.valid_bytes); !cut) return cut.error();
  data_ = std::move(*data);
  journal_ = std::move(*journal);
  writer_ = JournalWriter(state.chain);
  journal_bytes_ = state.valid_bytes;
  for (auto& [index, chunk] : state.chunks) {
    states_[to_value(index)] = ChunkState::unchecked;
    checksums_[to_value(index)] = chunk.checksum;
    HeldChunk held{.chunk = index, .kind = chunk.kind, .proof = std::move(chunk.proof), .end = {}};
    if (const auto link = state.links.find(index); link != state.links.end()) {
      held.end = link->second;
    }
    resumed_.push_back(std::move(held));
  }
  held_count_ = resumed_.size();
  note_own_write();
  return {};
}

Result<void> Partial::create() {
  if (const auto made = ops_.make_directory(directory_); !made) return made.error();
  // An emptied journal first: from here on what lay here before cannot be resumed.
  auto journal = File::open(ops_, directory_ + partial_journal_name, OpenMode::truncate);
  if (!journal) return journal.error();
  auto data = File::open(ops_, directory_ + partial_data_name, OpenMode::truncate);
  if (!data) return data.error();
  if (const auto sized = data->truncate(header_.size); !sized) return sized.error();
  const Bytes record = writer_.header(header_);
  if (const auto written = journal->pwrite(record, 0); !written) return written.error();
  journal_bytes_ = record.size();
  data_ = std::move(*data);
  journal_ = std::move(*journal);
  note_own_write();
  return {};
}

void Partial::note_own_write() {
  if (const auto stat = data_.stat()) modified_ns_ = stat->modified_ns;
}

bool Partial::notice_foreign_writes() {
  const auto stat = data_.stat();
  if (!stat) return false;
  // The time also moves while a chunk is written, by this object or by its successor.
  const bool is_quiet = writers_ == 0 && phase_ != Phase::retired;
  const bool is_resized = stat->size != header_.size;
  if (!is_resized && (!is_quiet || stat->modified_ns == modified_ns_)) return false;
  std::ranges::replace(states_, ChunkState::held, ChunkState::unchecked);
  note_own_write();
  return is_resized && phase_ == Phase::open;
}

void Partial::write_unlocked(std::unique_lock<std::mutex>& lock,
                             const std::function<void()>& write) {
  ++writers_;
  lock.unlock();
  write();
  lock.lock();
  if (--writers_ > 0) return;
  note_own_write();
  written_.notify_all();
}

void Partial::set_read_only() {
  std::unique_lock lock(mutex_);
  write_unlocked(lock, [this] { static_cast<void>(data_.set_read_only()); });
}

Result<void> Partial::restore_data_file() {
  const std::string path = directory_ + partial_data_name;
  const auto in_place = data_.is_at(path);
  if (!in_place) return in_place.error();
  if (*in_place) return {};
  if (const auto made = ops_.make_directory(directory_); !made) return made;
  static_cast<void>(ops_.unlink(path));
  const auto copy = File::open(ops_, path, OpenMode::truncate);
  if (!copy) return copy.error();
  Bytes bytes;
  for (std::uint32_t index = 0; index < layout_.chunk_count(); ++index) {
    const std::uint64_t offset = layout_.chunk_offset(ChunkIndex{index});
    bytes.resize(layout_.chunk_size(ChunkIndex{index}));
    if (const auto read = data_.pread_exactly(bytes, offset); !read) return read;
    if (const auto written = copy->pwrite(bytes, offset); !written) return written;
  }
  static_cast<void>(copy->set_read_only());
  return copy->sync();
}

std::vector<HeldChunk> Partial::take_resumed() {
  const std::lock_guard lock(mutex_);
  return std::exchange(resumed_, {});
}

Bitfield Partial::held() const {
  const std::lock_guard lock(mutex_);
  Bitfield held(states_.size());
  for (std::size_t i = 0; i < states_.size(); ++i) {
    if (states_[i] == ChunkState::held || states_[i] == ChunkState::unchecked) held.set(i);
  }
  return held;
}

std::vector<ChunkIndex> Partial::take_dropped() {
  const std::lock_guard lock(mutex_);
  return std::exchange(dropped_, {});
}

Partial::Phase Partial::phase() const {
  const std::lock_guard lock(mutex_);
  return phase_;
}

void Partial::set_phase(Phase phase) {
  const std::lock_guard lock(mutex_);
  phase_ = phase;
}

bool Partial::retire() {
  std::unique_lock lock(mutex_);
  if (phase_ != Phase::open) return false;
  phase_ = Phase::retired;
  written_.wait(lock, [this] { return writers_ == 0 && appenders_ == 0; });
  return true;
}

Result<void> Partial::append(std::unique_lock<std::mutex>& lock,
                             const std::function<Bytes(JournalWriter&)>& make) {
  if (is_in_memory() || is_temporary()) return {};
  Result<void> written = CacheError::limit_exceeded;
  ++appenders_;
  lock.unlock();
  {
    const std::lock_guard journal_lock(journal_mutex_);
    const std::uint64_t chain_before = writer_.chain();
    const Bytes record = make(writer_);
    if (journal_bytes_ + record.size() <= limits::journal_bytes_max)
      written = journal_.pwrite(record, journal_bytes_);
    if (written) {
      journal_bytes_ += record.size();
    } else {
      // What a failed write left behind is overwritten by the next record; the chain keeps the
      // rest of it invalid.
      writer_.rewind(chain_before);
    }
  }
  lock.lock();
  if (--appenders_ == 0) written_.notify_all();
  return written;
}

void Partial::settle(ChunkIndex chunk, bool stored) {
  states_[to_value(chunk)] = stored ? ChunkState::held : ChunkState::absent;
  if (stored) ++held_count_;
}

Result<void> Partial::write_chunk(ChunkIndex chunk, ByteViews parts, ProofKind kind,
                                  ByteView proof) {
  const auto index = to_value(chunk);
  const std::size_t size = total_size(parts);
  if (index >= layout_.chunk_count() || size != layout_.chunk_size(chunk) ||
      proof.size() > limits::journal_proof_bytes_max) {
    return CacheError::invalid;
  }
  JournalChunk record{.checksum = checksum(parts), .kind = kind, .proof = to_bytes(proof)};
  std::unique_lock lock(mutex_);
  if (phase_ == Phase::closed) return CacheError::closed;
  if (states_[index] == ChunkState::held) return {};
  if (phase_ == Phase::retired) return CacheError::closed;
  if (phase_ != Phase::open) return {};  // sealed with every chunk
  if (states_[index] == ChunkState::writing) return CacheError::busy;
  const bool is_resized = notice_foreign_writes();
  if (states_[index] == ChunkState::unchecked) --held_count_;
  states_[index] = ChunkState::writing;
  Result<void> written;
  write_unlocked(lock, [&] {
    if (is_resized) static_cast<void>(data_.truncate(header_.size));
    if (kept_bytes_) forget_before(layout_.chunk_offset(chunk));
    written = data_.pwrite(parts, layout_.chunk_offset(chunk));
    if (written && !kept_bytes_) write_back_.add(layout_.chunk_offset(chunk), size);
  });
  if (written && phase_ != Phase::open) written = CacheError::closed;
  if (written)
    written = append(lock, [&](JournalWriter& writer) { return writer.chunk(chunk, record); });
  checksums_[index] = record.checksum;
  settle(chunk, written.has_value());
  return written;
}

void Partial::drop(std::unique_lock<std::mutex>& lock, ChunkIndex chunk) {
  --held_count_;
  dropped_.push_back(chunk);
  // A retired journal may be another handle's. Without this record a restart would find the same
  // mismatch again: its failure costs nothing else.
  states_[to_value(chunk)] = ChunkState::writing;
  if (phase_ != Phase::retired)
    static_cast<void>(append(lock, [chunk](JournalWriter& writer) { return writer.drop(chunk); }));
  states_[to_value(chunk)] = ChunkState::absent;
}

Result<void> Partial::check_chunk(ChunkIndex chunk) {
  const auto index = to_value(chunk);
  for (;;) {
    std::uint64_t expected = 0;
    {
      const std::lock_guard lock(mutex_);
      if (states_[index] == ChunkState::held) return {};
      if (states_[index] != ChunkState::unchecked) return CacheError::not_held;
      expected = checksums_[index];
    }
    Bytes bytes(layout_.chunk_size(chunk));
    const auto read = data_.pread_exactly(bytes, layout_.chunk_offset(chunk));
    std::unique_lock lock(mutex_);
    if (states_[index] != ChunkState::unchecked) continue;  // another thread was faster
    if (read && checksum(bytes) == expected) {
      states_[index] = ChunkState::held;
      return {};
    }
    drop(lock, chunk);
    if (!read) return read.error();
    return CacheError::corrupt;
  }
}

Result<void> Partial::check(std::uint64_t offset, std::uint64_t size) {
  if (offset > layout_.size() || size > layout_.size() - offset) return CacheError::invalid;
  if (is_checked(offset, size)) return {};
  if (phase() == Phase::closed) return CacheError::closed;
  const auto last = to_value(layout_.chunk_at(offset + size - 1));
  for (auto index = to_value(layout_.chunk_at(offset)); index <= last; ++index) {
    if (const auto good = check_chunk(ChunkIndex{index}); !good) return good;
  }
  return {};
}

bool Partial::is_checked(std::uint64_t offset, std::uint64_t size) {
  WAGGLE_ASSERT(offset <= layout_.size() && size <= layout_.size() - offset);
  const std::lock_guard lock(mutex_);
  if (phase_ == Phase::closed) return false;
  if (size == 0) return true;
  notice_foreign_writes();
  const auto first = to_value(layout_.chunk_at(offset));
  const auto last = to_value(layout_.chunk_at(offset + size - 1));
  return std::all_of(states_.begin() + first, states_.begin() + last + 1,
                     [](ChunkState state) { return state == ChunkState::held; });
}

Result<void> Partial::read(std::uint64_t offset, MutableByteView out) {
  if (const auto checked = check(offset, out.size()); !checked || out.empty()) return checked;
  return data_.pread_exactly(out, offset);
}

Result<void> Partial::add_link(ChunkIndex chunk, const Midstate& end) {
  if (to_value(chunk) >= layout_.chunk_count()) return CacheError::invalid;
  std::unique_lock lock(mutex_);
  if (phase_ != Phase::open) return CacheError::closed;
  const ChunkState state = states_[to_value(chunk)];
  if (state != ChunkState::held && state != ChunkState::unchecked) return CacheError::not_held;
  return append(lock, [&](JournalWriter& writer) { return writer.link(chunk, end); });
}

Result<void> Partial::seal() {
  {
    std::unique_lock lock(mutex_);
    if (phase_ == Phase::sealed || phase_ == Phase::renamed) return {};
    if (phase_ != Phase::open) return CacheError::closed;
    if (held_count_ != states_.size()) return CacheError::incomplete;
    if (notice_foreign_writes())
      write_unlocked(lock, [this] { static_cast<void>(data_.truncate(header_.size)); });
  }
  // All of them, so that the caller learns of every chunk to fetch again.
  Result<void> checked;
  for (std::uint32_t index = 0; index < layout_.chunk_count(); ++index) {
    const auto good = check_chunk(ChunkIndex{index});
    if (!good && checked) checked = good;
  }
  if (!checked) return checked;
  set_phase(Phase::sealed);
  const auto synced = write_back_.sync(data_);
  if (!synced) {
    // After a failed fsync the page cache no longer tells what is on disk: nothing here may be
    // believed again.
    set_phase(Phase::closed);
  }
  return synced;
}

}  // namespace waggle::cache
