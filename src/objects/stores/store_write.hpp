// What a client's request may change at a backing store, and the entries for the log of writes.
#pragma once

#include "content/versions/subject.hpp"
#include "objects/s3/s3_request.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror::s3 {

struct StoreWrite {
  struct Change {
    std::string key;
    bool ends_version = false;  ///< the current version's bytes are deleted or replaced
  };

  std::vector<Change> changes;
  bool has_other_keys = false;  ///< the store unpacks an archive

  /// Without the keys of a batch delete, which are in its body.
  [[nodiscard]] static StoreWrite of(std::string_view method, const Request& request,
                                     const Fields& headers);
  /// Empty if the store has refused the request for a reason that says nothing about the object.
  /// @param bucket  as the store names it  @param status  0: there was no response
  [[nodiscard]] std::vector<content::SubjectId> entries(std::string_view bucket,
                                                        unsigned status) const;
};

}  // namespace waggle::mirror::s3
