// The test blob repeats one random block: transfers neither compress nor deduplicate.
#include "control/commands/net_bench_driver.hpp"

#include "base/crypto/random_source.hpp"
#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "cache/io/new_blob_driver.hpp"
#include "config/config.hpp"
#include "content/blob_reader_driver.hpp"
#include "control/commands/cluster_commands_driver.hpp"
#include "control/commands/net_limit.hpp"
#include "control/commands/node_selector.hpp"
#include "control/jobs/content_jobs_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/peer_network_driver.hpp"
#include "node/store/data_store_driver.hpp"

#include <algorithm>
#include <ctime>
#include <map>
#include <tuple>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr std::size_t bench_block_bytes = limits::MiB;
constexpr Duration bench_poll_period = std::chrono::milliseconds(20);

/// Less would mainly measure the disk's latency, and the kernel may begin to write more by itself.
constexpr std::uint64_t disk_sample_bytes_min = 32 * limits::MiB;
constexpr std::uint64_t disk_sample_bytes_max = 128 * limits::MiB;

Duration thread_cpu_time() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

/// Blocks while it writes and syncs a temporary file. Copying to the page cache does not count.
std::optional<double> disk_write_rate(cache::StoreDriver& store, std::uint64_t size) {
  const auto blob = store.begin_new();
  if (!blob) return std::nullopt;
  Bytes block(bench_block_bytes);
  SystemRandomSource().fill(block);
  const TimePoint began = steady_now();
  const Duration cpu_before = thread_cpu_time();
  std::uint64_t written = 0;
  for (; written + block.size() <= size; written += block.size()) {
    if (!(*blob)->file().pwrite(block, written)) return std::nullopt;
  }
  const Duration copying = thread_cpu_time() - cpu_before;
  if (!(*blob)->sync()) return std::nullopt;
  return static_cast<double>(written) / std::max(1e-3, to_seconds(steady_now() - began - copying));
}

/// Keeps one member of each zone before a second of any, and old versions last.
void keep_few_members(std::vector<gossip::Member>& members) {
  std::map<std::string, std::size_t> zone_counts;
  std::map<NodeId, std::size_t> ranks;
  for (const gossip::Member& member : members) {
    const bool is_old = member.version_max < app_services_version;
    ranks[member.id] = is_old ? members.size() : zone_counts[member.zone]++;
  }
  std::ranges::sort(members, {},
                    [&](const auto& at) { return std::tie(ranks.at(at.id), at.name); });
  members.resize(std::min(members.size(), NetBench::default_target_count));
}

std::vector<NetBenchRun::Target> bench_targets(std::vector<gossip::Member> members,
                                               const std::optional<NodeSelector>& selector) {
  std::vector<std::string> missing;
  if (selector) missing = selector->exact_names();
  std::erase_if(members, [&](const gossip::Member& member) {
    if (!gossip::is_live(member.state) || member.draining) return true;
    std::erase_if(missing, [&](const auto& name) { return mirror::iequals(name, member.name); });
    return member.is_self || (selector && !selector->matches_member(member.name, member.zone));
  });
  if (!selector) keep_few_members(members);
  std::vector<NetBenchRun::Target> targets;
  targets.reserve(members.size() + missing.size());
  for (const gossip::Member& member : members)
    targets.push_back({{member.name, member.id.to_string(), {}}, member.zone});
  for (const std::string& name : missing) targets.push_back({missing_node(name), ""});
  std::ranges::sort(targets, {}, [](const auto& at) { return std::tie(at.node.name, at.node.id); });
  return targets;
}

std::string no_room_problem(std::uint64_t size, std::uint64_t room) {
  return "the test needs " + std::to_string((size + limits::MiB - 1) / limits::MiB) +
         " MiB in this node's cache, and only " + std::to_string(room / limits::MiB) +
         " MiB are free without evicting content; use a smaller --size, or free space with "
         "`waggle gc` or `waggle rm`";
}

}  // namespace

NetBench::NetBench(asio::any_io_executor executor, const OperatorDeps& deps)
    : executor_(std::move(executor)), deps_(deps) {}

ops::CommandStart NetBench::start(std::uint64_t size, const std::optional<NodeSelector>& selector) {
  if (run_ && !run_->has_ended)
    return {0, "another `waggle bench net` is running on this node; try again in a few seconds"};
  if (std::string problem = obstacle(); !problem.empty()) return {0, problem};
  auto targets = bench_targets(deps_.core.distributor().gossip().members(), selector);
  if (targets.empty()) {
    return {0, selector ? "no other live member matches the selector; see `waggle members`"
                        : "this node is the only live member, so there is no peer to measure; "
                          "see `waggle members`"};
  }
  if (room_bytes() < size) return {0, no_room_problem(size, room_bytes())};
  run_ = NetBenchRun{.id = run_ ? run_->id + 1 : 1, .size = size, .targets = std::move(targets)};
  polled_at_ = steady_now();
  spawn(executor_, run(selector ? selector->label_terms() : ""));
  return {run_->id};
}

const NetBenchRun* NetBench::poll() {
  polled_at_ = steady_now();
  return run_ ? &*run_ : nullptr;
}

std::uint64_t NetBench::room_bytes() const {
  const auto left = [](std::uint64_t all, std::uint64_t used) { return all - std::min(all, used); };
  const cache::Catalog& catalog = deps_.core.inventory().catalog();
  const std::uint64_t min_free = deps_.config.cache.min_free.resolve(deps_.store.total_bytes());
  const std::uint64_t unused = std::min(left(catalog.quota_bytes(), catalog.bytes()),
                                        left(deps_.store.free_bytes(), min_free));
  return std::min(left(unused, catalog.reserved()), deps_.core.inventory().blob_room_bytes());
}

