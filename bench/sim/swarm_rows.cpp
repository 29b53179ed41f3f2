// Cases, their bounds, and what is counted of a run.
#include "sim/swarm_rows.hpp"

#include "base/blob_layout.hpp"
#include "base/prng.hpp"
#include "sim/worlds/swarm_world.hpp"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <ctime>
#include <set>
#include <string>
#include <vector>

namespace waggle::bench {
namespace {

using namespace std::chrono_literals;

constexpr double mbit = 125'000;  // bytes per second
constexpr std::uint64_t MiB = limits::MiB;
/// Of each node. Half of them hash, and the others move and store the bytes.
constexpr std::size_t processors = 32;
/// Calibrated with `./dev bench core-thread shards` (bench/README.md).
constexpr double input_microseconds = 6.5;
// The rows' goals.
constexpr double gap_max = 5;  // [s] at 50 Mb/s upstream, or more
// Nobody knows whose key is good before it has tried. Where every second one is, two that log in
// are found with more refusals in one case of sixteen.
constexpr double refused_logins_max = 5;

struct Case {
  const char* name = "";
  std::size_t nodes = 0;
  std::uint64_t blob_bytes = 0;
  std::size_t files = 1;
  double node_rate = 0;
  double origin_rate = 0;
  std::optional<double> connection_rate;
  double core_cost = 0;
  bool relays = true;
  Duration spread{};
  bool kills = false;
  bool has_slow = false;
  bool stalls = false;
  bool is_warm = false;
  bool has_liar = false;  ///< the second node
  bool is_private = false;
  bool has_keyless = false;  ///< every second node
  double timeouts = 0;       ///< sim::SwarmLinkConfig::timeouts
  std::optional<double> group_loss;
  std::optional<double> goal;
  bool has_timeline = false;
};

Case base_case(const char* name, const SimOptions& options, std::size_t nodes) {
  Case base;
  base.name = name;
  base.nodes = nodes;
  base.blob_bytes = 128 * MiB * (options.is_long ? 2 : 1);
  base.node_rate = base.origin_rate = 100 * mbit;
  if (options.mib) base.blob_bytes = static_cast<std::uint64_t>(*options.mib * MiB);
  if (options.mbit) base.node_rate = base.origin_rate = *options.mbit * mbit;
  base.core_cost = options.core.value_or(input_microseconds);
  base.group_loss = options.group;
  base.has_timeline = options.has_timeline;
  base.goal = nodes <= 8 ? 1.10 : nodes <= 16 ? 1.12 : 1.15;
  return base;
}

/// Every n-th node, from the second on: a tenth of them, and one at least.
bool is_of_tenth(std::size_t index, std::size_t nodes) {
  return index % std::min<std::size_t>(10, nodes) == 1;
}

/// Neither waited for nor counted.
bool is_sick(const Case& c, std::size_t index) {
  return ((c.has_slow || c.stalls) && is_of_tenth(index, c.nodes)) || (c.has_liar && index == 1);
}

double total_bytes(const Case& c) { return static_cast<double>(c.blob_bytes * c.files); }

// Kumar and Ross: the source's link, one node's, and all uplinks together.
double bound_seconds(const Case& c) {
  const double bytes = total_bytes(c);
  const double source = c.is_warm ? c.node_rate : c.origin_rate;
  const double wanters = static_cast<double>(c.is_warm ? c.nodes - 1 : c.nodes);
  return std::max(
      {bytes / source, bytes / c.node_rate, wanters * bytes / (source + wanters * c.node_rate)});
}

struct Outcome {
  bool is_complete = true;  ///< everybody counted has everything
  std::vector<double> times, gaps, firsts;
  double last_start = 0;
  double origin_x = 0;
  double origin_end = 0;
  std::uint64_t requests = 0, logins = 0, refused_logins = 0;
  nlohmann::ordered_json counts;
};

double per(double value, std::size_t nodes) {
  return rounded(value / static_cast<double>(nodes), 1);
}

nlohmann::ordered_json count(const sim::SwarmWorld& world, double cpu_s, double bytes) {
  transfer::ExchangeStats sum;
  sim::SwarmWorld::Traffic traffic;
  std::size_t alive = 0;
  double sent_max = 0;
  for (sim::NodeIndex i = 0; i < world.size(); ++i) {
    if (!world.is_up(i)) continue;
    ++alive;
    const auto stats = world.stats(i);
    const auto& own = world.traffic(i);
    sum.relayed_bytes += stats.relayed_bytes;
    sum.peer_bytes += stats.peer_bytes;
    sum.relay_repairs += stats.relay_repairs;
    sum.relay_failures += stats.relay_failures;
    sum.request_timeouts += stats.request_timeouts;
    sum.duplicate_blocks += stats.duplicate_blocks;
    sum.bypasses += stats.bypasses;
    sum.bans += stats.bans;
    sum.claims.messages_sent += stats.claims.messages_sent;
    sum.claims.takeover += stats.claims.takeover;
    traffic.controls += own.controls;
    traffic.control_bytes += own.control_bytes;
    traffic.inputs += own.inputs;
    traffic.sessions_max = std::max(traffic.sessions_max, own.sessions_max);
    sent_max = std::max(sent_max, static_cast<double>(world.sent_bytes(i)));
  }
  const double peers = static_cast<double>(std::max<std::uint64_t>(1, sum.peer_bytes));
  return {{"relayed_share", rounded(static_cast<double>(sum.relayed_bytes) / peers)},
          {"repaired_blocks_per_node", per(static_cast<double>(sum.relay_repairs), alive)},
          {"duplicate_blocks_per_node", per(static_cast<double>(sum.duplicate_blocks), alive)},
          {"timeouts_per_node", per(static_cast<double>(sum.request_timeouts), alive)},
          {"bypasses", sum.bypasses},
          {"wrong", sum.relay_failures + sum.bans},
          {"takeovers", sum.claims.takeover},
          {"claim_messages_per_node", per(static_cast<double>(sum.claims.messages_sent), alive)},
          {"controls_per_node", per(static_cast<double>(traffic.controls), alive)},
          {"control_share", rounded(static_cast<double>(traffic.control_bytes) / peers, 4)},
          {"sent_max_over_blob", rounded(sent_max / bytes)},
          {"inputs_per_node", per(static_cast<double>(traffic.inputs), alive)},
          {"sessions_max", traffic.sessions_max},
          {"events", world.event_count()},
          {"cpu_s", rounded(cpu_s, 1)},
          {"cpu_s_per_gib", rounded(cpu_s * static_cast<double>(limits::GiB) / peers)}};
}

void collect(const sim::SwarmWorld& world, const Case& c, TimePoint began, Outcome& outcome) {
  for (sim::NodeIndex i = 0; i < world.size(); ++i) {
    if (!world.is_up(i) || world.reads(i).empty()) continue;
    if (is_sick(c, i)) continue;
    double last = 0, gap = 0, first = 0;
    for (const sim::SwarmRead& read : world.reads(i)) {
      outcome.is_complete = outcome.is_complete && read.finished;
      if (!read.finished) continue;
      last = std::max(last, to_seconds(*read.finished - began));
      gap = std::max(gap, to_seconds(read.worst_gap));
      first = std::max(first, to_seconds(*read.first_bytes - read.started));
    }
    outcome.times.push_back(last);
    outcome.gaps.push_back(gap);
    outcome.firsts.push_back(first);
  }
}

void print_moment(const sim::SwarmWorld& world, const Case& c, Duration since) {
  std::vector<double> have;
  for (sim::NodeIndex i = 0; i < world.size(); ++i) {
    if (!world.is_up(i)) continue;
    const transfer::ExchangeStats stats = world.stats(i);
    have.push_back(static_cast<double>(stats.peer_bytes + stats.upstream_chunk_bytes));
  }
  nlohmann::ordered_json line = {
      {"s", rounded(to_seconds(since))},
      {"origin_x", rounded(static_cast<double>(world.origin_bytes()) / total_bytes(c))},
      {"have_p50", rounded(quantile(have, 0.5) / total_bytes(c))},
      {"have_least", rounded(quantile(have, 0) / total_bytes(c))}};
  line.update(count(world, wall_seconds(), total_bytes(c)));
  std::fprintf(stderr, "%s\n", line.dump().c_str());
}

Outcome play(const Case& c, std::uint64_t seed) {
  const std::clock_t cpu_began = std::clock();
  std::set<sim::NodeIndex> keyless;
  for (sim::NodeIndex i = 1; c.has_keyless && i < c.nodes; i += 2) keyless.insert(i);
  sim::SwarmWorld world({.node_count = c.nodes,
                         .seed = seed,
                         .node = {c.node_rate, c.node_rate},
                         .origin_rate = c.origin_rate,
                         .connection_rate = c.connection_rate,
                         .has_sha_instructions = true,
                         .hashing_jobs_max = processors / 2,
                         .input_cost = from_seconds(c.core_cost / 1e6),
                         .memory_bytes = processors * 96 * MiB,
                         .link = {.timeouts = c.timeouts, .seed = seed},
                         .relays = c.relays,
                         .group = c.group_loss.has_value(),
                         .group_loss = c.group_loss.value_or(0),
                         .is_private = c.is_private,
                         .keyless = keyless});
  Outcome outcome;
  std::vector<sim::Blob> files;
  for (std::size_t f = 0; f < c.files; ++f)
    files.push_back(sim::make_blob("file " + std::to_string(f), c.blob_bytes));
  Prng prng(mix_seed(seed ^ 0x73746172U));
  const double bound = bound_seconds(c);
  const TimePoint began = world.now();
  if (c.is_warm) world.hold(0, files[0]);
  for (sim::NodeIndex i = c.is_warm ? 1 : 0; i < c.nodes; ++i) {
    const Duration start = c.spread * prng.below(1000) / 1000;
    outcome.last_start = std::max(outcome.last_start, to_seconds(start));
    if (c.has_slow && is_of_tenth(i, c.nodes))
      world.set_rates(i, {c.node_rate / 10, c.node_rate / 10});
    if (c.has_liar && i == 1) world.corrupt(i);
    if (c.kills && is_of_tenth(i, c.nodes)) world.crash(i, began + from_seconds(bound / 2));
    for (const sim::Blob& file : files) world.pull(i, file, began + start);
  }
  const auto others_done = [&] {
    for (sim::NodeIndex i = 0; i < c.nodes; ++i) {
      if (!world.is_up(i) || is_sick(c, i)) continue;
      if (world.reads(i).empty() && !(c.is_warm && i == 0)) return false;
      for (const auto& read : world.reads(i)) {
        if (!read.is_over()) return false;
      }
    }
    return true;
  };
  if (c.stalls) {
    world.run_until(began + from_seconds(bound / 2));
    for (sim::NodeIndex i = 0; i < c.nodes; ++i) {
      if (is_sick(c, i)) world.stop(i);
    }
  }
  const TimePoint until = began + from_seconds(20 * bound + 60);
  for (int tenths = 1; world.now() < until && !others_done(); ++tenths) {
    world.run_until(world.now() + 100ms);
    if (c.has_timeline && (bound < 5 || tenths % 10 == 0))
      print_moment(world, c, world.now() - began);
  }
  world.check_invariants();
  collect(world, c, began, outcome);
  outcome.requests = world.origin_requests();
  outcome.logins = world.login_requests();
  outcome.refused_logins = world.refused_logins();
  outcome.origin_x = static_cast<double>(world.origin_bytes()) / total_bytes(c);
  outcome.origin_end = to_seconds(world.origin_end() - began);
  const double cpu = static_cast<double>(std::clock() - cpu_began) / CLOCKS_PER_SEC;
  outcome.counts = count(world, cpu, total_bytes(c));
  return outcome;
}

/// What one node asks of the origin that has no cluster.
Outcome play_alone(const Case& c, std::uint64_t seed) {
  return play({.nodes = 1,
               .blob_bytes = c.blob_bytes,
               .files = c.files,
               .node_rate = c.node_rate,
               .origin_rate = c.origin_rate,
               .connection_rate = c.connection_rate,
               .is_private = c.is_private},
              seed);
}

/// The goals beside the last node's time that this case has, and misses.
std::vector<std::string> missed_goals(const Case& c, Outcome& outcome, const Outcome& alone) {
  std::vector<std::string> missed;
  const auto check = [&](const char* name, double value, double most) {
    if (value > most) missed.emplace_back(name);
  };
  check("counted", outcome.is_complete ? 0 : 1, 0);
  if (!c.goal && !c.kills) return missed;
  check("origin_x", outcome.origin_x, c.is_warm ? 0 : c.kills ? 1.10 : 1.02);
  if (c.kills) return missed;
  if (c.origin_rate >= 50 * mbit) check("gap_worst_s", quantile(outcome.gaps, 1), gap_max);
  if (c.is_warm) return missed;
  check("refused_logins", static_cast<double>(outcome.refused_logins), refused_logins_max);
  if (c.spread > Duration()) return missed;
  // Beyond a lone node's: a round trip, and one chunk at the blob's share of upstream.
  const auto chunks = static_cast<double>(c.files * BlobLayout(c.blob_bytes).chunk_bytes());
  const double trip = 2 * to_seconds(sim::SwarmLinkConfig{}.delay);
  const double logins = c.has_keyless ? alone.firsts.front() : 0;  // of one that gets no token
  check("first_p99_s", quantile(outcome.firsts, 0.99),
        alone.firsts.front() + logins + trip + chunks / c.connection_rate.value_or(c.origin_rate));
  return missed;
}

void print_case(const Case& c, const SimOptions& options) {
  Outcome outcome = play(c, options.seed);
  const Outcome alone = play_alone(c, options.seed);
  double bound = bound_seconds(c);
  // Who begins last needs its own time.
  bound = std::max(bound, outcome.last_start + total_bytes(c) / c.node_rate);
  const double last = outcome.is_complete ? quantile(outcome.times, 1) : 1e9;
  nlohmann::ordered_json params = {{"nodes", c.nodes},
                                   {"mib", c.blob_bytes / MiB},
                                   {"node_mbit", c.node_rate / mbit},
                                   {"relay", c.relays},
                                   {"seed", options.seed}};
  if (c.files > 1) params["files"] = c.files;
  if (c.connection_rate) params["connection_mbit"] = *c.connection_rate / mbit;
  params["core_us_per_input"] = c.core_cost;
  if (c.group_loss) params["group_loss"] = *c.group_loss;
  if (!c.is_warm) params["origin_mbit"] = c.origin_rate / mbit;
  nlohmann::ordered_json spread = {{"bound_s", rounded(bound)},
                                   {"last_s", rounded(last)},
                                   {"p50_s", rounded(quantile(outcome.times, 0.5))},
                                   {"counted", outcome.times.size()}};
  spread["origin_x"] = rounded(outcome.origin_x, 4);
  if (!c.is_warm) {
    spread["direct_s"] =
        rounded(std::max(static_cast<double>(c.nodes) * total_bytes(c) / c.origin_rate,
                         total_bytes(c) / c.node_rate));
    spread["origin_end_ratio"] = rounded(outcome.origin_end / bound);
    spread["requests"] = outcome.requests;
    spread["requests_of_one"] = alone.requests;
    if (c.is_private) {
      spread["logins"] = outcome.logins;
      spread["logins_of_one"] = alone.logins;
    }
    if (c.has_keyless) spread["refused_logins"] = outcome.refused_logins;
  }
  spread["gap_p50_s"] = rounded(quantile(outcome.gaps, 0.5));
  spread["gap_worst_s"] = rounded(quantile(outcome.gaps, 1));
  spread["first_p50_s"] = rounded(quantile(outcome.firsts, 0.5));
  spread["first_p99_s"] = rounded(quantile(outcome.firsts, 0.99));
  spread["first_worst_s"] = rounded(quantile(outcome.firsts, 1));
  spread["first_of_one_s"] = rounded(alone.firsts.front());
  spread.update(outcome.counts);
  print({"sim_swarm/" + std::string(c.name), params, last / bound, "of the bound", c.goal, spread,
         missed_goals(c, outcome, alone)});
}

}  // namespace

void flash_row(const SimOptions& options, std::size_t nodes) {
  print_case(base_case("flash", options, nodes), options);
}

void pull_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("pull", options, nodes);
  c.relays = false;
  c.goal.reset();
  print_case(c, options);
}

