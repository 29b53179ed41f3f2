// Seeded histories of the cores behind mounts: JobCore, JobTable, VolumeTable, PinTable,
// LocalVersions and Inventory. The test plays their drivers, the origins and the kernel, and keeps
// its own model of what must hold.
#include "base/prng.hpp"
#include "control/engine/job_table.hpp"
#include "control/snapshots/local_versions.hpp"
#include "control/snapshots/volume_table.hpp"
#include "node/core/inventory.hpp"

#include <doctest/doctest.h>

#include <array>
#include "control/engine/job_core.hpp"

using namespace std::chrono_literals;
using namespace waggle;
using namespace waggle::node;

namespace {

constexpr std::uint64_t life_file_bytes = 10;
constexpr std::uint64_t life_quota = 160;

cache::SliceTable::Parts halves_of(const Digest& file) {
  return {{sha256_of(as_bytes(file.hex() + "0")), life_file_bytes / 2},
          {sha256_of(as_bytes(file.hex() + "1")), life_file_bytes / 2}};
}

std::uint32_t life_owner_of(const std::string& name) { return name.ends_with("/a") ? 1001 : 1002; }

/// Versions of a name have three files, and share some of them.
SnapshotPtr life_snapshot(const std::string& name, std::uint64_t version) {
  Snapshot snapshot{{sha256_of(as_bytes(name)), name}, std::to_string(version)};
  for (std::uint64_t file = 1; file <= 3; ++file) {
    const std::string path = std::to_string(file);
    snapshot.files.push_back(
        {path, life_file_bytes, sha256_of(as_bytes(name + path + std::to_string(version / file)))});
  }
  if (name.starts_with("waggle:")) {
    snapshot.pin.root = snapshot.files.front().digest;
    snapshot.version = snapshot.pin.root.to_string();
  }
  return std::make_shared<const Snapshot>(std::move(snapshot));
}

/// What outlasts a restart, and what peers were told.
struct LifeDisk final : Inventory::Host {
  struct File {
    TimePoint last_use;
    bool is_object = false;
  };
  std::map<Digest, File> files;
  std::set<Digest> announced;
  std::map<std::string, Volume> records;
  std::function<void(const Digest&)> on_removal;
  std::function<TimePoint()> clock = [] { return TimePoint(); };

  void serve(TimePoint /*now*/, const Digest& /*digest*/,
             std::optional<std::uint64_t> /*size*/) override {}
  void announce(TimePoint /*now*/, const Digest& digest,
                std::optional<std::uint64_t> size) override {
    announced.erase(digest);
    if (size) announced.insert(digest);
  }
  void execute(RemoveBlob remove) override {
    on_removal(remove.digest);
    files.erase(remove.digest);
  }
  void execute(RemovePartial /*remove*/) override {}
  std::vector<NodeId> holders_of(const Digest& /*digest*/) override { return {}; }
  void settle(TimePoint /*now*/) override {}
  [[nodiscard]] TimePoint input_time() const override { return clock(); }
};

struct LifeDaemon {
  struct Work {
    SnapshotPtr snapshot;
    bool is_admitted = false;
    std::unique_ptr<JobCore> core;
    std::set<std::size_t> running;
    std::array<int, 3> attempt_counts{};
  };
  explicit LifeDaemon(LifeDisk& disk)
      : inventory({life_quota}, NodeId(), IdKey::for_cluster("test"), disk) {
    inventory.on_blob_changed([this](const Digest& blob) {
      for (auto& [id, job] : work) job.core->blob_changed(blob);
      volumes.blob_changed(blob);
    });
  }

  Inventory inventory;
  VolumeTable volumes{inventory};
  JobTable jobs;
  std::map<JobId, Work> work;
  /// By directory: the latest --replace that got as far as its volume, and its snapshot.
  std::map<std::string, std::pair<JobId, std::string>> replaced_by;
  /// A look that has not been judged yet.
  std::map<std::string, std::pair<VolumeState, MountSighting>> look;
};

class VolumeLife {
 public:
  explicit VolumeLife(std::uint64_t seed) : prng_(seed) {
    disk_.on_removal = [this](const Digest& blob) { check_removal(blob); };
    disk_.clock = [this] { return now_; };
    restart();
  }

