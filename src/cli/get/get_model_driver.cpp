// `waggle get hf:...`: resolves the revision once, and takes listing and files from that commit.
#include "base/user_text.hpp"
#include "cli/get/get_options.hpp"
#include "cli/get/hub_home_driver.hpp"
#include "cli/get/local_node_driver.hpp"
#include "cli/get/mirror_client_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "content/version_choice.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "mirror/huggingface/hub_record.hpp"
#include "trees/file_error.hpp"
#include "trees/file_hasher_driver.hpp"

#include <fmt/format.h>

#include <filesystem>
#include <map>
#include <set>

namespace waggle::cli {
namespace {

using mirror::FileResult;
using mirror::TreeFile;

class ModelGetter {
 public:
  ModelGetter(const GetOptions& get, const mirror::ModelReference& model,
              const DownloadSettings& settings, Progress& progress)
      : get_(get),
        model_(model),
        settings_(settings),
        progress_(progress),
        client_(settings.access, progress_) {}

  FileResult<void> run() {
    // First, so that a command which has waited for another one does not undo its newer commit.
    if (!get_.output.empty() && mirror::TreeWriter::may_be_in_use(get_.output)) {
      if (auto opened = open(get_.output, {}); !opened) return opened;
    }
    FileResult<void> done = resolve();
    if (done) done = list();
    if (done) done = find_hidden_hashes();
    if (!done) return done;
    settings_.access = client_.access();
    return get_.output.empty() ? into_cache() : into_directory();
  }

  void print(bool as_json) const {
    if (!warning_.empty()) print_error("warning: " + warning_);
    std::uint64_t size = 0;
    auto files = nlohmann::ordered_json::array();
    for (const TreeFile& file : files_) {
      size += file.size;
      files.push_back({{"path", file.path},
                       {"size", file.size},
                       {"hash", file.hash},
                       {"source", to_text(sources_.at(stored_path(file)))}});
    }
    if (as_json) {
      nlohmann::ordered_json result = {{"model", model_.to_string()},
                                       {"commit", commit_},
                                       {"path", path_},
                                       {"size", size},
                                       {"fetched_bytes", progress_.fetched_bytes()},
                                       {"files", files}};
      if (!warning_.empty()) result["warning"] = warning_;
      print_json(result);
      return;
    }
    fmt::print(stderr, "{} at {}: {} {}, {}; fetched {} in {}\n", model_.to_string(),
               commit_.substr(0, 12), files_.size(), files_.size() == 1 ? "file" : "files",
               format_bytes(size), format_bytes(progress_.fetched_bytes()),
               format_seconds(progress_.seconds()));
    print_path(path_);
  }

 private:
  FileResult<void> resolve() {
    commit_ = model_.revision;
    if (mirror::is_commit(commit_)) return {};
    MirrorRequest request{"GET", model_.info_route().target()};
    request.headers.emplace_back(mirror::command_header, "true");
    const auto info = client_.call(request);
    if (!info) return info.error();
    const auto commit = mirror::parse_model_commit(info->body);
    if (!commit) return commit.error();
    commit_ = *commit;
    if (info->head.header(mirror::last_known_header) == "true")
      warning_ = content::last_known_warning(model_.repository + "@" + commit_, "the Hub");
    return {};
  }

  FileResult<void> list() {
    mirror::ModelListing listing(get_.filter, model_.path);
    const std::string first = model_.tree_route(commit_).target();
    std::set<std::string> seen;
    for (std::string target = first; seen.insert(target).second;) {
      const auto page = client_.document(target);
      if (!page) return page.error();
      if (auto added = listing.add_page(page->body); !added) return added;
      const std::string next = mirror::next_link(page->head.header("link"));
      if (next.empty()) {
        auto files = listing.files();
        if (!files) return files.error();
        files_ = std::move(*files);
        return {};
      }
      // Whatever host the link names, the next page is asked of the mirror.
      const auto url = settings_.access.url.resolve(next);
      const std::size_t api = url ? url->target.find("/api/") : std::string::npos;
      if (api == std::string::npos) break;
      target = url->target.substr(api);
    }
    return mirror::FileError{"the list of files has a link that leads to no new page"};
  }

  /// For a caller without access to a gated repository, this ends with the Hub's refusal.
  FileResult<void> find_hidden_hashes() {
    for (TreeFile& file : files_) {
      if (!file.hash.empty()) continue;
      const auto head = client_.head(target_of(file));
      if (!head) return head.error();
      mirror::HubRecord record;
      const std::string linked = head->header("x-linked-etag");
      record.set_entity_tag(linked.empty() ? head->header("etag") : linked);
      file.hash = record.entity_tag();
      // Some mirrors of the Hub give no hash at all.
      if (file.hash.empty()) file.hash = mirror::version_as_hash(target_of(file), commit_);
    }
    return {};
  }

  [[nodiscard]] std::string target_of(const TreeFile& file) const {
    return model_.file_route(commit_, file.path).target();
  }

  /// The cache stores files with equal content once.
  [[nodiscard]] std::string stored_path(const TreeFile& file) const {
    return get_.output.empty() ? file.hub_id() : file.path;
  }

  FileResult<void> open(const std::string& directory, mirror::TreeOptions options) {
    if (writer_) return {};
    auto opened = open_tree(directory, std::move(options), progress_);
    if (!opened) return opened.error();
    writer_.emplace(std::move(*opened));
    return {};
  }

  FileResult<void> download_into(const std::string& directory) {
    // huggingface_hub 2 links blobs to a store that its repositories share.
    if (auto opened = open(directory, {.keeps_right_links = get_.output.empty()}); !opened)
      return opened;
    std::vector<Download> downloads;
    for (const TreeFile& file : files_) {
      if (sources_.emplace(stored_path(file), FileSource::mirror).second)
        downloads.push_back(
            {{stored_path(file), file.size, file.hash}, file.path, target_of(file)});
    }
    auto done = download_all(downloads, *writer_, settings_, progress_);
    for (const Download& download : downloads) sources_[download.file.path] = download.source;
    return done;
  }

  FileResult<void> into_directory() {
    path_ = std::filesystem::absolute(get_.output).string();
    return download_into(get_.output);
  }

  FileResult<void> into_cache() {
    const auto folder = HubCacheFolder::create(model_);
    if (!folder) return folder.error();
    path_ = folder->snapshot(commit_);
    if (auto done = download_into(folder->blobs()); !done) return done;
    return folder->link(model_.revision, commit_, files_);
  }

  const GetOptions& get_;
  const mirror::ModelReference& model_;
  DownloadSettings settings_;
  Progress& progress_;
  MirrorClient client_;
  std::optional<mirror::TreeWriter> writer_;
  std::string commit_;
  std::string warning_;
  std::vector<TreeFile> files_;
  std::map<std::string, FileSource> sources_;  ///< by stored_path
  std::string path_;                           ///< of the result
};

}  // namespace

FileResult<void> get_model(const Options& options, const GetOptions& get,
                           const mirror::ModelReference& model) {
  const auto token = read_hub_token();
  if (!token) return token.error();
  auto settings = find_local_node(options, get, MirrorKind::huggingface);
  if (!settings) return settings.error();
  settings->access.token = *token;
  Progress progress(options, "downloading " + model.to_string());
  ModelGetter getter(get, model, *settings, progress);
  if (const auto done = getter.run(); !done)
    return mirror::FileError{model.to_string() + ": " + done.error().message};
  progress.clear();
  getter.print(options.json);
  return {};
}

}  // namespace waggle::cli
