// Sets up the process: configuration, log and limits.
#include "daemon/process_driver.hpp"

#include "base/io/sodium_driver.hpp"
#include "base/limits.hpp"
#include "daemon/daemon_driver.hpp"
#include "node/join/node_zone_driver.hpp"
#include "node/settings/loader_driver.hpp"
#include "node/system/log_driver.hpp"

#include <fmt/format.h>

#include <csignal>
#include <cstdio>

#include <malloc.h>
#include <sys/resource.h>
#include <unistd.h>

// Null without LeakSanitizer.
// NOLINTNEXTLINE(readability-identifier-naming): the sanitizer's name
extern "C" [[gnu::weak]] void __lsan_do_leak_check();

namespace waggle::node {
namespace {

/// As many descriptors as the system grants: sessions, clients and files together need more than
/// the usual 1,024, and a process without one can't even refuse a connection.
void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

/// A chunk's buffer lives for a moment and is followed by the next. By itself the allocator gives
/// such memory back to the system each time, which then clears every page of the next one.
void keep_buffers_mapped() {
  constexpr int bytes = 2 * waggle::limits::chunk_bytes_max;
  (void)::mallopt(M_MMAP_THRESHOLD, bytes);
  (void)::mallopt(M_TRIM_THRESHOLD, bytes);
}

/// For when the daemon's parts have finished their writes and are gone. The coroutines of
/// unfinished jobs and requests still refer to those parts, and may own threads, so no further
/// destructor runs.
[[noreturn]] void exit_without_unwinding(int code) {
  (void)std::fflush(nullptr);
  if (__lsan_do_leak_check != nullptr) __lsan_do_leak_check();
  ::_exit(code);
}

}  // namespace

int run_daemon(const std::string& path, bool check) {
  if (!init_sodium()) {
    fmt::print(stderr,
               "waggled: cannot initialize libsodium; check that /dev/urandom is readable\n");
    return 1;
  }
  std::signal(SIGPIPE, SIG_IGN);
  ConfigResult config = load_configuration(path);
  if (check || !config.errors.empty()) {
    for (const auto& warning : config.all_warnings())
      fmt::print(stderr, "waggled: warning: {}\n", warning.to_string());
    for (const auto& error : config.errors) fmt::print(stderr, "waggled: {}\n", error.to_string());
    if (!config.errors.empty()) return 2;
    fmt::print("{}: ok\n", path);
    return 0;
  }
  set_log_format(config.config.log.format);
  set_log_levels(config.config.log.level, config.config.log.modules);
  log_warnings(config);
  raise_descriptor_limit();
  keep_buffers_mapped();
  static const auto context = std::make_shared<boost::asio::io_context>(1);
  // A reload gets the same zone, so that it sees no change.
  const auto with_zone = [zone = look_up_node_zone(*context, config.config)](ConfigResult loaded) {
    if (loaded.config.node.zone.empty()) loaded.config.node.zone = zone;
    return loaded;
  };
  const auto reload = [path, with_zone] { return with_zone(load_configuration(path)); };
  const int code = Daemon(with_zone(std::move(config)), reload, context).run();
  exit_without_unwinding(code);
}

}  // namespace waggle::node
