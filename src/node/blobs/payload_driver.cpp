// Jobs on the pool, results on the strand.
#include "node/blobs/payload_driver.hpp"

#include "base/blob_layout.hpp"
#include "base/io/async_driver.hpp"
#include "base/io/page_cache_driver.hpp"
#include "base/limits.hpp"
#include "cache/io/new_blob_driver.hpp"
#include "transfer/swarm/transient.hpp"
#include "transfer/verify/link_hashes.hpp"

#include <algorithm>
#include <filesystem>
#include <type_traits>
#include <utility>

#include <sys/stat.h>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using transfer::ChunkVerdict;

constexpr std::size_t served_max = 64;
constexpr std::size_t check_lists_max = 64;
/// Above this size a blob of containerd's that has no sidecar is not hashed before its first byte
/// is served. containerd verified it, and ContentStoreDriver withdraws it when it is written to.
constexpr std::uint64_t hashed_first_bytes_max = 128 * limits::MiB;
constexpr Duration touch_period = std::chrono::minutes(1);  ///< the order of evictions is no finer

cache::FileStamp stamp_of(int descriptor) {
  struct stat info {};
  if (::fstat(descriptor, &info) < 0) return {};
  constexpr std::int64_t ns_per_s = 1'000'000'000;
  return {info.st_ctim.tv_sec * ns_per_s + info.st_ctim.tv_nsec,
          static_cast<std::uint64_t>(info.st_size), info.st_ino};
}

cache::FileStamp stamp_of(const cache::BlobFile& blob) {
  cache::FileStamp stamp = stamp_of(blob.fd());
  if (blob.slice()) stamp.size = blob.size();
  return stamp;
}

/// The chunks that bytes of a blob lie in: the first, and one past the last. @pre size > 0, or
/// unused
std::pair<ChunkIndex, ChunkIndex> chunks_of(const cache::BlobFile& blob, std::uint64_t offset,
                                            std::uint64_t size) {
  const BlobLayout layout(blob.size());
  if (size == 0) return {};
  return {layout.chunk_at(offset), ChunkIndex{to_value(layout.chunk_at(offset + size - 1)) + 1}};
}

/// For a PayloadSource that reads into `out`.
Result<ByteView> filled(const Result<void>& read, MutableByteView out) {
  if (!read) return read.error();
  return ByteView(out);
}

/// The midstate list of a complete blob, by one pass over it.
std::optional<std::vector<Midstate>> compute_midstates(const cache::BlobFile& blob,
                                                       const Digest& digest) {
  return transfer::compute_midstates(digest, BlobLayout(blob.size()),
                                     [&blob](std::uint64_t offset, MutableByteView out) {
                                       return blob.read(offset, out).has_value();
                                     });
}

struct ChunkCheck {
  bool sound = false;
  bool whole = false;  ///< the pass went over all of the blob
  bool is_hung = false;
  cache::FileStamp stamp;
  std::shared_ptr<const std::vector<Midstate>> list{};
};

/// One chunk against its links; all of the blob when they are lost. @param known  those links;
/// null: they are read
ChunkCheck check_chunk(const cache::DiskSet& store, const Digest& digest,
                       const cache::BlobFile& blob, ChunkIndex chunk,
                       std::shared_ptr<const std::vector<Midstate>> known,
                       const std::function<void(cache::MidstateList)>& keep) {
  const BlobLayout layout(blob.size());
  ChunkCheck result;
  result.stamp = stamp_of(blob);
  if (result.stamp.size != blob.size()) return result;
  if (!known) {
    if (auto list = store.read_midstates(digest))
      known = std::make_shared<std::vector<Midstate>>(std::move(list->midstates));
  }
  if (!known || known->size() + 1 != layout.chunk_count()) {
    if (!known && blob.store() == cache::BlobFile::Store::containerd &&
        blob.size() > hashed_first_bytes_max) {
      result.sound = true;
      return result;
    }
    const auto midstates = compute_midstates(blob, digest);
    result.sound = result.whole = midstates.has_value();
    if (midstates) keep({digest, blob.size(), *midstates});
    return result;
  }
  Bytes bytes(layout.chunk_size(chunk));
  result.sound = blob.read(layout.chunk_offset(chunk), bytes) &&
                 transfer::verify_chunk(transfer::link_proof(*known, layout, chunk), digest, layout,
                                        chunk, bytes);
  if (result.sound && !known->empty()) result.list = std::move(known);
  return result;
}

}  // namespace