  void step() {
    now_ += 1s;
    const std::string name = names.at(prng_.below(names.size()));
    const std::string directory = "/" + std::to_string(prng_.below(3));
    const std::uint64_t choice = prng_.below(40);
    if (choice < 8)
      start({.verb = Verb::mount, .what = name, .mount = directory, .replace = choice < 6});
    const bool is_publication = name.starts_with("waggle:");
    if (choice / 3 == 3)
      start({.verb = Verb::warm, .what = name, .pin = choice > 9 && !is_publication});
    if (choice / 6 == 2) ++versions_[name];
    if (choice / 6 == 2 && is_publication)
      start({.verb = Verb::publish, .what = name, .pin = true});
    if (choice / 2 == 9) unmount(directory, choice == 18);
    if (choice == 20) remove(name);
    if (choice == 21) absent_origin_ = absent_origin_.empty() ? name : "";
    if (choice == 22) restart();
    if (choice == 23 && !daemon_->work.empty()) {
      REQUIRE(daemon_->work.begin()->second.core->stop(now_, "canceled"));
      end(daemon_->work.begin()->first);
    }
    if (choice == 26) start({.verb = Verb::warm, .what = name, .to = directory});
    if (choice == 24 && shown_.contains(directory)) container_ = shown_.at(directory);
    if (choice == 25) container_ = {};
    if (choice >= 34) look();
    for (const auto& [id, job] : daemon_->jobs.all()) {
      if (!job.progress->has_ended() && prng_.below(3) > 0) advance(id, job);
    }
    check();
  }

  void expect_no_leftovers() {
    for (int round = 0; round < 500 && daemon_->jobs.running_count() > 0; ++round) {
      now_ += 1s;
      for (const auto& [id, job] : daemon_->jobs.all()) {
        if (!job.progress->has_ended()) advance(id, job);
      }
    }
    REQUIRE(daemon_->jobs.running_count() == 0);
    container_ = {};
    for (const char* directory : {"/0", "/1", "/2"}) unmount(directory, true);
    look();
    look();
    for (const char* name : names) remove(name);
    REQUIRE(daemon_->volumes.all().empty());
    static_cast<void>(daemon_->volumes.take_ended_previous());
    REQUIRE(daemon_->volumes.previous().empty());
    REQUIRE(disk_.files.size() + disk_.announced.size() +
                daemon_->inventory.slices().slice_count() ==
            0);
  }

  [[nodiscard]] std::size_t eviction_count() const { return eviction_count_; }

 private:
  static constexpr std::array names{"hf:a/b", "registry/a:v1", "s3://b/a/", "waggle://a",
                                    "waggle://b"};
  struct Shown {
    std::string volume;
    SnapshotPtr reported;
  };

  void start(const ops::NodeCommand& command) {
    if (!daemon_->jobs.join(now_, command, ""))
      static_cast<void>(daemon_->jobs.add(now_, command, ""));
  }

  void advance(JobId id, const JobTable::Job& job) {
    Inventory& inventory = daemon_->inventory;
    LifeDaemon::Work& work = daemon_->work[id];
    if (!work.snapshot) {
      work.snapshot = life_snapshot(job.command.what, versions_[job.command.what]);
      work.core = std::make_unique<JobCore>(inventory, daemon_->jobs, id, job.command.to.empty());
      for (const SnapshotEntry& file : work.snapshot->files) work.core->add(file.size, file.digest);
    }
    JobCore& core = *work.core;
    if (!work.is_admitted) {
      if (!daemon_->jobs.may_retry(id)) return;
      const auto admission = core.admit({work.snapshot->id()});
      if (admission == JobTable::Admission::wait) return;
      work.is_admitted = true;
      if (admission == JobTable::Admission::no_room) core.fail("no room");
      core.start(now_, 2, [] { return std::vector<std::uint64_t>(); });
    }
    for (const std::size_t file : std::exchange(work.running, {}))
      core.end_attempt(now_, file, attempt(work, file));
    while (const auto file = core.poll_file(now_)) {
      REQUIRE_MESSAGE(!core.has_failed(), "a failed job begins a file");
      REQUIRE(++work.attempt_counts.at(*file) <= JobCore::attempts_max);
      REQUIRE((work.running.insert(*file).second && work.running.size() <= 2));
    }
    REQUIRE_MESSAGE((core.is_idle() || !work.running.empty() || core.poll_timeout()),
                    "nothing would wake the job");
    if (!core.is_idle()) return;
    core.end_round();
    if (core.has_failed()) return end(id);
    REQUIRE(job.progress->at(now_).have_bytes == 3 * life_file_bytes);
    finish(id, job.command, work.snapshot);
  }

