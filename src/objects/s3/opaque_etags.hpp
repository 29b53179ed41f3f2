// Many S3 clients take an ETag without a hyphen for the MD5 sum of the object, and Azure's is none.
// So clients see it with the part count of a multipart upload. Records, segments and messages
// between nodes have it without, which keeps them the same in all releases. A core.
#pragma once

#include "base/text.hpp"

#include <string>
#include <string_view>

namespace waggle::mirror::s3 {

inline constexpr std::string_view part_count_suffix = "-1";

/// @param etag  with or without quotes, which may be those of XML
[[nodiscard]] inline std::string with_part_count(std::string_view etag) {
  std::size_t end = etag.size();
  for (const std::string_view quote : {"\"", "&quot;"}) {
    if (etag.ends_with(quote)) end -= quote.size();
  }
  return etag.empty() ? std::string() : std::string(etag).insert(end, part_count_suffix);
}

/// Undoes that, and leaves other text as it is. @param list  an ETag, or the value of a condition
[[nodiscard]] inline std::string without_part_counts(std::string_view list) {
  std::string plain;
  for (std::string_view item : split_at(list, ',')) {
    const bool is_quoted = trim(item).ends_with('"');
    std::string_view stem = trim(item);
    stem.remove_suffix(is_quoted ? 1 : 0);
    if (!stem.ends_with(part_count_suffix)) {
      plain += item;
    } else {
      plain.append(stem, 0, stem.size() - part_count_suffix.size()).append(is_quoted ? "\"" : "");
    }
    plain += ',';
  }
  plain.pop_back();
  return plain;
}

/// with_part_count() for each ETag in a document of S3.
[[nodiscard]] inline std::string with_part_counts(std::string_view xml) {
  constexpr std::string_view open = "<ETag>";
  std::string marked;
  for (;;) {
    const std::size_t start = xml.find(open);
    const std::size_t end = xml.find("</ETag>", start);
    if (end == std::string_view::npos) return marked.append(xml);
    const std::size_t text = start + open.size();
    marked.append(xml, 0, text).append(with_part_count(xml.substr(text, end - text)));
    xml.remove_prefix(end);
  }
}

}  // namespace waggle::mirror::s3
