// Limits in the files of cgroup v1 and v2, as cgroups(7) and proc_pid_mountinfo(5) show them.
#include "base/io/process_limits_driver.hpp"

#include <doctest/doctest.h>

#include <map>
#include <string>

#include <sched.h>

namespace {

using CgroupFiles = std::map<std::string, std::string>;

/// 0 stands for no quota.
std::size_t quota_of(CgroupFiles files) {
  return waggle::cgroup_cpu_quota([&](const std::string& path) { return files[path]; }).value_or(0);
}

CgroupFiles unified(const std::string& cgroup) {
  return {{"/proc/self/cgroup", "0::" + cgroup + "\n"},
          {"/proc/self/mountinfo",
           "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
           "35 24 0:30 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate\n"}};
}

}  // namespace

TEST_SUITE("base/process_limits") {
  TEST_CASE("cpu.max is rounded up, and anything but two positive numbers is no quota") {
    const std::map<std::string, std::size_t> quotas{{"400000 100000\n", 4},
                                                    {"250000 100000\n", 3},
                                                    {"1000 100000\n", 1},
                                                    {"max 100000\n", 0},
                                                    {"100000 0\n", 0},
                                                    {"100000\n", 0},
                                                    {"", 0},
                                                    {"99999999999999999999 100000\n", 0}};
    for (const auto& entry : quotas) {
      CAPTURE(entry.first);
      CgroupFiles files = unified("/");
      files["/sys/fs/cgroup/cpu.max"] = entry.first;
      CHECK(quota_of(files) == entry.second);
    }
    CHECK(quota_of({}) == 0);
  }

  TEST_CASE("the tightest ancestor counts") {
    CgroupFiles files = unified("/kubepods/pod:1/app");
    files["/sys/fs/cgroup/kubepods/pod:1/app/cpu.max"] = "800000 100000\n";
    files["/sys/fs/cgroup/kubepods/pod:1/cpu.max"] = "max 100000\n";
    files["/sys/fs/cgroup/kubepods/other/cpu.max"] = "100000 100000\n";
    CHECK(quota_of(files) == 8);
    files["/sys/fs/cgroup/kubepods/cpu.max"] = "150000 50000\n";
    CHECK(quota_of(files) == 3);
  }

  TEST_CASE("the memory limit is the least memory.max of the cgroup and its ancestors") {
    CgroupFiles files = unified("/pod/app");
    const auto limit = [&] {
      return waggle::cgroup_memory_limit([&](const std::string& path) { return files[path]; })
          .value_or(0);
    };
    files["/sys/fs/cgroup/pod/app/memory.max"] = "max\n";
    CHECK(limit() == 0);
    files["/sys/fs/cgroup/pod/memory.max"] = "8589934592\n";
    CHECK(limit() == 8589934592);
    files["/sys/fs/cgroup/pod/app/memory.max"] = "1073741824\n";
    CHECK(limit() == 1073741824);
  }

  TEST_CASE("a cgroup outside the mounted tree has no visible quota") {
    CgroupFiles files = unified("/../elsewhere");
    files["/sys/fs/cgroup/cpu.max"] = "100000 100000\n";
    CHECK(quota_of(files) == 0);
  }

  TEST_CASE("cgroup v1 is read at the cpu controller's mount, whose root may be the container") {
    CgroupFiles files{
        {"/proc/self/cgroup", "5:cpuset:/other\n4:cpu,cpuacct:/a\\x2db/job\n0::/\n"},
        {"/proc/self/mountinfo",
         "40 30 0:35 / /cg/cpuset rw - cgroup cgroup rw,cpuset\n"
         "41 30 0:36 /a\\134x2db /cg/cpu\\040time rw master:3 - cgroup cgroup rw,cpu,cpuacct\n"},
        {"/cg/cpuset/cpu.cfs_quota_us", "100000\n"},
        {"/cg/cpuset/cpu.cfs_period_us", "100000\n"},
        {"/cg/cpu time/job/cpu.cfs_quota_us", "-1\n"},
        {"/cg/cpu time/job/cpu.cfs_period_us", "100000\n"},
        {"/cg/cpu time/cpu.cfs_period_us", "100000\n"}};
    CHECK(quota_of(files) == 0);
    files["/cg/cpu time/cpu.cfs_quota_us"] = "600000\n";
    CHECK(quota_of(files) == 6);
  }

  TEST_CASE("a thread that is pinned to one CPU counts one") {
    cpu_set_t before{};
    REQUIRE(::sched_getaffinity(0, sizeof(before), &before) == 0);
    cpu_set_t one{};
    CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &one);
    REQUIRE(::sched_setaffinity(0, sizeof(one), &one) == 0);
    CHECK(waggle::usable_cpu_count() == 1);
    REQUIRE(::sched_setaffinity(0, sizeof(before), &before) == 0);
  }
}