PayloadDriver::PayloadDriver(asio::any_io_executor strand, cache::DiskSet& disks,
                             std::size_t threads, BlobOpener other_store, const CoreBatch& batch)
    : strand_(std::move(strand)),
      disks_(disks),
      other_store_(std::move(other_store)),
      checks_ahead_max_(2 * threads),
      calculators_(std::max<std::size_t>(1, threads)) {
  for (DiskId disk = 0; disk < disks.count(); ++disk)
    workers_.push_back(std::make_unique<DiskWorkers>(strand_, calculators(), disks.at(disk),
                                                     disks.count(),
                                                     std::max<std::size_t>(1, threads), batch));
}

PayloadDriver::~PayloadDriver() {
  *alive_ = false;
  for (const auto& disk : workers_) disk->readers.join();
  calculators_.join();
  for (const auto& disk : workers_) disk->writers.join();
  for (const auto& disk : workers_) disk->committers.join();  // last: the others hand work to them
}

void PayloadDriver::disk_changed(const DiskStatus& status, DiskId disk) {
  using Access = cache::DiskSet::Access;
  const bool is_gone = disks_.count() > 1 && !status.is_readable();
  const Access access = status.is_writable() ? Access::write : Access::read;
  disks_.set_access(disk, is_gone ? Access::none : access);
  if (is_gone) disks_.forget_disk(disk);
  on(disk).are_reads_hung = status.reads == DiskState::hung;
  if (on(disk).are_reads_hung) on(disk).read_waits.fail_all();
  if (status.state == DiskState::hung || is_gone) on(disk).write_waits.fail_all();
}

PayloadDriver::DiskId PayloadDriver::disk_of(const Digest& digest) const {
  if (const auto disk = disks_.find(digest)) return *disk;
  const auto slice = slice_of(digest);
  return slice ? disks_.of(slice->whole).disk() : cache::home_disk;
}

void PayloadDriver::keep_midstates(cache::MidstateList list) {
  cache::StoreDriver& store = disks_.of(list.digest);
  if (disks_.access(store.disk()) != cache::DiskSet::Access::write) return;
  post_task(committers(store.disk()),
            [&store, list = std::move(list)] { (void)store.write_midstates(list); });
}

template <typename Done>
auto PayloadDriver::while_open(SwarmId swarm, Done done) {
  const auto found = open_.find(swarm);
  return [this, swarm, open = found == open_.end() ? nullptr : found->second,
          done = std::move(done)](auto result) mutable {
    const auto now_open = open_.find(swarm);
    if (open && now_open != open_.end() && now_open->second == open) done(std::move(result));
  };
}

template <typename Executor, typename Job, typename Done>
void PayloadDriver::run_on(const Executor& executor, Job job, Done done) {
  post_task(executor, [strand = strand_, alive = alive_, job = std::move(job),
                       done = std::move(done)]() mutable {
    auto result = job();
    post_task(strand, [alive, done = std::move(done), result = std::move(result)]() mutable {
      if (*alive) done(std::move(result));
    });
  });
}

void PayloadDriver::create_blob(const transfer::CreateBlob& command, Created done, DiskId disk) {
  const auto open = std::make_shared<Open>();
  open->disk = disk;
  open->layout = BlobLayout(command.size);
  open_[command.swarm] = open;
  open->is_in_memory = transfer::is_transient(command.key);
  if (open->is_in_memory) return begin_partial(command, open, std::move(done));
  on(disk).backlog.admit(command.swarm, [this, command, open, done = std::move(done)] {
    begin_partial(command, open, done);
  });
}

void PayloadDriver::begin_partial(const transfer::CreateBlob& command,
                                  const std::shared_ptr<Open>& open, Created done) {
  run_on(
      open->is_in_memory ? calculators() : ordered_workers(open->disk),
      [&store = disks_.at(open->disk), open, key = command.key, size = command.size,
       is_temporary = command.is_temporary] {
        if (open->is_in_memory)
          return cache::Partial::in_memory(key.digest, size,
                                           transfer::is_narrow(key)
                                               ? transfer::narrow_window_bytes
                                               : transfer::transient_kept_bytes);
        // A file at the blob's path is a stray one, or a copy that this reader may not have.
        auto begun = is_temporary ? store.begin_temporary(key.digest, size)
                                  : store.begin(key.digest, key.origin, size,
                                                cache::StoreDriver::Existing::replace);
        if (begun) open->made = *begun;
        return begun;
      },
      [open, done = std::move(done)](Result<cache::PartialHandle> partial) {
        if (!partial) return done(std::nullopt);
        std::vector<transfer::StoredChunk> held;
        for (auto& chunk : (*partial)->take_resumed()) {
          held.push_back({chunk.chunk, chunk.kind == cache::ProofKind::linked
                                           ? Bytes{}
                                           : std::move(chunk.proof)});
        }
        // Closed in the meantime: then nobody reads what is set here.
        open->partial = *std::move(partial);
        done(std::move(held));
      });
}

