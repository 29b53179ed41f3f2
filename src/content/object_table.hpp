// The objects of local buckets: an ordered table of names that every node has, and whose blobs are
// kept on several nodes. The node implements it. Everything runs on the node's one thread.
#pragma once

#include "content/blob_writer.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::content {

struct StoredObject {
  /// An object up to this size is kept in the table itself.
  static constexpr std::size_t inline_bytes_max = 256;
  static constexpr std::size_t pieces_max = 10'000;
  /// Of the names and values of `headers` together.
  static constexpr std::size_t header_bytes_max = 8192;

  std::uint64_t size = 0;
  std::string etag;               ///< without quotes
  std::uint64_t modified_ms = 0;  ///< Unix time; set by the table
  /// What a GET answers besides: content type, user metadata, checksums. Names are in lower case.
  std::vector<std::pair<std::string, std::string>> headers;
  std::vector<Piece> pieces;  ///< the content, in order; none is empty
  std::string inline_bytes;   ///< the content if there are no pieces
  bool operator==(const StoredObject&) const = default;
};

struct ObjectWriteFailure {
  enum class Kind : std::uint8_t {
    too_few_replicas,  ///< not enough nodes confirmed; a later attempt may succeed
    table_full,        ///< the limit on objects, or on the table's memory, is reached
    not_stored,        ///< a disk is full or fails
  };
  Kind kind = Kind::too_few_replicas;
  std::string message;  ///< for the client: what happened, with figures, and what to do
};

/// `space` is a bucket's name or another short text that the caller chooses; spaces need not be
/// created. Spaces and keys are arbitrary bytes, at most name_bytes_max together.
class ObjectTable {
 public:
  static constexpr std::size_t name_bytes_max = 1280;

  using Object = std::shared_ptr<const StoredObject>;
  /// Runs once, after the call has returned. nullopt: `objects.replicas` nodes have the change, and
  /// the object's pieces, on disk.
  using Written = std::function<void(std::optional<ObjectWriteFailure>)>;
  /// Returns false to end the scan. It must not change the table.
  using Visitor = std::function<bool(std::string_view key, const Object& object)>;

  /// Holds a lock, or the place in its queue, until it is destroyed.
  using Lock = std::shared_ptr<void>;

  virtual ~ObjectTable() = default;

  /// True for the spaces that the S3 API keeps for itself.
  [[nodiscard]] static bool is_internal(std::string_view space) { return space.starts_with('/'); }

  /// False after a start, until the table has been compared with another node's. A missing key
  /// proves nothing until then. A node that has a table from its last run stops waiting after a few
  /// seconds; a new one never does.
  [[nodiscard]] virtual bool is_synced() const = 0;
  /// Null if there is none. Does no I/O.
  [[nodiscard]] virtual Object find(std::string_view space, std::string_view key) const = 0;
  /// True if the table has a tombstone for the key, which is more than not having the key.
  [[nodiscard]] virtual bool is_deleted(std::string_view space, std::string_view key) const = 0;
  /// Visits the keys of the space that have a tombstone.
  virtual void scan_deleted(std::string_view space,
                            const std::function<void(std::string_view key)>& visit) const = 0;
  /// Those that have objects.
  [[nodiscard]] virtual std::vector<std::string> spaces() const = 0;
  /// Visits the objects of the space from `first_key` on, in byte order. Does no I/O.
  virtual void scan(std::string_view space, std::string_view first_key,
                    const Visitor& visit) const = 0;
  /// Tells the BlobStore which nodes keep the object's piece. Call it before opening that piece.
  virtual void locate(std::string_view space, std::string_view key, const Piece& piece) = 0;

  /// @param object  each of its pieces has a live writer, or belongs to an object of the table
  /// @param placement  objects that one node writes with the same text get the same holders
  virtual void put(std::string space, std::string key, StoredObject object,
                   std::string_view placement, Written done) = 0;
  /// Keys that do not exist are no error.
  virtual void remove(std::string space, std::vector<std::string> keys, Written done) = 0;

  /// Asks for a lock on a name. It excludes other nodes as long as all see the same members. Those
  /// that get it later see what was acknowledged under it.
  /// @param granted  runs once, after the call has returned, unless the lock is destroyed first
  [[nodiscard]] virtual Lock lock(std::string_view name, std::function<void()> granted) = 0;
  /// True on one of the nodes, which should do the housekeeping for this name.
  [[nodiscard]] virtual bool is_responsible(std::string_view name) const = 0;
  /// The Unix time that most nodes agree on, by which `modified_ms` is set.
  [[nodiscard]] virtual std::uint64_t now_ms() = 0;
};

}  // namespace waggle::content
