// Connects the pin and verify drivers to the core's catalog.
#include "control/jobs/cache_jobs_driver.hpp"

#include "base/io/async_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/cluster_lookups_driver.hpp"
#include "node/store/data_store_driver.hpp"
#include "node/system/error.hpp"
#include "node/system/log_driver.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

VerifyDriver::Callbacks verify_callbacks(const cache::Catalog& catalog, LocalBlobs& local,
                                         Mounts& mounts) {
  VerifyDriver::Callbacks callbacks;
  callbacks.blobs = [&catalog] {
    std::vector<VerifyDriver::Blob> blobs;
    for (const auto& [key, copy] : catalog.copies()) {
      const bool is_verifiable = key.digest.algorithm() == DigestAlgorithm::sha256;
      if (!key.origin && is_verifiable) blobs.push_back({key.digest, copy.size});
    }
    return blobs;
  };
  callbacks.open = [&local](const Digest& digest) { return local.open_later(digest); };
  callbacks.rotten = [&local](const Digest& digest, const cache::BlobFile& file) {
    local.report_corrupt(digest, file);
  };
  callbacks.is_stored = [&catalog](const Digest& digest) {
    return catalog.find_blob(digest) != nullptr;
  };
  callbacks.check_copies = std::bind_front(&MountRepairs::check_copies, &mounts.repairs());
  return callbacks;
}

}  // namespace

CacheJobs::CacheJobs(const asio::any_io_executor& executor, CoreLoop& core, DataStore& store,
                     ContentPath& content, std::string volume_prefix)
    : executor_(executor),
      core_(core),
      store_(store),
      local_(content.local_blobs()),
      pins_(executor, content.payload().committers(), store.disks(),
            [&core](const Digest& digest, bool pinned) {
              core.inventory().set_pinned(digest, pinned);
            }),
      snapshots_(content.payload().committers(), store.disks(), core.inventory(), pins_.table(),
                 content.lookups()),
      mounts_(executor, core, content, std::move(volume_prefix)),
      pin_repairs_(core, content.store(), pins_.table(), snapshots_),
      disks_(store, core, content.payload(), local_),
      named_(core, content, pins_.table(), snapshots_, mounts_),
      verify_(executor, content.payload(),
              verify_callbacks(core.inventory().catalog(), local_, mounts_)),
      scrub_(executor, content.payload(), core.inventory().catalog(),
             verify_callbacks(core.inventory().catalog(), local_, mounts_),
             store.files().data_dir() + "/scrub") {}

void CacheJobs::recover() {
  cache::Recovered recovered = disks_.recover();
  const std::size_t blobs = recovered.blobs.size();
  const std::size_t partials = recovered.partials.size();
  recovery_ = restore_catalog(core_.now(), std::move(recovered), core_.distributor(),
                              [this](const std::vector<Digest>& pinned) { pins_.load(pinned); });
  snapshots_.load();
  mounts_.load(snapshots_);
  if (blobs + partials > 0)
    logger(LogModule::cache)
        .info("the cache holds {} blobs and {} partial downloads", blobs, partials);
}

void CacheJobs::start(Duration scrub_period) {
  mounts_.repairs().mark_missing();
  RecoveryWork work = std::exchange(recovery_, {});
  // A period of 1 ns makes this a scrub without pauses, which `waggle verify` may replace.
  if (!work.unproven.empty()) (void)verify_.start(std::move(work.unproven), Duration{1});
  if (scrub_period > Duration::zero()) scrub_.start(scrub_period);
  disks_.start([this] {
    mounts_.repairs().disks_changed();
    pin_repairs_.disks_changed();
  });
  for (const auto& key : work.uncommitted) (void)core_.distributor().open(core_.now(), key);
  if (!snapshots_.all().empty() || !pins_.table().images().empty())
    spawn(executor_, share_names_when_ready());
}

asio::awaitable<void> CacheJobs::share_names_when_ready() {
  snapshots_.share_names();
  const auto has_started = [this] { return core_.is_ready() || core_.is_draining(); };
  co_await core_.waits().until(has_started);
  snapshots_.share_names();
}

