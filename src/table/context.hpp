// What all parts of the object table's core share: settings, time, versions, and the way
// to send a message.
#pragma once

#include "base/crypto/siphash.hpp"
#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/queue.hpp"
#include "base/time.hpp"
#include "table/cluster_clock.hpp"
#include "table/format/message.hpp"
#include "table/host.hpp"
#include "table/table_limits.hpp"
#include "table/versions.hpp"

#include <algorithm>
#include <array>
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
  /// How long a write waits until all members have its record.
  Duration push_wait_max = std::chrono::milliseconds(200);
};

/// The deadline of a part that waits for nothing.
inline constexpr TimePoint never = TimePoint::max();

class Context {
 public:
  Context(const TableConfig& config, Host& host, TimePoint now)
      : config_(config),
        host_(host),
        now_(now),
        prng_(config.seed),
        last_id_(prng_.next() >> 1U),
        versions_(prng_) {}

  [[nodiscard]] const TableConfig& config() const { return config_; }
  [[nodiscard]] const NodeId& self() const { return config_.self; }
  [[nodiscard]] Host& host() const { return host_; }
  [[nodiscard]] Prng& prng() { return prng_; }
  [[nodiscard]] TimePoint now() const { return now_; }
  void set_now(TimePoint now) { now_ = now; }
  /// Ascending, and unlike those of earlier runs.
  [[nodiscard]] std::uint64_t next_id() { return ++last_id_; }

  [[nodiscard]] ClusterClock& clock() { return clock_; }
  /// The cluster's Unix time.
  [[nodiscard]] std::uint64_t agreed_ms() { return clock_.read(now_, host_.wall_ms()); }
  [[nodiscard]] Versions& versions() { return versions_; }

  /// True while this node hands its replicas over, and afterwards. It then stores nothing new.
  [[nodiscard]] bool is_retiring() const { return is_retiring_; }
  void set_retiring(bool is_retiring) { is_retiring_ = is_retiring; }
  /// True if the member knows only messages of version 1.
  [[nodiscard]] bool is_legacy(const NodeId& node) const {
    return node != self() && host_.message_version(node) == 1;
  }

  void send(const NodeId& to, Message message, Host::Route route = Host::Route::session) {
    if (to == self()) return to_self_.push_back(std::move(message));
    send_to_others({&to, 1}, std::move(message), route);
  }
  void send_to_others(std::span<const NodeId> nodes, Message message, Host::Route route) {
    std::array<Bytes, 2> encodings;
    for (const NodeId& node : nodes) {
      const bool is_old = is_legacy(node);
      Bytes& bytes = encodings.at(is_old ? 1 : 0);
      if (bytes.empty()) {
        // Version 1 adopts any later clock, so it does not get one that may be wrong.
        message.version = is_old ? 1 : Message::format_version;
        message.clock =
            std::min((is_old ? agreed_ms() : host_.wall_ms()) << clock_counter_bits, clock_max);
        bytes = message.encode();
      }
      host_.send(node, route, bytes);
    }
  }
  [[nodiscard]] std::optional<Message> poll_own_message() { return take_front(to_self_); }

 private:
  TableConfig config_;
  Host& host_;
  TimePoint now_;
  Prng prng_;
  std::uint64_t last_id_;
  ClusterClock clock_;
  Versions versions_;
  bool is_retiring_ = false;
  std::deque<Message> to_self_;
};

}  // namespace waggle::objects
