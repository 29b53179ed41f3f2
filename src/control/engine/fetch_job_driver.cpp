// Runs a JobCore: starts the attempts that it asks for, and tells it their outcomes, commits and
// evictions.
#include "control/engine/fetch_job_driver.hpp"

#include "base/io/async_driver.hpp"
#include "control/engine/early_releases_driver.hpp"
#include "control/engine/snapshot_builder_driver.hpp"
#include "control/snapshots/mounts_driver.hpp"
#include "control/snapshots/room_problem.hpp"
#include "naming/version_digits.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/log_limiter.hpp"

#include <boost/asio/steady_timer.hpp>

namespace waggle::node {

namespace {

namespace asio = boost::asio;

/// A node that has just started evicts nothing until it knows its replicas.
constexpr Duration replicas_wait_max = std::chrono::seconds(15);

class FetchJob final : public CacheJob, public std::enable_shared_from_this<FetchJob> {
 public:
  FetchJob(JobDeps deps, FetchRequest request)
      : deps_(std::move(deps)), request_(std::move(request)) {}

  void start() override {
    context_.owner = weak_from_this();
    spawn_own(run());
  }

  bool stop(const std::string& problem) override {
    if (!core_.stop(deps_.core.now(), problem)) return false;
    pump();
    return true;
  }

  void recheck() override {
    if (sources_.empty() || core_.has_failed() || core_.progress().has_ended()) return;
    if (const std::string problem = current().withdrawal(); !problem.empty()) stop(problem);
  }

  std::uint64_t give_way() override {
    const std::uint64_t bytes = core_.give_way();
    if (bytes > 0 && request_.target)
      post_task(deps_.executor, [target = request_.target] { target->drop_if_stalled(); });
    return bytes;
  }

  void blob_changed(const Digest& digest) override {
    core_.blob_changed(digest);
    blobs_.blob_changed();
  }

 private:
  /// Posted, because a run of files that end without a wait would otherwise nest their calls.
  void spawn_own(asio::awaitable<void> work) {
    post_task(deps_.executor, [job = shared_from_this(), work = std::move(work)]() mutable {
      spawn(job->deps_.executor, std::move(work), [job] {});
    });
  }

  asio::awaitable<void> run() {
    JobOutcome outcome;
    do {
      auto step = request_.options.order.only_resolves ? resolve_once() : run_once();
      outcome = co_await std::move(step);
    } while (outcome && core_.runs_again(*outcome));
    for (const SnapshotPtr& lost : early_releases_.end(!outcome))
      core_.progress().warn(lost->pin.name + "@" + key_digits_of(lost->version) +
                            " was given up to make room");
    if (outcome && request_.options.repaired)
      logger(LogModule::cache)
          .warn("cannot fetch the lost files of {} again: {}",
                loggable(request_.options.repaired->pin.name),
                loggable(core_.progress().at(steady_now()).problem));
    core_.end(deps_.core.now());
    for (const auto& source : sources_) source->ended();
    if (request_.done) request_.done(outcome ? nullptr : result_);
    deps_.core.waits().notify();
  }

  /// Its result is a snapshot without blobs.
  JobStep resolve_once() {
    sources_ = request_.sources(context_);
    JobVersion version;
    JobOutcome outcome = co_await current().resolve(&version);
    if (!outcome) outcome = blobs_.stopped();
    core_.end_round();
    result_ =
        std::make_shared<const Snapshot>(Snapshot{.pin = version.outline.pin,
                                                  .version = version.outline.version,
                                                  .bytes = core_.progress().at(steady_now()).size});
    co_return outcome;
  }

  JobStep run_once() {
    SnapshotBuilder builder(context_);
    std::vector<SnapshotPtr> snapshots;
    for (auto& source : request_.sources(context_)) {
      sources_.push_back(std::move(source));
      JobVersion version;
      JobOutcome outcome = co_await fetch_files(&version, &builder);
      if (request_.options.repaired && !outcome && request_.options.pin)
        outcome = co_await renew(&version, &builder);
      if (request_.options.repaired && !outcome) outcome = check_repair();
      if (request_.options.repaired) co_return outcome;
      if (!outcome) outcome = co_await current().describe(&version);
      if (!outcome) outcome = blobs_.stopped();
      if (outcome) co_return about(current().subject(), outcome);
      snapshots.push_back(version.snapshot);
      builder.add(std::move(version));
    }
    for (const SnapshotPtr& snapshot : snapshots) {
      if (request_.options.mount) co_await blobs_.check_for_mount(snapshot);
      if (auto trouble = blobs_.stopped()) co_return trouble;
      if (std::ranges::any_of(snapshot->blobs(),
                              [this](const Digest& blob) { return core_.is_lost(blob); }))
        co_return Trouble("a file was lost during the download; run the command again",
                          Trouble::Retry::at_once);
    }
    if (auto trouble = trouble_if(current().withdrawal())) co_return trouble;
    result_ = snapshots.front();
    core_.begin_finishing();
    JobOutcome outcome = co_await builder.finish();
    if (!outcome) co_await current().finished();
    co_return outcome;
  }