void PayloadDriver::receive_block(SwarmId swarm, ChunkIndex chunk, SessionId source,
                                  std::uint32_t offset, transfer::SharedBytes data) {
  const auto open = open_.find(swarm);
  if (open == open_.end()) return;
  const BlobLayout& layout = open->second->layout;
  if (to_value(chunk) >= layout.chunk_count()) return;
  const std::uint64_t chunk_size = layout.chunk_size(chunk);
  if (offset > chunk_size || data.view.size() > chunk_size - offset) return;
  buffers_[{swarm, chunk, source}].put(offset, std::move(data));
}

void PayloadDriver::lend_buffer(SwarmId swarm, ChunkIndex chunk, std::shared_ptr<const Bytes> bytes,
                                std::size_t begin, std::size_t filled) {
  Lent& lent = lent_[{swarm, chunk, transfer::fetch_source}];
  if (filled > lent.filled) lent = {std::move(bytes), begin, filled};
}

void PayloadDriver::take_back_buffer(SwarmId swarm, ChunkIndex chunk,
                                     const std::shared_ptr<const Bytes>& bytes) {
  const auto lent = lent_.find({swarm, chunk, transfer::fetch_source});
  if (lent != lent_.end() && lent->second.bytes == bytes) lent_.erase(lent);
}

std::optional<Bytes> PayloadDriver::head_of(const transfer::HeadReady& event) const {
  const auto found = buffers_.find({event.swarm, ChunkIndex{0}, transfer::piece_source});
  if (found == buffers_.end()) return std::nullopt;
  Bytes room(transfer::head_bytes);
  const ByteView head = found->second.join(room);
  if (transfer::block_hash(head) != event.hash) return std::nullopt;
  return Bytes(head.begin(), head.end());
}

void PayloadDriver::drop_buffer(const transfer::DropBuffer& command) {
  buffers_.erase({command.swarm, command.chunk, command.source});
}

void PayloadDriver::verify_chunk(
    const transfer::VerifyChunk& command,
    std::function<void(ChunkVerdict, std::vector<transfer::ChunkHash>)> done) {
  const auto partial = this->partial(command.swarm);
  const auto buffer = buffers_.find({command.swarm, command.chunk, command.source});
  if (!partial || (buffer == buffers_.end() && partial->layout().size() != 0)) {
    post_task(strand_, [alive = alive_, done = std::move(done)] {
      if (*alive) done(ChunkVerdict::store_failed, {});
    });
    return;
  }
  const auto taken = std::make_shared<transfer::ChunkPieces>();
  if (buffer != buffers_.end()) {
    *taken = std::move(buffer->second);
    buffers_.erase(buffer);
  }
  auto verified =
      while_open(command.swarm, [done = std::move(done)](transfer::CheckedChunk checked) {
        done(checked.verdict, std::move(checked.blocks));
      });
  on(partial->disk()).chunks.verify(partial, command, taken, std::move(verified));
}

void PayloadDriver::hash_links(const transfer::HashLink& command,
                               std::function<void(const std::vector<transfer::LinkHash>&)> done) {
  const auto partial = this->partial(command.swarm);
  run_on(
      pool_of(partial).get_executor(),
      [partial, command] {
        if (!partial) return std::vector{transfer::LinkHash{}};
        return transfer::hash_links(command, partial->layout(),
                                    [&](std::uint64_t offset, MutableByteView out) {
                                      return partial->read(offset, out).has_value();
                                    });
      },
      while_open(command.swarm, std::move(done)));
}

