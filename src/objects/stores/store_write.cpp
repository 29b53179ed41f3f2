// An unknown operation on a key counts as a write of it, because it may change the headers.
#include "objects/stores/store_write.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <set>

namespace waggle::mirror::s3 {

StoreWrite StoreWrite::of(std::string_view method, const Request& request, const Fields& headers) {
  const Operation operation = request.operation;
  const bool is_select = method == "POST" && request.parameter("select");
  const bool is_other_write = operation == Operation::other && method != "GET" &&
                              method != "HEAD" && !is_select && !request.name.key.empty();
  const bool is_delete = operation == Operation::delete_object;
  if (operation != Operation::put_object && operation != Operation::copy_object &&
      operation != Operation::complete_multipart_upload && !is_delete && !is_other_write)
    return {};
  StoreWrite write;
  // A copy onto itself changes only the metadata.
  const bool keeps_bytes = (is_other_write && !request.rename_source) ||
                           request.parameter("versionId") ||
                           (request.copy_source && request.copy_source->key == request.name.key);
  write.changes.push_back({request.name.key, !keeps_bytes});
  if (request.rename_source) write.changes.push_back({request.rename_source->key, true});
  const auto extracts = [](const auto& field) {
    return to_lower(field.first).find("snowball") != std::string::npos;
  };
  write.has_other_keys =
      std::ranges::any_of(headers, extracts) || std::ranges::any_of(request.query, extracts);
  return write;
}

std::vector<content::SubjectId> StoreWrite::entries(std::string_view bucket,
                                                    unsigned status) const {
  using content::Subject;
  const bool is_done = status / 100 == 2;
  // A failed condition shows that the client, and so perhaps the cache, knew an old version.
  const bool is_conflict = status == 404 || status == 409 || status == 412;
  if (status / 100 == 4 && !is_conflict) return {};
  std::set<content::SubjectId> ids;
  for (const Change& change : changes) {
    std::vector<content::SubjectId> changed = Subject::changed_by(bucket, change.key);
    if (is_done && change.ends_version) ids.insert(content::deletion_of(changed.front()));
    if (has_other_keys) changed.push_back(Subject::of_object(bucket, change.key).bucket);
    for (const content::SubjectId id : changed) ids.insert(is_done ? id : content::attempt_of(id));
  }
  return {ids.begin(), ids.end()};
}

}  // namespace waggle::mirror::s3
