// The arithmetic behind a job's bounds.
#include "sim/jobs/job_bounds.hpp"

#include <algorithm>

namespace waggle::sim {
namespace {

/// One zone, or the whole cluster if empty.
using Area = std::optional<std::size_t>;

bool is_in(const JobNode& node, Area area) { return !area || node.zone == *area; }

double holders_rate(const JobPlan& plan, Area area) {
  double rate = 0;
  for (const JobNode& node : plan.nodes) {
    if (node.is_holder && is_in(node, area)) rate += node.rate;
  }
  return rate;
}

/// A node receives and verifies whole chunks, so no schedule brings it less than those that its
/// ranges touch.
std::vector<BlobRange> received_ranges(const JobPlan& plan, const JobNode& node) {
  if (plan.has_files) return node.ranges;
  const std::uint64_t chunk = BlobLayout(plan.blob_bytes).chunk_bytes();
  std::vector<BlobRange> ranges;
  for (const BlobRange& range : node.ranges) {
    const std::uint64_t reached = ranges.empty() ? 0 : ranges.back().end;
    ranges.push_back({std::max(reached, range.begin / chunk * chunk),
                      std::min(plan.blob_bytes, (range.end + chunk - 1) / chunk * chunk)});
  }
  return ranges;
}

/// The distinct bytes among the first `bytes_each` that each node of the area receives.
std::uint64_t distinct_bytes(const JobPlan& plan, Area area,
                             std::uint64_t bytes_each = UINT64_MAX) {
  std::vector<BlobRange> ranges;
  for (const JobNode& node : plan.nodes) {
    if (!is_in(node, area)) continue;
    std::uint64_t left = bytes_each;
    for (const BlobRange& range : received_ranges(plan, node)) {
      ranges.push_back({range.begin, range.begin + std::min(left, range.size())});
      left -= ranges.back().size();
    }
  }
  std::ranges::sort(ranges, {}, &BlobRange::begin);
  std::uint64_t bytes = 0, reached = 0;
  for (const BlobRange& range : ranges) {
    if (range.end <= reached) continue;
    bytes += range.end - std::max(reached, range.begin);
    reached = range.end;
  }
  return bytes;
}

}  // namespace

std::optional<std::uint64_t> received_bytes_max(const JobNode& node) {
  using enum ReadPattern;
  if (node.is_holder || node.pattern == whole || node.pattern == whole_ranges) return std::nullopt;
  return node.pattern == header ? 2 * limits::MiB : node.read_bytes() * 13 / 10;
}

std::uint64_t origin_bytes_max(const JobPlan& plan) {
  return (plan.zones_use_origin ? plan.zone_count : 1) * plan.blob_bytes * 11 / 10;
}

std::uint64_t crossing_bytes_bound(const JobPlan& plan) {
  std::uint64_t bytes = 0;
  for (std::size_t zone = 0; zone < plan.zone_count; ++zone) {
    if (holders_rate(plan, zone) == 0) bytes += distinct_bytes(plan, zone);
  }
  return holders_rate(plan, std::nullopt) > 0 ? bytes : bytes - distinct_bytes(plan, std::nullopt);
}

Duration transfer_bound(const JobPlan& plan, const JobNode& node) {
  std::uint64_t bytes = 0;
  for (const BlobRange& range : received_ranges(plan, node)) bytes += range.size();
  const auto shared = [&](Area area, double rate) {
    return static_cast<double>(distinct_bytes(plan, area, bytes)) / rate;
  };
  // Slow holders do not raise the bound, because the origin can replace them.
  const double holders = holders_rate(plan, std::nullopt);
  const double sources = holders > 0 ? std::max(holders, plan.healthy_rate) : plan.origin_rate;
  double seconds = std::max(static_cast<double>(bytes) / node.rate, shared(std::nullopt, sources));
  // A zone with a healthy holder serves itself, so the holders of other zones are of no use to it.
  if (const double near = holders_rate(plan, node.zone); near >= plan.healthy_rate)
    seconds = std::max(seconds, shared(node.zone, near));
  if (plan.uplink_rate) {
    const double supply = *plan.uplink_rate + holders_rate(plan, node.zone);
    seconds = std::max(seconds, shared(node.zone, supply));
  }
  return from_seconds(seconds);
}

Duration time_bound(const JobPlan& plan, const JobNode& node) {
  const double seconds = to_seconds(transfer_bound(plan, node));
  // With several ranges at once, the others use the link while one waits.
  const Duration latency = SwarmWorldConfig().first_byte;
  const std::size_t further_rounds = (node.ranges.size() - 1) / plan.ranges_at_once;
  const double waits = static_cast<double>(further_rounds) * to_seconds(latency + plan.range_gap);
  return latency +
         from_seconds(plan.ranges_at_once == 1 ? seconds + waits : std::max(seconds, waits));
}

}  // namespace waggle::sim
