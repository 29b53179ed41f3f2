// Stores a small blob without a swarm, and copies one from a holder with one message. A swarm's
// handshake, journal and proof would cost several times as much as its bytes.
#pragma once

#include "node/objects/segments/directory_driver.hpp"
#include "node/objects/segments/pack_store_driver.hpp"

#include <boost/asio/awaitable.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace waggle::node {

/// Holders check no access, as for every blob that has no server. All calls on the node's thread.
class SmallCopies {
 public:
  static constexpr std::uint64_t bytes_max = 64 * limits::KiB;

  /// Beyond so many blobs that wait for the disk, a reader waits for its own.
  static constexpr std::size_t backlog_max = 64;

  /// @param directory  must outlive the object
  SmallCopies(const boost::asio::any_io_executor& executor, const PackStore::Deps& deps,
              Directory& directory);

  /// The bytes, checked against the digest. They go into the cache too, if it has room. nullopt if
  /// the holder that was asked does not deliver them.
  boost::asio::awaitable<std::optional<std::string>> copy(content::Piece blob);
  /// Stores bytes that have this digest, or joins their running write. `done` runs when that has
  /// ended, well or not.
  void keep(const Digest& digest, std::shared_ptr<const Bytes> bytes, std::function<void()> done);
  /// The bytes of a blob that waits for the disk. @pre it is in Inventory::being_written()
  [[nodiscard]] ByteView unwritten(const Digest& digest) const { return *unwritten_.at(digest); }
  /// The body of the reply to a `read_blob`; empty if this node has no such small blob.
  boost::asio::awaitable<Bytes> answer(DirectoryMessage request);

 private:
  /// @pre Inventory::begin_writing
  void store(const Digest& digest, std::shared_ptr<const Bytes> bytes);

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  Directory& directory_;
  LocalBlobs& local_;
  CacheWriters& writers_;
  std::map<Digest, std::shared_ptr<const Bytes>> unwritten_;
  std::multimap<Digest, std::function<void()>> waiting_;
  std::size_t copy_count_ = 0;
};

}  // namespace waggle::node
