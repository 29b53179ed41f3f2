// The files that earlier runs have left in a staging directory. They stay so that a download can
// resume, and give way when the disk has no room for the files of this run. Every call blocks.
#pragma once

#include "trees/tree_rights_driver.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <mutex>
#include <set>
#include <string>
#include <utility>

namespace waggle::mirror {

/// May be used on several threads at once.
class Leftovers {
 public:
  /// @param staging  must stay open during all calls
  explicit Leftovers(int staging) : staging_(staging) {
    std::error_code error;
    for (std::filesystem::directory_iterator file(descriptor_path(staging), error), end;
         !error && file != end; file.increment(error))
      names_.insert(file->path().filename());
    free_bytes_ = std::filesystem::space(descriptor_path(staging), error).available;
  }

  /// This run uses the file with this key, complete or not.
  void claim(const std::string& key) {
    const std::lock_guard lock(mutex_);
    names_.erase(key);
    names_.erase(key + ".part");
  }

  /// Claims a file that will grow to `size`.
  void make_room(const std::string& key, std::uint64_t size) {
    constexpr std::uint64_t block_bytes = 4096;
    claim(key);
    const std::lock_guard lock(mutex_);
    if (names_.empty()) return;
    struct stat partial {};
    ::fstatat(staging_, (key + ".part").c_str(), &partial, 0);
    needed_bytes_ +=
        size - std::min(size, static_cast<std::uint64_t>(partial.st_size)) + block_bytes;
    if (needed_bytes_ <= free_bytes_) return;
    for (const std::string& name : std::exchange(names_, {})) ::unlinkat(staging_, name.c_str(), 0);
  }

 private:
  int staging_;
  std::mutex mutex_;
  std::set<std::string> names_;
  std::uint64_t free_bytes_ = 0;
  std::uint64_t needed_bytes_ = 0;
};

}  // namespace waggle::mirror
