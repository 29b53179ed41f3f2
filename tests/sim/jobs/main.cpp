// sim_jobs: plays generated jobs by seed, and prints their tables, traces and a summary.
#include "sim/jobs/job_bounds.hpp"
#include "sim/jobs/job_run.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <map>
#include <set>

namespace {

using namespace waggle;
using namespace waggle::sim;

constexpr const char* usage = R"(usage: sim_jobs SEED[-LAST] [options]
  --table        a line for each node; the default for one seed
  --trace        each read, message and origin request
  --quiet        only the summary
  --stops        the readers are stopped at random moments, and ask again
  --faults       one or two nodes crash, freeze or send wrong bytes
  --hardships    narrow, long, misstated or collapsing links; a slow origin; keyless nodes
  --no-origin    the origin of a job with holders lacks the blob, as for a publication
  --json         prints each job and its bounds for `./dev bench jobs`, and plays nothing
  --wide         also draws stalls, up to 256 nodes, idle members, layers and segments
  --nodes-max=N  draws up to N nodes instead of 16
These replace a drawn value:
  --nodes=N --mib=N --mbit=N --zones=N --holders=N --slow=N --spread-ms=N
  --uplink=N     of each zone, in node links; 0: unlimited
  --each-held=1  a holder in each zone
  --slow-first=1 slow nodes start 0.5 s before the others
  --even-starts=1 the nodes start at equal intervals
  --files=N      all nodes read so many whole files, --at-once=N (3) at a time
  --cross-zone=origin
  --pattern=whole|whole_ranges|interleaved|slice_ranges|slice|header
The exit status is 1 if a read did not finish, a resource leaked or a byte bound was exceeded.
)";

/// The default of mirror.first_byte.
constexpr Duration first_byte = std::chrono::seconds(8);

struct Options {
  std::uint64_t first = 1, last = 0;
  bool table = false, trace = false, quiet = false, stops = false, faults = false, json = false;
  bool hardships = false, lacks_origin = false;
  JobChoices choices;
};

