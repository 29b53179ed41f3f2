// The daemon's Prometheus metrics, on prometheus-cpp. Label sets are bounded: never a digest, a
// peer or a repository. Reference: docs/reference/metrics.md.
#pragma once

#include "base/holdings.hpp"
#include "base/latency_histogram.hpp"
#include "base/time.hpp"
#include "content/blob_store.hpp"
#include "http/server/client_limits.hpp"

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace waggle::ops {

/// Cumulative counts and levels as the cores keep them; set as a whole before each scrape.
struct CoreLevels {
  std::size_t alive = 0, suspect = 0, faulty = 0, left = 0;
  std::size_t cloned_identities = 0;
  std::size_t index_digests = 0, index_facts = 0, index_bytes = 0;
  LatencyHistogram announcement_lag;
  std::uint64_t gossip_tx_bytes = 0, gossip_rx_bytes = 0, gossip_tx_packets = 0,
                gossip_rx_packets = 0;
  std::uint64_t dropped_unknown_key = 0, dropped_unauthenticated = 0, dropped_replay = 0,
                dropped_malformed = 0, dropped_over_rate = 0, dropped_unknown_type = 0,
                dropped_other = 0;
  struct Sent {
    std::string protocol;
    std::uint64_t bytes = 0, packets = 0;
  };
  std::vector<Sent> background{};
  std::size_t swarms = 0;
  Holdings holdings{};
  std::uint64_t relayed_bytes = 0, relay_repairs = 0, relay_failures = 0;
  std::uint64_t upload_bytes = 0, claims_granted = 0, claims_waited = 0, claims_takeover = 0,
                claims_bypass = 0;
  std::uint64_t cross_zone_bytes = 0;
  std::uint64_t hedges_peer = 0, hedges_upstream = 0;
  std::uint64_t verify_failures_peer = 0, peer_bans = 0;
  std::uint64_t cache_bytes = 0, other_store_bytes = 0, evictions_quota = 0;
  bool paused = false;
  std::vector<std::pair<std::string, bool>> disk_states{};  ///< true for the present one
  std::vector<std::tuple<std::string, std::string, bool>>
      cache_disk_states{};                                          ///< the same by path
  std::vector<std::pair<std::string, std::size_t>> name_records{};  ///< by kind
  bool objects_synced = false;
  std::uint64_t objects_lost = 0, objects_under_replicated = 0, objects_misplaced = 0;
  std::uint64_t replicas_damaged = 0, replica_bytes = 0;
  std::uint64_t mounts = 0, mounts_damaged = 0, mounted_bytes = 0, jobs_running = 0;
};

using Protocol = content::Protocol;
using ByteSource = content::Source;

enum class DownloadOutcome { completed, failed };

class Metrics {
 public:
  Metrics();
  ~Metrics();

  void set_levels(const CoreLevels& levels);
  void set_clients(const mirror::ClientStats& clients);
  void set_bypassed(bool is_bypassed);
  /// The Pins and preload entries that select this node.
  void set_declared_pins(std::size_t ready, std::size_t fetching, std::size_t failed);
  /// Bytes by where they came from; what a restart kept counts as local.
  void add_bytes(Protocol protocol, ByteSource source, std::uint64_t bytes);
  /// The bytes from `source`, summed over all protocols.
  [[nodiscard]] std::uint64_t total_bytes(ByteSource source) const {
    return total_bytes_.at(static_cast<std::size_t>(source));
  }
  [[nodiscard]] std::uint64_t peer_bytes() const { return total_bytes(ByteSource::peer); }
  /// Of the local and peer bytes, these belong to local buckets, and so save no upstream traffic.
  void add_unsaved(std::uint64_t bytes) { unsaved_bytes_ += bytes; }
  [[nodiscard]] std::uint64_t unsaved_bytes() const { return unsaved_bytes_; }
  void count_download(DownloadOutcome outcome);
  /// A client was told to get the content elsewhere.
  void count_fallback();
  void count_upstream_request(unsigned status);  ///< 0: no response
  /// @param times  so many requests alike
  void count_request(Protocol protocol, unsigned status, Duration first_byte, Duration whole,
                     std::uint64_t times = 1);
  /// "Who has this?", asked of the own index by a client's request or by the API.
  void count_lookup(bool hit, Duration took);
  void count_handshake(std::string_view result);       ///< "ok" or a reason of the session layer
  void count_session_closed(std::string_view reason);  ///< a reason of the session layer
  void count_verify_failure_upstream();
  /// A complete blob whose bytes changed on the disk.
  void count_verify_failure_disk();

  /// Prometheus text exposition format 0.0.4.
  [[nodiscard]] std::string expose() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
  std::array<std::uint64_t, 3> total_bytes_{};  ///< by ByteSource
  std::uint64_t unsaved_bytes_ = 0;
};

}  // namespace waggle::ops