  JobOutcome attempt(LifeDaemon::Work& work, std::size_t file) {
    const Digest blob = work.snapshot->files.at(file).digest;
    const std::string& name = work.snapshot->pin.name;
    work.core->hold_for(file, blob);
    if (disk_.files.contains(blob)) return std::nullopt;
    work.core->count(now_, file, life_file_bytes, true);
    if (name == absent_origin_ || prng_.below(10) == 0)
      return Trouble("the read has broken off", Trouble::Retry::later);
    if (!daemon_->inventory.make_room(now_, life_file_bytes))
      return trouble_if(work.core->keeps_blobs() ? "not cached" : "");
    disk_.files[blob] = {now_, name.starts_with("s3:")};
    list(blob);
    return std::nullopt;
  }

  void list(const Digest& blob) {
    const LifeDisk::File& file = disk_.files.at(blob);
    daemon_->inventory.content_found(now_, blob, life_file_bytes, file.last_use);
    if (file.is_object) daemon_->inventory.add_slices(now_, blob, halves_of(blob));
  }

  void finish(JobId id, const ops::NodeCommand& command, const SnapshotPtr& snapshot) {
    if (command.verb == Verb::publish) {
      publish(*snapshot, 1 + prng_.below(3));
    } else if (command.pin && daemon_->jobs.may_set(id, command.what, snapshot->version)) {
      set_pin(command.what, snapshot);
    }
    const bool may_mount = command.replace
                               ? daemon_->jobs.may_set(id, command.mount, snapshot->id())
                               : !shown_.contains(command.mount);
    if (!command.mount.empty() && may_mount) mount(id, command, snapshot);
    end(id);
  }

  /// The publication that ends last is the newest.
  void publish(const Snapshot& read, std::size_t keep) {
    const std::string& name = read.pin.name;
    const auto snapshot = std::make_shared<Snapshot>(read);
    snapshot->names[name] =
        Publication{{read.pin.root, life_file_bytes}, ++sequence_, life_owner_of(name)}.encode();
    std::map<std::string, SnapshotPtr> listed;
    for (const auto& [other, versions] : pinned_) {
      for (const SnapshotPtr& version : versions) listed[version->id()] = version;
    }
    pins_.remove(LocalVersions(listed, name)
                     .outdated_by(snapshot->pin.root, life_owner_of(name), keep, pins_));
    for (const Digest& blob : snapshot->blobs()) pins_.add(snapshot->pin, blob);
    std::vector<SnapshotPtr>& kept = pinned_[name];
    std::erase_if(kept,
                  [&](const SnapshotPtr& version) { return version->version == read.version; });
    kept.insert(kept.begin(), snapshot);
    kept.resize(std::min(kept.size(), keep));
    apply_pins();
  }

  void apply_pins() {
    for (const Digest& blob : pins_.take_changed())
      daemon_->inventory.set_pinned(blob, pins_.is_pinned(blob));
  }

  /// A pin of objects names their segments.
  void set_pin(const std::string& name, const SnapshotPtr& snapshot) {
    pins_.remove([&name](const cache::ImagePin& pin) { return pin.name == name; });
    pinned_[name].assign(snapshot ? 1 : 0, snapshot);
    for (const Digest& blob : snapshot ? snapshot->blobs() : std::vector<Digest>()) {
      for (const auto& [half, size] : halves_of(blob))
        pins_.add(snapshot->pin, name.starts_with("s3:") ? half : blob);
    }
    apply_pins();
  }

  void mount(JobId id, const ops::NodeCommand& command, const SnapshotPtr& snapshot) {
    VolumeTable& volumes = daemon_->volumes;
    if (command.replace) {
      auto& last = daemon_->replaced_by[command.mount];
      last = std::max(last, {id, snapshot->id()});
      REQUIRE_MESSAGE(last.second == snapshot->id(), "a slow job undoes a later one");
    }
    const MountRecord record{command.mount, "files", snapshot->id()};
    look();
    look();
    std::string volume = volumes.reuse(now_, record, {snapshot});
    if (volume.empty())
      volumes.add(now_, volume = std::to_string(++volume_count_), record, {snapshot});
    volumes.set_ready(now_, volume);
    if (command.replace) volumes.expect_to_replace(volume);
    if (prng_.below(10) == 0) return;  // the caller has died
    look();
    if (!volumes.confirm(volume, "bind")) return;
    disk_.records[volume] = volumes.all().at(volume);
    const Shown old = std::exchange(shown_[command.mount], {volume, snapshot});
    if (old.reported && old.volume != volume) volumes.set_unmounted(old.volume);
  }

  void end(JobId id) {
    const LifeDaemon::Work& work = daemon_->work.at(id);
    if (!work.core->has_failed() && work.core->keeps_blobs()) {
      for (const Digest& blob : work.snapshot->blobs()) disk_.files.at(blob).last_use = now_;
    }
    work.core->end(now_);
    daemon_->work.erase(id);
    daemon_->jobs.polled(now_, id);
  }

