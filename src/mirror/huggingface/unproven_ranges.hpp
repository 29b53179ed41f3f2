// Remembers the ranges that clients have got before their file's proof. If the file then turns out
// to be wrong, those clients must not complete it from good ranges. A core.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include "base/time.hpp"

namespace waggle::mirror {

/// A key names one file for one caller. HTTP does not tell which download a request belongs to, so
/// ranges are refused until a client shows that it has begun again.
class UnprovenRanges {
 public:
  /// Longer than the retries of any known client.
  static constexpr Duration remembered_for = std::chrono::minutes(10);
  static constexpr std::size_t files_max = 1024;
  static constexpr std::size_t starts_max = 64;

  /// Call it before the first byte of a range leaves unproven.
  void begin(TimePoint now, const std::string& key) {
    if (files_.size() >= files_max && !files_.contains(key))
      files_.erase(std::ranges::min_element(files_, {},
                                            [](const auto& file) { return file.second.read_at; }));
    files_[key].read_at = now;
  }
  /// The client has all of that range, so no retry asks for it again.
  void complete(const std::string& key, std::uint64_t first) {
    const auto file = files_.find(key);
    if (file != files_.end() && file->second.starts.size() < starts_max)
      file->second.starts.insert(first);
  }
  /// For a tainted file: a HEAD, or a GET that starts over, begins a new download.
  void restart(const std::string& key) { files_.erase(key); }
  /// For a tainted file: false if the range may continue a download that has wrong bytes.
  [[nodiscard]] bool admits(TimePoint now, const std::string& key, std::uint64_t first) {
    const auto file = files_.find(key);
    if (file != files_.end() && now - file->second.read_at < remembered_for &&
        !file->second.starts.contains(first))
      return false;
    restart(key);
    return true;
  }
  [[nodiscard]] bool is_empty() const { return files_.empty(); }
  [[nodiscard]] bool has(const std::string& key) const { return files_.contains(key); }

 private:
  struct File {
    TimePoint read_at;
    std::set<std::uint64_t> starts;  ///< of the first complete ranges
  };
  std::map<std::string, File> files_;
};

}  // namespace waggle::mirror
