// The state of a disk, by what its probes meet.
#include "node/core/disk_health.hpp"

#include <doctest/doctest.h>

#include <map>

using namespace waggle::node;

namespace {

struct ProbedDisk {
  using Probe = DiskHealth::Probe;
  DiskHealth health;
  std::map<Probe, DiskState> behaviour{{Probe::write, DiskState::healthy},
                                       {Probe::read, DiskState::healthy}};
  std::map<Probe, bool> running;
  unsigned read_count = 0;

  DiskStatus after(unsigned ticks, bool syncs = false) {
    for (; ticks > 0; --ticks) {
      health.handle_tick(syncs);
      while (const auto probe = health.poll_probe()) {
        running[*probe] = true;
        read_count += probe == Probe::read ? 1 : 0;
      }
      for (auto& [probe, is_running] : running) {
        if (!is_running || behaviour.at(probe) == DiskState::hung) continue;
        is_running = false;
        health.handle_result(probe, behaviour.at(probe), "");
      }
    }
    return health.status();
  }
};

}  // namespace

TEST_SUITE("node/disk_health") {
  TEST_CASE_FIXTURE(ProbedDisk, "a healthy disk is not read") {
    CHECK(after(100) == DiskStatus());
    CHECK(read_count == 0);
  }

  TEST_CASE_FIXTURE(ProbedDisk, "a frozen disk hangs after 3 s, still reads, and returns") {
    behaviour[Probe::write] = DiskState::hung;
    CHECK(after(DiskHealth::hung_after_ticks).is_writable());
    CHECK(after(1) == DiskStatus{DiskState::hung, DiskState::healthy});
    behaviour[Probe::write] = DiskState::healthy;
    CHECK(after(1) == DiskStatus());
  }

  TEST_CASE_FIXTURE(ProbedDisk, "a disk that completes syncs is busy, however late the probe is") {
    behaviour[Probe::write] = DiskState::hung;
    CHECK(after(100, true) == DiskStatus());
  }

  TEST_CASE_FIXTURE(ProbedDisk, "a disk whose reads hang or fail is not readable until they work") {
    for (const DiskState fault : {DiskState::hung, DiskState::failed}) {
      behaviour = {{Probe::write, DiskState::read_only}, {Probe::read, fault}};
      CHECK(after(30) == DiskStatus{fault, fault});
      behaviour = {{Probe::write, DiskState::healthy}, {Probe::read, DiskState::healthy}};
      CHECK(after(10) == DiskStatus());
    }
  }
}
