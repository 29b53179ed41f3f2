// The clients of a generated job, and its report.
#include "sim/jobs/job_run.hpp"

#include "sim/jobs/job_bounds.hpp"
#include "sim/jobs/job_trace.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace waggle::sim {
namespace {

using namespace std::chrono_literals;

constexpr TimePoint job_begin = TimePoint{} + 10s;  ///< the mesh of sessions is open by then
constexpr Duration quiet_time = 3s;

double quotient(std::uint64_t bytes, std::uint64_t base) {
  return static_cast<double>(bytes) / static_cast<double>(base);
}

class JobRun {
 public:
  JobRun(const JobPlan& plan, bool traces)
      : plan_(plan),
        traces_(traces),
        blob_(make_blob(fmt::format("job {}", plan.seed), plan.blob_bytes)),
        world_(plan.world_config()),
        next_range_(plan.nodes.size()) {
    result_.nodes.resize(plan.nodes.size());
  }

  JobResult play() {
    for (NodeIndex i = 0; i < plan_.nodes.size() && !plan_.slows_at_start; ++i)
      world_.set_rates(i, plan_.nodes[i].port_rates());
    world_.run_until(job_begin);
    world_.reset_traffic();
    std::vector<std::uint64_t> sent_before(world_.size());
    for (NodeIndex i = 0; i < plan_.nodes.size(); ++i) sent_before[i] = world_.sent_bytes(i);
    if (traces_) {
      world_.observe([this](NodeIndex node, std::optional<NodeIndex> peer,
                            const transfer::ExchangeOutput& output) {
        const std::string text = describe_output(output);
        if (!text.empty()) trace(node, peer ? fmt::format("> n{} {}", *peer, text) : text);
      });
    }
    for (NodeIndex i = 0; i < plan_.nodes.size(); ++i) start(i);
    const TimePoint deadline = job_begin + budget();
    world_.run_until_done(budget());
    // What a node is sent after its last read counts too.
    for (std::uint64_t before = 0; before != received_bytes() && world_.now() < deadline;) {
      before = received_bytes();
      world_.run_until(world_.now() + quiet_time);
    }
    world_.check_invariants();
    for (NodeIndex i = 0; i < plan_.nodes.size(); ++i) {
      result_.nodes[i].traffic = world_.traffic(i);
      result_.nodes[i].sent_bytes = world_.sent_bytes(i) - sent_before[i];
      if (world_.is_up(i)) result_.nodes[i].stats = world_.stats(i);
      result_.crossing_bytes += world_.traffic(i).from_other_zones;
    }
    result_.origin_bytes = world_.origin_bytes();
    result_.origin_requests = world_.origin_requests();
    result_.leak = world_.wind_down();
    return result_;
  }

 private:
  /// Enough for the slowest node to send the blob to each of the others in turn.
  [[nodiscard]] Duration budget() const {
    double slowest = std::min({plan_.origin_rate, plan_.uplink_rate.value_or(plan_.origin_rate),
                               plan_.connection_rate.value_or(plan_.origin_rate)});
    for (const JobNode& node : plan_.nodes) {
      slowest = std::min({slowest, node.rate, node.upload_rate.value_or(node.rate),
                          node.slows_at ? node.later_rate : node.rate});
    }
    return 60s + plan_.start_spread +
           from_seconds(static_cast<double>(blob_.size * plan_.nodes.size()) / slowest);
  }

  [[nodiscard]] std::uint64_t received_bytes() const {
    std::uint64_t bytes = 0;
    for (NodeIndex i = 0; i < plan_.nodes.size(); ++i) bytes += world_.traffic(i).received();
    return bytes;
  }

  [[nodiscard]] Blob blob_of(const BlobRange& range) const {
    return plan_.has_files
               ? make_blob(fmt::format("job {} {}", plan_.seed, range.begin), range.size())
               : blob_;
  }

