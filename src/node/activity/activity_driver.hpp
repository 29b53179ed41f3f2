// Connects the activity record to the clocks, the log, the metrics and the core.
#pragma once

#include "base/tally.hpp"
#include "node/activity/activity.hpp"
#include "node/activity/member_watch.hpp"
#include "node/activity/traffic_history.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

namespace waggle::mirror {
class HttpExchange;
}
namespace waggle::ops {
class Metrics;
struct ApiRequest;
}  // namespace waggle::ops

namespace waggle::node {

class CoreLoop;

/// All calls on the executor's thread.
class ActivityDriver {
 public:
  static constexpr std::size_t streams_max = 32;  ///< of events; beyond: 503

  /// Takes over on_logged_problem(). @param core, metrics  must outlive the object
  ActivityDriver(const boost::asio::any_io_executor& executor, CoreLoop& core,
                 ops::Metrics& metrics);
  ~ActivityDriver();
  ActivityDriver(const ActivityDriver&) = delete;
  ActivityDriver& operator=(const ActivityDriver&) = delete;

  [[nodiscard]] Activity& activity() { return activity_; }
  /// Since the daemon started.
  [[nodiscard]] ops::Traffic traffic() const;
  [[nodiscard]] ops::HistoryInfo history() const { return history_.info(); }

  /// Answers GET /api/v1/events with server-sent events, until the client leaves or stop().
  boost::asio::awaitable<void> serve_events(mirror::HttpExchange* exchange,
                                            const ops::ApiRequest* request);
  /// Reports the downloads that are still running, and ends the streams.
  void stop();

 private:
  [[nodiscard]] Activity::Environment environment();
  void schedule_tick();
  void tick();
  void listen_for_problems();
  boost::asio::awaitable<void> stream_events(mirror::HttpExchange* exchange,
                                             const ops::ApiRequest* request, std::uint64_t after);

  CoreLoop& core_;
  ops::Metrics& metrics_;
  boost::asio::steady_timer tick_timer_;
  boost::asio::steady_timer news_;  ///< never expires; canceled to wake the streams
  Activity activity_;
  TrafficHistory history_;
  MemberWatch members_;
  std::uint64_t ticks_ = 0;
  Tally streams_;
  bool is_stopped_ = false;
  /// Logged problems on their way to this thread. Handlers that outlive the object see it expire.
  std::shared_ptr<std::atomic<std::size_t>> queued_problems_ =
      std::make_shared<std::atomic<std::size_t>>(0);
};

}  // namespace waggle::node