std::optional<std::uint64_t> parse_number(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

bool parse_choice(std::string_view name, std::string_view value, JobChoices& choices) {
  const auto set = [&](std::optional<std::uint64_t>& choice, std::uint64_t least) {
    choice = parse_number(value);
    return choice && *choice >= least;
  };
  if (name == "--nodes-max") return set(choices.nodes_max, 2);
  if (name == "--nodes") return set(choices.nodes, 2);
  if (name == "--mib") return set(choices.mib, 16);
  if (name == "--mbit") return set(choices.mbit, 1);
  if (name == "--zones") return set(choices.zones, 1);
  if (name == "--holders") return set(choices.holders, 0);
  if (name == "--files") return set(choices.files, 1);
  if (name == "--at-once") return set(choices.files_at_once, 1);
  if (name == "--even-starts") return choices.are_starts_even = value == "1";
  if (name == "--uplink") return set(choices.uplink, 0);
  if (name == "--each-held") return choices.is_each_zone_held = value == "1";
  if (name == "--cross-zone") return choices.zones_use_origin = value == "origin";
  if (name == "--slow-first") return choices.are_slow_first = value == "1";
  if (name == "--slow") return set(choices.slow, 0);
  if (name == "--spread-ms") return set(choices.spread_ms, 0);
  const auto pattern = std::ranges::find(read_pattern_names, value);
  if (name != "--pattern" || pattern == read_pattern_names.end()) return false;
  choices.pattern = static_cast<ReadPattern>(pattern - read_pattern_names.begin());
  return true;
}

bool parse_argument(std::string_view text, Options& options) {
  if (text == "--table") return options.table = true;
  if (text == "--trace") return options.trace = true;
  if (text == "--stops") return options.stops = true;
  if (text == "--faults") return options.faults = true;
  if (text == "--hardships") return options.hardships = true;
  if (text == "--no-origin") return options.lacks_origin = true;
  if (text == "--json") return options.json = true;
  if (text == "--wide") return options.choices.is_wide = true;
  if (text == "--quiet") return options.quiet = true;
  if (const auto equals = text.find('='); equals != std::string_view::npos)
    return parse_choice(text.substr(0, equals), text.substr(equals + 1), options.choices);
  const auto dash = text.find('-');
  const auto first = parse_number(text.substr(0, dash));
  const auto last = dash == std::string_view::npos ? first : parse_number(text.substr(dash + 1));
  if (!first || !last) return false;
  options.first = *first;
  options.last = *last;
  return true;
}

/// Violations by kind, and percentiles of bytes and times, over many seeds.
class Summary {
 public:
  void add(const JobPlan& plan, const JobResult& result) {
    ++seed_count_;
    for (const JobViolation& violation : violations_of(plan, result)) {
      failed_.insert(plan.seed);
      violations_[violation.kind].insert(plan.seed);
    }
    const auto sample = [&](const std::string& name, double value) {
      samples_[name].emplace_back(value, plan.seed);
    };
    const double size = in_mib(plan.blob_bytes);
    const bool is_cold = std::ranges::none_of(plan.nodes, &JobNode::is_holder);
    sample(is_cold ? "copies from origin, cold" : "copies from origin, held",
           in_mib(result.origin_bytes) / size);
    if (plan.zone_count > 1) {
      sample("copies between zones - bound",
             (in_mib(result.crossing_bytes) - in_mib(crossing_bytes_bound(plan))) / size);
    }
    for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
      const JobNode& node = plan.nodes[i];
      const JobNodeResult& got = result.nodes[i];
      if (!got.time) continue;
      const std::string pattern(name_of(node.pattern));
      sample("longest wait, s", to_seconds(got.worst_gap));
      if (node.pattern != ReadPattern::header)
        sample("inputs per MiB received", static_cast<double>(got.traffic.inputs) /
                                              std::max(1.0, in_mib(got.traffic.received())));
      if (node.pattern == ReadPattern::header) {
        sample("header: MiB received", in_mib(got.traffic.received()));
        sample("header: seconds", to_seconds(*got.time));
        continue;
      }
      sample("received/read " + pattern, in_mib(got.traffic.received()) / in_mib(got.read_bytes));
      const double time = to_seconds(*got.time) / to_seconds(time_bound(plan, node));
      const bool is_slow = node.rate < plan.healthy_rate;
      sample(is_slow ? "time/bound slow" : "time/bound healthy", time);
      if (!is_slow) sample("time/bound healthy " + pattern, time);
    }
  }

  void print() {
    fmt::print("\n{:32} {:>6} {:>7} {:>7} {:>7} {:>7}\n", "", "count", "min", "p50", "p95", "max");
    for (auto& [name, values] : samples_) {
      std::ranges::sort(values);
      fmt::print("{:32} {:6} {:7.2f} {:7.2f} {:7.2f} {:7.2f} (seed {})\n", name, values.size(),
                 values.front().first, values[values.size() / 2].first,
                 values[values.size() * 95 / 100].first, values.back().first, values.back().second);
    }
    const auto& healthy = samples_["time/bound healthy"];
    const auto over = [&](double ratio) {
      return std::ranges::count_if(healthy,
                                   [&](const auto& sample) { return sample.first > ratio; });
    };
    fmt::print(
        "\nOf {} healthy nodes, {} take over 1.35 times their bound, {} over 2 and {} over 6\n",
        healthy.size(), over(1.35), over(2), over(6));
    fmt::print("{} of {} seeds failed\n", failed_.size(), seed_count_);
    for (const auto& [kind, seeds] : violations_) {
      const auto end = std::ranges::next(seeds.begin(), 16, seeds.end());
      fmt::print("{:36} {:4} seeds: {}{}\n", kind, seeds.size(), fmt::join(seeds.begin(), end, " "),
                 end == seeds.end() ? "" : " ...");
    }
  }

  [[nodiscard]] bool has_failures() const { return !failed_.empty(); }

 private:
  std::size_t seed_count_ = 0;
  std::set<std::uint64_t> failed_;
  std::map<std::string, std::set<std::uint64_t>> violations_;                     ///< seeds by kind
  std::map<std::string, std::vector<std::pair<double, std::uint64_t>>> samples_;  ///< value, seed
};

