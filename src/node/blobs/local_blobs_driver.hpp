// The complete blobs of this node as files. Keeps the catalog and the announcements true when other
// programs truncate, replace or delete those files.
#pragma once

#include "base/digest.hpp"
#include "cache/io/store_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/core/inventory.hpp"
#include "ops/metrics.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::node {

/// A damaged copy is withdrawn from the cluster, logged and counted. A replica is then set aside;
/// any other file of waggle's own is deleted, and the next request fetches the blob again. All
/// calls on the strand.
class LocalBlobs {
 public:
  /// So many files one sweep() looks at.
  static constexpr std::size_t sweep_blobs_max = 1024;

  /// All outlive the object.
  struct Deps {
    Inventory& inventory;
    PayloadDriver& payload;
    ops::Metrics& metrics;
    /// Runs an input of the inventory and carries out its commands.
    std::function<void(const std::function<void(TimePoint)>&)> input;
  };
  LocalBlobs(boost::asio::any_io_executor strand, Deps deps);
  ~LocalBlobs() { *alive_ = false; }
  LocalBlobs(const LocalBlobs&) = delete;
  LocalBlobs& operator=(const LocalBlobs&) = delete;

  /// The blob's file, from waggle's store or else containerd's; null when neither has one of the
  /// expected size. Its content still has to be checked: PayloadDriver::check. Null also while
  /// reads hang. @pre can_open(), or a worker has just looked at the file
  [[nodiscard]] cache::BlobHandle open(const Digest& digest);
  /// True if open() would not wait for the disk.
  [[nodiscard]] bool can_open(const Digest& digest) const;
  /// Calls `then` at once if can_open(), else when a worker has looked the file up.
  void prepare_open(const Digest& digest, std::function<void()> then);
  /// Both of these.
  boost::asio::awaitable<cache::BlobHandle> open_later(Digest digest);
  /// Bytes of a blob, unchecked; empty on failure. A worker reads them unless they are in memory.
  boost::asio::awaitable<Bytes> read(Digest digest, std::uint64_t offset, std::uint64_t size);
  /// Checks the chunks that were not checked lately, and discards the blob if one is wrong.
  /// @return true if it is here and sound
  boost::asio::awaitable<bool> verify(Digest digest);
  /// The content of `file` does not match the digest. A copy that has replaced the file since
  /// stays.
  void report_corrupt(const Digest& digest, const cache::BlobFile& file);
  /// The blob has left the catalog with its disk.
  void report_lost(const Digest& digest);
  /// Calls `done` with whether this chunk may be sent to a peer; at once if it was checked lately
  /// and is in memory.
  void check_chunk(const Digest& digest, ChunkIndex chunk, const std::function<void(bool)>& done);
  /// On a worker: restores deleted directories and compares the next files with the catalog. Goes
  /// on with further files as long as it finds damage.
  /// @param done  may be empty; runs when a look that began after this call is over
  void sweep(std::function<void()> done = {});
  /// Names who is told when a replica is set aside or missing.
  void on_replica_lost(std::function<void(const Digest&)> lost) { replica_lost_ = std::move(lost); }
  /// Names who is told when a mounted blob has left the cache because it was damaged or missing.
  void on_mounted_lost(std::function<void(const Digest&)> lost) { mounted_lost_ = std::move(lost); }
  /// Names who is told the blob of each check_chunk(); may be empty.
  void on_peer_read(std::function<void(const Digest&)> read) { peer_read_ = std::move(read); }

 private:
  struct Expected {
    Digest digest;
    std::uint64_t size = 0;
    cache::DiskId disk = cache::home_disk;
  };
  void discard(const Digest& digest, cache::BlobFile::Store store, std::string_view problem);
  /// Brings a chunk into the page cache, because a session reads it on its own thread.
  void prepare_chunk(const Digest& digest, const cache::BlobHandle& file, ChunkIndex chunk,
                     const std::function<void(bool)>& done);
  [[nodiscard]] bool are_reads_hung() const {
    return deps_.inventory.disk().reads == DiskState::hung;
  }
  [[nodiscard]] std::vector<Expected> next_to_sweep();
  /// Has each disk's readers look at its own files. @param done  gets those that are wrong
  void find_damaged(const std::vector<Expected>& blobs,
                    const std::function<void(const std::vector<Expected>&)>& done);

  boost::asio::any_io_executor strand_;
  Deps deps_;
  cache::CopyKey swept_until_;
  bool is_sweeping_ = false;
  std::vector<std::function<void()>> sweep_waiters_;
  std::function<void(const Digest&)> replica_lost_;
  std::function<void(const Digest&)> mounted_lost_;
  std::function<void(const Digest&)> peer_read_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace waggle::node
