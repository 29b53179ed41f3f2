// Answers ListObjects without the store, from the pages of one complete listing of a prefix.
// Format of the stored pages: docs/internals/cache-format.md.
#pragma once

#include "content/object_table.hpp"
#include "objects/s3/listing.hpp"
#include "objects/s3/s3_request.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace waggle::mirror::s3 {

/// Turns a continuation token of an OfflineListing into `start-after`, which the store understands.
void replace_offline_token(Request& request);

/// Takes from the pages what one response needs. It skips those inside a common prefix.
class OfflineListing {
 public:
  /// @param request  must outlive the object  @pre replace_offline_token() has seen it
  /// @param index  for each page its last key, with the page's hash as the ETag
  OfflineListing(const Request& request, std::vector<ListedObject> index);

  /// False if the request continues a listing of the store, or asks for more than a page keeps.
  [[nodiscard]] static bool can_answer(const Request& request);
  /// The hash of the page to add next; nullopt if there are enough.
  [[nodiscard]] std::optional<std::string> next_page();
  void add_page(const std::vector<ListedObject>& objects);
  [[nodiscard]] std::variant<std::string, Error> response() const;

 private:
  const Request& request_;
  std::string prefix_;
  std::string delimiter_;
  std::vector<ListedObject> index_;
  std::size_t next_index_ = 0;
  std::string next_key_;  ///< the least that is of use
  /// One object stands for each common prefix.
  std::map<std::string, content::ObjectTable::Object, std::less<>> entries_;
};

}  // namespace waggle::mirror::s3
