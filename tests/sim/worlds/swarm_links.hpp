// Links of a large virtual swarm: each node has an uplink and a downlink, sessions are ordered
// pipes through both. What a pipe may have in the receiver's port is bounded, as a switch's queue
// and TCP's window bound it: a full port makes senders wait, it loses nothing. For swarm_world.hpp.
#pragma once

#include "base/limits.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "sim/event_queue.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

namespace waggle::sim {

using Port = std::uint32_t;
using PipeIndex = std::uint32_t;

struct PortRates {
  double up = 125e6;    ///< bytes per second
  double down = 125e6;  ///< likewise
};

struct SwarmLinkConfig {
  Duration delay = std::chrono::microseconds(200);  ///< one way
  Duration queue = std::chrono::milliseconds(25);   ///< of each downlink
  /// A sender that found a port full for so long may send into four times the queue: who looks less
  /// often, because its own link is busy, gets its part, too (TCP's shortest retransmission
  /// timeout).
  Duration turned_away_max = std::chrono::milliseconds(200);
  std::uint64_t socket_bytes = 128 * limits::KiB;  ///< unsent in a socket (TCP_NOTSENT_LOWAT)
  std::uint64_t batch_bytes = limits::session_write_batch_bytes;  ///< written at once
  /// So likely a pipe that shares its uplink stands still after a turn, as when TCP waits for a
  /// lost segment: for turned_away_max, twice that in half of the cases, and so on up to
  /// timeout_max.
  double timeouts = 0;
  Duration timeout_max = std::chrono::milliseconds(6400);
  std::uint64_t seed = 1;  ///< which ones
};

/// Ideal in what it leaves out: no slow start, no headers, no loss but for `timeouts`; senders to
/// one port share it evenly at once. So its times are what the protocol alone allows, not what TCP
/// makes of it.
class SwarmLinks {
 public:
  /// Is never taken back.
  static constexpr std::uint64_t relayed_group = 0;
  struct Message {
    std::uint32_t bytes = 0;
    bool is_control = false;              ///< goes before payload that no socket has taken yet
    std::uint64_t group = relayed_group;  ///< for recall()
    std::function<void()> arrived;
    std::function<void()> taken;  ///< by the socket, which frees the sender's queue; optional
    std::uint64_t number = 0;     ///< set by send()
  };

  SwarmLinks(EventQueue& events, const SwarmLinkConfig& config, std::vector<PortRates> ports);

  /// Puts the ports below a new leaf switch. Their pipes to and from all other ports share its
  /// uplink, which has a queue in each direction. flood() ignores it.
  /// @param rate  of the uplink in each direction [bytes/s]
  void add_leaf(const std::vector<Port>& ports, double rate);

  /// One direction of a connection.
  [[nodiscard]] PipeIndex open(Port from, Port to);
  /// What it carries is lost; its index is used again once nothing refers to it.
  void close(PipeIndex pipe);
  void send(PipeIndex pipe, Message message);
  /// One message on each downlink but its own, at once; where a port's queue is full it is lost.
  /// @param arrived  at that port
  void flood(Port from, std::uint32_t bytes, const std::function<void(Port)>& arrived);
  /// Takes back the payload of a group that no socket has taken yet. @return how many messages
  std::size_t recall(PipeIndex pipe, std::uint64_t group);
  /// A held pipe takes no turn: its receiver does not read.
  void hold(PipeIndex pipe, bool held);

  /// The port's driver gives the kernel a payload only when the one before has left or is stuck. So
  /// payloads leave in the order of send(), and control messages wait for one of them at most.
  void keep_queue_short(Port port) { ports_[port].is_queue_short = true; }
  void set_rates(Port port, const PortRates& rates) { ports_[port].rates = rates; }
  /// Nothing leaves it or gets there any more, and its pipes stay open.
  void stop(Port port) { ports_[port].stopped = true; }
  [[nodiscard]] bool is_stopped(Port port) const { return ports_[port].stopped; }
  [[nodiscard]] std::uint64_t sent_bytes(Port port) const { return ports_[port].sent; }
  [[nodiscard]] std::uint64_t received_bytes(Port port) const { return ports_[port].received; }
  /// When the last byte so far left.
  [[nodiscard]] TimePoint last_sent(Port port) const { return ports_[port].up_free; }
  /// Waiting in sockets and before them.
  [[nodiscard]] std::uint64_t queued_bytes(PipeIndex pipe) const;
  /// The payload that a port sends to one pipe in one turn: a millisecond of its link, like Linux's
  /// segmentation offload, in whole relay frames. Beyond 64 KiB it is at most 0.2 ms.
  [[nodiscard]] std::uint64_t segment_bytes(Port port) const;

 private:
  struct Pipe {
    Port from = 0, to = 0;
    bool open = false, held = false, ready = false;
    std::uint32_t life = 0;
    std::deque<Message> controls, payloads;
    std::deque<Message> socket;
    std::uint32_t front_sent = 0;  ///< bytes of socket.front()
    std::uint64_t socket_bytes = 0;
    std::optional<TimePoint> turned_away;  ///< since then, by a full port
    bool lost = false;                     ///< waits for a retransmission

    [[nodiscard]] bool is_empty() const {
      return socket.empty() && controls.empty() && payloads.empty();
    }
  };
  struct Leaf {
    double rate = 0;
    TimePoint up_free{}, down_free{};
  };
  struct PortState {
    PortRates rates;
    std::optional<std::size_t> leaf;
    TimePoint up_free{}, down_free{};
    bool busy = false, stopped = false, is_queue_short = false;
    std::uint64_t wake = 0;  ///< number of the wake-up that counts
    std::deque<PipeIndex> ready;
    std::uint64_t sent = 0, received = 0;
  };

  /// When the longest queue on the pipe's path will be empty.
  [[nodiscard]] TimePoint path_free(const Pipe& pipe) const;
  /// Queues the bytes at the leaf uplinks on the pipe's path. Returns when they have passed all.
  TimePoint cross_leaves(const Pipe& pipe, std::uint64_t bytes);
  void fill_socket(Pipe& pipe);
  void make_ready(PipeIndex index);
  /// The pipe's place in the order of a port with a short queue.
  [[nodiscard]] static std::uint64_t place_of(const Pipe& pipe);
  void serve(Port port);
  void transmit(PipeIndex index);
  void lose(PipeIndex index);

  EventQueue& events_;
  SwarmLinkConfig config_;
  Prng prng_;
  std::vector<PortState> ports_;
  std::vector<Leaf> leaves_;
  std::vector<Pipe> pipes_;
  std::vector<PipeIndex> free_;
  std::uint64_t sent_count_ = 0;
};

}  // namespace waggle::sim
