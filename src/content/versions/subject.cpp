// Keys are compared without empty path segments, because some stores ignore those.
#include "content/versions/subject.hpp"

#include "base/digest.hpp"

#include <string>

namespace waggle::content {
namespace {

std::string without_empty_segments(std::string_view key) {
  std::string path;
  for (const char c : key) {
    if (c != '/' || (!path.empty() && path.back() != '/')) path += c;
  }
  return path;
}

std::uint64_t subject_hash(char kind, std::string_view bucket, std::string_view path) {
  std::string text(1, kind);
  text.append(bucket).append("/").append(path);
  return load_le<std::uint64_t>(sha256_of(as_bytes(text)).bytes());
}

/// The first `depth` directories of the path, or all that it has.
std::string_view directories_of(std::string_view path, std::size_t depth) {
  std::size_t end = 0;
  for (; depth > 0 && path.find('/', end) != std::string_view::npos; --depth)
    end = path.find('/', end) + 1;
  return path.substr(0, end);
}

SubjectId subject_id(char kind, std::string_view bucket, std::string_view path) {
  const std::uint64_t scope = subject_hash('s', bucket, directories_of(path, 1)) << 48U;
  return plain_id(scope | (subject_hash(kind, bucket, path) >> 16U));
}

SubjectId bucket_id(std::string_view bucket) { return plain_id(subject_hash('b', bucket, {})); }

}  // namespace

Subject Subject::of_object(std::string_view bucket, std::string_view key) {
  return {subject_id('o', bucket, without_empty_segments(key)), bucket_id(bucket)};
}

Subject Subject::of_listing(std::string_view bucket, std::string_view prefix) {
  const std::string path = without_empty_segments(prefix);
  return {subject_id('l', bucket, directories_of(path, directory_depth_max)), bucket_id(bucket)};
}

std::vector<SubjectId> Subject::changed_by(std::string_view bucket, std::string_view key) {
  const std::string path = without_empty_segments(key);
  std::vector<SubjectId> ids{subject_id('o', bucket, path)};
  for (std::size_t depth = 0; depth <= directory_depth_max; ++depth) {
    const SubjectId id = subject_id('l', bucket, directories_of(path, depth));
    if (id == ids.back()) break;
    ids.push_back(id);
  }
  return ids;
}

}  // namespace waggle::content
