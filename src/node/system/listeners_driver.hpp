// Gives the HTTP servers their listening sockets: inherited from the service manager where it
// passed one (socket activation), bound here otherwise.
#pragma once

#include "base/io/descriptor_driver.hpp"
#include "node/system/activation_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <string>
#include <vector>

namespace waggle::mirror {
class HttpServer;
}

namespace waggle::node {

struct ConfigResult;

class Listeners {
 public:
  /// Takes over the sockets that the environment names.
  Listeners() : inherited_(InheritedSockets::from_environment()) {}

  /// Makes `server` listen on `entries`, the value of the configuration key `key`. An inherited
  /// socket is held back until start(). Throws StartError.
  /// @param server  must live as long as the executor of start() runs
  void listen(mirror::HttpServer& server, const ConfigResult& config, const char* key,
              const std::vector<std::string>& entries);
  /// Logs and closes the inherited sockets that no listen() call asked for.
  void close_unused();
  /// Hands the held sockets to their servers once `is_ready` returns true, or after 3 s. Clients of
  /// the previous process wait on these sockets: an early 404 would send them upstream although
  /// they can be served a moment later.
  void start(const boost::asio::any_io_executor& executor, std::function<bool()> is_ready);

  /// True if the service manager keeps a socket open, so clients can wait for the next process.
  [[nodiscard]] bool is_socket_activated() const { return is_socket_activated_; }

 private:
  struct Held {
    mirror::HttpServer* server;
    Descriptor socket;
  };

  boost::asio::awaitable<void> release_held(boost::asio::any_io_executor executor,
                                            std::function<bool()> is_ready);

  InheritedSockets inherited_;
  std::vector<Held> held_;
  bool is_socket_activated_ = false;
};

}  // namespace waggle::node