void CacheJobs::upkeep() {
  local_.sweep();
  pins_.restore();
  mounts_.upkeep();
  // Until then, containerd's store may not have been read.
  if (core_.is_ready()) {
    named_.observe_images();
    if (store_.disks().count() > 1) spawn(executor_, pin_repairs_.repair());
    snapshots_.upkeep(mounts_.table().snapshot_ids());
  }
  core_.inventory().upkeep(core_.now());
  core_.pump();
}

boost::asio::awaitable<void> CacheJobs::wait_until_removable() {
  const auto knows_replicas = [this] { return core_.inventory().knows_replicas(); };
  co_await core_.waits().until(knows_replicas, std::chrono::seconds(8));  // `waggle` waits for 10 s
  co_await mounts_.sweep();
}

std::string CacheJobs::disk_refusal() const {
  const DiskStatus& disk = core_.inventory().disk();
  if (disk.is_writable()) return {};
  return "this node's disk is " + std::string(to_text(disk.state)) +
         ", so its cache cannot change; run `waggle doctor`";
}

ops::CacheChange CacheJobs::remove_blob(const Digest& digest) {
  if (std::string refusal = disk_refusal(); !refusal.empty()) return {std::move(refusal), 0};
  const cache::Catalog& catalog = core_.inventory().catalog();
  if (const auto* copy = catalog.find_blob(digest); copy != nullptr && catalog.is_fixed(copy->disk))
    return {"the blob lies in " + store_.disks().at(copy->disk).data_dir() +
                ", which cannot be written; run `waggle doctor`",
            0};
  const auto freed = core_.inventory().remove(core_.now(), digest);
  core_.pump();
  if (freed) {
    drop_pins(digest);
    return {{}, *freed};
  }
  if (core_.inventory().holds().is_replica(digest))
    return {
        "the blob is a replica of a local bucket's object; delete the object, or move the "
        "replicas with `waggle drain`",
        0};
  if (core_.inventory().holds().is_mounted(digest))
    return {
        "the blob is mounted; `waggle mount` lists the directories, and `waggle umount` ends one",
        0};
  if (core_.inventory().holds().is_held(digest) &&
      core_.inventory().catalog().find_blob(digest) != nullptr)
    return {"a running warm, mount or upload needs the blob; try again when it has ended", 0};
  if (core_.inventory().may_be_replica(digest) &&
      core_.inventory().catalog().find_blob(digest) != nullptr)
    return {"this node does not know yet which blobs are replicas of local buckets; try again", 0};
  if (const auto slice = core_.inventory().slices().find(digest))
    return {"the blob is a part of " + slice->whole.to_string() + "; remove that one", 0};
  const bool is_containerds = core_.inventory().other_store().contains(digest);
  return {is_containerds ? "the blob is in containerd's store; remove its image with containerd"
                         : "this node has no copy of the blob, or is still downloading it",
          0};
}

ops::CacheChange CacheJobs::collect_garbage() {
  if (std::string refusal = disk_refusal(); !refusal.empty()) return {std::move(refusal), 0};
  const std::uint64_t freed = core_.inventory().collect_garbage(core_.now());
  core_.pump();
  return {{}, freed};
}

std::string CacheJobs::start_verify(std::string_view digest) {
  std::vector<VerifyDriver::Blob> blobs;
  if (!digest.empty()) {
    blobs.push_back({*Digest::parse(digest), 0});
    if (core_.inventory().catalog().find_blob(blobs.front().digest) == nullptr)
      return "this node's cache has no complete copy of the blob; see `waggle ls`";
  }
  return verify_.start(std::move(blobs), Duration::zero())
             ? ""
             : "another `waggle verify` is running; wait for it to end";
}

void CacheJobs::drop_pins(const Digest& digest) {
  pins_.change([&](cache::PinTable& table) { table.remove_blob(digest); });
  pins_.save();
}

}  // namespace waggle::node
