// Listening sockets that a service manager keeps open while waggled is replaced: a client that
// connects meanwhile waits a moment instead of being refused.
#pragma once

#include "base/endpoint.hpp"
#include "base/io/descriptor_driver.hpp"

#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

/// Puts a listening socket into the service manager's file descriptor store, from which the next
/// process inherits it. False if $FDSTORE announces no store, or the message cannot be sent.
/// @param endpoint  the configured address  @source sd_notify(3)
[[nodiscard]] bool store_listener(const Endpoint& endpoint, int descriptor);

/// The sockets of LISTEN_FDS, from a socket unit or from store_listener(). They are matched by
/// their address, so the unit file's order and names mean nothing. @source sd_listen_fds(3)
class InheritedSockets {
 public:
  /// Takes what was meant for this process; children inherit neither the sockets nor the variables.
  [[nodiscard]] static InheritedSockets from_environment();

  /// The listening TCP socket bound to `endpoint`, once. nullopt: open one.
  [[nodiscard]] std::optional<int> take(const Endpoint& endpoint);
  /// Closes the stored sockets that nobody took and that are not for one of `wanted`, and removes
  /// them from the store. Their addresses can be bound at once. @return those addresses
  std::vector<std::string> discard_stored(const std::vector<Endpoint>& wanted);
  /// Addresses of those that nobody took: the service manager's configuration and ours differ.
  [[nodiscard]] std::vector<std::string> unused() const;

 private:
  struct Socket {
    Descriptor descriptor;
    std::string address;  ///< "127.0.0.1:30000"; empty for what is no listening TCP socket
    std::string name;     ///< from LISTEN_FDNAMES
  };

  std::vector<Socket> sockets_;
};

}  // namespace waggle::node
