// Remembers the ranges that clients have got before their file's proof. If the file then turns out
// to be wrong, those clients must not complete it from good ranges. A core.
#pragma once

#include "base/time.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace waggle::mirror {

/// A key names one file for one caller. HTTP does not tell which download a request belongs to, so
/// ranges are refused until a client shows that it has begun again.
class UnprovenRanges {
 public:
  /// Longer than the retries of any known client.
  static constexpr Duration remembered_for = std::chrono::minutes(10);
  /// A client that has been silent for this long has given up. hf_transfer retries within a second.
  static constexpr Duration quiet_time = std::chrono::seconds(2);
  static constexpr std::size_t files_max = 1024;
  static constexpr std::size_t starts_max = 64;

  enum class Verdict : std::uint8_t { serve, refuse, begins_again };

  /// Call it before the first byte of a response leaves unproven.
  /// @param first  the range's offset; nullopt for the whole file
  void begin(TimePoint now, const std::string& key, std::optional<std::uint64_t> first) {
    if (files_.size() >= files_max && !files_.contains(key))
      files_.erase(std::ranges::min_element(files_, {},
                                            [](const auto& file) { return file.second.read_at; }));
    File& file = files_[key];
    file.read_at = file.active_at = now;
    if (!first) return;
    file.has_ranges = true;
    file.starts.erase(*first);
  }
  /// A client asks again for a range that was cut, but not for a complete one.
  void end(TimePoint now, const std::string& key, std::optional<std::uint64_t> first, bool is_cut) {
    const auto found = files_.find(key);
    if (found == files_.end()) return;
    File& file = found->second;
    file.read_at = file.active_at = now;
    if (first && is_cut) file.starts.erase(*first);
    if (first && !is_cut) file.starts.insert(*first);
    if (file.starts.size() > starts_max) file.starts.erase(std::prev(file.starts.end()));
  }

  /// For a range of a tainted file. @pre has(key)
  [[nodiscard]] Verdict judge(TimePoint now, const std::string& key, std::uint64_t first,
                              bool reaches_end) {
    File& file = files_.at(key);
    if (now - file.read_at >= remembered_for || file.starts.contains(first))
      return Verdict::begins_again;
    // A whole response is cut before its end, so only the last range can complete it.
    if (!file.has_ranges && !reaches_end) return Verdict::serve;
    file.active_at = now;
    return Verdict::refuse;
  }
  /// How long a new download should wait, so that it does not lift the refusal for an earlier one.
  [[nodiscard]] Duration time_to_quiet(TimePoint now, const std::string& key) const {
    const auto file = files_.find(key);
    if (file == files_.end() || !file->second.has_ranges) return Duration::zero();
    return std::max(Duration::zero(), file->second.active_at + quiet_time - now);
  }
  /// A new download of a tainted file begins.
  void restart(const std::string& key) { files_.erase(key); }
  [[nodiscard]] bool is_empty() const { return files_.empty(); }
  [[nodiscard]] bool has(const std::string& key) const { return files_.contains(key); }

 private:
  struct File {
    TimePoint read_at;
    TimePoint active_at;  ///< also of refusals
    bool has_ranges = false;
    std::set<std::uint64_t> starts{0};  ///< offsets that only a new download asks for
  };
  std::map<std::string, File> files_;
};

}  // namespace waggle::mirror
