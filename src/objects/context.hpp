// What all parts of the object table's core share: settings, time, the hybrid logical clock, and
// the way to send a message.
#pragma once

#include "base/crypto/siphash.hpp"
#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "objects/format/message.hpp"
#include "objects/host.hpp"
#include "objects/table_limits.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <utility>

namespace waggle::objects {

struct TableConfig {
  NodeId self;
  IdKey id_key;  ///< of rendezvous hashing
  std::size_t replicas = 2;
  Duration repair_after = std::chrono::seconds(10);
  std::uint64_t seed = 1;  ///< must differ between the runs of a node
  TableLimits limits;
};

/// The deadline of a part that waits for nothing.
inline constexpr TimePoint never = TimePoint::max();

class Context {
 public:
  Context(const TableConfig& config, Host& host, TimePoint now)
      : config_(config), host_(host), now_(now), prng_(config.seed), last_id_(prng_.next() >> 1U) {}

  [[nodiscard]] const TableConfig& config() const { return config_; }
  [[nodiscard]] const NodeId& self() const { return config_.self; }
  [[nodiscard]] Host& host() const { return host_; }
  [[nodiscard]] Prng& prng() { return prng_; }
  [[nodiscard]] TimePoint now() const { return now_; }
  void set_now(TimePoint now) { now_ = now; }
  /// Ascending, and unlike those of earlier runs.
  [[nodiscard]] std::uint64_t next_id() { return ++last_id_; }

  void observe_clock(std::uint64_t clock) { clock_ = std::max(clock_, clock); }
  /// Later than every clock that this node has seen.
  [[nodiscard]] Version next_version() {
    clock_ = std::min(current_clock() + 1, clock_max);
    return {clock_, self().prefix()};
  }

  void send(const NodeId& to, Message message, Host::Route route = Host::Route::session) {
    if (to == self()) return to_self_.push_back(std::move(message));
    send_to_others({&to, 1}, std::move(message), route);
  }
  void send_to_others(std::span<const NodeId> nodes, Message message, Host::Route route) {
    message.clock = current_clock();
    const Bytes bytes = message.encode();
    for (const NodeId& node : nodes) host_.send(node, route, bytes);
  }
  [[nodiscard]] std::optional<Message> poll_own_message() {
    if (to_self_.empty()) return std::nullopt;
    Message message = std::move(to_self_.front());
    to_self_.pop_front();
    return message;
  }

 private:
  [[nodiscard]] std::uint64_t current_clock() const {
    return std::clamp(host_.wall_ms() << clock_counter_bits, clock_, clock_max);
  }

  TableConfig config_;
  Host& host_;
  TimePoint now_;
  Prng prng_;
  std::uint64_t last_id_;
  std::uint64_t clock_ = 0;
  std::deque<Message> to_self_;
};

}  // namespace waggle::objects
