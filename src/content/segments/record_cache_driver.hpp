// Small records about objects that the cluster keeps on disk, and the directory in which any node
// finds them. The node implements it. The design is in docs/internals/objects.md.
#pragma once

#include "base/ids.hpp"
#include "content/blob_writer.hpp"
#include "content/name_service.hpp"
#include "content/place.hpp"
#include "content/segments/record.hpp"
#include "content/versions/cluster_writes_driver.hpp"

#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace waggle::content {

/// A segment's value in SharedLookups, and a node that has its blob.
struct HeldSegment {
  NamedBlob value;
  std::string holder;  ///< BlobStore::holder_name()
};

/// Is told a pack once it is in the cache, or that it could not be stored.
using PackListener = std::shared_ptr<const std::function<void(const Result<Piece>&)>>;

/// All calls on the node's thread.
class RecordCache {
 public:
  virtual ~RecordCache() = default;

  /// The writes that outdate records.
  [[nodiscard]] virtual ClusterWrites& writes() = 0;
  /// False while the node is paused, and while a member is too old to read records. Content must
  /// then be stored as blobs.
  [[nodiscard]] virtual bool is_shared() = 0;
  /// True if this node has such a record. Does no I/O.
  [[nodiscard]] virtual bool contains(const Digest& name) = 0;
  /// Looks on this node, then at the holders that the directory names.
  virtual boost::asio::awaitable<RecordSearch> find(RecordQuery query) = 0;
  /// Stores what this node has from the server. @param is_claimed  the directory expects it
  virtual void put(const CachedRecord& record, const Supply& supply, bool is_claimed) = 0;
  /// False unless this node has a record that the query accepts. If its pack is still in memory,
  /// that gets room like an ordinary blob, and tells each of its listeners once.
  /// @param is_for_pin  the pack is evicted last. False if it was written without that mark.
  virtual boost::asio::awaitable<bool> keep(RecordQuery query, PackListener listener,
                                            bool is_for_pin) = 0;
  /// Returns when the records that were put so far are on disk, or have failed to get there.
  virtual boost::asio::awaitable<void> flush() = 0;
  /// @param at  when the request to the server was sent
  virtual void confirm(std::span<const Confirmation> confirmations, TimePoint at) = 0;
  /// Stores a later time for the record that the search has found, without writing it again.
  virtual void renew(const Digest& name, const RecordSearch& search, TimePoint confirmed) = 0;
  /// A time after which no node has confirmed this name.
  virtual boost::asio::awaitable<TimePoint> last_confirmation(Digest name) = 0;
  /// The nodes that the directory names, and this one if it has the record. Evictions on other
  /// nodes are not known yet.
  virtual boost::asio::awaitable<std::vector<NodeId>> holders(Digest name) = 0;
  /// Finds a segment that the full index does not list. @param name  as in SharedLookups
  virtual boost::asio::awaitable<std::optional<HeldSegment>> locate(std::string name) = 0;
  /// This node's packs. False for those that hold only descriptions and listings, and so no
  /// content.
  [[nodiscard]] virtual std::map<Digest, bool> packs() = 0;
  /// Removes this node's records whose label matches, and returns the size of their bytes.
  virtual boost::asio::awaitable<std::uint64_t> remove(
      std::function<bool(std::string_view label)> matches) = 0;
};

}  // namespace waggle::content
