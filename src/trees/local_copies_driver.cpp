// Shards have equal sizes, so a candidate is read only if its time or its mark fits too.
#include "trees/local_copies_driver.hpp"

#include "trees/file_marks_driver.hpp"
#include "trees/tree_manifest.hpp"
#include "trees/tree_rights_driver.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <chrono>
#include <deque>
#include <filesystem>

namespace waggle::mirror {

void LocalCopies::list() {
  namespace fs = std::filesystem;
  // The target may be a home directory on a slow file server.
  constexpr std::size_t entries_min = 256;
  const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(20);
  std::size_t count = 0;
  for (std::deque<std::string> folders{""}; !folders.empty(); folders.pop_front()) {
    std::error_code error;
    for (fs::directory_iterator entry(descriptor_path(root_) + "/" + folders.front(), error), last;
         !error && entry != last; entry.increment(error)) {
      if (++count > entries_min && std::chrono::steady_clock::now() > end) return;
      const std::string name = entry->path().filename();
      struct stat status {};
      if (name.find(".waggle-partial") != std::string::npos ||
          ::lstat(entry->path().c_str(), &status) != 0)
        continue;
      if (S_ISDIR(status.st_mode)) folders.push_back(folders.front() + name + "/");
      if (S_ISREG(status.st_mode))
        by_size_.emplace(status.st_size, Candidate{folders.front() + name,
                                                   static_cast<std::uint64_t>(status.st_mtime)});
    }
  }
}

Descriptor LocalCopies::find(const TreeFile& file, const HashOptions& hashing) {
  if (root_ < 0 || !file.digest() || file.size <= TreeManifest::small_bytes_max)
    return Descriptor();
  const std::lock_guard lock(mutex_);
  if (!std::exchange(is_listed_, true)) list();
  const auto [first, end] = by_size_.equal_range(file.size);
  const bool is_only_one = first != end && std::next(first) == end;
  for (auto entry = first; entry != end; ++entry) {
    Candidate& candidate = entry->second;
    const bool may_be_renamed =
        !gets_mark(file) &&
        (file.modified_seconds ? file.modified_seconds == candidate.modified_seconds : is_only_one);
    if (candidate.path == file.path || (!may_be_renamed && !gets_mark(file)) ||
        candidate.digest.value_or(*file.digest()) != file.digest())
      continue;
    const Descriptor folder = open_directory_of(root_, candidate.path, nullptr);
    Descriptor opened(::openat(folder.get(),
                               candidate.path.substr(candidate.path.rfind('/') + 1).c_str(),
                               O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    const Marked mark = mark_of(opened.get(), file);
    if (mark == Marked::sealed) return opened;
    if (!may_be_renamed && mark != Marked::unsealed) continue;
    candidate.digest = sha256_of_file(opened.get(), hashing);
    if (candidate.digest == file.digest()) return opened;
  }
  return Descriptor();
}

}  // namespace waggle::mirror