  /// Stores a pin's metadata again, which may come out with other digests than the lost one.
  JobStep renew(JobVersion* version, SnapshotBuilder* builder) {
    JobOutcome outcome = co_await current().describe(version);
    if (!outcome) outcome = blobs_.stopped();
    if (outcome) co_return outcome;
    core_.begin_finishing();
    co_return co_await builder->renew(std::move(*version));
  }

  [[nodiscard]] JobOutcome check_repair() const {
    const WarmOptions& options = request_.options;
    const bool is_whole =
        std::ranges::none_of(options.repaired->files, [&](const SnapshotEntry& file) {
          return file.size > 0 && options.filter.accepts(file.path) && !deps_.is_here(file.digest);
        });
    return trouble_if(
        is_whole ? ""
                 : "the origin has other files by now; pin it again, or mount it with --replace");
  }

  [[nodiscard]] JobSource& current() const { return *sources_.back(); }

  /// One round of the core. When it returns, no attempt is running and the target is closed.
  JobStep fetch_files(JobVersion* version, SnapshotBuilder* builder) {
    JobOutcome outcome = co_await lock_target();
    if (!outcome) outcome = co_await current().resolve(version);
    round_id_ = version->outline.id();
    if (!outcome) outcome = co_await builder->check_directory(&version->outline);
    if (!outcome) outcome = co_await reserve(version, builder);
    if (!outcome && request_.target)
      outcome = co_await request_.target->open(&version->tree, &core_.progress());
    if (outcome) core_.fail(*about(current().subject(), outcome));
    begin_files();
    if (core_.window() != nullptr) spawn_own(follow_positions());
    const auto is_idle = [this] { return core_.is_idle(); };
    co_await attempts_.until(is_idle);
    core_.end_round();
    pump();
    if (request_.target) outcome = co_await request_.target->close(!core_.has_failed());
    co_return outcome ? outcome : blobs_.stopped();
  }

  /// Commands that write one directory run in their order.
  JobStep lock_target() {
    if (!request_.target) co_return std::nullopt;
    const WarmOptions& options = request_.options;
    const auto has_turn = [&] {
      return !options.to || deps_.table.has_turn(options.job, options.to->path());
    };
    const bool is_next = co_await blobs_.until(has_turn);
    if (!is_next) co_return blobs_.stopped();
    co_return co_await request_.target->lock();
  }

  /// Waits until the files may be fetched, or refuses them before anything is evicted.
  JobStep reserve(const JobVersion* version, const SnapshotBuilder* builder) {
    const Inventory& inventory = deps_.core.inventory();
    const WarmOptions& options = request_.options;
    JobCore::Need need{round_id_ + (options.mount ? " mount" : ""),
                       current().other_missing_bytes()};
    need.is_temporary = !options.pin && !options.mount;
    // With segments and metadata.
    const auto can_store = [&inventory, bytes = core_.missing_bytes(need)] {
      return bytes == 0 || inventory.can_make_room(2 * bytes + 16 * limits::MiB);
    };
    co_await blobs_.until(can_store, replicas_wait_max);
    co_await wait_for_copies(core_.missing_bytes(need));
    while (!core_.has_failed()) {
      const std::uint64_t bytes = core_.missing_bytes(need);
      if (auto trouble = builder->check_user_quota(*version, bytes)) co_return trouble;
      if (bytes > 0 && deps_.core.is_paused()) co_return std::string(paused_refusal);
      need.tree_bytes = builder->tree_bytes(version->outline);
      const JobTable::Admission admission = core_.admit(need);
      if (admission == JobTable::Admission::fetch) break;
      if (admission == JobTable::Admission::no_room) {
        if (bytes <= inventory.quota_room_bytes() &&
            deps_.mounts.make_disk_room(bytes + need.tree_bytes))
          continue;
        if (!early_releases_.release_next(version->spare)) {
          static_cast<void>(early_releases_.end(false));  // nothing has been evicted
          co_return Trouble(
              room_problem(inventory, bytes, need.tree_bytes) + builder->room_advice(*version),
              FailureCause::no_room);
        }
      } else {
        const auto may_retry = [&] { return deps_.table.may_retry(options.job); };
        co_await blobs_.until(may_retry);
      }
      need.other_bytes = current().other_missing_bytes();
    }
    co_return blobs_.stopped();
  }

