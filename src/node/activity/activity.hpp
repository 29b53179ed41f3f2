// What the daemon has done: names of content, downloads, failed requests and events. It writes one
// log line for each download. No I/O; all calls on the daemon's thread.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "content/blob_store.hpp"
#include "content/read_report.hpp"
#include "node/activity/content_names.hpp"
#include "node/activity/downloads.hpp"
#include "node/activity/event_log.hpp"
#include "node/activity/failure_table.hpp"
#include "node/system/log_limiter.hpp"
#include "ops/activity_info.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace waggle::node {

class Activity {
 public:
  struct Environment {
    std::function<TimePoint()> now;
    std::function<double()> unix_seconds;
    /// Writes the event's message, and then `note`, to the log.
    std::function<void(const ops::Event& event, std::string_view note)> log;
    std::function<void(const ops::Event&)> published;
  };

  explicit Activity(Environment environment);
  Activity(const Activity&) = delete;
  Activity& operator=(const Activity&) = delete;

  /// Adds an event, and sets its id and time. It is not logged.
  void publish(ops::Event event);
  /// As publish(), with one line in the log.
  void publish_and_log(ops::Event event);

  /// A client reads the labelled blob from this swarm.
  /// @param names_blob  false if the label only claims a blob that came from elsewhere
  void swarm_joined(SwarmId swarm, content::ContentLabel label, Downloads::Role role,
                    bool names_blob = true);
  /// The account of a read that bypasses cache and cluster.
  /// @param cause  such as "this node is paused"
  [[nodiscard]] content::ReadReport direct_read(content::ContentLabel label,
                                                std::string_view cause);
  /// Remembers the failure, and reports it unless its download has just been reported as failed.
  void request_failed(Failure failure);

  [[nodiscard]] const std::shared_ptr<Downloads>& downloads() const { return downloads_; }
  [[nodiscard]] const EventLog& events() const { return events_; }
  [[nodiscard]] const FailureTable& failures() const { return failures_; }
  [[nodiscard]] const ContentNames& names() const { return names_; }
  [[nodiscard]] ContentNames& names() { return names_; }

 private:
  [[nodiscard]] Failure failure_of(const Download& download, Failure::Kind kind) const;
  void download_started(const Download& download);
  void download_ended(const Download& download);
  /// As publish_and_log(), but the line is left out during a flood.
  void publish_limited(ops::Event event, LogSite site);

  Environment environment_;
  EventLog events_;
  FailureTable failures_;
  std::deque<Failure> failed_downloads_;  ///< the latest few, newest first
  ContentNames names_;
  LogLimiter limiter_;
  std::shared_ptr<Downloads> downloads_;
};

}  // namespace waggle::node
