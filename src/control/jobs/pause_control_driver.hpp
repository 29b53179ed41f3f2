// Sets the node's pause switch, and reports each change as an event and in the log.
#pragma once

#include "base/io/async_driver.hpp"
#include "base/time.hpp"
#include "node/activity/activity.hpp"
#include "node/core_loop_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <optional>
#include <string>
#include <utility>

namespace waggle::node {

/// All calls on the executor's thread.
class PauseControl {
 public:
  /// @param core, activity  must outlive the object
  PauseControl(const boost::asio::any_io_executor& executor, CoreLoop& core, Activity& activity)
      : core_(core), activity_(activity), expiry_(executor) {}

  /// Replaces an earlier pause. @param duration_text  `duration` as the operator wrote it
  /// @param origin  who asked, such as "the local operator"
  void pause(std::optional<Duration> duration, const std::string& duration_text,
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

  void resume(const std::string& origin) {
    if (!core_.is_paused()) return;
    core_.pause_switch().resume();
    expiry_.cancel();
    report("resumed by " + origin + ": this node transfers with peers again");
  }

 private:
  void report(std::string message) {
    activity_.publish_and_log({ops::EventType::pause, ops::EventLevel::info, std::move(message)});
  }

  CoreLoop& core_;
  Activity& activity_;
  boost::asio::steady_timer expiry_;
};

}  // namespace waggle::node