  /// Waits while `bytes` fit only without the files that `get` and `--to` are reading.
  asio::awaitable<void> wait_for_copies(std::uint64_t bytes) {
    const auto is_decided = [this, bytes] {
      const Inventory& inventory = deps_.core.inventory();
      // A file that is still arriving has taken its room already.
      const auto room = [&inventory] {
        return inventory.room_bytes() -
               std::min(inventory.room_bytes(), inventory.catalog().arriving_bytes());
      };
      if (!core_.keeps_blobs() || bytes <= room() || bytes > inventory.catalog().quota_bytes())
        return true;
      const std::uint64_t held = deps_.make_copies_give_way();
      return bytes <= room() || bytes > room() + held;
    };
    // A stalled copy sends no news, so it is asked again each second.
    for (const TimePoint end = steady_now() + warm_stall_time_max;
         !core_.has_failed() && !is_decided() && steady_now() < end;)
      co_await blobs_.until(is_decided, std::chrono::seconds(1));
  }

  void begin_files() {
    if (!core_.has_failed())
      core_.start(deps_.core.now(), current().files_at_once(),
                  [this] { return other_positions(); });
    pump();
  }

  /// Carries out what the core asks for.
  void pump() {
    const TimePoint now = deps_.core.now();
    while (const auto file = core_.poll_file(now)) spawn_own(attempt(*file));
    if (const auto position =
            core_.window() != nullptr ? core_.window()->take_position() : std::nullopt)
      deps_.lookups.keep(position_name(deps_.core.distributor().self()), {Digest(), *position, ""},
                         content::SharedLookups::Reach::cluster);
    if (const auto due = core_.poll_timeout()) {
      timer_.expires_after(*due - now);
      on_timer(timer_, [weak = weak_from_this()](boost::system::error_code moved) {
        if (const auto job = weak.lock(); job && !moved) job->pump();
      });
    }
    if (core_.has_failed()) blobs_.interrupt();
    if (core_.has_failed() && request_.target) request_.target->interrupt();
    if (core_.is_idle()) attempts_.notify();
  }

  asio::awaitable<void> attempt(std::size_t index) {
    FileFetch file(context_, index);
    JobOutcome outcome = co_await current().fetch(&file);
    core_.end_attempt(deps_.core.now(), index, about(current().subject(), std::move(outcome)));
    pump();
  }

  [[nodiscard]] std::string position_name(const NodeId& node) const {
    return "warm-position:" + round_id_ + " " + node.to_string();
  }

  [[nodiscard]] std::vector<std::uint64_t> other_positions() const {
    std::vector<std::uint64_t> positions;
    for (const NodeId& node : deps_.core.distributor().gossip().registrar_candidates()) {
      const auto value = deps_.lookups.last(position_name(node));
      if (value && node != deps_.core.distributor().self()) positions.push_back(value->size);
    }
    return positions;
  }

  asio::awaitable<void> follow_positions() {
    const gossip::Gossip& gossip = deps_.core.distributor().gossip();
    const auto stamp = [&gossip] {
      return std::pair(gossip.name_write_count(), gossip.registrar_candidates().size());
    };
    while (!core_.is_idle()) {
      const auto has_news = [this, stamp, seen = stamp()] {
        return core_.is_idle() || stamp() != seen;
      };
      core_.window()->positions_changed();
      pump();
      co_await deps_.core.waits().until(has_news);
    }
  }

  JobDeps deps_;
  FetchRequest request_;
  JobCore core_{deps_.core.inventory(), deps_.table, request_.options.job,
                request_.options.needs_cache(), steady_now() - deps_.core.now()};
  JobBlobs blobs_{deps_, request_.options, core_};
  JobContext context_{deps_,
                      request_.options,
                      core_,
                      core_.progress(),
                      blobs_,
                      [this] { begin_files(); },
                      request_.target.get()};
  EarlyReleases early_releases_{deps_};
  JobSources sources_;  ///< those that have begun
  std::string round_id_;
  SnapshotPtr result_;
  Waits attempts_{deps_.executor};
  asio::steady_timer timer_{deps_.executor};
};

}  // namespace

std::shared_ptr<CacheJob> make_fetch_job(const JobDeps& deps, FetchRequest request) {
  return std::make_shared<FetchJob>(deps, std::move(request));
}

}  // namespace waggle::node
