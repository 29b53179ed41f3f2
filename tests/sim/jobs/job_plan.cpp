// Draws a job, one dimension after the other.
#include "sim/jobs/job_plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <map>
#include <numeric>

namespace waggle::sim {
namespace {

using limits::KiB;
using limits::MiB;

template <typename T>
T one_of(Prng& prng, std::initializer_list<T> values) {
  return values.begin()[prng.below(values.size())];
}

/// Returns `count` random nodes, but never all of them.
std::vector<std::size_t> some_nodes(Prng& prng, const JobPlan& plan, std::size_t count) {
  std::vector<std::size_t> nodes(plan.nodes.size());
  std::iota(nodes.begin(), nodes.end(), 0);
  prng.shuffle(std::span(nodes));
  nodes.resize(std::min(count, nodes.size() - 1));
  return nodes;
}

void draw_nodes(Prng& prng, const JobChoices& choices, JobPlan& plan) {
  std::uint64_t most = choices.nodes_max.value_or(choices.is_wide ? 256 : 16);
  if (prng.chance(0.8)) most = std::min<std::uint64_t>(most, 8);
  if (choices.is_wide && prng.chance(0.8)) most = std::min<std::uint64_t>(most, 64);
  plan.nodes.resize(choices.nodes.value_or(2 + prng.below(most - 1)));
}

void draw_size(Prng& prng, const JobChoices& choices, JobPlan& plan) {
  plan.blob_bytes = choices.mib.value_or(one_of(prng, {16, 24, 24, 32, 32, 48, 48, 64, 128})) * MiB;
  if (prng.chance(0.5)) plan.blob_bytes += prng.below(MiB);
}

void draw_rates(Prng& prng, const JobChoices& choices, JobPlan& plan) {
  const std::uint64_t mbit = choices.mbit.value_or(one_of(prng, {40, 80, 80, 200, 1000}));
  plan.healthy_rate = static_cast<double>(mbit) * 1e6 / 8;
  plan.origin_rate = plan.healthy_rate * one_of(prng, {1, 4, 16});
  for (JobNode& node : plan.nodes) node.rate = plan.healthy_rate;
  const std::size_t slow = choices.slow.value_or(one_of(prng, {0, 0, 0, 1, 1, 2}));
  for (const std::size_t i : some_nodes(prng, plan, slow))
    plan.nodes[i].rate *= one_of(prng, {0.4, 0.1});
}

void draw_zones(Prng& prng, const JobChoices& choices, JobPlan& plan) {
  const std::size_t count = choices.zones.value_or(one_of(prng, {1, 1, 2, 3, 3, 4}));
  plan.zone_count = std::min(count, plan.nodes.size());
  plan.zones_use_origin = choices.zones_use_origin;
  const std::uint64_t links = choices.uplink.value_or(one_of(prng, {0, 0, 1, 2}));
  if (links > 0 && plan.zone_count > 1)
    plan.uplink_rate = static_cast<double>(links) * plan.healthy_rate;
  const bool is_even = prng.chance(0.7);
  for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
    plan.nodes[i].zone =
        is_even || i < plan.zone_count ? i % plan.zone_count : prng.below(plan.zone_count);
  }
}

void draw_holders(Prng& prng, const JobChoices& choices, JobPlan& plan) {
  const bool is_each_held = (prng.chance(0.15) && !choices.holders) || choices.is_each_zone_held;
  if (is_each_held && plan.zone_count < plan.nodes.size()) {
    // The first nodes are in different zones, so each zone gets one holder.
    for (std::size_t i = 0; i < plan.zone_count; ++i) plan.nodes[i].is_holder = true;
    return;
  }
  const std::size_t count = choices.holders.value_or(one_of(prng, {0, 0, 0, 0, 1, 1, 2}));
  for (const std::size_t i : some_nodes(prng, plan, count)) plan.nodes[i].is_holder = true;
}

void draw_starts(Prng& prng, const JobChoices& choices, JobPlan& plan) {
  const double download = static_cast<double>(plan.blob_bytes) / plan.healthy_rate;
  double spread = one_of(prng, {0.0, 0.05, 0.5, download});
  if (choices.spread_ms) spread = static_cast<double>(*choices.spread_ms) / 1000;
  plan.start_spread = from_seconds(spread);
  for (JobNode& node : plan.nodes) {
    const double place =
        static_cast<double>(&node - plan.nodes.data()) / static_cast<double>(plan.nodes.size() - 1);
    node.start = from_seconds(spread * (choices.are_starts_even ? place : prng.unit()));
    if (choices.are_slow_first)
      node.start =
          node.rate < plan.healthy_rate ? Duration() : node.start + std::chrono::milliseconds(500);
  }
}

/// Returns ranges of up to `bytes` that begin `stride` apart.
std::vector<BlobRange> cut_ranges(BlobRange span, std::uint64_t bytes, std::uint64_t stride) {
  std::vector<BlobRange> ranges;
  for (std::uint64_t at = span.begin; at < span.end; at += stride)
    ranges.push_back({at, std::min(at + bytes, span.end)});
  return ranges;
}

BlobRange contiguous_slice(const JobPlan& plan, std::uint64_t rank) {
  const auto border = [&](std::uint64_t i) {
    const std::uint64_t at = plan.shift + (plan.blob_bytes - plan.shift) * i / plan.slice_count;
    return plan.shift == 0 && i < plan.slice_count ? at / MiB * MiB : at;
  };
  return {border(rank), border(rank + 1)};
}

// A node receives whole chunks. An unaligned MiB touches 1.25 MiB of the smallest chunks, and at
// least 1.5 MiB of larger ones, which could never keep the bound. Neither could a short last piece.
std::vector<BlobRange> interleaved_slices(const JobPlan& plan, std::uint64_t rank) {
  const std::uint64_t shift = BlobLayout(plan.blob_bytes).chunk_bytes() <= MiB / 4 ? plan.shift : 0;
  auto ranges = cut_ranges({shift + rank * MiB, plan.blob_bytes}, MiB, plan.slice_count * MiB);
  if (shift > 0 && ranges.back().size() < MiB) ranges.pop_back();
  return ranges;
}

std::vector<BlobRange> ranges_of(const JobPlan& plan, ReadPattern pattern, std::uint64_t rank) {
  switch (pattern) {
    case ReadPattern::whole:
      return {{0, plan.blob_bytes}};
    case ReadPattern::whole_ranges:
      return cut_ranges({0, plan.blob_bytes}, plan.range_bytes, plan.range_bytes);
    case ReadPattern::interleaved:
      return interleaved_slices(plan, rank);
    case ReadPattern::slice_ranges:
      return cut_ranges(contiguous_slice(plan, rank), plan.range_bytes, plan.range_bytes);
    case ReadPattern::slice:
      return {contiguous_slice(plan, rank)};
    case ReadPattern::header:
      return {{0, 64 * KiB}};
  }
  return {};
}

void draw_reads(Prng& prng, const JobChoices& choices, JobPlan& plan) {
  using enum ReadPattern;
  plan.range_bytes = one_of(prng, {1, 1, 1, 4, 8, 16}) * MiB;
  plan.ranges_at_once = one_of(prng, {1, 1, 2, 4, 8});
  plan.range_gap = std::chrono::milliseconds(one_of(prng, {2, 5, 20}));
  plan.shift = prng.chance(0.5) ? 1 + prng.below(128 * KiB) : 0;
  // With fewer slices than readers, several nodes read the same one, as replicas of a model do.
  const std::uint64_t readers = std::ranges::count(plan.nodes, false, &JobNode::is_holder);
  const std::uint64_t slices = one_of<std::uint64_t>(prng, {readers, readers, readers, 4, 8});
  constexpr std::uint32_t slice_chunks_min = 8;  // so that its two ragged ends fit into the bound
  plan.slice_count = std::clamp<std::uint64_t>(
      slices, 2, BlobLayout(plan.blob_bytes).chunk_count() / slice_chunks_min);

  const ReadPattern usual = one_of(prng, {whole, whole_ranges, interleaved, interleaved,
                                          slice_ranges, slice_ranges, slice, header});
  const double other_share = one_of(prng, {0.0, 0.0, 0.3, 1.0});
  std::uint64_t rank = 0;
  for (JobNode& node : plan.nodes) {
    const auto other = static_cast<ReadPattern>(prng.below(read_pattern_names.size()));
    node.pattern = choices.pattern.value_or(prng.chance(other_share) ? other : usual);
    if (!node.is_holder) node.ranges = ranges_of(plan, node.pattern, rank++ % plan.slice_count);
  }
}

void draw_surroundings(Prng& prng, const JobChoices& choices, JobPlan& plan) {
  if (!choices.is_wide) return;
  plan.stall_share = one_of(prng, {0.0, 0.0, 0.0, 0.001});
  const std::size_t members = one_of(prng, {0, 0, 0, 0, 20, 70});
  plan.idle_count = members - std::min(members, plan.nodes.size());
}

// containerd pulls three layers at a time, and boto3 has up to ten parts of 8 MiB under way.
void draw_files(Prng& prng, const JobChoices& choices, JobPlan& plan) {
  if (!choices.is_wide || choices.pattern || prng.chance(0.7)) return;
  plan.has_segments = prng.chance(0.5);
  std::vector<std::uint64_t> ends;
  if (plan.has_segments) {
    for (std::uint64_t end = 8 * MiB; end < plan.blob_bytes; end += 8 * MiB) ends.push_back(end);
  } else {
    for (std::uint64_t count = 2 + prng.below(6); count > 0; --count)
      ends.push_back(KiB * (1 + prng.below(plan.blob_bytes / KiB - 1)));
    std::ranges::sort(ends);
    ends.erase(std::ranges::unique(ends).begin(), ends.end());
  }
  ends.push_back(plan.blob_bytes);
  plan.cut_at(ends, plan.has_segments ? one_of(prng, {2, 4, 10}) : 3);
}

std::string describe_troubles(const JobPlan& plan) {
  std::string text;
  if (plan.zones_use_origin) text += ", fenced";
  if (plan.lacks_origin) text += ", no origin";
  if (plan.slows_at_start) text += ", slow since the start";
  if (plan.link_delay) text += fmt::format(", delay {:.3f} s", to_seconds(*plan.link_delay));
  if (plan.connection_rate) text += ", capped requests";
  for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
    const JobNode& node = plan.nodes[i];
    const auto at = [&](std::string_view what, std::optional<Duration> time) {
      if (time) text += fmt::format(", n{} {} at {:.2f} s", i, what, to_seconds(*time));
    };
    at("crashes", node.crashes_at);
    at("freezes", node.freezes_at);
    at("lies", node.corrupts_at);
    at(fmt::format("slows to {:.1f} Mb/s", in_mbit(node.later_rate)), node.slows_at);
    if (node.upload_rate)
      text += fmt::format(", n{} sends {:.1f} Mb/s", i, in_mbit(*node.upload_rate));
    if (node.stated_rate)
      text += fmt::format(", n{} states {:.1f} Mb/s", i,
                          in_mbit(static_cast<double>(*node.stated_rate)));
    if (node.is_keyless) text += fmt::format(", n{} keyless", i);
  }
  return text;
}

}  // namespace

