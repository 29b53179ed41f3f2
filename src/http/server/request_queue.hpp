// The client requests of all ports: which run, which wait for their turn, and for how long. A
// running request has buffers, files and upstream connections; a waiting one has only its head.
#pragma once

#include "base/time.hpp"
#include "http/server/client_limits.hpp"

#include <array>
#include <chrono>
#include <list>
#include <optional>
#include <unordered_map>

namespace waggle::mirror {

/// A core. After each input but add(), drain poll_start(). A connection has one request at a
/// time, so the limit on connections bounds the queue. All operations are O(1).
class RequestQueue {
 public:
  enum class Verdict : std::uint8_t {
    start,
    wait,    ///< until poll_start() names it, or until its deadline()
    refuse,  ///< the port's queue has stalled; the request is not added
  };

  /// Running requests of one port that have sent nothing yet: further ones wait. Each may have a
  /// request at the origin and a whole small object in memory.
  static constexpr std::size_t unanswered_max = 512;
  /// The same while none could start for `slow_after`, as with long uploads or a slow origin.
  static constexpr std::size_t slow_unanswered_max = 1024;
  static constexpr Duration slow_after = std::chrono::seconds(1);
  /// A port on which no request could start for this long refuses those that would have to wait.
  static constexpr Duration stall_max = std::chrono::seconds(5);
  /// In a queue that moves. S3 clients wait 60 s for a response.
  static constexpr Duration wait_max = std::chrono::seconds(30);

  void set_limit(std::size_t limit) { quota_.set_limit(limit); }

  /// @pre `id` is not in the queue
  [[nodiscard]] Verdict add(TimePoint now, ClientId id, Port port);
  /// The request's response is under way. May be repeated. @pre it runs
  void note_sending(ClientId id);
  /// The request waits for work that another one has begun, and holds nothing meanwhile. It counts
  /// against no limit until it sends. Does nothing if it sends already. @pre it runs
  void park(ClientId id);
  /// The request has ended or given up. @pre `id` is in the queue
  void remove(ClientId id);
  /// Due every `slow_after` while requests wait, and before one is refused at its deadline.
  void handle_timeout(TimePoint now);
  /// A waiting request that runs from now on: the oldest of the port with the fewest running.
  [[nodiscard]] std::optional<ClientId> poll_start(TimePoint now);
  /// When the request must be refused. Moves on as others start. @pre it waits
  [[nodiscard]] TimePoint deadline(ClientId id) const;

  [[nodiscard]] std::size_t running_count() const { return entries_.size() - waiting_count(); }
  [[nodiscard]] std::size_t waiting_count() const;

 private:
  enum class State : std::uint8_t { waiting, unanswered, parked, sending };
  struct Entry {
    Port port{};
    State state = State::waiting;
    TimePoint arrived{};
    std::list<ClientId>::iterator place;  ///< while it waits
  };
  struct Line {
    std::list<ClientId> waiting;  ///< oldest first
    std::size_t unanswered = 0;
    bool is_slow = false;                    ///< until the next request is answered
    std::optional<TimePoint> blocked_since;  ///< no request has started since, though one wanted to
  };

  [[nodiscard]] bool has_room(Port port) const;
  void note_answered(Port port);
  void start(TimePoint now, Entry& entry);

  PortQuota quota_;
  std::unordered_map<ClientId, Entry> entries_;
  std::array<Line, all_ports.size()> lines_;
};

}  // namespace waggle::mirror