void spread_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("spread", options, nodes);
  c.spread = 5s;
  print_case(c, options);
}

void late_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("late", options, nodes);
  c.spread = 5s;
  c.node_rate = 2 * c.origin_rate;
  print_case(c, options);
}

// As on a real cluster: a thousand pods are not started in one moment.
void staggered_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("staggered", options, nodes);
  c.spread = 400ms;
  print_case(c, options);
}

void killed_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("killed", options, nodes);
  c.kills = true;
  c.goal.reset();
  print_case(c, options);
}

void stalled_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("stalled", options, nodes);
  c.stalls = true;
  c.goal.reset();
  print_case(c, options);
}

void slow_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("slow", options, nodes);
  c.has_slow = true;
  c.goal.reset();
  print_case(c, options);
}

void lying_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("lying", options, nodes);
  c.has_liar = true;
  c.goal.reset();
  print_case(c, options);
}

void lossy_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("lossy", options, nodes);
  c.timeouts = 1.0 / 1200;  // of turns: as on the bench's links of 24 Mb/s on a bad day
  print_case(c, options);
}

void warm_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("warm", options, nodes);
  c.is_warm = true;
  print_case(c, options);
}

void limited_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("limited", options, nodes);
  c.origin_rate = c.node_rate / 4;
  c.blob_bytes /= 2;
  c.goal = 1.07;
  print_case(c, options);
}

