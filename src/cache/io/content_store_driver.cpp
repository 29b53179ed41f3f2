// One inotify descriptor on one directory; names there are digests.
#include "cache/io/content_store_driver.hpp"

#include "base/crypto/sha256.hpp"
#include "base/io/async_driver.hpp"
#include "base/io/descriptor_driver.hpp"

#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <dirent.h>
#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace waggle::cache {
namespace {

namespace asio = boost::asio;
using Sizes = std::map<Digest, std::uint64_t>;

constexpr std::size_t events_bytes = 64 * 1024;
constexpr std::uint32_t gone_mask = IN_DELETE_SELF | IN_MOVE_SELF | IN_IGNORED | IN_UNMOUNT;

/// Written by deploy/systemd/bind-store.sh: a link to the store, and the store's bind mount.
constexpr const char* bound_store_source = "/run/waggle-containerd/source";
constexpr const char* bound_store = "/run/waggle-containerd/store";

struct Change {
  std::uint32_t mask = 0;
  std::string name;
};

/// The event at `at`, which moves behind it. The kernel gives whole events only.
Change read_change(const char* buffer, std::size_t& at) {
  std::uint32_t mask = 0;
  std::uint32_t name_size = 0;
  std::memcpy(&mask, buffer + at + offsetof(inotify_event, mask), sizeof(mask));
  std::memcpy(&name_size, buffer + at + offsetof(inotify_event, len), sizeof(name_size));
  const char* const name = buffer + at + sizeof(inotify_event);
  at += sizeof(inotify_event) + name_size;
  return {mask, name_size > 0 ? std::string(name) : std::string()};
}

std::string blobs_in(const std::string& root) {
  return ContentStoreDriver::reachable_path(root) + "/blobs/sha256";
}

/// Zeros if the directory cannot be reached.
std::pair<dev_t, ino_t> directory_identity(const std::string& directory) {
  struct stat status {};
  if (::stat(directory.c_str(), &status) != 0) return {};
  return {status.st_dev, status.st_ino};
}

/// nullopt for names that are no digest: containerd has none, other programs might.
std::optional<Digest> digest_of(const std::string& name) {
  const auto digest = Digest::parse("sha256:" + name);
  return digest ? std::optional(*digest) : std::nullopt;
}

std::optional<std::uint64_t> size_of(const std::string& directory, const Digest& digest) {
  struct stat status {};
  const std::string path = directory + "/" + digest.hex();
  if (::lstat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) return std::nullopt;
  return static_cast<std::uint64_t>(status.st_size);
}

/// The file's size if its content has this digest. Reads all of it.
std::optional<std::uint64_t> verified_size(const std::string& directory, const Digest& digest) {
  const auto blob =
      BlobFile::open(posix_file_ops(), directory + "/" + digest.hex(), BlobFile::Store::containerd);
  if (!blob) return std::nullopt;
  const std::uint64_t size = (*blob)->size();
  Sha256 hash;
  Bytes bytes;
  for (std::uint64_t offset = 0; offset < size; offset += bytes.size()) {
    bytes.resize(std::min<std::uint64_t>(limits::MiB, size - offset));
    if (!(*blob)->read(offset, bytes)) return std::nullopt;
    hash.update(bytes);
  }
  return hash.finish() == digest ? std::optional(size) : std::nullopt;
}

/// Everything there; nullopt when the directory cannot be read.
std::optional<Sizes> scan(const std::string& directory) {
  DIR* const stream = ::opendir(directory.c_str());
  if (stream == nullptr) return std::nullopt;
  Sizes found;
  while (const dirent* entry = ::readdir(stream)) {
    const auto digest = digest_of(static_cast<const char*>(entry->d_name));
    if (!digest) continue;
    if (const auto size = size_of(directory, *digest)) found[*digest] = *size;
  }
  ::closedir(stream);
  return found;
}

}  // namespace

struct ContentStoreDriver::State : std::enable_shared_from_this<ContentStoreDriver::State> {
  State(asio::any_io_executor executor_in, asio::any_io_executor workers_in, std::string root_in,
        Callbacks callbacks_in)
      : executor(std::move(executor_in)),
        workers(std::move(workers_in)),
        root(std::move(root_in)),
        callbacks(std::move(callbacks_in)),
        timer(executor),
        events(executor) {}

  /// Watches as long as the directory lives, then waits for it to come back.
  static asio::awaitable<void> run(std::shared_ptr<State> self) {
    while (self->alive) {
      if (self->open_watch()) {
        self->tell("");
        self->check_identity_later();
        co_await follow(self);
        boost::system::error_code ignored;
        self->events.close(ignored);
        self->touched.clear();
        self->suspects.clear();
        self->replace({});
      }
      if (!self->alive) co_return;
      self->timer.expires_after(look_interval);
      (void)co_await self->timer.async_wait(no_throw);
    }
  }

  /// inotify reports nothing when a directory further up is renamed, mounted or unmounted.
  void check_identity_later() {
    timer.expires_after(look_interval);
    on_timer(timer, [self = shared_from_this(),
                     watch = watch_count](boost::system::error_code error) {
      if (error || !self->alive) return;
      post_task(self->workers, [self, watch] {
        post_task(self->executor, [self, watch, found = directory_identity(blobs_in(self->root))] {
          if (!self->events.is_open() || watch != self->watch_count) return;
          if (found == self->identity) return self->check_identity_later();
          boost::system::error_code ignored;
          self->events.close(ignored);
        });
      });
    });
  }

