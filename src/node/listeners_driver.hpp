// Gives the HTTP servers their listening sockets: inherited from the service manager where it
// passed one, bound here otherwise. Those for clients that are bound here go into the service
// manager's file descriptor store, so that they stay open during a restart.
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
  /// Takes over the sockets that the environment names, and closes the stored ones that `config`
  /// no longer has. @pre nothing is bound yet, because such a socket may occupy its port
  explicit Listeners(const ConfigResult& config);

  /// Makes `server` listen on `entries`, the value of the configuration key `key`. An inherited
  /// socket is held back until start(), and an address that the machine lacks is left to
  /// follow_addresses(). Throws StartError.
  /// @param server  must live as long as the executor of start() runs
  void listen(mirror::HttpServer& server, const ConfigResult& config, const char* key,
              const std::vector<std::string>& entries);
  /// Logs and closes the inherited sockets that no listen() call asked for.
  void close_unused();
  /// Hands the held sockets to their servers once `is_ready` returns true, or after 3 s. Clients of
  /// the previous process wait on these sockets: an early 404 would send them upstream although
  /// they can be served a moment later.
  void start(const boost::asio::any_io_executor& executor, std::function<bool()> is_ready);

  /// Binds the addresses that the entries of listen() gain later, and logs the entries of all
  /// `bind` keys that lose their last one. A listener stays open when its address vanishes, and
  /// serves again if that returns. @param config  must outlive the coroutine
  boost::asio::awaitable<void> follow_addresses(const ConfigResult* config,
                                                std::function<bool()> is_draining);

  /// True if the service manager keeps a socket open, so clients can wait for the next process.
  [[nodiscard]] bool outlive_process() const { return outlive_process_; }

 private:
  struct Held {
    mirror::HttpServer* server;
    Descriptor socket;
  };

  /// One `bind` key.
  struct Binding {
    mirror::HttpServer* server;
    std::string key;
    std::vector<std::string> entries;
    std::vector<Endpoint> bound;
    std::vector<Endpoint> refused{};  ///< could not be bound later, which was logged
  };

  [[nodiscard]] Result<Endpoint> bind(Binding& binding, const Endpoint& endpoint);
  void bind_new_addresses(Binding& binding);
  void discard_stored(const std::vector<Endpoint>& wanted);
  boost::asio::awaitable<void> release_held(boost::asio::any_io_executor executor,
                                            std::function<bool()> is_ready);

  InheritedSockets inherited_;
  std::vector<Binding> bindings_;
  std::vector<Held> held_;
  bool outlive_process_ = false;
};

}  // namespace waggle::node
