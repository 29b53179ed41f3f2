// The operations on local buckets, except reading an object.
#pragma once

#include "content/object_table.hpp"
#include "objects/api/object_reads_driver.hpp"
#include "objects/api/object_writes_driver.hpp"
#include "objects/api/s3_call_driver.hpp"

#include <boost/asio/awaitable.hpp>

#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace waggle::mirror::s3 {

class Grant;

struct LocalReply {
  unsigned status = 200;
  Fields headers;
  std::string xml;
};

struct LocalServices {
  const content::ObjectTable& table;
  ObjectReads& reads;
  ObjectWrites& writes;
  const Grant* grant = nullptr;  ///< for the keys of DeleteObjects; null: no limits
};

/// @pre the table is synced, and the bucket exists unless the request creates it
boost::asio::awaitable<std::variant<LocalReply, Error>> run_local_operation(LocalServices services,
                                                                            Call* call);

/// True if the request's bucket exists. A deletion under way may yet be undone, so it is awaited.
boost::asio::awaitable<bool> await_bucket(const content::ObjectTable* table, ObjectWrites* writes,
                                          Call* call);

[[nodiscard]] Error table_unsynced();
[[nodiscard]] Error no_such_bucket(std::string_view bucket);
/// Local buckets know only the version "null".
[[nodiscard]] std::optional<Error> check_version_id(std::string_view version_id);

}  // namespace waggle::mirror::s3
