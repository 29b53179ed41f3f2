// Connects to the first of a host's addresses that answers.
#pragma once

#include "base/endpoint.hpp"
#include "base/time.hpp"
#include "http/error.hpp"

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <memory>
#include <vector>

namespace waggle::mirror {

/// Starts one attempt every `attempt_delay`, or at once when one fails, and alternates between IPv6
/// and IPv4. Earlier attempts keep running. @source RFC 8305, sections 4 and 5
class TcpRace {
 public:
  static constexpr Duration attempt_delay = std::chrono::milliseconds(200);
  struct Winner {
    boost::asio::ip::tcp::socket socket;
    Endpoint address;
  };

  explicit TcpRace(const boost::asio::any_io_executor& executor);
  /// Fails with connect_failed, timeout or canceled. @pre called once; the object outlives it
  boost::asio::awaitable<Result<Winner>> connect(std::vector<Endpoint> addresses, Duration timeout);
  void cancel();

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace waggle::mirror