std::uint64_t JobNode::read_bytes() const {
  std::uint64_t bytes = 0;
  for (const BlobRange& range : ranges) bytes += range.size();
  return bytes;
}

JobPlan JobPlan::draw(std::uint64_t seed, const JobChoices& choices) {
  JobPlan plan;
  plan.seed = seed;
  Prng streams(seed);
  for (const auto dimension : {draw_nodes, draw_size, draw_rates, draw_zones, draw_holders,
                               draw_starts, draw_reads, draw_surroundings, draw_files}) {
    Prng prng(streams.next());
    dimension(prng, choices, plan);
  }
  if (choices.files) plan.cut_into(*choices.files, choices.files_at_once.value_or(3));
  return plan;
}

void JobPlan::cut_into(std::uint64_t files, std::size_t at_once) {
  std::vector<std::uint64_t> ends;
  for (std::uint64_t i = 1; i <= files; ++i) ends.push_back(blob_bytes * i / files);
  cut_at(ends, at_once);
}

void JobPlan::cut_at(const std::vector<std::uint64_t>& ends, std::size_t at_once) {
  has_files = true;
  ranges_at_once = at_once;
  for (JobNode& node : nodes) {
    node.pattern = ReadPattern::whole;
    node.ranges.clear();
    for (std::size_t i = 0; i < ends.size() && !node.is_holder; ++i)
      node.ranges.push_back({i == 0 ? 0 : ends[i - 1], ends[i]});
  }
}

