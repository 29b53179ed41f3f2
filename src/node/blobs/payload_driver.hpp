// Bytes of blobs between network, memory and disk, for the exchange's commands: lists of received
// frames on the strand; copying, hashing and files on a worker pool. Results come back on the
// strand. Commits, reads and work without a file have threads of their own, so that none of them
// waits behind a write that hangs.
#pragma once

#include "base/blob_layout.hpp"
#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/io/async_driver.hpp"
#include "cache/checked_chunks.hpp"
#include "cache/io/disk_set_driver.hpp"
#include "node/blobs/disk_workers_driver.hpp"
#include "node/core/disk_health.hpp"
#include "transfer/exchange.hpp"
#include "transfer/io/chunk_pieces.hpp"
#include "transfer/io/tcp_driver.hpp"
#include "transfer/verify/proof.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/thread_pool.hpp>

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <tuple>
#include <vector>

namespace waggle::node {

/// All calls and callbacks on the strand, unless stated. Callbacks are never called from inside the
/// call.
class PayloadDriver {
 public:
  using BlobOpener = std::function<Result<cache::BlobHandle>(const Digest&)>;

  using DiskId = cache::DiskId;

  /// @param disks  must outlive the object
  /// @param threads  of each kind for each disk, >= 1
  /// @param other_store  opens complete blobs that the store lacks; thread-safe, may be empty
  PayloadDriver(
      boost::asio::any_io_executor strand, cache::DiskSet& disks, std::size_t threads,
      BlobOpener other_store = {}, const CoreBatch& batch = [](const auto& inputs) { inputs(); });
  /// Waits for running jobs; their callbacks are dropped.
  ~PayloadDriver();

  /// Blobs without a file of their own are looked up there. It must outlive the object.
  void use_slices(const cache::SliceTable& slices) { slices_ = &slices; }
  [[nodiscard]] std::optional<cache::Slice> slice_of(const Digest& digest) const {
    return slices_ == nullptr ? std::nullopt : slices_->find(digest);
  }

  [[nodiscard]] cache::DiskSet& disks() const { return disks_; }
  /// The disk that a read of the blob waits for.
  [[nodiscard]] DiskId disk_of(const Digest& digest) const;
  [[nodiscard]] DiskId disk_of(SwarmId swarm) const {
    return open_.contains(swarm) ? open_.at(swarm)->disk : cache::home_disk;
  }
  /// Names who is told when a commit has replaced a blob's file on another disk.
  void on_moved(std::function<void(const Digest&, DiskId)> moved) { moved_ = std::move(moved); }

  /// The workers that write files on a disk, for jobs of others. They end with this object.
  [[nodiscard]] boost::asio::any_io_executor workers(DiskId disk = cache::home_disk) {
    return on(disk).writers.get_executor();
  }
  /// The same for jobs that only read files.
  [[nodiscard]] boost::asio::any_io_executor readers(DiskId disk = cache::home_disk) {
    return on(disk).readers.get_executor();
  }
  /// The same for jobs that touch no disk.
  [[nodiscard]] boost::asio::any_io_executor calculators() { return calculators_.get_executor(); }
  /// The same for jobs that wait for a sync.
  [[nodiscard]] boost::asio::any_io_executor committers(DiskId disk = cache::home_disk) {
    return on(disk).committers.get_executor();
  }
  /// The same for jobs that must follow the removals that were asked for before.
  [[nodiscard]] boost::asio::any_io_executor ordered_workers(DiskId disk = cache::home_disk) {
    return on(disk).lifecycle;
  }

  /// Ends the waits for what hangs. While reads hang, they fail with CacheError::hung.
  void disk_changed(const DiskStatus& status, DiskId disk = cache::home_disk);
  /// For others that wait for workers() or committers().
  [[nodiscard]] DiskWaits& write_waits(DiskId disk = cache::home_disk) {
    return on(disk).write_waits;
  }
  /// Runs `job` on a reader, and `done` with its result, or with `failure` if reads hang.
  template <typename T>
  void read_disk(std::function<T()> job, std::function<void(T)> done, T failure,
                 DiskId disk = cache::home_disk) {
    const auto guarded = on(disk).read_waits.guard(std::move(done), failure);
    if (on(disk).are_reads_hung)
      return post_task(strand_, [guarded, failure] { guarded(failure); });
    post_task(on(disk).readers, [strand = strand_, job = std::move(job), guarded] {
      post_task(strand, [guarded, result = job()]() mutable { guarded(std::move(result)); });
    });
  }