  void unmount(const std::string& directory, bool tells_daemon) {
    shown_.erase(directory);
    if (tells_daemon) daemon_->volumes.set_unmounted_at(directory);
  }

  /// Judges the previous look, which may be outdated by now, and takes the next.
  void look() {
    VolumeTable& volumes = daemon_->volumes;
    for (const auto& [id, seen] : std::exchange(daemon_->look, {})) {
      const auto verdict = volumes.judge(now_, id, seen.first, seen.second);
      if (verdict == VolumeTable::Verdict::save) disk_.records[id] = volumes.all().at(id);
      if (verdict != VolumeTable::Verdict::release) continue;
      for (const Digest& blob : volumes.all().at(id).snapshots.front()->blobs())
        disk_.files.at(blob).last_use = now_;
      volumes.release(now_, id);
      disk_.records.erase(id);
    }
    for (const auto& [id, volume] : volumes.all()) {
      using State = MountSighting::State;
      const auto shown = shown_.find(volume.record.directory);
      State state = container_.volume == id ? State::elsewhere : State::absent;
      if (shown != shown_.end() && shown->second.volume == id) state = State::shown;
      daemon_->look[id] = {static_cast<const VolumeState&>(volume), {state, 1}};
    }
  }

  void remove(const std::string& name) {
    set_pin(name, nullptr);
    is_removing_ = true;
    for (std::uint64_t version = 0; version <= versions_[name]; ++version) {
      for (const Digest& blob : life_snapshot(name, version)->blobs())
        daemon_->inventory.remove(now_, blob);
    }
    is_removing_ = false;
  }

  void restart() {
    daemon_ = std::make_unique<LifeDaemon>(disk_);
    disk_.announced.clear();
    for (const Digest& blob : pins_.blobs()) daemon_->inventory.set_pinned(blob, true);
    for (const auto& [blob, file] : disk_.files) list(blob);
    for (const auto& [id, volume] : disk_.records) {
      daemon_->volumes.add(now_, id, volume.record, volume.snapshots);
      daemon_->volumes.set_ready(now_, id);
    }
    daemon_->inventory.disk_free(now_, limits::blob_bytes_max);
  }

  void check_removal(const Digest& blob) {
    std::set<Digest> needed;
    const auto add = [&needed](const SnapshotPtr& snapshot) {
      if (!snapshot) return;
      for (const SnapshotEntry& file : snapshot->files) needed.insert(file.digest);
    };
    for (const auto& [name, versions] : pinned_) std::ranges::for_each(versions, add);
    for (const auto& [id, work] : daemon_->work) {
      if (work.core->keeps_blobs()) add(work.snapshot);
    }
    for (const auto& [id, volume] : daemon_->volumes.all()) add(volume.snapshots.front());
    REQUIRE_MESSAGE(!needed.contains(blob), "a file in use is deleted");
    if (is_removing_) return;
    ++eviction_count_;
    // A copy may hold any of its files for a while.
    for (const auto& [id, work] : daemon_->work) add(work.snapshot);
    const auto is_older = [&](const auto& other) {
      return !needed.contains(other.first) && other.second.last_use < disk_.files.at(blob).last_use;
    };
    REQUIRE_MESSAGE(std::ranges::none_of(disk_.files, is_older),
                    "eviction has passed over an older file");
  }

  void check() const {
    const auto is_right = [this](const Shown& shown) {
      const auto volume = daemon_->volumes.all().find(shown.volume);
      return !shown.reported || (volume != daemon_->volumes.all().end() &&
                                 *volume->second.snapshots.front() == *shown.reported);
    };
    REQUIRE(is_right(container_));
    for (const auto& [directory, shown] : shown_) REQUIRE(is_right(shown));
    static_cast<void>(daemon_->volumes.take_ended_previous());
    for (const auto& [id, tree] : daemon_->volumes.previous()) {
      for (const Digest& blob : tree.blobs)
        REQUIRE_MESSAGE(disk_.files.contains(blob), "a previous tree keeps an evicted file");
    }
    std::size_t served = 0;
    for (const auto& [blob, file] : disk_.files) served += file.is_object ? 3 : 1;
    REQUIRE(disk_.announced.size() == served);
    REQUIRE(disk_.files.size() * life_file_bytes <= life_quota);
  }

