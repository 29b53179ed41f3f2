// Listening sockets that a service manager keeps open while waggled is replaced: a client that
// connects meanwhile waits a moment instead of being refused.
#pragma once

#include "base/endpoint.hpp"
#include "base/io/descriptor_driver.hpp"

#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

/// The sockets of LISTEN_FDS. They are matched by their address, so the unit file's order and names
/// mean nothing. @source sd_listen_fds(3)
class InheritedSockets {
 public:
  /// Takes what was meant for this process; children inherit neither the sockets nor the variables.
  [[nodiscard]] static InheritedSockets from_environment();

  /// The listening TCP socket bound to `endpoint`, once. nullopt: open one.
  [[nodiscard]] std::optional<int> take(const Endpoint& endpoint);
  /// Addresses of those that nobody took: the service manager's configuration and ours differ.
  [[nodiscard]] std::vector<std::string> unused() const;

 private:
  struct Socket {
    Descriptor descriptor;
    std::string address;  ///< "127.0.0.1:30000"; empty for what is no listening TCP socket
  };

  std::vector<Socket> sockets_;
};

}  // namespace waggle::node
