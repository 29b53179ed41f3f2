// fsync() of a downloaded blob takes ten seconds: end-to-end cases preload this into waggled for a
// disk that is busy.
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <string>

extern "C" int fsync(int file) {
  constexpr unsigned delay = 10;  // [s]
  std::array<char, 4096> path{};
  const std::string link = "/proc/self/fd/" + std::to_string(file);
  const auto length = ::readlink(link.c_str(), path.data(), path.size());
  const std::string target(path.data(), length > 0 ? static_cast<std::size_t>(length) : 0);
  // A small blob is written under the name of the empty blob's sidecar.
  for (const char* place : {"/partial/", "/midstates/e3b0c442"}) {
    if (target.find(place) != std::string::npos) ::sleep(delay);
  }
  if (target.find("/objects/drained") != std::string::npos) ::sleep(1);  // the mark of a drain
  return static_cast<int>(::syscall(SYS_fsync, file));
}