void PayloadDriver::commit_blob(const transfer::CommitBlob& command,
                                std::function<void(bool)> done) {
  const auto partial = this->partial(command.swarm);
  const DiskId disk = disk_of(partial);
  on(disk).backlog.commit_began();
  const Digest digest = command.digest.value_or(partial ? partial->digest() : Digest());
  auto commit = [&store = disks_.at(disk), partial, digest,
                 midstates = command.midstates]() -> std::optional<cache::FileStamp> {
    if (!partial) return std::nullopt;
    const auto committed =
        partial->is_temporary() || digest != partial->digest()
            ? store.commit_temporary(*partial, {digest, partial->layout().size(), midstates})
            : store.commit(partial, midstates);
    return committed ? std::optional(stamp_of(partial->fd())) : std::nullopt;
  };
  // Another disk can take the blob. With only one, it is served from the partial meanwhile.
  if (disks_.count() > 1) done = write_waits(disk).guard(std::move(done), false);
  auto ended = [this, disk, done = std::move(done)](bool is_stored) {
    on(disk).backlog.commit_ended();
    done(is_stored);
  };
  // On an only disk, any other file was created after the removals of its digest.
  if (command.digest || disks_.count() > 1)
    return commit_after_removals(digest, disk, std::move(commit), std::move(ended));
  run_on(committers(), std::move(commit),
         [this, digest, ended = std::move(ended)](const std::optional<cache::FileStamp>& stamp) {
           if (stamp)
             checked_.checked_all(steady_now(), digest, *stamp,
                                  BlobLayout(stamp->size).chunk_count());
           ended(stamp.has_value());
         });
}

void PayloadDriver::commit_after_removals(const Digest& digest, DiskId disk,
                                          std::function<std::optional<cache::FileStamp>()> commit,
                                          std::function<void(bool)> done) {
  auto committed = [this, digest, disk, running = committing_.emplace(digest, disk),
                    done = std::move(done)](const std::optional<cache::FileStamp>& stamp) {
    committing_.erase(running);
    if (!stamp || disks_.access(disk) == cache::DiskSet::Access::none) return done(false);
    served_.erase(digest);
    checked_.checked_all(steady_now(), digest, *stamp, BlobLayout(stamp->size).chunk_count());
    // The new file is verified, so it replaces any other.
    if (const auto before = disks_.place(digest, disk)) {
      remove_surplus(digest, *before);
      if (moved_) moved_(digest, disk);
    }
    done(true);
  };
  post_task(ordered_workers(disk),
            [this, disk, commit = std::move(commit), committed = std::move(committed)] {
              run_on(committers(disk), commit, committed);
            });
}

void PayloadDriver::commit_new(std::shared_ptr<const cache::NewBlob> blob,
                               std::function<void(bool)> done) {
  const Digest digest = blob ? blob->hash().finish() : Digest();
  const DiskId disk = blob ? blob->disk() : cache::home_disk;
  auto commit = [&store = disks_.at(disk),
                 blob = std::move(blob)]() -> std::optional<cache::FileStamp> {
    if (!blob || !store.commit_new(*blob)) return std::nullopt;
    return stamp_of(blob->file().descriptor());
  };
  commit_after_removals(digest, disk, std::move(commit), std::move(done));
}

void PayloadDriver::store_copy(const Digest& digest, std::shared_ptr<const Bytes> bytes,
                               std::function<void(bool)> done, DiskId disk) {
  auto commit = [&store = disks_.at(disk), digest,
                 bytes = std::move(bytes)]() -> std::optional<cache::FileStamp> {
    const auto blob = store.begin_new();
    if (!blob || !(*blob)->append(*bytes) || (*blob)->hash().finish() != digest ||
        !store.commit_copy(**blob))
      return std::nullopt;
    return stamp_of((*blob)->file().descriptor());
  };
  commit_after_removals(digest, disk, std::move(commit), std::move(done));
}

void PayloadDriver::close_blob(const transfer::CloseBlob& command) {
  const auto is_of_swarm = [&command](const auto& buffer) {
    return std::get<0>(buffer.first) == command.swarm;
  };
  std::erase_if(buffers_, is_of_swarm);
  std::erase_if(lent_, is_of_swarm);
  const auto found = open_.find(command.swarm);
  if (found == open_.end()) return;
  if (found->second->is_in_memory) return static_cast<void>(open_.erase(found));
  const DiskId disk = found->second->disk;
  on(disk).backlog.release(command.swarm);
  run_on(
      ordered_workers(disk),
      [&store = disks_.at(disk), open = found->second, discard = command.discard] {
        if (!open->made) return false;
        return (discard ? store.abandon(open->made) : store.close(open->made)).has_value();
      },
      [](bool) {});
  open_.erase(found);
}