void files_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("files", options, nodes);
  c.files = 8;
  c.blob_bytes /= c.files;
  c.origin_rate = options.mbit.value_or(50) * mbit;
  c.node_rate = 2 * c.origin_rate;
  c.goal = 1.07;
  print_case(c, options);
}

void private_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("private", options, nodes);
  c.is_private = true;
  print_case(c, options);
}

void keyless_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("keyless", options, nodes);
  c.is_private = c.has_keyless = true;
  print_case(c, options);
}

void fast_row(const SimOptions& options, std::size_t nodes) {
  constexpr double seconds = 3;  // the bound
  SimOptions fast = options;
  fast.mbit = options.mbit.value_or(10'000);
  fast.mib = options.mib.value_or(std::ceil(seconds * *fast.mbit * mbit / MiB));
  Case c = base_case("fast", fast, nodes);
  c.goal = 1.25;
  print_case(c, options);
}

void capped_row(const SimOptions& options, std::size_t nodes) {
  SimOptions capped = options;
  capped.mbit = options.mbit.value_or(1'000);
  capped.mib = options.mib.value_or(2'048);  // the smallest blob with chunks of 4 MiB
  Case c = base_case("capped", capped, nodes);
  c.connection_rate = c.node_rate / 20;
  c.goal = 1.25;
  print_case(c, options);
}

void shards_row(const SimOptions& options, std::size_t nodes) {
  SimOptions shards = options;
  shards.mbit = options.mbit.value_or(25'000);
  shards.mib = options.mib.value_or(256);
  Case c = base_case("shards", shards, nodes);
  c.files = 32;
  c.goal = *shards.mbit <= 25'000 ? 1.15 : 1.25;
  print_case(c, options);
}

// Five files of 2 GiB at 10 Gb/s, all read at once, with 1/40 of the bytes at 1/100 of the rate; a
// quarter of the bytes with --long. Chunks are 256 KiB instead of 4 MiB, extents stay 16 MiB.
void model_row(const SimOptions& options, std::size_t nodes) {
  Case c = base_case("model", options, nodes);
  c.files = 5;
  c.blob_bytes = (options.is_long ? 512 : 52) * MiB;
  c.node_rate = c.origin_rate = (options.is_long ? 1'000 : 100) * mbit;
  print_case(c, options);
}

}  // namespace waggle::bench