/// The bounds leave out the latency of the simulated origin and clients.
std::string to_json(const JobPlan& plan) {
  std::vector<std::string> nodes;
  for (const JobNode& node : plan.nodes) {
    std::vector<std::string> ranges;
    for (const BlobRange& range : node.ranges)
      ranges.push_back(fmt::format("[{}, {}]", range.begin, range.end));
    const bool is_timed = !node.is_holder && node.pattern != ReadPattern::header;
    nodes.push_back(fmt::format(
        R"({{"zone": {}, "share": {}, "start": {}, "bound": {}, "ranges": [{}]}})", node.zone,
        node.rate / plan.healthy_rate, to_seconds(node.start),
        is_timed ? to_seconds(transfer_bound(plan, node)) : 0, fmt::join(ranges, ", ")));
  }
  return fmt::format(
      R"({{"text": "{}", "bytes": {}, "mbit": {}, "origin_mbit": {}, "zones": {}, "uplink": {}, )"
      R"("idle": {}, "at_once": {}, "has_files": {}, "has_segments": {}, "nodes": [{}]}})",
      plan.describe(), plan.blob_bytes, in_mbit(plan.healthy_rate), in_mbit(plan.origin_rate),
      plan.zone_count, plan.uplink_rate.value_or(0) / plan.healthy_rate, plan.idle_count,
      plan.ranges_at_once, plan.has_files, plan.has_segments, fmt::join(nodes, ", "));
}

void print_long_waits(const JobPlan& plan, const JobResult& result) {
  for (std::size_t i = 0; i < result.nodes.size(); ++i) {
    if (!plan.nodes[i].is_sound()) continue;
    const Duration wait = result.nodes[i].worst_gap;
    if (wait > first_byte) fmt::print("  n{} waits {:.1f} s\n", i, to_seconds(wait));
    if (result.nodes[i].has_failed) fmt::print("  n{} gets an error\n", i);
  }
}

void print_misses(const JobPlan& plan, const JobResult& result) {
  std::vector<double> ratios;
  for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
    const JobNode& node = plan.nodes[i];
    const auto& time = result.nodes[i].time;
    if (!time || node.rate < plan.healthy_rate || node.pattern == ReadPattern::header) continue;
    const double ratio = to_seconds(*time) / to_seconds(time_bound(plan, node));
    if (ratio > 1.35) ratios.push_back(ratio);
  }
  if (ratios.empty()) return;
  fmt::print("  {} over 1.35, {} over 2, at worst {:.2f}\n", ratios.size(),
             std::ranges::count_if(ratios, [](double ratio) { return ratio > 2; }),
             std::ranges::max(ratios));
}

}  // namespace

int main(int count, char** arguments) {
  Options options;
  const auto parse = [&](const char* text) { return parse_argument(text, options); };
  if (!std::all_of(arguments + 1, arguments + count, parse) || options.last < options.first) {
    std::fputs(usage, stderr);
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);  // a failed assertion must not lose the last lines
  const bool is_single = options.first == options.last;
  Summary summary;
  for (std::uint64_t seed = options.first; seed <= options.last; ++seed) {
    JobPlan plan = JobPlan::draw(seed, options.choices);
    if (options.json) {
      fmt::print("{}\n", to_json(plan));
      continue;
    }
    if (options.stops) plan.draw_stops();
    if (options.faults) plan.draw_faults();
    if (options.hardships) plan.draw_hardships();
    plan.lacks_origin =
        options.lacks_origin && std::ranges::any_of(plan.nodes, &JobNode::is_holder);
    if (!options.quiet) fmt::print("{}\n", plan.describe());
    const JobResult result = run_job(plan, options.trace);
    summary.add(plan, result);
    if (options.quiet) continue;
    if (options.table || is_single) fmt::print("{}", job_table(plan, result));
    print_misses(plan, result);
    print_long_waits(plan, result);
    for (const JobViolation& violation : violations_of(plan, result))
      fmt::print("  FAILED {}: {}\n", violation.kind, violation.detail);
  }
  if (!options.json && (!is_single || options.quiet)) summary.print();
  return summary.has_failures() ? 1 : 0;
}
