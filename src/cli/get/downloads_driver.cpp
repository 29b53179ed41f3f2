// Each worker thread has its own connection, and takes the largest file that is left.
#include "cli/get/downloads_driver.hpp"

#include "base/endpoint.hpp"
#include "objects/s3/opaque_etags.hpp"
#include "trees/file_hasher_driver.hpp"
#include "trees/file_names.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <condition_variable>
#include <future>
#include <mutex>
#include <random>
#include <utility>

namespace waggle::cli {
namespace {

using mirror::FileResult;
using mirror::TreeWriter;

/// How often one object may be overwritten while it is downloaded.
constexpr int overwrites_max = 3;

/// waggled's complete copy, if this user may read it. Layout: docs/internals/cache-format.md
Descriptor open_cached_blob(const std::string& data_dir, const mirror::TreeFile& file) {
  if (file.hash.size() != 64 && file.hash.size() != 128) return Descriptor();
  const std::string path = data_dir +
                           (file.hash.size() == 64 ? "/blobs/sha256/" : "/blobs/sha512/") +
                           file.hash.substr(0, 2) + "/" + file.hash;
  Descriptor blob(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  struct stat status {};
  const bool is_usable = ::fstat(blob.get(), &status) == 0 && S_ISREG(status.st_mode) &&
                         static_cast<std::uint64_t>(status.st_size) == file.size;
  return is_usable ? std::move(blob) : Descriptor();
}

/// True if this machine's waggled sends all of the file from the cluster's copies. It completes
/// such a body only with verified bytes.
bool is_verified_body(const MirrorAccess& access, const MirrorHead& head,
                      const mirror::TreeFile& file) {
  const auto address = Endpoint::parse_address(access.url.origin.host, 0);
  const std::string source = head.header("x-waggle-source");
  const std::string names = head.header("etag") + head.header("docker-content-digest");
  return head.status == 200 &&
         (address ? address->is_loopback() : access.url.origin.host == "localhost") &&
         (source == "local" || source == "peer") && file.digest() &&
         names.find(file.hash) != std::string::npos;
}

class DownloadQueue {
 public:
  DownloadQueue(std::vector<Download>& downloads, std::uint64_t open_bytes_max)
      : open_bytes_max_(open_bytes_max) {
    for (Download& download : downloads) left_.push_back(&download);
    std::ranges::sort(left_, {}, [](const Download* item) { return item->file.size; });
  }

  /// nullptr once none is left or one has failed. Waits until the next one fits.
  /// @param own_bytes  the size of the caller's file; 0 at first
  Download* take(std::uint64_t& own_bytes) {
    std::unique_lock lock(mutex_);
    open_bytes_ -= std::exchange(own_bytes, 0);
    changed_.notify_all();
    changed_.wait(lock, [this] {
      return left_.empty() || open_bytes_ == 0 ||
             open_bytes_ + left_.back()->file.size <= open_bytes_max_;
    });
    if (left_.empty() || has_failed_) return nullptr;
    Download* next = left_.back();
    left_.pop_back();
    own_bytes = next->file.size;
    open_bytes_ += own_bytes;
    return next;
  }

  void fail(const Download& download, const mirror::FileError& error) {
    if (has_failed_.exchange(true)) return;
    const bool is_named = error.message.find(download.name + "'") != std::string::npos;
    failure_ = {is_named ? error.message : mirror::quote_name(download.name) + ": " + error.message,
                false, error.is_full};
  }

  [[nodiscard]] bool has_failed() const { return has_failed_; }
  /// @pre the workers have ended
  [[nodiscard]] const mirror::FileError& failure() const { return failure_; }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::uint64_t open_bytes_max_;
  std::uint64_t open_bytes_ = 0;
  std::vector<Download*> left_;
  std::atomic<bool> has_failed_ = false;
  mirror::FileError failure_;
};

class DownloadWorker {
 public:
  DownloadWorker(DownloadQueue& queue, const TreeWriter& directory,
                 const DownloadSettings& settings, Progress& progress)
      : queue_(queue),
        directory_(directory),
        data_dir_(settings.data_dir),
        disks_(settings.disks),
        progress_(progress),
        client_(settings.access, progress, [&queue] { return queue.has_failed(); }) {}

  void run() {
    std::uint64_t own_bytes = 0;
    while (Download* download = queue_.take(own_bytes)) {
      const auto source = stage(*download);
      if (!source) {
        queue_.fail(*download, source.error());
        continue;
      }
      download->source = *source;
      if (*source != FileSource::mirror) progress_.add_found(download->file.size);
      progress_.add_item();
    }
  }

 private:
  FileResult<FileSource> stage(Download& download) {
    const auto state = directory_.has(download.file);
    if (!state) return state.error();
    if (*state == TreeWriter::State::present) return FileSource::present;
    Descriptor blob = open_cached_blob(data_dir_, download.file);
    for (const std::string& disk : disks_) {
      if (!blob.is_open()) blob = open_cached_blob(disk, download.file);
    }
    if (blob.is_open()) {
      // The mirror decides who may have a file, even if the caller could read the cache.
      if (const auto allowed = client_.head(download.target); !allowed) return allowed.error();
      // After a failure the mirror is asked, which repairs a corrupt copy.
      if (const auto method = directory_.copy(download.file, blob.get()))
        return *method == TreeWriter::Method::copy ? FileSource::copy : FileSource::reflink;
    }
    // The first attempt may continue wrong bytes from an earlier run or a broken body.
    auto fetched = fetch(download);
    if (!fetched && fetched.error().is_corrupt && !download.etag) fetched = fetch(download);
    for (int again = 0; again < overwrites_max; ++again) {
      if (fetched || !fetched.error().is_corrupt || !download.etag) break;
      const auto version = client_.describe(download.target);
      if (!version) return version.error();
      download.set_version(*version);
      fetched = fetch(download);
    }
    if (!fetched) return fetched.error();
    return FileSource::mirror;
  }

  FileResult<void> fetch(const Download& download) {
    auto file = directory_.begin(download.file);
    if (!file) return file.error();
    progress_.add_found(file->size());
    const auto choose_check = [&](const MirrorHead& head) {
      if (!is_verified_body(client_.access(), head, download.file)) return file->doubt();
      static_cast<void>(file->restart(mirror::StagedFile::Check::never));
    };
    const DownloadSink sink{[&] { return file->size(); },
                            [&](ByteView bytes) { return file->append(bytes); },
                            [&] { return file->restart(); }, choose_check};
    if (auto done = client_.download(download.target, download.file.size, sink, download.etag);
        !done) {
      if (done.error().is_corrupt && download.etag) {
        progress_.drop(file->size());
        static_cast<void>(file->restart());
      }
      return done;
    }
    auto finished = file->finish();
    if (!finished) progress_.drop(download.file.size);
    return finished;
  }

  DownloadQueue& queue_;
  const TreeWriter& directory_;
  std::string data_dir_;
  std::vector<std::string> disks_;
  Progress& progress_;
  MirrorClient client_;
};

}  // namespace

void Download::set_version(const ObjectVersion& version) {
  etag = version.etag;
  file.size = version.size;
  // Without an ETag, nothing of an earlier run may be taken for this content.
  std::random_device random;
  const std::string nonce = std::to_string(random()) + " " + std::to_string(random());
  // Files that were fetched through a node of 0.5.0 are known by Azure's own ETag.
  const std::string name = version.etag.starts_with("\"0x")
                               ? mirror::s3::without_part_counts(version.etag)
                               : version.etag;
  file.hash = mirror::version_as_hash(origin, name.empty() ? nonce : name);
}

std::string_view to_text(FileSource source) {
  constexpr std::array<std::string_view, 4> names = {"present", "reflink", "copy", "mirror"};
  return names.at(static_cast<std::size_t>(source));
}

FileResult<TreeWriter> open_tree(const std::string& directory, mirror::TreeOptions options,
                                 Progress& progress) {
  options.on_wait = [&] {
    progress.say("waiting for another download into " + mirror::quote_name(directory));
  };
  return TreeWriter::open(directory, std::move(options));
}

FileResult<void> download_all(std::vector<Download>& downloads, TreeWriter& writer,
                              const DownloadSettings& settings, Progress& progress) {
  DownloadQueue queue(downloads, settings.open_bytes_max);
  writer.set_hashing({settings.data_dir, [&queue] { return queue.has_failed(); }});
  std::uint64_t total_bytes = 0;
  for (const Download& download : downloads) total_bytes += download.file.size;
  progress.set_totals(total_bytes, downloads.size());
  std::vector<std::future<void>> workers;
  while (workers.size() < std::min<std::size_t>(settings.jobs, downloads.size())) {
    workers.push_back(std::async(std::launch::async,
                                 [&] { DownloadWorker(queue, writer, settings, progress).run(); }));
  }
  for (std::future<void>& worker : workers) worker.get();
  std::vector<mirror::TreeFile> files;
  files.reserve(downloads.size());
  for (const Download& download : downloads) files.push_back(download.file);
  const FileResult<void> done = queue.has_failed() ? queue.failure() : writer.publish(files);
  writer.set_hashing({});
  return done ? done : give_up(writer, done.error());
}

mirror::FileError give_up(TreeWriter& writer, const mirror::FileError& cause) {
  const std::string rest = writer.give_up(cause);
  return {cause.message + (rest.empty() ? "" : "\n  " + rest)};
}

std::filesystem::path file_destination(const std::string& output, const std::string& name) {
  namespace fs = std::filesystem;
  fs::path path = fs::absolute(output.empty() ? "." : output);
  std::error_code error;
  if (!path.has_filename() || fs::is_directory(path, error)) {
    if (name.empty()) return {};
    path /= name;
  }
  const fs::path resolved = fs::weakly_canonical(path, error);
  return error ? path : resolved;
}

FileResult<void> download_file(Download& download, const std::filesystem::path& path,
                               const DownloadSettings& settings, Progress& progress) {
  download.name = download.file.path = path.filename().string();
  std::vector<Download> downloads{download};
  mirror::TreeOptions staging;
  staging.staging_name += "-" + sha256_of(as_bytes(download.name)).hex().substr(0, 16);
  auto writer = open_tree(path.parent_path(), staging, progress);
  if (!writer) return writer.error();
  auto done = download_all(downloads, *writer, settings, progress);
  download = downloads.front();
  return done;
}

}  // namespace waggle::cli