void JobPlan::draw_stops() {
  Prng prng(mix_seed(seed ^ 0x73746f7073U));
  const double seconds = static_cast<double>(blob_bytes) / healthy_rate;
  for (JobNode& node : nodes) {
    for (std::uint64_t count = node.is_holder ? 0 : prng.below(4); count > 0; --count) {
      node.stops.push_back({node.start + from_seconds(seconds * prng.unit() * prng.unit()),
                            from_seconds(prng.chance(0.5) ? 0 : prng.unit()), prng.chance(0.7)});
    }
  }
}

void JobPlan::draw_faults() {
  Prng prng(mix_seed(seed ^ 0x6661756c74U));
  const double seconds = static_cast<double>(blob_bytes) / healthy_rate;
  for (const std::size_t i : some_nodes(prng, *this, 1 + prng.below(2))) {
    const auto fault =
        one_of(prng, {&JobNode::crashes_at, &JobNode::freezes_at, &JobNode::corrupts_at});
    nodes[i].*fault = from_seconds(seconds * prng.unit() * prng.unit());
  }
}

void JobPlan::draw_hardships() {
  has_hardships = true;
  Prng prng(mix_seed(seed ^ 0x68617264U));
  const auto occurs = [&] { return prng.chance(0.2); };
  const auto any_node = [&]() -> JobNode& { return nodes[prng.below(nodes.size())]; };
  if (occurs()) {
    JobNode& node = any_node();
    node.upload_rate = node.rate * one_of(prng, {0.02, 0.1, 0.3});
  }
  if (occurs()) {
    JobNode& node = any_node();
    node.slows_at = from_seconds(static_cast<double>(blob_bytes) / healthy_rate * prng.unit());
    node.later_rate = node.rate * one_of(prng, {0.05, 0.2});
  }
  if (occurs()) {
    JobNode& node = any_node();
    node.stated_rate = static_cast<std::uint64_t>(node.rate * one_of(prng, {0.01, 0.1, 10., 100.}));
  }
  if (occurs()) slows_at_start = true;
  if (occurs()) link_delay = std::chrono::milliseconds(one_of(prng, {2, 10, 40}));
  if (occurs()) origin_rate = healthy_rate * one_of(prng, {0.1, 0.3});
  if (occurs()) connection_rate = healthy_rate / 20;
  if (occurs()) zones_use_origin = true;
  if (occurs() && zone_count > 1) uplink_rate = healthy_rate * one_of(prng, {0.05, 0.25});
  if (!occurs()) return;
  for (const std::size_t i : some_nodes(prng, *this, nodes.size() / 2)) nodes[i].is_keyless = true;
}

