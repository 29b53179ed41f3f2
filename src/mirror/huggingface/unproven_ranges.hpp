// Remembers the files of which clients have got bytes before the proof. If such a file turns out to
// be wrong, those clients must not complete it from good ranges. A core.
#pragma once

#include "base/time.hpp"
#include "http/range.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace waggle::mirror {

/// A key names one file for one caller. HTTP does not tell which download a request belongs to, so
/// a range is served only where it continues a download that has begun again at the first byte.
/// The handler gives other new downloads a URL of their own, and does not ask about those.
class UnprovenRanges {
 public:
  /// Longer than the retries of any known client.
  static constexpr Duration remembered_for = std::chrono::minutes(10);
  /// A client that has been silent for this long has given up. hf_transfer retries within a second.
  static constexpr Duration quiet_time = std::chrono::seconds(2);
  static constexpr std::size_t files_max = 1024;
  static constexpr std::size_t downloads_max = 64;
  static constexpr std::size_t completed_max = 64;

  /// Call it before the first byte of a response leaves unproven.
  /// @param range  nullopt for the whole file
  void begin(TimePoint now, const std::string& key, const std::optional<ByteRange>& range) {
    if (files_.size() >= files_max && !files_.contains(key))
      files_.erase(std::ranges::min_element(files_, {},
                                            [](const auto& file) { return file.second.read_at; }));
    File& file = files_[key];
    file.read_at = file.active_at = now;
    file.has_ranges = file.has_ranges || range;
    if (range && range->first == 0) file.may_lack_start = true;
  }
  void end(TimePoint now, const std::string& key, const std::optional<ByteRange>& range,
           bool is_cut) {
    const auto found = files_.find(key);
    if (found == files_.end()) return;
    found->second.read_at = found->second.active_at = now;
    if (range && range->first == 0) found->second.may_lack_start = is_cut;
    if (range && !is_cut && found->second.completed.size() < completed_max)
      found->second.completed.emplace(range->first, range->last);
  }

  /// For a range of a tainted file. A true result counts the range as served. @pre has(now, key)
  [[nodiscard]] bool admits(TimePoint now, const std::string& key, const ByteRange& range,
                            std::uint64_t size) {
    File& file = files_.at(key);
    const bool reaches_end = range.last + 1 == size;
    // A whole response is cut before its end, so only the last range can complete it.
    const bool is_harmless = !file.has_ranges && !reaches_end;
    const auto next = file.next_offsets.find(range.first);
    if (next != file.next_offsets.end()) {
      file.next_offsets.erase(next);
    } else if (range.first > 0 || file.may_lack_start) {
      // No download asks again for a range that it has.
      const bool is_repeat = file.completed.contains({range.first, range.last}) && !reaches_end;
      if (is_harmless || is_repeat || file.whole_count > 0) return true;
      file.active_at = now;
      return false;
    }
    if (!reaches_end && file.next_offsets.size() < downloads_max)
      file.next_offsets.insert(range.last + 1);
    return true;
  }
  /// The client will ask for this admitted range again.
  void note_cut(const std::string& key, const ByteRange& range) {
    const auto file = files_.find(key);
    if (file == files_.end()) return;
    std::multiset<std::uint64_t>& offsets = file->second.next_offsets;
    if (offsets.size() < downloads_max) offsets.insert(range.first);
  }
  /// A client has asked for the file's description, so a range at its start may be a new download.
  /// @pre has(now, key)
  void note_head(const std::string& key) {
    File& file = files_.at(key);
    if (file.may_lack_start && !file.next_offsets.contains(0)) file.next_offsets.insert(0);
  }
  /// A new download asks for the whole file, and aria2 then takes parts of it in ranges.
  /// Wait for time_to_quiet() first. @pre has(now, key)
  void begin_whole(const std::string& key) { ++files_.at(key).whole_count; }
  /// @param is_abandoned  the client goes on in ranges
  void end_whole(const std::string& key, bool is_abandoned) {
    const auto file = files_.find(key);
    if (file == files_.end() || file->second.whole_count == 0) return;
    --file->second.whole_count;
    if (is_abandoned) files_.erase(file);
  }
  /// How long a new download should wait, so that it does not lift the refusal for an earlier one.
  [[nodiscard]] Duration time_to_quiet(TimePoint now, const std::string& key) const {
    const auto file = files_.find(key);
    if (file == files_.end() || !file->second.has_ranges) return Duration::zero();
    return std::max(Duration::zero(), file->second.active_at + quiet_time - now);
  }
  [[nodiscard]] bool is_empty() const { return files_.empty(); }
  [[nodiscard]] bool has(TimePoint now, const std::string& key) const {
    const auto file = files_.find(key);
    return file != files_.end() && now - file->second.read_at < remembered_for;
  }

 private:
  struct File {
    TimePoint read_at;
    TimePoint active_at;  ///< also of refusals
    bool has_ranges = false;
    bool may_lack_start = false;  ///< an earlier download may still ask for the first byte
    unsigned whole_count = 0;
    std::multiset<std::uint64_t> next_offsets;  ///< of the downloads that have begun again
    std::set<std::pair<std::uint64_t, std::uint64_t>> completed;  ///< first and last bytes
  };
  std::map<std::string, File> files_;
};

}  // namespace waggle::mirror
