// The requests that all swarms of a node have open at one origin, and how many more may start. The
// exchange keeps it between blobs.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "content/origin_pace.hpp"
#include "transfer/permits/concurrency_limit.hpp"
#include "transfer/permits/permits_tuning.hpp"
#include "transfer/permits/segment_queue.hpp"
#include "transfer/permits/throughput_meter.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

namespace waggle::transfer {

/// Every blob may have one request, as it would without waggle, unless the origin has refused that
/// many. Further requests for a blob need room under the ConcurrencyLimit.
class OriginWindow {
 public:
  struct Request {
    std::uint64_t buffer_bytes = 0;  ///< the memory that it needs: one chunk
    bool is_bulk = false;            ///< it is measured, and counts against the limit
    SwarmId swarm{};
    std::uint64_t bytes = 0;    ///< what is still to come, once that is known
    bool is_continued = false;  ///< it goes on with an open response, so it shows no latency
  };

  /// @param tuning  must outlive the window
  /// @param requests_max  the cluster's limit for the origin, which no single node can exceed
  OriginWindow(const ConcurrencyTuning& tuning, std::uint32_t requests_max)
      : tuning_(tuning), requests_max_(requests_max), meter_(tuning), limit_(tuning) {}

  void opened(TimePoint now, FetchId id, const Request& request);
  /// The response header has come, which tells what kind of request it is if the size was unknown.
  /// This and the next two ignore an unknown id.
  void answered(TimePoint now, FetchId id, const Request& request);
  /// Returns true if room() has grown.
  /// @param is_behind  more bytes are waiting in the socket
  bool received(TimePoint now, FetchId id, std::uint64_t bytes, bool is_behind = false);
  /// The request needs its connection no longer.
  void closed(TimePoint now, FetchId id);
  /// Bytes that another node fetched from the origin have arrived here.
  void relayed(TimePoint now, std::uint64_t bytes);
  /// Another node's measurement, which counts until this node has its own.
  void hear(const content::OriginPace& pace) { heard_pace_ = pace; }
  /// The origin has served a further request for a blob.
  void spent(TimePoint now) { spent_until_ = now + tuning_.quota_known_for; }
  /// A client's read could use another request, so prefetches leave the next room to it.
  void reader_waits(TimePoint now) { reader_waits_until_ = now + tuning_.part_time / 2; }
  [[nodiscard]] bool does_reader_wait(TimePoint now) const { return now < reader_waits_until_; }
  /// The origin answered a request, which is closed by now, with 429 or 503.
  void refused(TimePoint now);
  /// When a swarm that met the origin's quota may try again. Swarms take turns.
  [[nodiscard]] TimePoint next_attempt(TimePoint now);
  /// The origin refused another node. It may limit the cluster's requests together.
  void refused_elsewhere(TimePoint now);
  /// Whether a swarm has no request and waits for room. Such swarms go before all others.
  void set_starving(SwarmId swarm, bool is_starving);

  /// Whether a swarm asks for claims or holds some. Returns false if too many swarms do so already:
  /// their claims would only wait for room, and cost messages meanwhile.
  bool set_claiming(SwarmId swarm, bool is_claiming);

  [[nodiscard]] SegmentQueue& segments() { return segments_; }

