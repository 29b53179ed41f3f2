// A key is taken as typed, like the AWS CLI does: blanks, "%" and "?" are part of it.
#include "naming/object_reference.hpp"

#include "base/digest.hpp"
#include "base/text.hpp"
#include "http/url.hpp"
#include "mirror/oci/image.hpp"
#include "trees/file_names.hpp"

#include <boost/url/pct_string_view.hpp>

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

constexpr std::string_view s3_scheme = "s3://";

bool starts_with_scheme(std::string_view typed, std::string_view scheme) {
  return iequals(trim_pasted(typed).substr(0, scheme.size()), scheme);
}

/// All three mean the node's bucket of that name, whatever its provider is.
bool names_bucket(std::string_view typed) {
  return starts_with_scheme(typed, s3_scheme) || starts_with_scheme(typed, "gs://") ||
         starts_with_scheme(typed, "az://");
}

FileResult<ObjectReference> parse_url_reference(std::string_view typed) {
  const std::string_view pasted = trim_pasted(typed);
  if (pasted.find_first_of("\t\r\n") != std::string_view::npos)
    return FileError{"it has a tab or a line break; give one URL"};
  // Browsers show blanks, bars and the like unescaped.
  std::string text = escape_illegal_url(pasted.substr(0, pasted.find('#')));
  const auto url = Url::parse(text);
  if (!url) return FileError{"it is not a valid URL"};
  if (!url->userinfo.empty()) return FileError{"a URL with a user name or password is not fetched"};
  const std::size_t path = std::min(text.find_first_of("/?", text.find("://") + 3), text.size());
  text.replace(0, path, to_lower(text.substr(0, path)));
  return ObjectReference{"", "", std::move(text)};
}

FileResult<void> check_object_paths(const std::vector<SelectedObject>& sorted) {
  for (const SelectedObject& object : sorted) {
    if (!is_safe_path(object.path)) {
      return FileError{"the key " + quote_name(object.key) +
                       " cannot be a file's name; leave it out with --exclude"};
    }
    const std::string directory = object.path + "/";
    const auto below = std::ranges::lower_bound(sorted, directory, {}, &SelectedObject::path);
    if (below != sorted.end() && below->path.starts_with(directory)) {
      return FileError{"the key " + quote_name(object.key) + " is also the directory of " +
                       quote_name(below->key) + "; leave one out with --exclude"};
    }
  }
  return {};
}

}  // namespace

bool ObjectReference::has_scheme(std::string_view typed) {
  return names_bucket(typed) || starts_with_scheme(typed, "http://") ||
         starts_with_scheme(typed, "https://");
}

bool ObjectReference::is_meant(std::string_view typed) {
  if (!has_scheme(typed)) return false;
  if (names_bucket(typed) || !ImageName::parse(typed)) return true;
  const std::string text = to_lower(trim_pasted(typed));
  const std::string last = text.substr(text.rfind('/') + 1);
  if (text.find("/v2/") < text.find("/manifests/") && text.find("/manifests/") != std::string::npos)
    return false;
  return last.find_first_of(":@") == std::string::npos || Digest::parse(last).has_value();
}

FileResult<ObjectReference> ObjectReference::parse(std::string_view typed) {
  if (!has_scheme(typed)) return FileError{"it is neither s3://BUCKET/KEY nor a URL"};
  if (!names_bucket(typed)) return parse_url_reference(typed);
  const std::string_view name = typed.substr(typed.find("://") + 3);
  const std::size_t slash = std::min(name.find('/'), name.size());
  ObjectReference reference{std::string(trim_pasted(name.substr(0, slash))),
                            std::string(name.substr(std::min(slash + 1, name.size()))), ""};
  if (reference.bucket.empty() || !std::ranges::all_of(reference.bucket, is_token_char))
    return FileError{"it names no bucket; write s3://BUCKET/KEY"};
  return reference;
}

bool ObjectReference::is_directory() const {
  return !is_url() && (key.empty() || key.ends_with('/'));
}

std::string ObjectReference::to_string() const {
  return is_url() ? url : std::string(s3_scheme) + bucket + "/" + key;
}

std::string ObjectReference::shown() const {
  return is_url() ? url.substr(0, url.find('?')) : to_string();
}

std::string ObjectReference::file_name() const {
  const std::string text = shown();
  const std::size_t slash = text.rfind('/');
  if (slash < text.find("://") + 3) return {};
  std::string name = text.substr(slash + 1);
  if (is_url()) {
    const auto encoded = boost::urls::make_pct_string_view(name);
    name = encoded ? encoded->decode() : std::string();
  }
  return is_safe_path(name) && name.find('/') == std::string::npos ? name : std::string();
}

bool is_folder(const SelectedObject& object) { return object.key.ends_with('/'); }

std::string sibling_warning(const ObjectReference& prefix,
                            const std::vector<SelectedObject>& objects) {
  const auto is_inside = [directory = prefix.key + "/"](const SelectedObject& object) {
    return object.key.starts_with(directory);
  };
  const auto sibling = std::ranges::find_if_not(objects, is_inside);
  if (prefix.is_directory() || sibling == objects.end() || std::ranges::none_of(objects, is_inside))
    return {};
  return "the prefix also matches " + quote_name(sibling->key) +
         "; end it with / to get only the directory";
}

ObjectSelection::ObjectSelection(std::string prefix, FileFilter filter)
    : prefix_(std::move(prefix)), filter_(std::move(filter)) {}

FileResult<void> ObjectSelection::add(const std::string& key, std::uint64_t size,
                                      const std::string& etag) {
  if (!key.starts_with(prefix_) || (key.ends_with('/') && size == 0)) return {};
  std::string path = key.substr(prefix_.rfind('/') + 1);
  if (!filter_.accepts(path)) {
    has_filtered_ = true;
    return {};
  }
  if (objects_.size() == selected_objects_max) {
    return FileError{"it has more objects than the limit of " +
                     std::to_string(selected_objects_max) + "; name a longer prefix"};
  }
  objects_.push_back({key, std::move(path), size, etag});
  return {};
}

FileResult<std::vector<SelectedObject>> ObjectSelection::take(bool as_files) {
  if (as_files) std::erase_if(objects_, is_folder);
  if (objects_.empty()) {
    return FileError{has_filtered_ ? "--include and --exclude leave no object"
                                   : "no object has this prefix"};
  }
  std::ranges::sort(objects_, {}, &SelectedObject::path);
  const auto repeated = std::ranges::unique(objects_, {}, &SelectedObject::path);
  objects_.erase(repeated.begin(), repeated.end());
  if (as_files) {
    if (const auto checked = check_object_paths(objects_); !checked) return checked.error();
  }
  return std::exchange(objects_, {});
}

}  // namespace waggle::mirror