void PayloadDriver::load_midstates(const Digest& digest, ListLoaded done) {
  auto& waiting = loading_lists_[digest];
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  struct Loaded {
    std::optional<std::vector<Midstate>> midstates;
    std::optional<cache::FileStamp> proven;  ///< the file that the pass has found right
  };
  read_disk<Loaded>(
      [this, digest, slice = slice_of(digest)]() -> Loaded {
        if (auto list = disks_.read_midstates(digest)) return {std::move(list->midstates), {}};
        const auto blob = open_anywhere(digest, slice);
        if (!blob) return {};
        const cache::FileStamp stamp = stamp_of(**blob);
        auto midstates = compute_midstates(**blob, digest);
        if (!midstates) return {};
        keep_midstates({digest, (*blob)->size(), *midstates});
        return {std::move(midstates), stamp};
      },
      [this, digest](const Loaded& loaded) {
        if (loaded.proven)
          checked_.checked_all(steady_now(), digest, *loaded.proven,
                               BlobLayout(loaded.proven->size).chunk_count());
        const auto answered = loading_lists_.extract(digest);
        for (const ListLoaded& answer : answered.mapped()) answer(loaded.midstates);
      },
      {}, disk_of(digest));
}

void PayloadDriver::forget_blob(const Digest& digest) {
  std::erase_if(served_, [&digest](const auto& entry) {
    const auto& slice = entry.second.blob->slice();
    return entry.first == digest || (slice && slice->whole == digest);
  });
  checked_.forget(digest);
}

void PayloadDriver::remove_blob(const Digest& digest, bool keeps_sidecar) {
  forget_blob(digest);
  cache::StoreDriver& store = disks_.of(digest);
  disks_.forget(digest);
  // The next create_blob finds it gone.
  post_task(ordered_workers(store.disk()),
            [&store, digest, keeps_sidecar] { (void)store.remove(digest, keeps_sidecar); });
}

void PayloadDriver::remove_surplus(const Digest& digest, DiskId disk) {
  // That commit may have made its file already, and will take the blob's place.
  if (committing_.contains({digest, disk})) return;
  post_task(
      ordered_workers(disk), [&store = disks_.at(disk), digest, kept = disks_.path_of(digest)] {
        std::error_code error;
        const bool is_same = std::filesystem::equivalent(kept, store.paths().blob(digest), error);
        if (!is_same && !error) (void)store.remove(digest, false);
      });
}

void PayloadDriver::set_aside(const Digest& digest) {
  forget_blob(digest);
  cache::StoreDriver& store = disks_.of(digest);
  disks_.forget(digest);
  disks_.place_damaged(digest, store.disk());
  post_task(ordered_workers(store.disk()), [&store, digest] { (void)store.set_aside(digest); });
}

void PayloadDriver::remove_damaged(const Digest& digest, bool only_if_replaced) {
  cache::StoreDriver& store = disks_.of_damaged(digest);
  disks_.forget_damaged(digest);
  const bool is_replaced_elsewhere = disks_.find(digest).value_or(store.disk()) != store.disk();
  post_task(ordered_workers(store.disk()),
            [&store, digest, checks = only_if_replaced && !is_replaced_elsewhere] {
              (void)store.remove_damaged(digest, checks);
            });
}

void PayloadDriver::remove_partial(const Digest& digest, const std::string& origin, DiskId disk) {
  post_task(ordered_workers(disk), [&store = disks_.at(disk), digest, origin] {
    (void)store.remove_partial(digest, origin);
  });
}

void PayloadDriver::touch(const Digest& digest) {
  const auto served = served_.find(digest);
  cache::StoreDriver& store = disks_.of(digest);
  if (disks_.access(store.disk()) != cache::DiskSet::Access::write || served == served_.end() ||
      steady_now() < served->second.touched + touch_period)
    return;
  served->second.touched = steady_now();
  using Stamps = std::pair<cache::FileStamp, cache::FileStamp>;
  run_on(
      workers(store.disk()),
      [&store, digest, blob = served->second.blob] {
        Stamps stamps;
        stamps.first = stamp_of(blob->fd());
        (void)store.touch(digest);
        stamps.second = stamp_of(blob->fd());
        return stamps;
      },
      [this, digest](const Stamps& stamps) {
        checked_.restamp(digest, stamps.first, stamps.second);
      });
}

