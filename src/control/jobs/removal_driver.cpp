// No file is downloaded to learn what to delete.
#include "control/jobs/removal_driver.hpp"

#include "base/io/async_driver.hpp"
#include "control/engine/pin_owner.hpp"
#include "control/engine/pins_driver.hpp"
#include "control/jobs/named_content_driver.hpp"
#include "control/snapshots/local_versions.hpp"
#include "control/snapshots/mounts_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "control/sources/publications/publication_names_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "trees/file_names.hpp"

#include <utility>
#include <vector>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

class Removal final : public CacheJob, public std::enable_shared_from_this<Removal> {
 public:
  Removal(JobDeps deps, NamedContent& named, RemovalRequest request,
          std::shared_ptr<JobProgress> progress)
      : deps_(std::move(deps)),
        named_(named),
        request_(std::move(request)),
        progress_(std::move(progress)) {}

  void start() override {
    spawn(deps_.executor, remove(), [alive = shared_from_this()] {});
  }

 private:
  [[nodiscard]] bool is_meant(const Snapshot& snapshot) const {
    return mirror::is_named_by(request_.name, snapshot.pin.name, snapshot.version);
  }

  asio::awaitable<void> remove() {
    named_.observe_images();
    co_await end_unconfirmed_mounts();
    if (progress_->has_failed()) co_return progress_->end(steady_now());
    const auto* objects = std::get_if<mirror::ObjectReference>(&request_.name);
    if (objects != nullptr) {
      const std::uint64_t bytes = co_await named_.remove_small_objects(request_.name);
      progress_->add_size(bytes);
      progress_->add_present(bytes);
      if (bytes > 0 && !objects->is_url()) forget_packed_snapshots(objects->to_string());
    }
    co_await wait_for_withdrawn_jobs();
    add_loose_blobs();
    const auto pins = pins_named(request_.name, deps_.snapshots.all());
    const bool had_snapshot =
        take_snapshots([this](const Snapshot& snapshot) { return is_meant(snapshot); });
    auto released = remove_pins(deps_.pins, pins);
    const bool has_found = had_snapshot || released;
    if (released) blobs_.merge(*released);
    // Deleted content must go, or a withdrawn publication would stay on the nodes of its Pins.
    const std::set<std::string> owners = owners_matching(deps_.pins, pins);
    for (const std::string& owner : owners)
      blobs_.merge(remove_pins(deps_.pins, pins, owner).value_or(std::set<Digest>()));
    if (!owners.empty())
      progress_->warn("unless its origin has lost it too, it is fetched again for " +
                      shown_owners(owners));
    if (!has_found && request_.find_blobs && blobs_.empty()) {
      std::string commit;
      const std::string problem = co_await request_.find_blobs(&blobs_, &commit);
      if (!problem.empty()) progress_->fail({}, problem);
      if (problem.empty()) take_unheld_snapshots(commit);
    }
    spare_other_snapshots();
    // A pack goes with its last record.
    for (const auto& [pack, has_objects] : named_.packs()) blobs_.erase(pack);
    const Inventory& inventory = deps_.core.inventory();
    JobProgress uncounted(steady_now(), "");
    for (const Digest& blob : blobs_) {
      const bool stays = deps_.pins.table().is_pinned(blob) || inventory.holds().is_replica(blob) ||
                         inventory.holds().is_mounted(blob) || inventory.has_needed_slices(blob);
      if (stays || inventory.catalog().copies_of(blob).empty()) continue;
      close_idle_swarms(blob);
      request_.remove(blob, lists_.contains(blob) ? uncounted : *progress_);
    }
    if (!has_found && std::ranges::any_of(blobs_, [&](const Digest& blob) {
          return inventory.holds().is_mounted(blob);
        }))
      progress_->warn("mounted files stay until `waggle umount`");
    const PublicationNames publications(deps_);
    if (const auto* name = std::get_if<mirror::PublicationName>(&request_.name))
      co_await publications.forget(*name);
    end_when_pins_are_saved(deps_.pins, progress_);
  }

  /// After `rm --all`, a job that fetches the publication ends as soon as the record is here.
  asio::awaitable<void> wait_for_withdrawn_jobs() {
    const auto* name = std::get_if<mirror::PublicationName>(&request_.name);
    const auto is_unused = [&] {
      return name == nullptr || std::ranges::none_of(deps_.table.all(), [&](const auto& entry) {
               const ops::NodeCommand& command = entry.second.command;
               return command.verb != Verb::rm && !entry.second.progress->has_ended() &&
                      command.what.substr(0, command.what.find('@')) == name->name;
             });
    };
    if (is_unused()) co_return;
    co_await deps_.core.waits().until(is_unused, std::chrono::seconds(2));
    co_await sleep_for(std::chrono::milliseconds(100));  // its readers close
  }

  /// A swarm that waits for a client's next range keeps its partial file open.
  void close_idle_swarms(const Digest& blob) {
    if (!deps_.core.inventory().catalog().is_being_downloaded(blob)) return;
    deps_.core.input(
        [&](TimePoint now, transfer::Exchange& exchange) { exchange.close_unread(now, blob); });
  }

