// Sets the node's pause switch, keeps it in the file `pause` for the next start, and reports each
// change as an event and in the log.
#pragma once

#include "base/io/async_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/text.hpp"
#include "base/time.hpp"
#include "base/user_text.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "control/engine/job_progress.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/activity/activity.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/state_files_driver.hpp"
#include "node/system/state_writer_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace waggle::node {

/// All calls on the executor's thread.
class PauseControl {
 public:
  /// Below the 10 s for which the command waits for an answer.
  static constexpr Duration save_time_max = std::chrono::seconds(8);

  /// @param writer, core, activity  must outlive the object
  PauseControl(StateWriter& writer, CoreLoop& core, Activity& activity, std::string path)
      : writer_(writer),
        core_(core),
        activity_(activity),
        path_(std::move(path)),
        expiry_(writer.executor()) {}

  /// Continues the pause that the file records, if it has not ended.
  void restore() {
    const auto text = read_file(path_, 64, PipeTimeouts{});
    unsigned long long end_ms = 0;
    if (!text || !mirror::parse_decimal(mirror::trim_pasted(*text), end_ms)) return;
    if (end_ms == 0) return begin_pause(std::nullopt, "", "an operator before the restart,");
    const std::uint64_t now_ms = wall_ms();
    if (end_ms <= now_ms) return;
    constexpr std::uint64_t left_ms_max = std::uint64_t{100} * 365 * 86'400'000;
    const Duration left =
        std::chrono::milliseconds(std::min<std::uint64_t>(end_ms - now_ms, left_ms_max));
    begin_pause(left, "another " + format_seconds(to_seconds(left)),
                "an operator before the restart,");
  }

  /// Replaces an earlier pause. Like resume(), it applies at once, and its job ends when a restart
  /// would keep it. @param duration_text  `duration` as the operator wrote it
  /// @param origin  who asked, such as "the local operator"
  std::shared_ptr<JobProgress> pause(std::optional<Duration> duration,
                                     const std::string& duration_text, const std::string& origin) {
    begin_pause(duration, duration_text, origin);
    const std::uint64_t end_ms =
        duration ? wall_ms() + static_cast<std::uint64_t>(*duration / std::chrono::milliseconds(1))
                 : 0;
    return save("this node is paused, but a restart may end the pause", [path = path_, end_ms] {
      return write_file_atomically(path, std::to_string(end_ms) + "\n", 0600);
    });
  }

  std::shared_ptr<JobProgress> resume(const std::string& origin) {
    if (core_.is_paused()) {
      core_.pause_switch().resume();
      expiry_.cancel();
      report("resumed by " + origin + ": this node transfers with peers again");
    }
    return save("this node is not paused, but a restart may pause it",
                [path = path_]() -> Result<void> {
                  cache::FileOps& files = cache::posix_file_ops();
                  if (files.stat(path).error() == cache::CacheError::not_found) return {};
                  const auto removed = files.unlink(path);
                  return removed ? files.sync_directory(std::filesystem::path(path).parent_path())
                                 : removed;
                });
  }

 private:
  void begin_pause(std::optional<Duration> duration, const std::string& duration_text,
                   const std::string& origin) {
    core_.pause_switch().pause(core_.now(), duration);
    report("paused by " + origin + (duration ? " for " + duration_text : " until `waggle resume`") +
           ": this node starts no new transfers with peers");
    expiry_.cancel();
    if (!duration) return;
    expiry_.expires_after(*duration);
    on_timer(expiry_, [this](const boost::system::error_code& canceled) {
      if (!canceled && !core_.is_paused()) report("the pause has expired; transfers resume");
    });
  }

  /// @param risk  what a failure means
  std::shared_ptr<JobProgress> save(std::string risk, std::function<Result<void>()> write) {
    auto progress = std::make_shared<JobProgress>(steady_now(), "");
    mirror::CallbackGate<void> saved(writer_.executor());
    writer_.run(std::move(write), saved.callback());
    spawn(writer_.executor(), end_when_saved(std::move(saved), std::move(risk), progress));
    return progress;
  }

  boost::asio::awaitable<void> end_when_saved(mirror::CallbackGate<void> saved, std::string risk,
                                              std::shared_ptr<JobProgress> progress) {
    const auto result = co_await saved.wait(std::chrono::steady_clock::now() + save_time_max);
    if (!result) {
      const bool is_late = result.error() == mirror::MirrorError::timeout;
      const std::string problem =
          risk + ": cannot update " + path_ + " (" +
          (is_late ? "the disk does not answer" : result.error().message()) +
          "); check the disk, and repeat the command";
      report(problem);
      progress->fail({}, problem);
    }
    progress->end(steady_now());
  }

  void report(std::string message) {
    activity_.publish_and_log({ops::EventType::pause, ops::EventLevel::info, std::move(message)});
  }

  StateWriter& writer_;
  CoreLoop& core_;
  Activity& activity_;
  std::string path_;
  boost::asio::steady_timer expiry_;
};

}  // namespace waggle::node
