// A record names a time, so a node obeys it whenever it learns of it, and spares what came later.
#include "control/jobs/name_follower_driver.hpp"

#include "base/io/async_driver.hpp"
#include "control/engine/pins_driver.hpp"
#include "control/jobs/accepted_verbs.hpp"
#include "control/jobs/removal_driver.hpp"
#include "control/snapshots/mounts_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/name_doubts_driver.hpp"
#include "node/names/name_table_driver.hpp"

#include <algorithm>

namespace waggle::node {

NameFollower::NameFollower(const JobDeps& deps, const std::vector<std::string>& accepted,
                           std::function<void(const ops::NodeCommand&)> start,
                           std::function<void()> recheck_jobs)
    : deps_(deps),
      accepted_(accepted),
      start_(std::move(start)),
      recheck_jobs_(std::move(recheck_jobs)) {
  spawn(deps_.executor, follow_records());
}

LastingCommand NameFollower::lasting(const ops::NodeCommand& command) const {
  const mirror::ContentName name = mirror::read_content_name(command.what);
  if ((command.verb != Verb::rm && command.verb != Verb::unpin) || command.nodes != "*" ||
      std::holds_alternative<Digest>(name))
    return {};
  const std::uint64_t now_ms = deps_.names.agreed_ms();
  const std::string absent = deps_.doubts.absent();
  const auto* publication = std::get_if<mirror::PublicationName>(&name);
  const bool removes = command.verb == Verb::rm && publication != nullptr;
  LastingCommand lasting;
  if (!absent.empty())
    lasting.warning = "nodes that are down (" + absent + ") " +
                      (removes ? "delete their copies" : "end their pins") + " when they return";
  if (!removes) {
    lasting.records = UnpinRecords(deps_.names.records())
                          .record({mirror::shown_name(name), command.caller.user(), now_ms});
    return lasting;
  }
  const PublicationHistory history = publications_.history(*publication);
  if (history.versions(publication->version).empty())
    lasting.warning = publication->to_string() +
                      " is not published; `waggle ls --names --all` lists the publications";
  // A removal is kept for ever, so a misspelt name gets none.
  if (history.has_existed() || !absent.empty())
    lasting.records = history.remove(publication->version, command.caller.user(), now_ms);
  return lasting;
}

boost::asio::awaitable<bool> NameFollower::record(ops::NodeCommand command, NameChanges records) {
  deps_.names.change(records);
  const bool is_written = co_await deps_.names.written();
  const auto name = mirror::PublicationName::parse(command.what);
  if (name && command.verb == Verb::rm) co_await publications_.forget(*name);
  co_return is_written;
}

boost::asio::awaitable<void> NameFollower::follow_records() {
  constexpr Duration pause_min = std::chrono::milliseconds(100);
  for (std::optional<std::uint64_t> followed;;) {
    const auto has_news = [&] {
      return deps_.core.is_ready() && deps_.names.is_current() &&
             deps_.names.records().hash() != followed;
    };
    co_await deps_.core.waits().until(has_news);
    followed = deps_.names.records().hash();
    const TimePoint began = steady_now();
    upkeep();
    // However many nodes publish, this takes a small share of the thread.
    co_await sleep_for(std::max(pause_min, 50 * (steady_now() - began)));
  }
}

bool NameFollower::is_in_use(const mirror::PublicationName& version) const {
  // A running job may be publishing the same files again, or removing them already.
  const auto is_about_it = [&](const auto& entry) {
    const std::string& what = entry.second.command.what;
    return entry.second.is_open() && what.substr(0, what.find('@')) == version.name;
  };
  return std::ranges::any_of(deps_.table.all(), is_about_it) ||
         std::ranges::any_of(deps_.mounts.all(), [&](const auto& volume) {
           const std::vector<SnapshotPtr>& shown = volume.second.snapshots;
           return !shown.empty() &&
                  mirror::is_named_by(version, shown.front()->pin.name, shown.front()->version);
         });
}

void NameFollower::obey(const Unpin& unpin) const {
  const auto is_meant = pins_named(mirror::read_content_name(unpin.what), deps_.snapshots.all());
  std::set<cache::ImagePin> earlier;
  std::set<cache::ImagePin> later;
  for (const auto& [id, snapshot] : deps_.snapshots.all()) {
    if (!is_meant(snapshot->pin)) continue;
    const auto publication = Publication::of(*snapshot);
    const auto owner = publication ? std::optional(publication->owner) : std::nullopt;
    (unpin.ends(snapshot->created_ms, owner) ? earlier : later).insert(snapshot->pin);
  }
  const auto has_ended = [&](const cache::ImagePin& pin) {
    return earlier.contains(pin) && !later.contains(pin);
  };
  if (earlier.empty() || !remove_pins(deps_.pins, has_ended)) return;
  deps_.snapshots.share_names();
  deps_.pins.save();
}

void NameFollower::upkeep() {
  if (!deps_.core.is_ready() || !deps_.names.is_synced()) return;
  recheck_jobs_();
  std::vector<mirror::PublicationName> gone = publications_.reconcile();
  std::erase_if(gone, [this](const auto& version) { return is_in_use(version); });
  for (const mirror::PublicationName& version : gone) {
    if (is_accepted(Verb::rm, accepted_)) start_({Verb::rm, version.to_string()});
  }
  const std::vector<Unpin> unpins = UnpinRecords(deps_.names.records()).all();
  for (const Unpin& unpin : unpins) {
    if (is_accepted(Verb::unpin, accepted_) && !obeyed_.contains(unpin)) obey(unpin);
  }
  obeyed_ = {unpins.begin(), unpins.end()};
}

}  // namespace waggle::node