  using Created = std::function<void(std::optional<std::vector<transfer::StoredChunk>>)>;
  /// Waits while too many blobs are not committed yet.
  void create_blob(const transfer::CreateBlob& command, Created done,
                   DiskId disk = cache::home_disk);
  /// Adds a block to the buffer of (swarm, chunk, source), without copying it. Blocks beyond the
  /// chunk are ignored.
  void receive_block(SwarmId swarm, ChunkIndex chunk, SessionId source, std::uint32_t offset,
                     transfer::SharedBytes data);
  /// The buffer of a chunk that comes from upstream: block_source() reads it while it fills, and
  /// until it is taken back. Of two fetches of one chunk, the one that has filled more counts.
  /// @param begin  of the chunk in `bytes`
  void lend_buffer(SwarmId swarm, ChunkIndex chunk, std::shared_ptr<const Bytes> bytes,
                   std::size_t begin, std::size_t filled);
  void take_back_buffer(SwarmId swarm, ChunkIndex chunk, const std::shared_ptr<const Bytes>& bytes);
  /// The answer has the hashes of the chunk's blocks as Exchange::chunk_verified wants them. None
  /// once the blob was closed.
  void verify_chunk(
      const transfer::VerifyChunk& command,
      std::function<void(transfer::ChunkVerdict, std::vector<transfer::ChunkHash>)> done);
  void drop_buffer(const transfer::DropBuffer& command);
  /// The blob's head out of its buffer; nullopt when it is not what was signed.
  [[nodiscard]] std::optional<Bytes> head_of(const transfer::HeadReady& event) const;
  /// See ChunkWorkers::store().
  void store_fetched(FetchedRun run, std::function<void(std::vector<FetchedChunk>)> done) {
    const DiskId disk = disk_of(run.partial);
    on(disk).chunks.store(std::move(run), std::move(done));
  }
  /// One item for each chunk, in order; the last is empty when a chunk could not be read. No answer
  /// once the blob was closed.
  void hash_links(const transfer::HashLink& command,
                  std::function<void(const std::vector<transfer::LinkHash>&)> done);
  void commit_blob(const transfer::CommitBlob& command, std::function<void(bool)> done);
  /// Runs after all removals that were asked for before. Fails for null.
  void commit_new(std::shared_ptr<const cache::NewBlob> blob, std::function<void(bool)> done);
  /// The same for a small blob that can be had again (StoreDriver::commit_copy), in one job.
  void store_copy(const Digest& digest, std::shared_ptr<const Bytes> bytes,
                  std::function<void(bool)> done, DiskId disk = cache::home_disk);
  /// Also while create_blob is under way: the next create_blob of the same key finds it closed.
  void close_blob(const transfer::CloseBlob& command);
  using ListLoaded = std::function<void(std::optional<std::vector<Midstate>>)>;
  /// Without a sidecar it takes a pass over the blob, which all who ask meanwhile share.
  void load_midstates(const Digest& digest, ListLoaded done);
  /// These three as in cache::StoreDriver.
  void remove_blob(const Digest& digest, bool keeps_sidecar = true);
  void set_aside(const Digest& digest);
  void remove_damaged(const Digest& digest, bool only_if_replaced);
  void remove_partial(const Digest& digest, const std::string& origin, DiskId disk);
  /// Deletes the file on this disk of a blob that lies on another.
  void remove_surplus(const Digest& digest, DiskId disk);
  void touch(const Digest& digest);

  /// Reads the block when the session is about to send it. What comes from a buffer stays in
  /// memory until then, whatever becomes of the buffer.
  [[nodiscard]] transfer::PayloadSource block_source(const transfer::SendBlock& command);
  /// The file behind a swarm; nullptr until create_blob answered, and after close_blob.
  [[nodiscard]] cache::PartialHandle partial(SwarmId swarm) const;
  [[nodiscard]] Holdings holdings() const {
    return {{"open_files", open_.size()}, {"payload_buffers", buffers_.size() + lent_.size()}};
  }
  /// Fills `buffer` from a partial or complete blob on a worker. `buffer` must live until `done`.
  void read(cache::PartialHandle partial, std::uint64_t offset, MutableByteView buffer,
            std::function<void(Result<void>)> done);
  void read(cache::BlobHandle blob, std::uint64_t offset, MutableByteView buffer,
            std::function<void(Result<void>)> done);
  /// Brings bytes of a blob into the page cache, on a worker.
  void load(cache::BlobHandle blob, std::uint64_t offset, std::uint64_t size,
            std::function<void(Result<void>)> done);
  void load(cache::PartialHandle partial, std::uint64_t offset, std::uint64_t size,
            std::function<void(Result<void>)> done);
  /// Checks what a resume found there, on a worker: then it may be sent from the file.
  void check(cache::PartialHandle partial, std::uint64_t offset, std::uint64_t size,
             std::function<void(Result<void>)> done);
  /// Null unless the blob's file is open already.
  [[nodiscard]] cache::BlobHandle find_open(const Digest& digest) const;
  /// True if open_current() needs no disk. An open file keeps its path in the kernel's cache.
  [[nodiscard]] bool can_open_at_once(const Digest& digest) const {
    return served_.contains(digest) || disks_.of(digest).is_path_cached(digest);
  }
  /// Of whichever store. Thread-safe. @param slice  from slice_of()
  [[nodiscard]] Result<cache::BlobHandle> open_anywhere(
      const Digest& digest, const std::optional<cache::Slice>& slice = {}) const;
  /// The file that `store` has at the blob's path now. Errors: corrupt (not a plain file of `size`
  /// bytes), not_found, denied, io.
  [[nodiscard]] Result<cache::BlobHandle> open_current(const Digest& digest, std::uint64_t size,
                                                       cache::BlobFile::Store store);
  /// Closes the blob's file once its readers are done, and forgets what was checked of it.
  void forget_blob(const Digest& digest);
  /// True when these bytes of a complete blob were checked lately: they may be given out unread.
  [[nodiscard]] bool is_checked(const Digest& digest, const cache::BlobFile& blob,
                                std::uint64_t offset, std::uint64_t size) const;
  /// The same question about what is checked by now, for any thread.
  [[nodiscard]] std::function<bool(std::uint64_t offset, std::uint64_t size)> checked_part(
      const Digest& digest, const cache::BlobHandle& blob) const;
  /// Checks the chunk that holds byte `offset` against the blob's digest, on a worker; who asks for
  /// the same chunk shares the pass. Errors: corrupt, hung.
  void check(const Digest& digest, const cache::BlobHandle& blob, std::uint64_t offset,
             std::function<void(Result<void>)> done);