transfer::PayloadSource PayloadDriver::block_source(const transfer::SendBlock& command) {
  if (command.source) {
    const BufferKey key{command.swarm.value_or(SwarmId{}), command.chunk, *command.source};
    const auto lent = lent_.find(key);
    if (lent != lent_.end() && command.offset + command.length <= lent->second.filled)
      return transfer::payload_of(lent->second.bytes, lent->second.begin + command.offset);
    const auto own = buffers_.find(key);
    auto slice =
        own == buffers_.end() ? std::nullopt : own->second.slice(command.offset, command.length);
    if (slice) {
      return [pieces = *std::move(slice)](std::size_t offset,
                                          MutableByteView out) -> Result<ByteView> {
        return pieces.join(out, offset);
      };
    }
    const auto gone =
        boost::system::errc::make_error_code(boost::system::errc::no_such_file_or_directory);
    return [gone](std::size_t, MutableByteView) -> Result<ByteView> {
      return boost::system::error_code(gone);
    };
  }
  if (command.swarm) {
    if (const auto partial = this->partial(*command.swarm)) {
      const std::uint64_t at = partial->layout().chunk_offset(command.chunk) + command.offset;
      return [partial, at](std::size_t offset, MutableByteView out) {
        return filled(partial->read(at + offset, out), out);
      };
    }
  }
  auto blob = open_blob(command.digest);
  if (!blob)
    return
        [error = blob.error()](std::size_t, MutableByteView) -> Result<ByteView> { return error; };
  const std::uint64_t at = BlobLayout((*blob)->size()).chunk_offset(command.chunk) + command.offset;
  return [blob = *std::move(blob), at](std::size_t offset, MutableByteView out) {
    return filled(blob->read(at + offset, out), out);
  };
}

cache::PartialHandle PayloadDriver::partial(SwarmId swarm) const {
  const auto found = open_.find(swarm);
  return found == open_.end() ? nullptr : found->second->partial;
}

void PayloadDriver::read(cache::PartialHandle partial, std::uint64_t offset, MutableByteView buffer,
                         std::function<void(Result<void>)> done) {
  read_partial(partial, [=] { return partial->read(offset, buffer); }, std::move(done));
}

void PayloadDriver::read_partial(const cache::PartialHandle& partial,
                                 std::function<Result<void>()> job,
                                 std::function<void(Result<void>)> done) {
  if (partial->is_in_memory()) return run_on(calculators(), std::move(job), std::move(done));
  read_disk<Result<void>>(std::move(job), std::move(done), cache::CacheError::hung,
                          partial->disk());
}

void PayloadDriver::read(cache::BlobHandle blob, std::uint64_t offset, MutableByteView buffer,
                         std::function<void(Result<void>)> done) {
  const DiskId disk = blob->disk();
  read_disk<Result<void>>(
      [blob = std::move(blob), offset, buffer] { return blob->read(offset, buffer); },
      std::move(done), cache::CacheError::hung, disk);
}

template <typename Handle>
void PayloadDriver::load_file(Handle file, std::uint64_t file_offset, std::uint64_t offset,
                              std::uint64_t size, std::function<void(Result<void>)> done) {
  const DiskId disk = file->disk();
  read_disk<Result<void>>(
      [file = std::move(file), file_offset, offset, size] {
        if (load_into_page_cache(file->fd(), file_offset + offset, size))
          return Result<void>(boost::system::in_place_value);
        // A read tells whether the file is at fault.
        Bytes bytes(size);
        return file->read(offset, bytes);
      },
      std::move(done), cache::CacheError::hung, disk);
}

void PayloadDriver::load(cache::BlobHandle blob, std::uint64_t offset, std::uint64_t size,
                         std::function<void(Result<void>)> done) {
  const std::uint64_t file_offset = blob->file_offset();
  load_file(std::move(blob), file_offset, offset, size, std::move(done));
}

void PayloadDriver::load(cache::PartialHandle partial, std::uint64_t offset, std::uint64_t size,
                         std::function<void(Result<void>)> done) {
  load_file(std::move(partial), 0, offset, size, std::move(done));
}

void PayloadDriver::check(cache::PartialHandle partial, std::uint64_t offset, std::uint64_t size,
                          std::function<void(Result<void>)> done) {
  read_partial(partial, [=] { return partial->check(offset, size); }, std::move(done));
}