std::string NetBench::obstacle() const {
  if (!deps_.core.is_ready()) return "this node is starting or shutting down; try again later";
  if (deps_.core.is_paused()) return std::string(paused_refusal);
  return {};
}

bool NetBench::must_end() {
  if (run_->problem.empty()) run_->problem = obstacle();
  if (run_->problem.empty() && steady_now() - polled_at_ > unpolled_time_max)
    run_->problem = "the run was canceled, because nobody asked for its progress";
  return !run_->problem.empty();
}

asio::awaitable<void> NetBench::run(std::string label_terms) {
  if (run_->size >= disk_sample_bytes_min) co_await measure_disk();
  writer_ = deps_.content.writers().create({});
  const bool is_written = co_await write_blob();
  const Digest digest = writer_->written().digest;
  ops::NodeCommand command{Verb::bench, digest.to_string()};
  command.size = run_->size;
  command.nodes = std::move(label_terms);
  auto& targets = run_->targets;
  for (auto target = targets.begin(); is_written && target != targets.end() && !must_end();) {
    if (!target->node.progress.has_ended()) co_await measure(&*target, command);
    const bool is_skipped = target->node.progress.state == ops::CommandState::skipped;
    target = is_skipped ? targets.erase(target) : target + 1;
  }
  writer_.reset();
  if (is_written) (void)deps_.core.inventory().remove(deps_.core.now(), digest);
  deps_.core.pump();
  if (targets.empty()) run_->problem = "no other live member has the labels of the selector";
  run_->has_ended = true;
}

asio::awaitable<void> NetBench::measure_disk() {
  const auto rate = std::make_shared<std::optional<double>>();
  const cache::DiskId disk = deps_.core.inventory().choose_disk(run_->size);
  const auto job = [rate, &store = deps_.store.disks().at(disk),
                    size = std::min(run_->size, disk_sample_bytes_max)] {
    *rate = disk_write_rate(store, size);
    return true;
  };
  co_await run_blocking(deps_.content.payload().committers(disk), job);
  run_->disk_rate = *rate;
}

asio::awaitable<bool> NetBench::write_blob() {
  auto block = std::make_shared<Bytes>(bench_block_bytes);
  SystemRandomSource().fill(*block);
  bool is_stored = true;
  while (is_stored && run_->prepared_bytes < run_->size) {
    const std::uint64_t count =
        std::min<std::uint64_t>(block->size(), run_->size - run_->prepared_bytes);
    // The writer would evict to make room, and downloads may have taken some meanwhile.
    if (room_bytes() < run_->prepared_bytes + count)
      run_->problem = no_room_problem(run_->size, room_bytes());
    if (must_end()) co_return false;
    block->resize(count);
    mirror::CallbackGate<void> written(executor_);
    writer_->async_write(block, written.callback());
    const auto result = co_await written.wait(content::no_deadline);
    is_stored = result.has_value();
    run_->prepared_bytes += count;
  }
  if (is_stored) {
    mirror::CallbackGate<content::Piece> committed(executor_);
    writer_->async_commit(committed.callback());
    const auto result = co_await committed.wait(content::no_deadline);
    is_stored = result.has_value();
  }
  if (!is_stored)
    run_->problem = "cannot write the test data to node.data_dir; run `waggle doctor`";
  co_return is_stored;
}

asio::awaitable<void> NetBench::measure(NetBenchRun::Target* target, ops::NodeCommand command) {
  ops::NodeProgress* const node = &target->node;
  const NodeId peer = *NodeId::parse(node->id);
  const auto sent = [&] { return deps_.network.links().tcp().sent_to(peer); };
  const transfer::SendSample before = sent();
  std::map<std::size_t, std::uint64_t> bytes_by_connections{{1, 0}};
  std::uint64_t counted = before.bytes;
  const ops::CommandStart started = deps_.commands.start_on(peer, command);
  if (!started.problem.empty()) node->progress = {ops::CommandState::failed, started.problem};
  while (!node->progress.has_ended() && !must_end()) {
    co_await sleep_for(bench_poll_period);
    const transfer::SendSample so_far = sent();
    bytes_by_connections[so_far.connections] += so_far.bytes - std::min(so_far.bytes, counted);
    counted = so_far.bytes;
    const auto info = deps_.commands.find(started.id);
    if (!info) {
      node->progress = {ops::CommandState::failed, "too many other commands displaced this one"};
    } else if (info->nodes.empty()) {
      node->progress.state = ops::CommandState::skipped;
    } else {
      *node = info->nodes.front();
    }
  }
  if (node->progress.state != ops::CommandState::done) co_return;
  const transfer::SendSample after = sent();
  const auto rate =
      static_cast<double>(std::max<std::uint64_t>(1, node->progress.bytes_per_second));
  target->connections = std::ranges::max_element(bytes_by_connections, {}, [](const auto& entry) {
                          return entry.second;
                        })->first;
  target->limit = net_limit({.rate = rate,
                             .time = from_seconds(static_cast<double>(run_->size) / rate),
                             .network_time = (after.busy - before.busy) -
                                             (after.receiver_limited - before.receiver_limited),
                             .connections = target->connections,
                             .connections_max = after.connections_max,
                             .max_upload = deps_.config.transfer.max_upload,
                             .disk_rate = run_->disk_rate});
}

}  // namespace waggle::node
