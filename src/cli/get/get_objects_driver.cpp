// `waggle get s3://...` and `waggle get URL`. This content has no hash, so a file is known by its
// ETag, and every response must have the one that the download began with.
#include "base/user_text.hpp"
#include "cli/get/get_options.hpp"
#include "cli/get/local_node_driver.hpp"
#include "cli/objects/s3_client_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "trees/file_error.hpp"
#include "trees/file_names.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

namespace waggle::cli {
namespace {

using mirror::FileResult;

class ObjectGetter {
 public:
  ObjectGetter(const GetOptions& get, const mirror::ObjectReference& objects,
               const DownloadSettings& settings, Progress& progress)
      : get_(get),
        objects_(objects),
        settings_(settings),
        progress_(progress),
        client_(settings.access, progress_) {}

  FileResult<void> run() {
    if (objects_.is_directory()) return into_directory();
    Download download = download_of(objects_);
    const auto version = client_.describe(download.target);
    if (!version) return with_prefix_hint(version.error());
    download.set_version(*version);
    if (get_.output == "-") return to_standard_output(download);
    path_ = file_destination(get_.output, objects_.file_name());
    if (path_.empty())
      return mirror::FileError{"no file name can be taken from it; give one with -o"};
    settings_.access = client_.access();
    downloads_.push_back(std::move(download));
    return download_file(downloads_.front(), path_, settings_, progress_);
  }

  void print(bool as_json) const {
    std::uint64_t size = 0;
    auto files = nlohmann::ordered_json::array();
    for (const Download& download : downloads_) {
      size += download.file.size;
      if (!as_json) continue;
      std::string etag = download.etag.value_or("");
      std::erase(etag, '"');
      files.push_back({{"path", download.file.path},
                       {"size", download.file.size},
                       {"etag", etag},
                       {"source", to_text(download.source)}});
    }
    if (as_json) {
      const nlohmann::ordered_json result = {{"object", objects_.shown()},
                                             {"path", path_.string()},
                                             {"size", size},
                                             {"fetched_bytes", progress_.fetched_bytes()},
                                             {"files", files}};
      print_json(result);
      return;
    }
    fmt::print(stderr, "{} {}, {}; fetched {} in {}\n", downloads_.size(),
               downloads_.size() == 1 ? "file" : "files", format_bytes(size),
               format_bytes(progress_.fetched_bytes()), format_seconds(progress_.seconds()));
    print_path(path_.string());
  }

 private:
  static Download download_of(const mirror::ObjectReference& object) {
    Download download;
    download.origin = object.to_string();
    download.target = object.is_url() ? "/blobs/" + object.url
                                      : mirror::s3::encode_target({object.bucket, object.key}, {});
    return download;
  }

  [[nodiscard]] mirror::FileError with_prefix_hint(mirror::FileError error) const {
    if (!objects_.is_url() && error.message.starts_with("NoSuchKey"))
      error.message += "\n  for all objects below a prefix, end it with /";
    return error;
  }

  FileResult<void> to_standard_output(const Download& download) {
    progress_.set_totals(download.file.size, 1);
    std::uint64_t written = 0;
    const auto append = [&](ByteView bytes) -> FileResult<void> {
      written += bytes.size();
      if (std::fwrite(bytes.data(), 1, bytes.size(), stdout) == bytes.size() &&
          std::fflush(stdout) == 0)
        return {};
      return mirror::FileError{"cannot write to standard output: " +
                               std::generic_category().message(errno)};
    };
    const auto restart = [&]() -> FileResult<void> {
      if (written == 0) return {};
      return mirror::FileError{"the download broke off and cannot be resumed"};
    };
    return client_.download(download.target, download.file.size,
                            {[&] { return written; }, append, restart}, download.etag);
  }

  FileResult<void> into_directory() {
    mirror::ObjectSelection selection(objects_.key, get_.filter);
    FileResult<void> added;
    auto listed = list_objects(client_, {objects_.bucket, objects_.key}, [&](const auto& object) {
      added = selection.add(object.key, object.size, object.etag);
      return added.has_value();
    });
    if (!listed) return listed;
    if (!added) return added;
    const auto selected = selection.take(true);
    if (!selected) return selected.error();
    for (const mirror::SelectedObject& object : *selected) {
      Download& download = downloads_.emplace_back(download_of({objects_.bucket, object.key, ""}));
      download.name = download.file.path = object.path;
      download.set_version({object.size, object.etag.empty() ? "" : '"' + object.etag + '"'});
    }
    const std::string directory = get_.output.empty() ? directory_name() : get_.output;
    if (directory.empty())
      return mirror::FileError{"no directory name can be taken from it; give one with -o"};
    path_ = std::filesystem::absolute(directory);
    settings_.access = client_.access();
    auto writer = open_tree(directory, {}, progress_);
    if (!writer) return writer.error();
    return download_all(downloads_, *writer, settings_, progress_);
  }

  /// The last segment of the prefix, or the bucket.
  [[nodiscard]] std::string directory_name() const {
    mirror::ObjectReference last = objects_;
    last.key = last.bucket + "/" + last.key;
    last.key.pop_back();
    return last.file_name();
  }

  const GetOptions& get_;
  const mirror::ObjectReference& objects_;
  DownloadSettings settings_;
  Progress& progress_;
  MirrorClient client_;
  std::vector<Download> downloads_;
  std::filesystem::path path_;  ///< of the result
};

}  // namespace

FileResult<void> get_objects(const Options& options, const GetOptions& get,
                             const mirror::ObjectReference& objects) {
  const auto settings =
      find_local_node(options, get, objects.is_url() ? MirrorKind::registry : MirrorKind::objects);
  if (!settings) return settings.error();
  Progress progress(options, "downloading " + objects.shown());
  if (get.output == "-" && ::isatty(STDOUT_FILENO) == 1) progress.clear();
  ObjectGetter getter(get, objects, *settings, progress);
  if (const auto done = getter.run(); !done)
    return mirror::FileError{mirror::quote_name(objects.shown()) + ": " + done.error().message};
  progress.clear();
  if (get.output != "-") getter.print(options.json);
  return {};
}

}  // namespace waggle::cli
