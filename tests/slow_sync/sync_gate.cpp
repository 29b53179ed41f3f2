// fsync() waits while a line of the file $SYNC_GATE is a part of its path. End-to-end cases preload
// this into waggled; see harness/nodes/sync_gate.py.
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

namespace {

bool is_held(const std::string& gate, const std::string& path) {
  std::ifstream lines(gate);
  for (std::string part; std::getline(lines, part);) {
    if (path.find(part) != std::string::npos) return true;
  }
  return false;
}

}  // namespace

extern "C" int fsync(int fd) {
  const char* const gate = std::getenv("SYNC_GATE");  // NOLINT(concurrency-mt-unsafe): never set
  std::error_code ignored;
  const std::string path =
      std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), ignored);
  while (gate != nullptr && is_held(gate, path)) {
    const std::ofstream reached(std::string(gate) + ".reached");
    ::usleep(10'000);
  }
  return static_cast<int>(::syscall(SYS_fsync, fd));
}
