// A generated job: a cluster, one blob, and what each node reads of it and when.
// See "Generated jobs" in docs/internals/testing.md.
#pragma once

#include "sim/worlds/swarm_world.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::sim {

enum class ReadPattern : std::uint8_t {
  whole,         ///< one request without a range
  whole_ranges,  ///< the whole blob in ranges
  interleaved,   ///< every n-th MiB
  slice_ranges,  ///< a contiguous n-th in ranges
  slice,         ///< a contiguous n-th in one request
  header,        ///< the first 64 KiB
};
inline constexpr std::array<std::string_view, 6> read_pattern_names{
    "whole", "whole_ranges", "interleaved", "slice_ranges", "slice", "header"};

[[nodiscard]] inline std::string_view name_of(ReadPattern pattern) {
  return read_pattern_names.at(static_cast<std::size_t>(pattern));
}

[[nodiscard]] inline double in_mib(std::uint64_t bytes) {
  return static_cast<double>(bytes) / limits::MiB;
}

[[nodiscard]] inline double in_mbit(double bytes_per_second) { return bytes_per_second * 8 / 1e6; }

/// A node's client is stopped, and then asks again for what it was reading.
struct JobStop {
  Duration at{};
  Duration pause{};
  bool closes = false;  ///< see SwarmWorld::hang_up
};

struct JobNode {
  std::size_t zone = 0;
  double rate = 0;  ///< in each direction [bytes/s]
  bool is_holder = false;
  Duration start{};
  ReadPattern pattern{};
  std::vector<BlobRange> ranges;  ///< disjoint, in the order of the requests; none for a holder
  std::optional<Duration> crashes_at{};
  std::optional<std::uint64_t> stated_rate{};  ///< transfer.link_rate, which need not be true
  bool is_keyless = false;                     ///< the origin refuses it
  bool is_corrupt = false;                     ///< all that it sends is wrong
  std::optional<double> upload_rate{};         ///< if it differs from `rate`
  std::vector<JobStop> stops{};
  std::optional<Duration> freezes_at{}, corrupts_at{};
  std::optional<Duration> slows_at{};  ///< then both its rates fall to `later_rate`
  double later_rate = 0;
  bool is_prefetch = false;

  /// False if its own reads need not end.
  [[nodiscard]] bool is_sound() const {
    return !crashes_at && !freezes_at && !corrupts_at && !is_corrupt;
  }

  [[nodiscard]] PortRates port_rates() const { return {upload_rate.value_or(rate), rate}; }

  [[nodiscard]] std::uint64_t read_bytes() const;
};

/// A value that is set replaces the drawn one. Each dimension has its own random stream.
struct JobChoices {
  std::optional<std::uint64_t> nodes_max;  ///< at least 2; 16 by default
  std::optional<std::uint64_t> nodes;      ///< at least 2
  std::optional<std::uint64_t> mib;        ///< the blob's size; at least 16
  std::optional<std::uint64_t> mbit;       ///< a healthy node's rate; at least 1
  std::optional<std::uint64_t> zones;      ///< at least 1
  std::optional<std::uint64_t> holders;
  std::optional<std::uint64_t> slow;       ///< the number of slow nodes
  std::optional<std::uint64_t> spread_ms;  ///< of the start times
  std::optional<ReadPattern> pattern;
  std::optional<std::uint64_t> uplink;                ///< in node links; 0: unlimited
  std::optional<std::uint64_t> files, files_at_once;  ///< all nodes then read everything
  bool are_starts_even = false;
  bool is_each_zone_held = false;
  bool are_slow_first = false;
  bool zones_use_origin = false;
  /// Also draws stalls, clusters of up to 256, idle members, layers and segments.
  bool is_wide = false;
};

struct JobPlan {
  std::uint64_t seed = 0;
  std::uint64_t blob_bytes = 0;
  double healthy_rate = 0, origin_rate = 0;  ///< [bytes/s]
  std::size_t zone_count = 1;
  std::optional<double> uplink_rate;  ///< of each zone [bytes/s]; empty: unlimited
  Duration start_spread{};
  std::uint64_t slice_count = 2;
  std::uint64_t range_bytes = 0;  ///< for whole_ranges and slice_ranges
  std::uint64_t shift = 0;        ///< where the first slice begins; 0: slices are aligned to 1 MiB
  std::size_t ranges_at_once = 1;
  Duration range_gap{};  ///< from the end of a range to the next request
  std::vector<JobNode> nodes;
  bool zones_use_origin = false;  ///< transfer.cross_zone: origin
  bool has_files = false;         ///< each range is a blob of its own
  bool slows_at_start = false;    ///< slow nodes were healthy when they tested their links
  bool has_segments = false;      ///< the files are the segments of an S3 object
  std::size_t idle_count = 0;     ///< further members, which neither hold nor read
  double stall_share = 0;      ///< of the sends on a busy uplink: their connection stops for 200 ms
  bool lacks_origin = false;   ///< only the holders have the blob
  bool has_hardships = false;  ///< see draw_hardships
  std::optional<Duration> link_delay{};     ///< one way
  std::optional<double> connection_rate{};  ///< the origin's limit for each request [bytes/s]

  [[nodiscard]] static JobPlan draw(std::uint64_t seed, const JobChoices& choices = {});
  /// Replaces the blob with files, of which each reader takes several at a time.
  void cut_into(std::uint64_t files, std::size_t at_once);
  /// The same for files that end at these offsets. The last is the blob's size.
  void cut_at(const std::vector<std::uint64_t>& ends, std::size_t at_once);
  /// Stops the readers at random moments. The bounds on bytes do not hold for such a job.
  void draw_stops();
  /// One or two nodes crash, freeze or send wrong bytes. The bounds on bytes do not hold then
  /// either.
  void draw_faults();
  /// Links that are narrow, long, misstated or collapse; a slow origin; nodes without a credential.
  /// The bounds on bytes and times do not allow for these.
  void draw_hardships();
  [[nodiscard]] SwarmWorldConfig world_config() const;
  /// One line, without a line break.
  [[nodiscard]] std::string describe() const;
};

}  // namespace waggle::sim