  /// True if the blob's chunks can be checked one by one, and a further check would hardly delay
  /// other reads.
  [[nodiscard]] bool can_check_ahead(const Digest& digest) const {
    return checking_.size() < checks_ahead_max_ && check_lists_.contains(digest);
  }

 private:
  using BufferKey = std::tuple<SwarmId, ChunkIndex, SessionId>;
  template <typename Handle>
  void load_file(Handle file, std::uint64_t file_offset, std::uint64_t offset, std::uint64_t size,
                 std::function<void(Result<void>)> done);
  /// A partial from create_blob to close_blob.
  struct Open {
    BlobLayout layout;             ///< blocks may come before the file is there
    cache::PartialHandle made;     ///< touched only by ordered_workers()
    cache::PartialHandle partial;  ///< touched only on strand_; empty until create_blob answered
    bool is_in_memory = false;
    DiskId disk = cache::home_disk;
  };

  [[nodiscard]] DiskWorkers& on(DiskId disk) { return *workers_.at(disk); }
  [[nodiscard]] static DiskId disk_of(const cache::PartialHandle& partial) {
    return partial ? partial->disk() : cache::home_disk;
  }
  /// The workers for the chunks of that partial, which may be null.
  [[nodiscard]] boost::asio::thread_pool& pool_of(const cache::PartialHandle& partial) {
    return partial && partial->is_in_memory() ? calculators_ : on(disk_of(partial)).writers;
  }
  void read_partial(const cache::PartialHandle& partial, std::function<Result<void>()> job,
                    std::function<void(Result<void>)> done);
  /// Keeping the list is an economy, so a failure is ignored. Thread-safe.
  void keep_midstates(cache::MidstateList list);
  /// The file that is open for this blob already, else the one of whichever store has it.
  [[nodiscard]] Result<cache::BlobHandle> open_blob(const Digest& digest);
  /// Wraps `done`, so that it runs only while the swarm has the file that it has now.
  template <typename Done>
  [[nodiscard]] auto while_open(SwarmId swarm, Done done);
  /// @param commit  runs on a committer, and returns the blob's stamp
  void commit_after_removals(const Digest& digest, DiskId disk,
                             std::function<std::optional<cache::FileStamp>()> commit,
                             std::function<void(bool)> done);
  template <typename Executor, typename Job, typename Done>
  void run_on(const Executor& executor, Job job, Done done);

  void begin_partial(const transfer::CreateBlob& command, const std::shared_ptr<Open>& open,
                     Created done);
  void keep_open(const Digest& digest, const cache::BlobHandle& blob);

  boost::asio::any_io_executor strand_;
  cache::DiskSet& disks_;
  std::function<void(const Digest&, DiskId)> moved_;
  std::multiset<std::pair<Digest, DiskId>> committing_;
  const BlobOpener other_store_;
  const cache::SliceTable* slices_ = nullptr;
  std::map<SwarmId, std::shared_ptr<Open>> open_;
  std::map<BufferKey, transfer::ChunkPieces> buffers_;
  struct Lent {
    std::shared_ptr<const Bytes> bytes;
    std::size_t begin = 0;
    std::size_t filled = 0;
  };
  std::map<BufferKey, Lent> lent_;
  struct Served {
    cache::BlobHandle blob;
    TimePoint touched{Duration::min()};
  };
  std::map<Digest, Served> served_;  ///< complete blobs that are given out, at most served_max
  cache::CheckedChunks checked_;
  using CheckKey = std::tuple<Digest, std::uint64_t, ChunkIndex>;  ///< with the file's inode
  std::map<CheckKey, std::vector<std::function<void(Result<void>)>>> checking_;
  /// The midstates of the blobs that were checked last, so that no chunk reads them again.
  std::map<Digest, std::shared_ptr<const std::vector<Midstate>>> check_lists_;
  std::size_t checks_ahead_max_;
  std::map<Digest, std::vector<ListLoaded>> loading_lists_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  boost::asio::thread_pool calculators_;
  std::vector<std::unique_ptr<DiskWorkers>> workers_;  ///< by disk
};

}  // namespace waggle::node