  Prng prng_;
  TimePoint now_{};
  LifeDisk disk_;
  cache::PinTable pins_;
  std::unique_ptr<LifeDaemon> daemon_;
  std::map<std::string, std::uint64_t> versions_;
  std::map<std::string, std::vector<SnapshotPtr>> pinned_;  ///< by name; newest first
  std::map<std::string, Shown> shown_;                      ///< by directory
  Shown container_;
  std::string absent_origin_;
  std::uint64_t sequence_ = 0;
  std::size_t volume_count_ = 0;
  std::size_t eviction_count_ = 0;
  bool is_removing_ = false;
};

}  // namespace

TEST_SUITE("control/volume_life") {
  TEST_CASE(
      "in 500 histories mounts keep their versions, the oldest file goes first, and nothing is "
      "left") {
    std::size_t evictions = 0;
    for (std::uint64_t seed = 0; seed < 500; ++seed) {
      CAPTURE(seed);
      VolumeLife life(seed);
      for (int step = 0; step < 150; ++step) life.step();
      life.expect_no_leftovers();
      evictions += life.eviction_count();
    }
    CHECK(evictions > 0);
  }

  TEST_CASE("a job waits out the origin's pauses, notices a lost blob, and runs again only once") {
    LifeDisk disk;
    LifeDaemon daemon(disk);
    daemon.inventory.disk_free({}, limits::blob_bytes_max);
    const JobId id = daemon.jobs.add({}, {Verb::warm, "a"}, "").value_or(0);
    JobCore& core = *(daemon.work[id].core =
                          std::make_unique<JobCore>(daemon.inventory, daemon.jobs, id, true));
    const Digest blob = sha256_of(as_bytes("a"));
    core.add(life_quota, blob);
    CHECK(core.admit({"1", 1}) == JobTable::Admission::no_room);
    REQUIRE(core.admit({"1"}) == JobTable::Admission::fetch);
    TimePoint now{};
    core.start(now, 1, {});
    Trouble throttled("429", Trouble::Retry::later);
    throttled.pause = 7s;
    for (int pause = 0; pause < 10; ++pause, now += 7s) {
      REQUIRE(core.poll_file(now) == 0);
      core.end_attempt(now, 0, throttled);
      CHECK_FALSE(core.poll_file(now + 6s));
    }
    REQUIRE(core.poll_file(now) == 0);
    daemon.inventory.content_found(now, blob, life_quota, now);
    core.end_attempt(now, 0, std::nullopt);
    CHECK_FALSE(core.is_lost(blob));
    daemon.inventory.content_lost(now, blob);
    CHECK(core.is_lost(blob));
    const Trouble damage("damaged", Trouble::Retry::at_once);
    CHECK(core.runs_again(damage));
    CHECK_FALSE(core.runs_again(damage));
    CHECK(core.progress().at(now).problem == "damaged");
  }

  TEST_CASE("a volume is reused for its own site, and for a caller that names none") {
    LifeDisk disk;
    LifeDaemon daemon(disk);
    const std::vector<SnapshotPtr> snapshots{std::make_shared<const Snapshot>()};
    const MountRecord record{"/tmp/model", "files", snapshots.front()->id()};
    daemon.volumes.add({}, "a", record, snapshots, "first job");
    daemon.volumes.add({}, "b", record, snapshots);
    CHECK(daemon.volumes.reuse({}, record, snapshots, "first job") == "a");
    CHECK(daemon.volumes.reuse({}, record, snapshots, "second job").empty());
    CHECK(daemon.volumes.reuse({}, record, snapshots, "b") == "b");
    CHECK_FALSE(daemon.volumes.reuse({}, record, snapshots).empty());
  }

  TEST_CASE("a pin of one version does not protect another that shares a segment") {
    LifeDisk disk;
    LifeDaemon daemon(disk);
    Inventory& inventory = daemon.inventory;
    const auto blob = [](std::string_view text) { return sha256_of(as_bytes(text)); };
    for (const std::string_view text : {"aab", "aac"}) {
      inventory.content_found({}, blob(text), 3, {});
      CHECK_FALSE(inventory.add_slices({}, blob(text), {{blob("a"), 1}, {blob("a"), 1}}));
      CHECK(inventory.add_slices({}, blob(text),
                                 {{blob("a"), 1}, {blob("a"), 1}, {blob(text.substr(2)), 1}}));
    }
    CHECK((inventory.slices().find(blob("c")) == cache::Slice{blob("aac"), 2, 1}));
    inventory.set_pinned(blob("a"), true);
    inventory.set_pinned(blob("c"), true);
    CHECK_FALSE(inventory.catalog().find_blob(blob("aab"))->pinned);
    inventory.content_lost({}, blob("aac"));
    CHECK(inventory.catalog().find_blob(blob("aab"))->pinned);
    CHECK((disk.announced == std::set{blob("aab"), blob("a"), blob("b")}));
  }
}
