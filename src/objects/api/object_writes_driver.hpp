// Stores request bodies in the cache, and awaits changes to the ObjectTable.
#pragma once

#include "base/time.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/blob_writer.hpp"
#include "content/object_table.hpp"
#include "objects/api/s3_call_driver.hpp"
#include "objects/s3/body_checks.hpp"

#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace waggle::mirror::s3 {

/// Of one PUT or one part, as in S3.
inline constexpr std::uint64_t put_bytes_max = std::uint64_t{5} << 30;

/// An object whose bytes are here, but which the table does not have yet.
struct NewObject {
  content::StoredObject object;
  std::unique_ptr<content::BlobWriter> writer;  ///< keeps the piece in the cache; may be null
};

/// Keys of one space.
struct Removal {
  std::string space;
  std::vector<std::string> keys;
};

/// All calls on the node's thread. A wait for the table ends when the client goes; the change goes
/// on.
class ObjectWrites {
 public:
  /// Both must outlive the object.
  ObjectWrites(content::ObjectTable& table, content::BlobWriters& writers)
      : table_(table), writers_(writers) {}

  /// Reads and checks the body. The object gets its size, ETag, content and checksum headers.
  /// @param headers  that announce the body's digests
  /// @param may_inline  a small body goes into the object itself
  boost::asio::awaitable<std::variant<NewObject, Error>> receive(
      HttpExchange* exchange, RequestBody* body, Fields headers,
      std::optional<ChecksumAlgorithm> wanted_checksum, bool may_inline);

  boost::asio::awaitable<std::optional<Error>> put(HttpExchange* exchange, std::string space,
                                                   std::string key, NewObject object,
                                                   std::string placement);
  /// Begins all removals before it waits for any.
  boost::asio::awaitable<std::optional<Error>> remove(HttpExchange* exchange,
                                                      std::vector<Removal> removals);
  /// Waits for the lock on a bucket, or with an id, on one of its uploads. Null if the client goes
  /// first.
  boost::asio::awaitable<content::ObjectTable::Lock> lock(HttpExchange* exchange,
                                                          std::string bucket,
                                                          std::string upload_id);

 private:
  using Writers = std::list<std::unique_ptr<content::BlobWriter>>;

  content::ObjectTable& table_;
  content::BlobWriters& writers_;
  /// Those of the puts that the table has not answered.
  std::shared_ptr<Writers> held_ = std::make_shared<Writers>();
};

/// For a request whose client has gone.
[[nodiscard]] Error connection_closed();

/// Presents `size` bytes of an object, from `offset` on, as a request's body.
/// @param source  null if size is 0
[[nodiscard]] std::unique_ptr<RequestBody> open_copied_body(
    HttpExchange& exchange, std::unique_ptr<content::BlobReader> source, std::uint64_t offset,
    std::uint64_t size);

/// Reads and checks a body of at most xml_bytes_max.
boost::asio::awaitable<std::variant<std::string, Error>> read_document(Call* call);

/// Polls until the condition holds, the time is up or the client is gone. Returns the condition.
boost::asio::awaitable<bool> poll_until(HttpExchange* exchange, std::function<bool()> condition,
                                        Duration patience);

}  // namespace waggle::mirror::s3
