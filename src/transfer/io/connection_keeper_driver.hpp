// ConnectionKeeper: samples the sessions that send payload, and gives each the number of
// connections that ConnectionCounts finds.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/io/connection_counts.hpp"
#include "transfer/io/session_loop_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <map>
#include <memory>

namespace waggle::transfer {

/// All calls on the driver's thread. Its timer runs only while a session sends.
class ConnectionKeeper : public std::enable_shared_from_this<ConnectionKeeper> {
 public:
  /// Is told of a session that wants another number of connections.
  using Changed = std::function<void(const std::shared_ptr<SessionHandle>&)>;

  ConnectionKeeper(const boost::asio::any_io_executor& executor, const ConnectionTuning& tuning,
                   Changed changed);

  /// Payload is about to be queued on the session.
  void watch(const std::shared_ptr<SessionHandle>& session);
  /// `changed` is not called after this.
  void stop();

 private:
  void wait();
  void sample_all();

  const ConnectionTuning tuning_;
  const Changed changed_;
  ConnectionCounts counts_;
  std::map<SessionId, std::shared_ptr<SessionHandle>> watched_;
  boost::asio::steady_timer timer_;
  TimePoint sampled_at_{};
};

}  // namespace waggle::transfer