SwarmWorldConfig JobPlan::world_config() const {
  SwarmWorldConfig config{.node_count = nodes.size() + idle_count,
                          .seed = seed,
                          .node = {healthy_rate, healthy_rate},
                          .origin_rate = origin_rate,
                          .connection_rate = connection_rate,
                          .link = {.timeouts = stall_share,
                                   .timeout_max = std::chrono::milliseconds(200),
                                   .seed = seed},
                          .mesh_members = 64,
                          .zones_use_origin = zones_use_origin,
                          .tests_links = true};
  config.origin_lacks_blobs = lacks_origin;
  for (NodeIndex i = 0; i < nodes.size(); ++i) {
    if (const auto rate = nodes[i].stated_rate) config.stated_rates[i] = *rate;
    if (nodes[i].is_keyless) config.keyless.insert(i);
    if (nodes[i].is_prefetch) config.prefetchers.insert(i);
  }
  if (link_delay) {
    config.link.delay = *link_delay;
    config.link.queue += *link_delay;  // the links count the bytes in flight as queued
  }
  config.zones.resize(zone_count);
  for (SwarmZone& zone : config.zones) zone.uplink_rate = uplink_rate.value_or(zone.uplink_rate);
  for (NodeIndex i = 0; i < nodes.size(); ++i) config.zones[nodes[i].zone].nodes.push_back(i);
  for (auto i = static_cast<NodeIndex>(nodes.size()); i < config.node_count; ++i)
    config.zones[i % zone_count].nodes.push_back(i);
  return config;
}

std::string JobPlan::describe() const {
  std::map<std::string_view, int> roles;
  int slow = 0;
  for (const JobNode& node : nodes) {
    ++roles[node.is_holder ? "holder" : name_of(node.pattern)];
    if (node.rate < healthy_rate) ++slow;
  }
  std::string line =
      fmt::format("seed {}: {:.1f} MiB, {} nodes at {:.0f} Mb/s ({} slow), origin x{:g}, zones {}",
                  seed, in_mib(blob_bytes), nodes.size(), in_mbit(healthy_rate), slow,
                  origin_rate / healthy_rate, zone_count);
  if (uplink_rate) line += fmt::format(" (uplink x{:g})", *uplink_rate / healthy_rate);
  if (idle_count > 0) line += fmt::format(", {} idle", idle_count);
  if (stall_share > 0) line += ", stalls";
  line += describe_troubles(*this);
  if (has_files) line += has_segments ? ", segments" : ", files";
  line += fmt::format(", starts in {:.2f} s;", to_seconds(start_spread));
  for (const auto& [role, count] : roles) line += fmt::format(" {}={}", role, count);
  return line + fmt::format("; {} {} slices, {} x {} MiB at once, gap {:.0f} ms", slice_count,
                            shift == 0 ? "aligned" : "unaligned", ranges_at_once, range_bytes / MiB,
                            1000 * to_seconds(range_gap));
}

}  // namespace waggle::sim