  void start(NodeIndex index) {
    const JobNode& node = plan_.nodes[index];
    world_.set_rates(index, node.port_rates());
    if (node.is_corrupt) world_.corrupt(index);
    if (node.is_holder && !plan_.has_files) world_.hold(index, blob_);
    if (node.is_holder && plan_.has_files) {
      for (const BlobRange& file :
           std::ranges::find(plan_.nodes, false, &JobNode::is_holder)->ranges)
        world_.hold(index, blob_of(file));
    }
    if (node.crashes_at) world_.crash(index, job_begin + *node.crashes_at);
    if (node.freezes_at)
      world_.at(job_begin + *node.freezes_at, [this, index] { world_.stop(index); });
    if (node.corrupts_at)
      world_.at(job_begin + *node.corrupts_at, [this, index] { world_.corrupt(index); });
    if (node.slows_at) {
      world_.at(job_begin + *node.slows_at,
                [this, index, rate = node.later_rate] { world_.set_rates(index, {rate, rate}); });
    }
    for (const JobStop& stop : node.stops) world_.hang_up(index, job_begin + stop.at, stop.closes);
    for (std::size_t i = 0; i < plan_.ranges_at_once; ++i)
      request_next(index, job_begin + node.start);
  }

  void request_next(NodeIndex index, TimePoint at) {
    const JobNode& node = plan_.nodes[index];
    if (next_range_[index] == node.ranges.size()) return;
    request(index, node.ranges[next_range_[index]++], at);
  }

  void request(NodeIndex index, BlobRange range, TimePoint at) {
    const JobNode& node = plan_.nodes[index];
    trace(index, fmt::format("Read {:.3f}-{:.3f} MiB at {:.4f}", in_mib(range.begin),
                             in_mib(range.end), to_seconds(at - job_begin)));
    if (plan_.has_segments) world_.mark_segment(blob_of(range));
    world_.request(index, blob_of(range),
                   node.pattern == ReadPattern::whole ? std::nullopt : std::optional(range), at,
                   [this, index, range](const SwarmRead& read) {
                     if (!read.has_hung_up) return read_over(index, range, read);
                     request(index, range, world_.now() + pause_of(index));
                   });
  }

  /// Of the stop that the node has just met.
  [[nodiscard]] Duration pause_of(NodeIndex index) const {
    const std::vector<JobStop>& stops = plan_.nodes[index].stops;
    return std::ranges::find(stops, world_.now() - job_begin, &JobStop::at)->pause;
  }

  void read_over(NodeIndex index, BlobRange range, const SwarmRead& read) {
    const JobNode& node = plan_.nodes[index];
    JobNodeResult& result = result_.nodes[index];
    trace(index, fmt::format("ReadOver {:.3f}-{:.3f} MiB sparse={} intact={} failed={}",
                             in_mib(range.begin), in_mib(range.end), read.is_sparse, read.is_intact,
                             read.error.has_value()));
    if (read.reader != ReaderId{} && !read.is_sparse) result.asked_for_all = true;
    result.has_failed = result.has_failed || read.error.has_value();
    result.worst_gap = std::max(result.worst_gap, read.worst_gap);
    if (read.is_intact) result.read_bytes += read.range.size();
    if (result.read_bytes == node.read_bytes()) result.time = world_.now() - job_begin - node.start;
    request_next(index, world_.now() + plan_.range_gap);
  }

  void trace(NodeIndex node, const std::string& text) const {
    if (traces_) fmt::print("{:9.4f} n{} {}\n", to_seconds(world_.now() - job_begin), node, text);
  }

  const JobPlan& plan_;
  const bool traces_;
  const Blob blob_;
  SwarmWorld world_;
  std::vector<std::size_t> next_range_;  ///< by node
  JobResult result_;
};

}  // namespace

JobResult run_job(const JobPlan& plan, bool traces) { return JobRun(plan, traces).play(); }

