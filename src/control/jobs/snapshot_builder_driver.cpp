// The job's own holds end only after those of the pin or the mount have begun.
#include "control/jobs/snapshot_builder_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/user_text.hpp"
#include "control/jobs/pins_driver.hpp"
#include "control/publications/publication.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "control/users/user_rules.hpp"
#include "gossip/announce/log_barrier.hpp"
#include "node/core_loop_driver.hpp"

#include <utility>

namespace waggle::node {

std::string WarmOptions::selection() const {
  std::string text;
  for (const std::string& glob : filter.include) text += " --include " + glob;
  for (const std::string& glob : filter.exclude) text += " --exclude " + glob;
  return text.erase(0, 1);
}

std::string WarmOptions::filter_text() const {
  std::string text;
  for (const std::string& glob : filter.include) text += "\n+" + glob;
  for (const std::string& glob : filter.exclude) text += "\n-" + glob;
  return text;
}

boost::asio::awaitable<void> SnapshotBuilder::wait_until_evictable(std::uint64_t bytes) {
  const std::uint64_t needed = 2 * bytes + 16 * limits::MiB;  // with segments and metadata
  const TimePoint deadline = steady_now() + std::chrono::seconds(15);
  while (!is_over() && steady_now() < deadline) {
    Inventory& inventory = deps_.core.inventory();
    if (inventory.knows_replicas() || inventory.catalog().by_use().empty()) break;
    const bool fits = inventory.make_room(deps_.core.now(), needed);
    deps_.core.pump();
    if (fits) break;
    co_await sleep_for(std::chrono::milliseconds(50));
  }
}

boost::asio::awaitable<void> SnapshotBuilder::reserve(const Snapshot* outline, Missing missing) {
  if (const auto bytes = is_over() ? std::nullopt : missing())
    co_await wait_until_evictable(*bytes);
  if (options_.user && !is_over()) check_user_quota(missing().value_or(0));
  if (is_over() || (!options_.pin && !options_.mount)) co_return;
  if (options_.mount &&
      !deps_.mounts.table().shown_at(options_.mount->directory, options_.mount->site).empty()) {
    co_await deps_.mounts.sweep();
    check_directory(*outline);
  }
  const std::string version = outline->id() + (options_.mount ? " mount" : "");
  while (!is_over()) {
    progress_->follow(nullptr);
    const auto bytes = missing();
    if (!bytes) break;
    if (*bytes > 0 && deps_.core.is_paused())
      co_return progress_->fail({}, std::string(paused_refusal));
    const JobTable::Admission admission =
        deps_.table.admit(options_.job, {version, *bytes}, deps_.core.inventory().room_bytes());
    if (admission == JobTable::Admission::fetch) break;
    if (admission == JobTable::Admission::no_room) progress_->fail({}, room_problem(*bytes));
    while (!is_over() && !deps_.table.may_retry(options_.job))
      co_await sleep_for(std::chrono::milliseconds(20));
  }
}

void SnapshotBuilder::check_directory(const Snapshot& outline) {
  if (is_over() || !options_.mount || options_.mount->replaces) return;
  const std::string& directory = options_.mount->directory;
  const std::vector<SnapshotPtr> shown =
      deps_.mounts.table().shown_at(directory, options_.mount->site);
  if (shown.empty()) return;
  const Snapshot& other = *shown[std::min(made_.size(), shown.size() - 1)];
  if (other.pin.name == outline.pin.name && other.selection == options_.selection() &&
      (outline.version.empty() || other.version == outline.version))
    return;
  progress_->fail({}, mirror::quote_name(directory) + " already shows " + other.pin.name + " at " +
                          other.version + "; use --replace, or run `waggle umount` first");
}

std::string SnapshotBuilder::room_problem(std::uint64_t bytes) const {
  const Inventory& inventory = deps_.core.inventory();
  if (bytes > inventory.quota_room_bytes()) return full_cache_problem(inventory.catalog(), bytes);
  return "the disk is too full; this needs " + format_bytes(bytes) + ", and only " +
         format_bytes(inventory.disk_room_bytes()) +
         " are free or can be evicted above cache.min_free; free some space";
}

void SnapshotBuilder::check_user_quota(std::uint64_t more_bytes) {
  if (is_over() || !options_.user) return;
  UserUsage usage(*options_.user);
  for (const auto& [id, snapshot] : deps_.snapshots.all()) {
    if (!snapshot->files.empty() &&
        deps_.pins.table().holds(snapshot->pin, snapshot->files.back().digest) &&
        (!replaced_ || !replaced_(snapshot->pin)))
      usage.add_pinned(*snapshot);
  }
  for (const Made& made : made_) usage.add(*made.snapshot);
  usage.add_volumes(deps_.mounts.table(),
                    options_.mount && options_.mount->replaces ? options_.mount->directory : "");
  usage.add_jobs(deps_.table, options_.job);
  const std::string problem = usage.problem(more_bytes, options_.user_bytes_max);
  if (!problem.empty()) progress_->fail({}, problem);
}

void SnapshotBuilder::check_copies() {
  if (is_over() || !options_.mount || made_.empty()) return;
  const std::vector<SnapshotPtr> shown =
      deps_.mounts.table().shown_at(options_.mount->directory, options_.mount->site);
  if (!shown.empty() && shown.front()->has_same_files(*made_.front().snapshot)) return;
  const std::uint64_t bytes = copied_bytes_of(*made_.front().snapshot);
  check_user_quota(bytes);
  if (bytes > deps_.core.inventory().disk_room_bytes()) progress_->fail({}, room_problem(bytes));
}

void SnapshotBuilder::warn_last_known(const std::string& version, std::string_view origin) {
  if (options_.is_offline) return;
  progress_->warn(version + " is the last known version, which " + std::string(origin) +
                  " has not confirmed; there may be a newer one");
}

void SnapshotBuilder::hold(const Digest& digest) {
  if (options_.needs_cache() && !is_canceled_ && !is_finished_ && held_.insert(digest).second)
    hold_briefly(digest);
}

void SnapshotBuilder::hold_briefly(const Digest& digest) {
  if (!is_canceled_) deps_.core.inventory().hold(digest, cache::Hold::writer);
}

void SnapshotBuilder::release(const Digest& digest) {
  if (!is_canceled_)
    deps_.core.inventory().release_hold(deps_.core.now(), digest, cache::Hold::writer);
}

// The store does not tell if a write fails, and may be busy with an earlier one of the same blob.
boost::asio::awaitable<bool> SnapshotBuilder::keep_small_blob(mirror::BlobOwner owner,
                                                              Digest digest,
                                                              mirror::SharedText bytes) {
  constexpr int attempts_max = 3;
  hold(digest);
  const TimePoint deadline = steady_now() + warm_stall_time_max;
  for (int attempt = 0; !is_over() && attempt < attempts_max; ++attempt) {
    if (options_.mount) deps_.core.inventory().allow_overdraft(digest, bytes->size());
    co_await mirror::store_small_blob(&deps_.store, owner, bytes, digest);
    while (!is_over() && deps_.storage_of(digest) == BlobStorage::committing &&
           steady_now() < deadline)
      co_await sleep_for(std::chrono::milliseconds(10));
    if (!is_over() && deps_.storage_of(digest) == BlobStorage::complete) co_return true;
  }
  co_return false;
}

SnapshotPtr SnapshotBuilder::seal(Snapshot snapshot) const {
  snapshot.selection = options_.selection();
  snapshot.created_ms = unix_now_ms();
  return std::make_shared<const Snapshot>(std::move(snapshot));
}

void SnapshotBuilder::add(SnapshotPtr snapshot, cache::PinTable::Filter replaced,
                          std::optional<cache::ImagePin> second_pin) {
  made_.push_back({std::move(snapshot), std::move(replaced), std::move(second_pin)});
}

void SnapshotBuilder::check_order() {
  if (is_over() || options_.makes_version) return;
  std::string versions;
  for (const Made& made : made_) {
    const Snapshot& snapshot = *made.snapshot;
    versions += snapshot.version;
    if (options_.pin && !made.second_pin &&
        !deps_.table.may_set(options_.job, snapshot.pin.name + snapshot.selection,
                             snapshot.version))
      return progress_->fail({}, "a later command has pinned another version, which stays");
  }
  if (options_.mount && options_.mount->replaces &&
      !deps_.table.may_set(
          options_.job,
          (options_.user ? std::to_string(*options_.user) : "") + options_.mount->directory,
          versions))
    progress_->fail({}, "a later command has mounted another version, which stays");
}

boost::asio::awaitable<void> SnapshotBuilder::record() {
  for (Made& made : made_) {
    if (is_over()) break;
    const std::string id = made.snapshot->id();
    const SnapshotPtr old = deps_.snapshots.find(id);
    // The same version may come with newer metadata, which the pin has to cover.
    made.needs_pin =
        options_.pin || (old && old != made.snapshot && deps_.snapshots.state_of(*old).is_pinned);
    deps_.snapshots.add(made.snapshot);
    const bool is_saved = co_await deps_.snapshots.is_saved(id);
    if (!is_saved && options_.mount)
      progress_->fail({}, "cannot write the snapshot to disk; see waggled's log");
  }
}

boost::asio::awaitable<bool> SnapshotBuilder::mount() {
  if (is_over() || !options_.mount) co_return false;
  std::vector<SnapshotPtr> snapshots;
  snapshots.reserve(made_.size());
  for (const Made& made : made_) snapshots.push_back(made.snapshot);
  const Mounts::Created created = co_await deps_.mounts.create(snapshots, *options_.mount);
  if (created.may_retry && options_.start_again) co_return true;
  if (created.id.empty()) progress_->fail({}, created.problem);
  check_user_quota(0);  // the user's other mounts may have been built at the same time
  if (progress_->has_failed()) co_await deps_.mounts.release_unconfirmed(created.id);
  for (const SnapshotPtr& snapshot : snapshots) {
    if (!is_over()) deps_.snapshots.note_mounted(snapshot->id());
  }
  progress_->set_volume(created.id);
  co_return false;
}

bool SnapshotBuilder::pin() {
  for (const Made& made : made_) {
    if (!made.needs_pin) continue;
    const cache::ImagePin& own = made.snapshot->pin;
    deps_.pins.change([&](cache::PinTable& table) {
      table.remove([&](const cache::ImagePin& pin) { return pin == own || made.replaced(pin); });
      for (const Digest& blob : made.snapshot->blobs()) table.add(own, blob);
      if (made.second_pin) table.add(*made.second_pin, made.snapshot->files.front().digest);
    });
    deps_.snapshots.note_pinned(*made.snapshot);
  }
  return std::ranges::any_of(made_, &Made::needs_pin);
}

void SnapshotBuilder::release_all() {
  is_finished_ = true;
  for (const Digest& digest : std::exchange(held_, {})) {
    // A job that finds its blobs cached does not read them, and yet has used them.
    if (!is_over()) deps_.core.inventory().touch(deps_.core.now(), digest);
    release(digest);
  }
}

bool SnapshotBuilder::stop(const std::string& problem) {
  if (is_finishing_) return false;
  progress_->fail({}, problem);
  progress_->end(steady_now());
  release_all();
  return true;
}

boost::asio::awaitable<void> SnapshotBuilder::wait_until_announced() {
  // Later pins prolong the barrier, so each job has its own deadline.
  const TimePoint deadline = steady_now() + gossip::LogBarrier::time_max;
  deps_.core.distributor().sync_log(deps_.core.now());
  deps_.core.pump();
  while (!is_canceled_ && deps_.core.distributor().gossip().is_log_syncing() &&
         steady_now() < deadline)
    co_await sleep_for(std::chrono::milliseconds(2));
}

boost::asio::awaitable<void> SnapshotBuilder::finish() {
  is_finishing_ = true;
  if (options_.pin) check_user_quota(0);
  check_copies();
  check_order();
  co_await record();
  const bool runs_again = co_await mount();
  if (is_canceled_) co_return;
  const bool pins = !runs_again && !progress_->has_failed() && pin();
  release_all();
  if (pins && options_.pin) co_await wait_until_announced();
  if (is_canceled_) co_return;
  if (runs_again) {
    options_.start_again();
  } else if (pins) {
    end_when_pins_are_saved(deps_.pins, progress_);
  } else {
    progress_->end(steady_now());
  }
}

}  // namespace waggle::node
