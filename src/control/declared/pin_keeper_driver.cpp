// An owner's version is whole if it pins every blob of a snapshot. A crash can leave it with fewer.
#include "control/declared/pin_keeper_driver.hpp"

#include "base/io/async_driver.hpp"
#include "config/config.hpp"
#include "control/engine/pin_owner.hpp"
#include "control/jobs/cache_jobs_driver.hpp"
#include "k8s/error.hpp"
#include "k8s/node_zone.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

/// Reading the pin table costs O(its blobs), and the cache changes with every download.
constexpr Duration held_read_gap = std::chrono::seconds(5);
/// A blob may have gone while another came.
constexpr Duration held_age_max = std::chrono::minutes(1);

PinKeeper::Settings keeper_settings(const PinDeps& deps, const k8s::PodIdentity& pod) {
  const std::uint64_t cache_bytes = deps.core.inventory().catalog().quota_bytes();
  const std::uint64_t each = deps.config.kubernetes.pin_quota.resolve(cache_bytes);
  // As for users, a quarter of the cache is left to pulls.
  return {pod.node, pod.namespace_name, each, std::max(each, cache_bytes / 4 * 3)};
}

}  // namespace

PinKeeperDriver::PinKeeperDriver(const PinDeps& deps, k8s::ApiDriver* api, PinJobs& jobs,
                                 const k8s::PodIdentity& pod)
    : deps_(deps), api_(api), jobs_(jobs), node_(pod.node), core_(keeper_settings(deps, pod)) {}

void PinKeeperDriver::upkeep() {
  const Inventory& inventory = deps_.core.inventory();
  const std::tuple state(inventory.eviction_count(), inventory.catalog().blob_count(),
                         deps_.cache.snapshots().all().size());
  if (!read_state_ ||
      steady_now() - read_at_ >= (read_state_ == state ? held_age_max : held_read_gap)) {
    read_state_ = state;
    read_held();
  }
  pump();
}

void PinKeeperDriver::read_held() {
  read_at_ = steady_now();
  const cache::PinTable& pins = deps_.cache.pins();
  const Inventory& inventory = deps_.core.inventory();
  HeldPins held = without_blobs_;
  std::set<cache::ImagePin> images;
  for (const auto& [owner, image] : pins.owners()) {
    held[owner] = {};
    images.insert(image);
  }
  for (const auto& [id, snapshot] : deps_.cache.snapshots().all()) {
    if (!images.contains(snapshot->pin)) continue;
    const std::vector<Digest> blobs = snapshot->blobs();
    HeldPin found{snapshot->version, 0, true};
    for (const Digest& blob : blobs) {
      const auto size = inventory.size_here(blob);
      found.bytes += size ? inventory.space_of(*size) : 0;
      found.is_whole = found.is_whole && size;
    }
    // The objects of an earlier version may all be among those of a later one.
    for (const std::string& owner : pins.holders_of(snapshot->pin, blobs)) {
      if (!owner.empty() && found.bytes >= held[owner].bytes) held[owner] = found;
    }
  }
  core_.set_held(std::move(held));
}

void PinKeeperDriver::pump() {
  PinKeeper::Actions actions = core_.advance(steady_now());
  for (const std::string& owner : actions.cancel) jobs_.cancel(owner);
  if (!actions.release.empty()) release(actions.release);
  for (const PinRecordPtr& record : actions.fetch) fetch(record);
  if (!actions.label_patch.empty()) label(std::move(actions.label_patch));
}

void PinKeeperDriver::fetch(const PinRecordPtr& record) {
  const auto done = [this, record](const PinJobs::Outcome& outcome) {
    const std::string owner = record->owner();
    const std::string subject = shown_pin_key(record->key.text);
    auto&& log = logger(LogModule::kubernetes);
    const std::optional<PinProblem>& problem = outcome.problem;
    if (!problem) {
      const Snapshot& made = *outcome.snapshot;
      if (made.blobs().empty()) without_blobs_[owner] = {made.version, 0, true};
      log.info("pinned {} at {} for {}", made.pin.name, short_pin_version(made.version), subject);
    }
    read_held();
    if (core_.handle_job_end(steady_now(), owner, problem) && problem) {
      const std::string& source = record->content.source;
      log.warn("cannot pin {} for {}: {}", printable_text(source.substr(0, source.find('?'))),
               subject, printable_text(problem->message));
    }
    pump();
  };
  jobs_.start(record->key, record->content, {record->owner(), record->version}, done);
}

void PinKeeperDriver::release(const std::vector<std::string>& owners) {
  PinsDriver& pins = deps_.cache.pins_driver();
  for (const std::string& owner : owners) {
    without_blobs_.erase(owner);
    pins.change([&owner](cache::PinTable& table) {
      table.remove([](const cache::ImagePin&) { return true; }, owner);
    });
    logger(LogModule::kubernetes)
        .info("released a version that {} had pinned", shown_pin_key(key_of_owner(owner)));
  }
  deps_.cache.snapshots().share_names();
  pins.save();
}

void PinKeeperDriver::label(std::string patch) {
  const auto done = [this](const Result<k8s::ApiAnswer>& answer) {
    std::optional<PinProblem> problem;
    if (answer.error() == k8s::K8sError::forbidden) {
      problem = {FailureCause::denied,
                 "waggle may not label its Node; set the chart's pins.labelNodes, or remove "
                 "spec.labelNodes"};
    } else if (!answer) {
      problem = {FailureCause::other, "cannot label the Node: " + answer.error().message()};
    }
    core_.handle_label_answer(steady_now(), std::move(problem));
    pump();
  };
  api_->async_request("PATCH", k8s::node_path(node_), std::move(patch), done);
}

}  // namespace waggle::node