std::vector<JobViolation> violations_of(const JobPlan& plan, const JobResult& result) {
  std::vector<JobViolation> found;
  // The sessions of a frozen node stay open here, because this world has no gossip.
  const bool has_frozen = std::ranges::any_of(
      plan.nodes, [](const JobNode& node) { return node.freezes_at.has_value(); });
  if (!result.leak.empty() && !has_frozen) found.push_back({"leak", result.leak});
  const bool is_disturbed =
      plan.has_hardships || std::ranges::any_of(plan.nodes, [](const JobNode& node) {
        return !node.stops.empty() || !node.is_sound();
      });
  for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
    const JobNode& node = plan.nodes[i];
    const JobNodeResult& got = result.nodes[i];
    // A keyless node may ask for bytes that no other node has or wants.
    const bool is_refused = plan.has_hardships && node.is_keyless && got.has_failed;
    if (!node.is_holder && !got.time && node.is_sound() && !is_refused) {
      found.push_back({fmt::format("unfinished {}", name_of(node.pattern)),
                       fmt::format("n{} read {:.2f} of {:.2f} MiB", i, in_mib(got.read_bytes),
                                   in_mib(node.read_bytes()))});
    }
    if (!is_disturbed && got.traffic.received() > received_bytes_max(node).value_or(UINT64_MAX)) {
      found.push_back({fmt::format("received {}{}", name_of(node.pattern),
                                   got.asked_for_all ? " (not sparse)" : ""),
                       fmt::format("n{} got {:.2f} for {:.2f} MiB", i,
                                   in_mib(got.traffic.received()), in_mib(node.read_bytes()))});
    }
  }
  if (!is_disturbed && result.origin_bytes > origin_bytes_max(plan)) {
    found.push_back(
        {"origin", fmt::format("{:.2f} copies", quotient(result.origin_bytes, plan.blob_bytes))});
  }
  return found;
}

std::string job_table(const JobPlan& plan, const JobResult& result) {
  std::string table = fmt::format(
      "node zone  Mb/s {:12} {:>7} {:>7} {:>7} {:>7} {:>7} {:>7} {:>7} {:>7} {:>7} {:>7}\n", "role",
      "sent", "origin", "peers", "x-zone", "read", "in/read", "start", "time", "bound", "t/bound");
  for (std::size_t i = 0; i < plan.nodes.size(); ++i) {
    const JobNode& node = plan.nodes[i];
    const JobNodeResult& got = result.nodes[i];
    table += fmt::format("n{:<3} {:4} {:5.0f} {:12} {:7.2f} {:7.2f} {:7.2f} {:7.2f}", i, node.zone,
                         in_mbit(node.rate), node.is_holder ? "holder" : name_of(node.pattern),
                         in_mib(got.sent_bytes), in_mib(got.traffic.from_origin),
                         in_mib(got.traffic.from_peers), in_mib(got.traffic.from_other_zones));
    if (got.time) {
      const double time = to_seconds(*got.time);
      const double bound = to_seconds(time_bound(plan, node));
      table += fmt::format(" {:7.2f} {:7.2f} {:7.2f} {:7.2f} {:7.2f} {:7.2f}",
                           in_mib(got.read_bytes), quotient(got.traffic.received(), got.read_bytes),
                           to_seconds(node.start), time, bound, time / bound);
    }
    table += '\n';
  }
  return table + fmt::format(
                     "In MiB and s. Chunks of {} KiB. Origin: {:.2f} copies in {} requests. "
                     "Between zones: {:.2f} copies, bound {:.2f}.\n",
                     BlobLayout(plan.blob_bytes).chunk_bytes() / limits::KiB,
                     quotient(result.origin_bytes, plan.blob_bytes), result.origin_requests,
                     quotient(result.crossing_bytes, plan.blob_bytes),
                     quotient(crossing_bytes_bound(plan), plan.blob_bytes));
}

}  // namespace waggle::sim