Result<cache::BlobHandle> PayloadDriver::open_anywhere(
    const Digest& digest, const std::optional<cache::Slice>& slice) const {
  auto blob = disks_.open_blob(digest);
  if (!blob && slice) blob = disks_.of(slice->whole).open_slice(*slice);
  if (blob || !other_store_) return blob;
  auto other = other_store_(digest);
  return other ? other : blob;
}

cache::BlobHandle PayloadDriver::find_open(const Digest& digest) const {
  const auto found = served_.find(digest);
  return found == served_.end() ? nullptr : found->second.blob;
}

Result<cache::BlobHandle> PayloadDriver::open_blob(const Digest& digest) {
  if (auto open = find_open(digest)) return open;
  auto blob = open_anywhere(digest, slice_of(digest));
  if (blob) keep_open(digest, *blob);
  return blob;
}

Result<cache::BlobHandle> PayloadDriver::open_current(const Digest& digest, std::uint64_t size,
                                                      cache::BlobFile::Store store) {
  if (const auto found = served_.find(digest); found != served_.end()) {
    const cache::BlobHandle& open = found->second.blob;
    if (open->store() == store && open->size() == size && open->is_in_place()) return open;
    served_.erase(found);
  }
  Result<cache::BlobHandle> blob = cache::CacheError::not_found;
  if (store == cache::BlobFile::Store::own) {
    blob = disks_.open_blob(digest);
  } else if (store == cache::BlobFile::Store::containerd) {
    blob = other_store_(digest);
  } else if (const auto slice = slice_of(digest)) {
    blob = disks_.of(slice->whole).open_slice(*slice);
  }
  if (!blob) return blob;
  if ((*blob)->size() != size) return cache::CacheError::corrupt;
  keep_open(digest, *blob);
  return blob;
}

void PayloadDriver::keep_open(const Digest& digest, const cache::BlobHandle& blob) {
  if (served_.size() >= served_max) served_.erase(served_.begin());
  served_[digest].blob = blob;
}

bool PayloadDriver::is_checked(const Digest& digest, const cache::BlobFile& blob,
                               std::uint64_t offset, std::uint64_t size) const {
  const auto [first, end] = chunks_of(blob, offset, size);
  return size == 0 || checked_.trusts(steady_now(), digest, stamp_of(blob), first, end);
}

std::function<bool(std::uint64_t, std::uint64_t)> PayloadDriver::checked_part(
    const Digest& digest, const cache::BlobHandle& blob) const {
  return [blob, known = checked_.find(digest)](std::uint64_t offset, std::uint64_t size) {
    const auto [first, end] = chunks_of(*blob, offset, size);
    return known && known->trusts(steady_now(), stamp_of(*blob), first, end);
  };
}

void PayloadDriver::check(const Digest& digest, const cache::BlobHandle& blob, std::uint64_t offset,
                          std::function<void(Result<void>)> done) {
  const BlobLayout layout(blob->size());
  const ChunkIndex chunk = layout.chunk_at(offset);
  const CheckKey key{digest, blob->inode(), chunk};
  auto& waiting = checking_[key];
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  const auto listed = check_lists_.find(digest);
  read_disk<ChunkCheck>(
      [this, digest, blob, chunk, known = listed == check_lists_.end() ? nullptr : listed->second] {
        return check_chunk(disks_, digest, *blob, chunk, known,
                           [this](cache::MidstateList list) { keep_midstates(std::move(list)); });
      },
      [this, key, digest, chunk, count = layout.chunk_count()](const ChunkCheck& check) {
        if (check.whole) {
          checked_.checked_all(steady_now(), digest, check.stamp, count);
        } else if (check.sound) {
          checked_.checked(steady_now(), digest, check.stamp, count, chunk);
        }
        check_lists_.erase(digest);
        if (check_lists_.size() >= check_lists_max) check_lists_.clear();
        if (check.list) check_lists_[digest] = check.list;
        const auto answered = checking_.extract(key);
        const auto error = check.is_hung ? cache::CacheError::hung : cache::CacheError::corrupt;
        for (const auto& answer : answered.mapped())
          answer(check.sound ? Result<void>() : Result<void>(error));
      },
      ChunkCheck{.is_hung = true}, blob->disk());
}

}  // namespace waggle::node
