// The end of the process ends a thread that waits for NFS, but not one whose request a FUSE server
// has read. On FUSE a child process therefore goes first.
#include "control/snapshots/directory_calls_driver.hpp"

#include "base/io/detached_thread_driver.hpp"

#include <mntent.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <condition_variable>
#include <csignal>
#include <mutex>
#include <system_error>

namespace waggle::node {
namespace {

using DirectoryCall = DirectoryCalls::Call;

constexpr long close_range_call = 436;  // Linux 5.9; older C libraries lack the name
constexpr std::chrono::milliseconds slow_call_time{20};

/// Each with a slash at its end.
std::vector<std::string> fuse_mount_points() {
  std::vector<std::string> points;
  FILE* table = ::setmntent("/proc/self/mounts", "re");
  if (table == nullptr) return points;
  std::array<char, std::size_t{4} * PATH_MAX> line{};
  for (mntent entry{}; ::getmntent_r(table, &entry, line.data(), line.size()) != nullptr;) {
    const std::string point = entry.mnt_dir;
    if (std::string_view(entry.mnt_type).starts_with("fuse"))
      points.push_back(point == "/" ? point : point + "/");
  }
  ::endmntent(table);
  return points;
}

/// Returns when a child has had answers about both paths. The child has none of waggled's sockets
/// and locks, so waggled can stop and start while it hangs.
void probe_in_child(const char* parent, const char* directory) {
  sigset_t all;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);  // no handler may run in the child
  struct stat status {};
  // fork() would stall all threads while it copies the page tables. The child makes only system
  // calls.
  const pid_t child = ::vfork();
  if (child == 0) {
    if (::prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && ::syscall(close_range_call, 0U, ~0U, 0U) == 0) {
      ::stat(parent, &status);
      ::stat(directory, &status);
    }
    ::_exit(0);
  }
  if (child > 0) ::waitpid(child, nullptr, 0);
}

void make_directory_call(const DirectoryCall& call, const std::vector<std::string>& fuse_points) {
  const std::string path = call.directory + "/";
  if (std::ranges::any_of(fuse_points, [&](const auto& point) { return path.starts_with(point); }))
    probe_in_child(path.substr(0, call.directory.rfind('/')).c_str(), call.directory.c_str());
  call.work();
}

bool start_unjoined_thread(std::function<void()> work) {
  try {
    run_detached(std::move(work));
    return true;
  } catch (const std::system_error&) {
    return false;
  }
}

/// The calls of one run(), which its threads share.
struct DirectoryBatch {
  const std::vector<std::string> fuse_points = fuse_mount_points();
  std::mutex mutex;
  std::condition_variable finished;
  std::vector<std::shared_ptr<const DirectoryCall>> waiting;
  std::size_t running_count = 0;

  [[nodiscard]] bool is_finished() const { return waiting.empty() && running_count == 0; }

  void work() {
    std::unique_lock lock(mutex);
    while (!waiting.empty()) {
      const auto call = std::move(waiting.back());
      waiting.pop_back();
      ++running_count;
      lock.unlock();
      make_directory_call(*call, fuse_points);
      lock.lock();
      --running_count;
    }
    finished.notify_one();
  }
};

}  // namespace

bool DirectoryCalls::start(Call call) {
  return start_unjoined_thread(
      [call = std::move(call)] { make_directory_call(call, fuse_mount_points()); });
}

void DirectoryCalls::run(std::vector<Call> calls) {
  std::erase_if(unfinished_, [](const auto& entry) { return entry.second.expired(); });
  std::erase_if(calls, [this](const Call& call) { return unfinished_.contains(call.directory); });
  if (calls.empty() || unfinished_.size() >= threads_max) return;
  const std::size_t spare_count = threads_max - unfinished_.size();
  const auto batch = std::make_shared<DirectoryBatch>();
  for (Call& call : calls) {
    batch->waiting.push_back(std::make_shared<const Call>(std::move(call)));
    unfinished_.emplace(batch->waiting.back()->directory, batch->waiting.back());
  }
  const auto is_finished = [&batch] { return batch->is_finished(); };
  std::unique_lock lock(batch->mutex);
  // The threads double while all are in calls, so many hung directories take little longer than
  // one.
  for (std::size_t count = 0; !batch->waiting.empty() && count < spare_count;) {
    const std::size_t wanted = std::min(2 * batch->running_count + 1, spare_count);
    while (count < wanted && start_unjoined_thread([batch] { batch->work(); })) ++count;
    if (count < wanted) break;
    batch->finished.wait_for(lock, slow_call_time, is_finished);
  }
  batch->finished.wait_for(lock, patience, is_finished);
  batch->waiting.clear();
}

}  // namespace waggle::node
