// The rules of the job table, and seeded histories of callers, downloads and cancellations.
#include "control/engine/job_table.hpp"

#include "base/prng.hpp"

#include <doctest/doctest.h>

#include <set>

using namespace std::chrono_literals;
using namespace waggle;
using node::JobId;
using node::JobTable;

namespace {

ops::NodeCommand pod_mount(std::uint64_t version, std::uint64_t pod) {
  return {.verb = Verb::mount,
          .what = std::to_string(version),
          .mount = "/" + std::to_string(pod),
          .as_caller = true};
}

/// A cache in which version n has 10 * n bytes, and the jobs that fill it byte by byte.
class JobWorld {
 public:
  static constexpr std::uint64_t quota = 100;

  explicit JobWorld(std::uint64_t seed) : prng_(seed) {}

  void disturb() {
    now_ += 1s;
    const std::uint64_t version = 1 + prng_.below(7);
    const std::uint64_t choice = prng_.below(20);
    if (choice < 3) {
      const ops::NodeCommand command = pod_mount(version, prng_.below(3));
      if (!table_.join(now_, command, "")) static_cast<void>(table_.add(now_, command, ""));
    } else if (choice == 3) {
      mounted_.erase(version);
    } else if (choice < 7 && !table_.all().empty()) {
      const JobId id =
          std::next(table_.all().begin(), static_cast<long>(prng_.below(table_.all().size())))
              ->first;
      if (choice == 4) return cancel(id);
      table_.polled(now_, id);
    }
  }

  void advance() {
    for (const JobId id : table_.abandoned(now_, nullptr)) cancel(id);
    std::set<std::uint64_t> fetching;
    for (const auto& [id, job] : table_.all()) {
      if (job.progress->has_ended()) continue;
      const std::uint64_t version = std::stoull(job.command.what);
      if (!fetched_.contains(id)) {
        if (table_.may_retry(id)) ask(id, version);
        continue;
      }
      REQUIRE_MESSAGE(fetching.insert(version).second, "two jobs fetch one version");
      job.progress->add_fetched(now_, 1);
      ++fetched_[id];
      REQUIRE_MESSAGE(held() <= quota, "an admitted job has run out of room");
      if (fetched_[id] < 10 * version) continue;
      mounted_.insert(version);
      end(id);
    }
  }

  void expect_end() {
    for (int step = 0; step < 1000 && table_.running_count() > 0; ++step) advance();
    REQUIRE_MESSAGE(table_.running_count() == 0, "a job waits for ever");
    now_ += JobTable::caller_gap_max;
    advance();
    for (const auto& [id, job] : table_.all()) REQUIRE_FALSE(job.is_open());
  }

 private:
  [[nodiscard]] std::uint64_t held() const {
    std::uint64_t bytes = 0;
    for (const std::uint64_t version : mounted_) bytes += 10 * version;
    for (const auto& [id, count] : fetched_) bytes += count;
    return bytes;
  }
  void ask(JobId id, std::uint64_t version) {
    if (mounted_.contains(version)) return end(id);
    const auto admission =
        table_.admit(id, {std::to_string(version), 10 * version}, quota - held());
    if (admission == JobTable::Admission::fetch) fetched_[id] = 0;
    if (admission != JobTable::Admission::no_room) return;
    REQUIRE(held() + 10 * version > quota);
    end(id);
  }
  void end(JobId id) {
    fetched_.erase(id);
    table_.all().at(id).progress->end(now_);
  }
  void cancel(JobId id) {
    table_.discard(id);
    end(id);
  }

  Prng prng_;
  TimePoint now_{};
  JobTable table_;
  std::set<std::uint64_t> mounted_;
  std::map<JobId, std::uint64_t> fetched_;  ///< of the admitted jobs
};

}  // namespace

TEST_SUITE("control/job_table") {
  TEST_CASE("a pod's result waits for one further call, however many jobs come between") {
    JobTable table;
    const TimePoint now{};
    for (std::uint64_t pod = 0; pod < 200; ++pod)
      table.all().at(table.add(now, pod_mount(1, pod), "a").value_or(0)).progress->end(now);
    CHECK_FALSE(table.join(now, pod_mount(1, 0), "other credentials"));
    CHECK(table.join(now, pod_mount(1, 0), "a") == 1);
    table.polled(now, 1);
    CHECK_FALSE(table.join(now, pod_mount(1, 0), "a"));
  }

  TEST_CASE("an earlier job may not set another version than a later one has") {
    JobTable table;
    const JobId earlier = table.add({}, {Verb::warm, "a"}, "").value_or(0);
    const JobId later = table.add({}, {Verb::warm, "a"}, "").value_or(0);
    CHECK(table.may_set(later, "a", "2"));
    table.all().at(later).progress->end({});
    CHECK_FALSE(table.may_set(earlier, "a", "1"));
    CHECK(table.may_set(earlier, "a", "2"));
    CHECK(table.may_set(earlier, "b", "1"));
  }

  TEST_CASE("a mount is unwanted when its callers have left or are silent, and a warm never is") {
    JobTable table;
    const TimePoint now{};
    const JobId mount = table.add(now, pod_mount(1, 0), "").value_or(0);
    const JobId warm = table.add(now, {Verb::warm, "hf:a/b"}, "").value_or(0);
    REQUIRE(table.join(now, pod_mount(1, 0), "") == mount);
    table.polled(now + 4min, mount);
    CHECK(table.abandoned(now + 8min, nullptr).empty());
    CHECK(table.abandoned(now + 9min, nullptr) == std::vector{mount});
    CHECK_FALSE(table.leave(mount));
    CHECK(table.leave(mount));
    CHECK_FALSE(table.leave(warm));
  }

  TEST_CASE("a mount is unwanted at once when all its callers are watched and have ended") {
    JobTable table;
    std::set<int> processes{7, 8};
    const auto abandoned = [&] {
      return table.abandoned({}, [&](int pid) { return processes.contains(pid); });
    };
    const ops::NodeCommand command{Verb::mount, "hf:a/b"};
    const JobId mount = table.add({}, command, "").value_or(0);
    table.watch_caller(mount, 7);
    table.watch_caller(table.add({}, {Verb::warm, "hf:a/b"}, "").value_or(0), 7);
    REQUIRE(table.join({}, command, "") == mount);
    processes.erase(7);
    CHECK(abandoned().empty());
    table.watch_caller(mount, 8);
    CHECK(abandoned().empty());
    processes.erase(8);
    CHECK(abandoned() == std::vector{mount});
  }

  TEST_CASE(
      "in 500 histories no version is fetched twice at once, room suffices, and all jobs end") {
    for (std::uint64_t seed = 0; seed < 500; ++seed) {
      CAPTURE(seed);
      JobWorld world(seed);
      for (int step = 0; step < 400; ++step) {
        world.disturb();
        world.advance();
      }
      world.expect_end();
    }
  }
}
