// How many connections and requests the HTTP servers of one process may have, and how their ports
// share them. docs/internals/connections.md has the reasons.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace waggle::mirror {

/// One HTTP server of the daemon, with all addresses that it listens on.
enum class Port : std::uint8_t { mirror, huggingface, objects, ops };
inline constexpr std::array all_ports = {Port::mirror, Port::huggingface, Port::objects, Port::ops};
[[nodiscard]] constexpr std::size_t index_of(Port port) { return static_cast<std::size_t>(port); }

/// Names a connection, and the one request that it may have, among those of all ports.
using ClientId = std::uint64_t;

/// A connection to a port with TLS has three descriptors, and counts as so many connections.
inline constexpr std::size_t tls_connection_weight = 3;

/// For all ports together.
struct ClientLimits {
  std::size_t connections = 0;  ///< beyond: an idle one is closed, or the new one gets 503
  std::size_t requests = 0;     ///< being answered; further ones wait

  /// The limits of a process that may have so many open files and so much memory.
  [[nodiscard]] static ClientLimits of(std::uint64_t descriptors, std::uint64_t memory_bytes);
};

struct ClientStats {
  ClientLimits limits;
  std::array<std::size_t, all_ports.size()> connections{};  ///< by port, weighted
  std::size_t running_requests = 0;
  std::size_t waiting_requests = 0;
  std::uint64_t evicted_connections = 0;
  std::uint64_t refused_connections = 0;
  std::uint64_t refused_requests = 0;
};

/// A limit that the ports share. Each has a reserve that the others cannot take.
class PortQuota {
 public:
  /// May be less than what is in use.
  void set_limit(std::size_t limit) { limit_ = limit; }
  [[nodiscard]] bool fits(Port port, std::size_t count) const;
  void take(Port port, std::size_t count) { used_.at(index_of(port)) += count; }
  /// @pre the port has taken so many
  void give_back(Port port, std::size_t count);

  [[nodiscard]] std::size_t used(Port port) const { return used_.at(index_of(port)); }
  /// Of each port.
  [[nodiscard]] std::size_t reserve() const;

 private:
  std::size_t limit_ = 0;
  std::array<std::size_t, all_ports.size()> used_{};
};

}  // namespace waggle::mirror
