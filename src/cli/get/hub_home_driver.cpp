// A variable that is set but empty counts as unset.
#include "cli/get/hub_home_driver.hpp"

#include "base/files/secret_text.hpp"
#include "base/io/environment_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "trees/file_names.hpp"
#include "trees/mount_point_driver.hpp"
#include "trees/tree_writer_driver.hpp"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <initializer_list>

namespace waggle::cli {
namespace {

using mirror::FileError;
using mirror::FileResult;

constexpr std::size_t token_file_bytes_max = 64 * limits::KiB;

/// Expands "~", $NAME and ${NAME} as huggingface_hub does, since a pod's `env` has no shell.
std::string expanded_path(std::string path) {
  if (path == "~" || path.starts_with("~/")) {
    std::string home = first_variable({"HOME"});
    if (const passwd* user = home.empty() ? ::getpwuid(::getuid()) : nullptr) home = user->pw_dir;
    if (!home.empty()) path.replace(0, 1, home);
  }
  for (std::size_t at = path.find('$'); at != std::string::npos; at = path.find('$', at)) {
    const std::size_t braces = path.compare(at, 2, "${") == 0 ? 1 : 0;
    const std::size_t begin = at + 1 + braces;
    std::size_t end = begin;
    while (std::isalnum(static_cast<unsigned char>(path[end])) != 0 || path[end] == '_') ++end;
    const char* value = std::getenv(path.substr(begin, end - begin).c_str());
    const bool is_known = value != nullptr && (braces == 0 || path[end] == '}');
    if (is_known) path.replace(at, end + braces - at, value);
    at += is_known ? std::string_view(value).size() : 1;
  }
  return path;
}

/// The path in one of the variables, else `name` in HF_HOME.
std::string hub_path(std::initializer_list<const char*> variables, const std::string& name) {
  if (const std::string path = first_variable(variables); !path.empty()) return expanded_path(path);
  std::string home = first_variable({"HF_HOME"});
  const std::string caches = first_variable({"XDG_CACHE_HOME"});
  if (home.empty()) home = (caches.empty() ? "~/.cache" : caches) + "/huggingface";
  return (std::filesystem::path(expanded_path(home)) / name).string();
}

}  // namespace

FileResult<std::string> read_hub_token() {
  const std::string is_off = mirror::to_lower(first_variable({"HF_HUB_DISABLE_IMPLICIT_TOKEN"}));
  if (is_off == "1" || is_off == "on" || is_off == "yes" || is_off == "true") return {};
  std::string place = "HF_TOKEN";
  std::string token(mirror::trim_pasted(first_variable({"HF_TOKEN", "HUGGING_FACE_HUB_TOKEN"})));
  if (token.empty()) {
    place = hub_path({"HF_TOKEN_PATH"}, "token");
    // In a shared HF_HOME the file may be another user's; public repositories work without it.
    const auto text = read_file(place, token_file_bytes_max);
    token = text ? *text : "";
  }
  mirror::ParsedToken parsed = mirror::parse_token(token);
  if (!parsed.problem.empty()) return FileError{"the token in " + place + ": " + parsed.problem};
  return {boost::system::in_place_value, std::move(parsed.token)};
}

FileResult<HubCacheFolder> HubCacheFolder::create(const mirror::ModelReference& model) {
  std::error_code error;
  const auto cache = hub_path({"HF_HUB_CACHE", "HUGGINGFACE_HUB_CACHE"}, "hub");
  HubCacheFolder folder;
  folder.path_ = (std::filesystem::absolute(cache, error) / model.cache_folder()).string();
  if (const auto outside = mirror::check_outside_volumes(folder.path_); !outside)
    return outside.error();
  for (const char* part : {"/blobs", "/snapshots"}) {
    if (!error) std::filesystem::create_directories(folder.path_ + part, error);
  }
  if (error) {
    return FileError{"cannot create " + mirror::quote_name(folder.path_) + ": " + error.message() +
                     "\n  set HF_HOME, or name a directory with -o"};
  }
  return folder;
}

FileResult<void> HubCacheFolder::link(const std::string& revision, const std::string& commit,
                                      std::span<const mirror::TreeFile> files) const {
  auto directory = mirror::TreeWriter::open_below(path_ + "/snapshots", commit);
  if (!directory) return directory.error();
  std::vector<mirror::TreeFile> links(files.begin(), files.end());
  for (mirror::TreeFile& link : links) {
    link.kind = mirror::TreeFile::Kind::link;
    link.target = "../../blobs/" + link.hub_id();
    for (auto depth = std::ranges::count(link.path, '/'); depth > 0; --depth)
      link.target.insert(0, "../");
  }
  if (const auto linked = directory->add_entries(links); !linked) return linked.error();
  if (auto published = directory->publish(links); !published || revision == commit)
    return published;
  return write_ref(revision, commit);
}

FileResult<void> HubCacheFolder::write_ref(const std::string& revision,
                                           const std::string& commit) const {
  const mirror::TreeFile ref{"refs/" + revision, commit.size(), sha256_of(as_bytes(commit)).hex()};
  auto directory = mirror::TreeWriter::open(path_);
  if (!directory) return directory.error();
  auto file = directory->begin(ref);
  if (!file) return file.error();
  FileResult<void> written = file->restart();
  if (written) written = file->append(as_bytes(commit));
  if (written) written = file->finish();
  return written ? directory->publish({&ref, 1}) : written;
}

}  // namespace waggle::cli
