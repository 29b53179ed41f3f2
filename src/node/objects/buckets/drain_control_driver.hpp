// `waggle drain`: hands the node's publications and replicas over, and shuts the node down only if
// that succeeds.
#pragma once

#include "base/time.hpp"
#include "ops/http_api.hpp"
#include "table/table_status.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <optional>
#include <string>

namespace waggle::node {

class CoreLoop;
class ObjectTableDriver;
class StateWriter;

/// All calls on the executor's thread.
class DrainControl {
 public:
  struct PreludeStatus {
    std::uint64_t count = 0, left_count = 0;  ///< of versions
    std::string problem{};                    ///< why the node cannot be removed
    bool is_cancelled = false;                ///< the prelude should return, and announce nothing
  };
  /// Hands the publications over. The replicas follow if that succeeds.
  using Prelude = std::function<boost::asio::awaitable<void>(PreludeStatus*)>;

  /// @param writer, core, table  must outlive the object
  DrainControl(StateWriter& writer, CoreLoop& core, ObjectTableDriver& table, std::string data_dir,
               std::function<void()> shut_down);

  void begin_with(Prelude prelude) { prelude_ = std::move(prelude); }
  /// As ops::ApiSource::drain and drain_progress.
  ops::DrainInfo start(bool stays);
  ops::DrainInfo progress();
  /// Makes the node an ordinary member again, if it is not one. @return why it has not, or empty
  boost::asio::awaitable<std::string> cancel();
  /// True if the node has handed everything over.
  [[nodiscard]] bool is_done() const;
  /// True while the node hands over, and afterwards.
  [[nodiscard]] bool is_active() const;

 private:
  /// Of the prelude and the replicas together.
  [[nodiscard]] objects::HandoverStatus status() const;
  boost::asio::awaitable<void> hand_over();
  /// Acts on the end of the hand-over. @param is_watched  the result is being reported
  void follow(bool is_watched);
  /// Logs the result, and writes or removes the mark that uninstallers look for.
  void record_end();
  /// The result is not reported before the mark agrees with it, unless the disk hangs.
  [[nodiscard]] bool awaits_mark() const;

  StateWriter& writer_;
  CoreLoop& core_;
  ObjectTableDriver& table_;
  std::string data_dir_;
  std::function<void()> shut_down_;
  boost::asio::steady_timer timer_;
  Prelude prelude_;
  PreludeStatus prelude_status_;
  bool is_in_prelude_ = false;
  bool stays_ = false;
  bool is_cancelled_ = false;
  std::uint64_t start_count_ = 0;
  bool is_following_ = false;
  std::optional<TimePoint> ended_at_;  ///< of the hand-over, done or failed
  unsigned mark_writes_ = 0;           ///< that are under way
};

}  // namespace waggle::node