  /// True if a blob without a request may start one.
  /// @param promised  requests that are admitted but not open yet
  [[nodiscard]] bool admits_blob(TimePoint now, std::uint64_t buffer_bytes,
                                 std::size_t promised = 0) const;
  /// How many further requests blobs may start that already have one.
  /// @param other_bytes  the memory of chunks that are arriving from other nodes
  [[nodiscard]] std::size_t room(TimePoint now, std::uint64_t buffer_bytes,
                                 std::uint64_t other_bytes = 0) const;
  /// True if more bulk requests are open than the limit allows.
  [[nodiscard]] bool has_excess() const { return bulk_ > limit_.limit(); }
  /// The length of the next request for a blob of which `missing_bytes` are not here yet.
  [[nodiscard]] std::uint64_t part_bytes(std::uint64_t missing_bytes) const;
  /// The length of a request that is to learn the blob's size: whole chunks of any blob.
  [[nodiscard]] std::uint64_t first_part_bytes() const;
  /// The length of a tail; see LongResponses. nullopt: none is worth a request.
  [[nodiscard]] std::optional<std::uint64_t> tail_bytes(TimePoint now) const;
  /// The length of the lead's next fetch. What follows it can still become a tail.
  [[nodiscard]] std::uint64_t lead_part_bytes() const;
  /// True if the origin has refused a request of the cluster in the last minutes.
  [[nodiscard]] bool has_refused(TimePoint now) const { return now < refusal_known_until_; }
  /// True if requests that a direct client would not have sent may have used up a quota.
  [[nodiscard]] bool has_spent(TimePoint now) const { return now < spent_until_; }
  /// True if the origin has lately refused a request although few were open: it counts requests.
  [[nodiscard]] bool has_quota(TimePoint now) const { return now < quota_until_; }
  /// True if it has lately refused a request while many were open. The next starts when one ends.
  [[nodiscard]] bool limits_connections(TimePoint now) const {
    return refused_above_ && limit_.is_capped(now);
  }
  /// True if one request brings `bytes` sooner than a search for the best number of requests would.
  [[nodiscard]] bool is_one_request_quicker(std::uint64_t bytes) const;
  /// The time to a response header; zero before the first.
  [[nodiscard]] Duration latency() const { return latency_.value_or(Duration()); }
  [[nodiscard]] content::OriginPace pace() const;
  /// Of one connection, if this node has measured it itself [bytes/s].
  [[nodiscard]] std::optional<double> measured_rate() const;
  /// What the origin may have sent of a request beyond what was read. Socket buffers grow with a
  /// connection's best rate, and are full when the reading has slowed down.
  [[nodiscard]] std::uint64_t unread_bytes_max() const;
  /// True if bytes of the origin have reached this node lately, directly or through peers.
  [[nodiscard]] bool is_delivering(TimePoint now) const {
    return now < delivering_until_ || has_spent(now);
  }
  [[nodiscard]] const ConcurrencyLimit& limit() const { return limit_; }
  /// The open requests, and the places that swarms take while they wait or claim.
  [[nodiscard]] std::size_t place_count() const {
    return open_.size() + starving_.size() + claiming_.size() + segments_.size();
  }

 private:
  struct Open {
    Request request;
    TimePoint began;
    bool is_answered = false;
    bool is_awaited = false;  ///< see ramp_
    TimePoint answered{};
    TimePoint last_bytes{};
    std::uint64_t received = 0;
  };
  /// After the limit has risen, measuring waits until the added requests have been answered.
  struct Ramp {
    bool is_starting = false;  ///< none of them is answered yet, so new ones still join
    std::size_t added = 0, awaited = 0;
  };

  /// Adds the request to the sums, or removes it.
  void count(TimePoint now, const Open& open, bool is_added);
  void stop_awaiting(TimePoint now, Open& open);
  void measure_pace(TimePoint now, Open& open, std::uint64_t bytes);
  [[nodiscard]] bool is_ramping() const {
    return ramp_.is_starting || 4 * ramp_.awaited > ramp_.added;
  }
  /// True if the only request ends before a new one would be answered.
  [[nodiscard]] bool is_sole_request_ending() const;
  /// For further requests of a blob. A quarter of the memory is kept for new blobs.
  [[nodiscard]] std::uint64_t bulk_memory() const { return tuning_.buffer_bytes_max / 4 * 3; }
  [[nodiscard]] std::size_t requests_max(TimePoint now) const;
  [[nodiscard]] std::uint64_t bytes_in(Duration time) const;

  const ConcurrencyTuning& tuning_;
  const std::uint32_t requests_max_;
  ThroughputMeter meter_;
  ConcurrencyLimit limit_;
  SegmentQueue segments_;
  std::map<FetchId, Open> open_;
  std::set<SwarmId> starving_, claiming_;
  std::size_t bulk_ = 0, receiving_ = 0;  ///< bulk requests, and those of them that are answered
  std::uint64_t buffer_bytes_ = 0;
  Ramp ramp_;
  std::optional<Duration> latency_;           ///< of a request on an open connection
  std::optional<double> rate_;                ///< of one request [bytes/s]
  double peak_rate_ = 0;                      ///< the highest that was measured
  std::optional<std::size_t> refused_above_;  ///< binds all requests while the limit is capped
  double body_rate_ = 0;  ///< of the last complete body, which may be shorter than a round
  TimePoint delivering_until_{}, quota_until_{}, last_attempt_{};
  TimePoint refusal_known_until_{}, spent_until_{}, reader_waits_until_{};
  std::size_t receiving_peak_ = 0;
  Backoff quota_backoff_{tuning_.quota_backoff};
  double body_bytes_ = 0, body_seconds_ = 0;  ///< recent sums over all requests, for pace()
  content::OriginPace heard_pace_;
};

}  // namespace waggle::transfer