  /// Those are left by an interrupted `waggle mount`. A real mount fails the job.
  asio::awaitable<void> end_unconfirmed_mounts() {
    std::vector<std::string> ids;
    for (const auto& [id, volume] : deps_.mounts.all()) {
      if (std::ranges::none_of(volume.snapshots,
                               [this](const auto& one) { return is_meant(*one); }))
        continue;
      if (volume.record.kind.empty()) {
        ids.push_back(id);
      } else {
        progress_->fail({}, "it is mounted at " + mirror::quote_name(volume.record.directory) +
                                "; run `waggle umount` first");
      }
    }
    for (const std::string& id : ids) {
      if (!progress_->has_failed()) co_await deps_.mounts.release(id);
    }
  }

  /// A snapshot of a shorter prefix would still have all its packs, and pass for complete.
  void forget_packed_snapshots(const std::string& removed) {
    std::vector<std::string> ids;
    for (const auto& [id, snapshot] : deps_.snapshots.all()) {
      if (!is_meant(*snapshot) && removed.starts_with(snapshot->pin.name) && snapshot->has_packs())
        ids.push_back(id);
    }
    for (const std::string& id : ids) deps_.snapshots.remove(id);
  }

  void add_loose_blobs() {
    for (const NamedContent::LooseBlob& blob : named_.loose_blobs()) {
      if (mirror::is_named_by(request_.name, blob.name, "")) blobs_.insert(blob.digest);
    }
  }

  /// @return whether there was one
  bool take_snapshots(const std::function<bool(const Snapshot&)>& matches) {
    std::vector<std::string> ids;
    for (const auto& [id, snapshot] : deps_.snapshots.all()) {
      if (!matches(*snapshot)) continue;
      if (mirror::names_model(snapshot->pin.name)) progress_->set_commit(snapshot->version);
      for (const Digest& blob : snapshot->blobs()) blobs_.insert(blob);
      if (const auto list = snapshot->object_list()) lists_.insert(*list);
      ids.push_back(id);
    }
    for (const std::string& id : ids) deps_.snapshots.remove(id);
    deps_.snapshots.share_names();
    return !ids.empty();
  }

  /// Those that another revision of the model has made of the same commit.
  void take_unheld_snapshots(const std::string& commit) {
    auto model = std::get<mirror::ModelReference>(request_.name);
    model.revision = commit;
    progress_->set_commit(commit);
    const std::set<std::string> mounted = deps_.mounts.table().snapshot_ids();
    take_snapshots([&](const Snapshot& snapshot) {
      return mirror::is_named_by(model, snapshot.pin.name, snapshot.version) &&
             !deps_.snapshots.state_of(snapshot).is_pinned && !mounted.contains(snapshot.id());
    });
  }

  /// Objects are deleted from a snapshot of a shorter prefix, too.
  void spare_other_snapshots() {
    const auto* objects = std::get_if<mirror::ObjectReference>(&request_.name);
    const std::string bucket =
        objects != nullptr && !objects->is_url() ? "s3://" + objects->bucket + "/" : "";
    std::set<Digest> spared;
    for (const auto& [id, snapshot] : deps_.snapshots.all()) {
      const bool is_same_bucket = !bucket.empty() && snapshot->pin.name.starts_with(bucket);
      const std::string folder = snapshot->pin.name.substr(0, snapshot->pin.name.rfind('/') + 1);
      for (const SnapshotEntry& file : snapshot->files)
        (is_same_bucket && (folder + file.path).starts_with(bucket + objects->key) ? blobs_
                                                                                   : spared)
            .insert(file.digest);
      for (const SnapshotEntry& part : snapshot->parts)
        (is_same_bucket && part.path.starts_with(objects->key) ? blobs_ : spared)
            .insert(part.digest);
    }
    std::erase_if(blobs_, [&spared](const Digest& blob) { return spared.contains(blob); });
  }

  JobDeps deps_;
  NamedContent& named_;
  RemovalRequest request_;
  std::shared_ptr<JobProgress> progress_;
  std::set<Digest> blobs_;
  std::set<Digest> lists_;  ///< see Snapshot::object_list()
};

}  // namespace

std::shared_ptr<CacheJob> make_removal(const JobDeps& deps, NamedContent& named,
                                       RemovalRequest request,
                                       std::shared_ptr<JobProgress> progress) {
  return std::make_shared<Removal>(deps, named, std::move(request), std::move(progress));
}

cache::PinTable::Filter pins_named(mirror::ContentName name,
                                   const std::map<std::string, SnapshotPtr>& snapshots) {
  if (const auto* publication = std::get_if<mirror::PublicationName>(&name))
    return LocalVersions(snapshots, publication->name).pins_of(publication->version);
  return [name = std::move(name)](const cache::ImagePin& pin) {
    return mirror::is_named_by(name, pin.name, version_of_pin(pin));
  };
}

}  // namespace waggle::node
