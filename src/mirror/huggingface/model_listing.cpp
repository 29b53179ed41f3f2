// An entry of a tree is {"type", "path", "size", "oid"}, and for an LFS file "lfs": {"oid",
// "size"}.
#include "mirror/huggingface/model_listing.hpp"

#include "base/files/json_text.hpp"
#include "mirror/huggingface/hub_record.hpp"
#include "trees/file_names.hpp"

#include <nlohmann/json.hpp>

#include <utility>

namespace waggle::mirror {
namespace {

FileResult<TreeFile> listed_file(const nlohmann::json& entry, const std::string& path) {
  if (!is_safe_path(path)) {
    return FileError{"the repository has a file named " + quote_name(path) +
                     ", which is not a safe relative path; exclude it to get the others"};
  }
  const auto lfs = entry.find("lfs");
  const bool is_lfs = lfs != entry.end() && lfs->is_object();
  const nlohmann::json& sized = is_lfs && lfs->contains("size") ? *lfs : entry;
  const auto size = sized.find("size");
  if (size == sized.end() || !size->is_number_unsigned())
    return FileError{"the Hub lists " + quote_name(path) + " without a size"};
  // In a "Xet V2" repository a large file has no `lfs`, and its oid is that of a pointer.
  const bool is_xet_only = !is_lfs && !text_in(entry, "xetHash").empty();
  const std::string hash = is_xet_only ? "" : text_in(is_lfs ? *lfs : entry, "oid");
  TreeFile file{path, size->get<std::uint64_t>(), is_lfs && is_lower_hex(hash, 64) ? hash : ""};
  if (!is_lfs && is_commit(hash) && (hash.size() == 40 || file.size <= hub_own_git_bytes_max))
    file.set_git_id(hash);
  return file;
}

}  // namespace

FileResult<std::string> parse_model_commit(std::string_view info_json) {
  std::string commit = text_in(parse_json(info_json), "sha");
  if (!is_commit(commit)) return FileError{"the Hub's answer about the revision names no commit"};
  return {boost::system::in_place_value, std::move(commit)};
}

ModelListing::ModelListing(FileFilter filter, std::string path)
    : filter_(std::move(filter)), path_(std::move(path)) {}

bool ModelListing::selects(const std::string& path) const {
  return (path_.empty() || path == path_ || path.starts_with(path_ + "/")) && filter_.accepts(path);
}

FileResult<void> ModelListing::add_page(std::string_view tree_json) {
  if (++page_count_ > model_pages_max)
    return FileError{"the list of files has more than the limit of 100000 pages"};
  const auto page = parse_json(tree_json);
  if (!page.is_array()) return FileError{"the Hub's answer is not a list of files"};
  for (const nlohmann::json& entry : page) {
    const std::string type = text_in(entry, "type");
    if (type.empty()) return FileError{"the Hub's list of files has an entry without a type"};
    if (type != "file") continue;
    ++listed_count_;
    const std::string path = text_in(entry, "path");
    if (!selects(path)) continue;
    const auto file = listed_file(entry, path);
    if (!file) return file.error();
    if (files_.emplace(path, *file).first->second != *file)
      return FileError{"the Hub lists " + quote_name(path) + " twice, with different content"};
    if (files_.size() > model_files_max)
      return FileError{"more than the limit of 1000000 files are selected; include fewer"};
  }
  return {};
}

FileResult<std::vector<TreeFile>> ModelListing::files() const {
  if (files_.empty() && !path_.empty())
    return FileError{"none of the repository's files at " + quote_name(path_) +
                     " matches, or it has no such path"};
  if (listed_count_ == 0) return FileError{"the repository has no files at this revision"};
  if (files_.empty()) {
    return FileError{"none of the repository's " + std::to_string(listed_count_) +
                     " files matches; a pattern must match the whole path, as '*.json' does"};
  }
  std::vector<TreeFile> files;
  for (const auto& [path, file] : files_) {
    const auto below = files_.lower_bound(path + "/");
    if (below != files_.end() && below->first.starts_with(path + "/"))
      return FileError{"the Hub lists " + quote_name(path) + " as a file and as a directory"};
    files.push_back(file);
  }
  return files;
}

}  // namespace waggle::mirror
