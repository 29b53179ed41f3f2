// This node's records. They gather in memory, and many together become one ordinary blob, a pack.
// The cache counts, scrubs and evicts packs like other blobs.
#pragma once

#include "cache/catalog.hpp"
#include "content/segments/record_cache_driver.hpp"
#include "content/whole_writes_driver.hpp"
#include "node/objects/segments/pack_index_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

namespace waggle::node {

class CacheWriters;
class CoreLoop;
class LocalBlobs;

/// All calls on the executor's thread.
class PackStore {
 public:
  /// Beyond this the oldest pack is deleted. A record takes 25 to 57 bytes of memory.
  static constexpr std::size_t records_max = 3'000'000;
  /// While so much waits for the disk, further records are not stored.
  static constexpr std::size_t unwritten_bytes_max = 64 * limits::MiB;
  /// A pack that is not full is written after this time.
  static constexpr Duration open_time_max = std::chrono::seconds(5);

  /// All must outlive the object.
  struct Deps {
    CoreLoop& core;
    LocalBlobs& local;
    CacheWriters& writers;
    content::BlobStore& store;
    StateWriter& writer;
    boost::asio::any_io_executor committers;
    /// Is told the name that users see for a new pack.
    std::function<void(const Digest&, const std::string&)> on_named;
  };

  PackStore(boost::asio::any_io_executor executor, Deps deps, std::string journal_path);
  PackStore(const PackStore&) = delete;
  PackStore& operator=(const PackStore&) = delete;

  /// Loads the index. Call it once, when the inventory has the blobs on disk.
  void recover();
  /// A record that came from a peer is a duplicate. @param packed  its encoding
  void put(const content::CachedRecord& record, const PackedRecord& packed,
           const content::Supply& supply);
  /// nullopt if there is none, or it is damaged.
  boost::asio::awaitable<std::optional<PackedRecord>> read(DirectoryKey key);
  /// See content::RecordCache::keep(). False if there is no such record.
  [[nodiscard]] bool keep(DirectoryKey key, content::PackListener listener, bool is_for_pin);
  /// Writes the packs that are in memory, and waits for them and for the journals.
  boost::asio::awaitable<void> flush();
  /// Removes the records whose label matches, and returns the sum of their sizes. Reads all packs.
  boost::asio::awaitable<std::uint64_t> remove(std::function<bool(std::string_view)> matches);

  [[nodiscard]] PackIndex& index() { return index_; }

 private:
  /// A pack that is not a blob yet.
  struct Unwritten {
    std::string name;
    content::Supply supply;
    PackHead head;  ///< without the digest
    TimePoint opened{};
    std::shared_ptr<Bytes> bytes = std::make_shared<Bytes>();
    std::vector<PackEntry> entries{};
    std::set<content::PackListener> listeners{};
    bool has_bytes =
        false;  ///< descriptions alone get small packs of their own, for the sake of pins
    bool is_closed = false;  ///< it takes no more records
  };

  void begin_writing(PackIndex::PackId id);
  boost::asio::awaitable<void> write(PackIndex::PackId id);
  /// Reads on a worker unless the bytes are in memory. Empty on failure.
  boost::asio::awaitable<Bytes> read_bytes(PackIndex::Location location);
  boost::asio::awaitable<void> maintain();
  /// Forgets the packs that were evicted, and deletes those without a current record.
  void drop_useless_packs();

  boost::asio::any_io_executor executor_;
  Deps deps_;
  PackIndex index_;
  content::WholeWrites writes_{executor_, deps_.store};
  std::map<PackIndex::PackId, Unwritten> unwritten_;
  std::size_t unwritten_bytes_ = 0;
};

}  // namespace waggle::node
