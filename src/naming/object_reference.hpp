// How users name an object, the objects below a prefix, or a URL, and which files those become.
#pragma once

#include "trees/file_error.hpp"
#include "trees/file_filter.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

/// Of one `waggle get` or `waggle warm`.
inline constexpr std::size_t selected_objects_max = 1'000'000;

struct ObjectReference {
  std::string bucket;  ///< empty for a URL
  std::string key;     ///< or a prefix; plain text, not percent-encoded
  std::string url;     ///< its query may be a secret

  /// True if the text starts with s3://, http:// or https://.
  [[nodiscard]] static bool has_scheme(std::string_view typed);
  /// The same where an image may be meant: a URL with a tag, an @digest or /manifests/ is one.
  [[nodiscard]] static bool is_meant(std::string_view typed);
  /// Reads s3://BUCKET[/KEY] or an http(s) URL. The error does not repeat the text.
  [[nodiscard]] static FileResult<ObjectReference> parse(std::string_view typed);

  [[nodiscard]] bool is_url() const { return bucket.empty(); }
  /// True for a bucket alone, and for a key that ends in "/".
  [[nodiscard]] bool is_directory() const;
  /// What parse() reads.
  [[nodiscard]] std::string to_string() const;
  /// Without a URL's query: for messages, logs and pins.
  [[nodiscard]] std::string shown() const;
  /// The last segment, decoded; empty if that cannot be a file's name.
  [[nodiscard]] std::string file_name() const;
};

struct SelectedObject {
  std::string key;
  std::string path;  ///< the key after the last "/" of the prefix
  std::uint64_t size = 0;
  std::string etag;  ///< without quotes
};

/// True if the key ends in "/". It becomes no file even if it has content, as Google's console
/// gives it.
[[nodiscard]] bool is_folder(const SelectedObject& object);

/// Empty, unless the prefix is a whole directory's name and also the beginning of other names.
[[nodiscard]] std::string sibling_warning(const ObjectReference& prefix,
                                          const std::vector<SelectedObject>& objects);

/// Collects the keys that are listed below a prefix. Empty folders are left out.
class ObjectSelection {
 public:
  ObjectSelection(std::string prefix, FileFilter filter);

  /// Fails beyond selected_objects_max.
  [[nodiscard]] FileResult<void> add(const std::string& key, std::uint64_t size,
                                     const std::string& etag);
  /// Fails if there is no object. @param as_files  all folders are left out, and it also fails if a
  /// path could leave its directory, or is another path's directory
  [[nodiscard]] FileResult<std::vector<SelectedObject>> take(bool as_files);

 private:
  std::string prefix_;
  FileFilter filter_;
  std::vector<SelectedObject> objects_;
  bool has_filtered_ = false;
};

}  // namespace waggle::mirror