  bool open_watch() {
    const std::string directory = blobs_in(root);
    identity = directory_identity(directory);
    ++watch_count;
    Descriptor descriptor(::inotify_init1(IN_CLOEXEC | IN_NONBLOCK));
    // containerd writes elsewhere and renames: what is created here otherwise is not complete.
    const auto wanted = IN_MOVED_TO | IN_DELETE | IN_MOVED_FROM | IN_MODIFY | IN_CLOSE_WRITE |
                        IN_DELETE_SELF | IN_MOVE_SELF | IN_ONLYDIR;
    if (!descriptor.is_open() ||
        ::inotify_add_watch(descriptor.get(), directory.c_str(), wanted) < 0) {
      const int error = errno;
      // Its absence is ordinary: containerd may be installed later, or never.
      if (error == ENOENT) {
        said.reset();
      } else {
        tell(std::strerror(error));
      }
      return false;
    }
    events.assign(descriptor.release());
    return true;
  }

  /// Until the directory is gone. The watch is there before the scan, so nothing falls between.
  static asio::awaitable<void> follow(std::shared_ptr<State> self) {
    std::vector<char> buffer(events_bytes);
    self->rescan();
    while (self->alive) {
      const auto [error, size] =
          co_await self->events.async_read_some(asio::buffer(buffer), no_throw);
      if (error || !self->alive) co_return;
      for (std::size_t at = 0; at < size;) {
        const Change change = read_change(buffer.data(), at);
        if ((change.mask & gone_mask) != 0) co_return;
        if ((change.mask & IN_Q_OVERFLOW) != 0) {
          self->rescan();
        } else {
          self->look_at(change);
        }
      }
    }
  }

  /// containerd never writes to a blob and never replaces one. A file to which that happened is
  /// lost until its content is verified.
  void look_at(const Change& change) {
    const auto digest = digest_of(change.name);
    if (!digest) return;
    touched.insert(*digest);
    const bool is_in_use = known.contains(*digest) || suspects.contains(*digest);
    const bool is_written = (change.mask & (IN_MODIFY | IN_CLOSE_WRITE)) != 0;
    if (is_written || (is_in_use && (change.mask & IN_MOVED_TO) != 0)) {
      suspects[*digest] = ++change_count;
      set(*digest, std::nullopt);
      if ((change.mask & IN_MODIFY) == 0) verify(*digest);
      return;
    }
    suspects.erase(*digest);
    set(*digest, size_of(blobs_in(root), *digest));
  }

  void verify(const Digest& digest) {
    post_task(workers, [self = shared_from_this(), digest, change = change_count] {
      post_task(self->executor, [self, digest, change,
                                 size = verified_size(blobs_in(self->root), digest)] {
        const auto suspect = self->suspects.find(digest);
        if (!self->alive || !size || suspect == self->suspects.end() || suspect->second != change)
          return;
        self->suspects.erase(suspect);
        self->set(digest, size);
      });
    });
  }

  void set(const Digest& digest, std::optional<std::uint64_t> size) {
    const auto old = known.find(digest);
    if (size && (old == known.end() || old->second != *size)) {
      known[digest] = *size;
      callbacks.found(digest, *size);
    } else if (!size && old != known.end()) {
      known.erase(old);
      callbacks.lost(digest);
    }
  }

  /// On a worker: a store of a hundred thousand blobs takes a moment.
  void rescan() {
    touched.clear();
    post_task(workers, [self = shared_from_this()] {
      auto found = scan(blobs_in(self->root));
      post_task(self->executor, [self, found = std::move(found)]() mutable {
        if (self->alive && found) self->replace(std::move(*found));
      });
    });
  }

  /// What events said since the scan began is newer than the scan.
  void replace(Sizes found) {
    const Sizes before = known;
    for (const auto& [digest, size] : before) {
      if (!found.contains(digest) && !touched.contains(digest)) set(digest, std::nullopt);
    }
    for (const auto& [digest, size] : found) {
      if (!touched.contains(digest) && !suspects.contains(digest)) set(digest, size);
    }
    touched.clear();
  }

  void tell(const std::string& problem) {
    if (said == problem) return;
    said = problem;
    callbacks.state(problem);
  }

  asio::any_io_executor executor;
  asio::any_io_executor workers;
  std::string root;
  std::pair<dev_t, ino_t> identity;  ///< of the watched directory
  std::uint64_t watch_count = 0;
  Callbacks callbacks;
  asio::steady_timer timer;
  asio::posix::stream_descriptor events;
  Sizes known;
  std::set<Digest> touched;                  ///< by events while a scan runs
  std::map<Digest, std::uint64_t> suspects;  ///< changed files, by the number of their last change
  std::uint64_t change_count = 0;
  std::optional<std::string> said;
  bool alive = true;
};

ContentStoreDriver::ContentStoreDriver(asio::any_io_executor executor,
                                       asio::any_io_executor workers, std::string root,
                                       Callbacks callbacks)
    : state_(std::make_shared<State>(std::move(executor), std::move(workers), std::move(root),
                                     std::move(callbacks))) {}

ContentStoreDriver::~ContentStoreDriver() {
  state_->alive = false;
  boost::system::error_code ignored;
  state_->timer.cancel();
  state_->events.close(ignored);
}

void ContentStoreDriver::start() { spawn(state_->executor, State::run(state_)); }

std::string ContentStoreDriver::reachable_path(const std::string& root) {
  struct stat status {};
  if (::stat(root.c_str(), &status) == 0 || errno != EACCES) return root;
  std::error_code error;
  const auto source = std::filesystem::read_symlink(bound_store_source, error);
  return !error && source / "" == std::filesystem::path(root) / "" ? bound_store : root;
}

Result<BlobHandle> ContentStoreDriver::open_blob(const std::string& root, const Digest& digest) {
  return BlobFile::open(posix_file_ops(), blobs_in(root) + "/" + digest.hex(),
                        BlobFile::Store::containerd);
}

}  // namespace waggle::cache
