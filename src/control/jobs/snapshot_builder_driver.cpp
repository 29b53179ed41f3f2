// The job's own holds end only after those of the pin or the mount have begun.
#include "control/jobs/snapshot_builder_driver.hpp"

#include "base/io/async_driver.hpp"
#include "control/jobs/pins_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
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

void SnapshotBuilder::check_room(std::uint64_t missing_bytes) {
  if (is_canceled_ || missing_bytes == 0 || (!options_.pin && !options_.mount)) return;
  const Inventory& inventory = deps_.core.inventory();
  if (deps_.core.is_paused()) {
    progress_->fail({}, std::string(paused_refusal));
  } else if (missing_bytes > inventory.quota_room_bytes()) {
    progress_->fail({}, full_cache_problem(inventory.catalog(), missing_bytes));
  }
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

SnapshotPtr SnapshotBuilder::seal(Snapshot snapshot) const {
  snapshot.selection = options_.selection();
  snapshot.created_ms = unix_now_ms();
  return std::make_shared<const Snapshot>(std::move(snapshot));
}

boost::asio::awaitable<bool> SnapshotBuilder::mount(SnapshotPtr snapshot) {
  const bool is_saved = co_await deps_.snapshots.is_saved(snapshot->id());
  if (!is_saved) progress_->fail({}, "cannot write the snapshot to disk; see waggled's log");
  if (!is_saved || is_canceled_ || !options_.mount) co_return false;
  const Mounts::Created created = co_await deps_.mounts.create(snapshot, *options_.mount);
  if (created.may_retry && options_.start_again) co_return true;
  if (created.id.empty()) progress_->fail({}, created.problem);
  if (!created.id.empty() && !is_canceled_) deps_.snapshots.note_mounted(snapshot->id());
  progress_->set_volume(created.id);
  co_return false;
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

boost::asio::awaitable<void> SnapshotBuilder::finish(SnapshotPtr snapshot,
                                                     cache::PinTable::Filter replaced) {
  if (is_canceled_) co_return;
  bool pins = false;
  bool runs_again = false;
  if (!progress_->has_failed()) {
    const SnapshotPtr old = deps_.snapshots.find(snapshot->id());
    // The same version may come with newer metadata, which the pin has to cover.
    pins = options_.pin || (old && old != snapshot && deps_.snapshots.state_of(*old).is_pinned);
    deps_.snapshots.add(snapshot);
    if (options_.mount) {
      runs_again = co_await mount(snapshot);
    } else {
      static_cast<void>(co_await deps_.snapshots.is_saved(snapshot->id()));
    }
  }
  if (is_canceled_) co_return;
  pins = pins && !runs_again && !progress_->has_failed();
  if (pins) {
    deps_.pins.change([&](cache::PinTable& table) {
      table.remove(
          [&](const cache::ImagePin& pin) { return pin == snapshot->pin || replaced(pin); });
      for (const Digest& blob : snapshot->blobs()) table.add(snapshot->pin, blob);
    });
    deps_.snapshots.note_pinned(snapshot->pin);
  }
  is_finished_ = true;
  for (const Digest& digest : std::exchange(held_, {})) release(digest);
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
