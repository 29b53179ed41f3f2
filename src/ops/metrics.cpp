// Families and their help texts. Counters that a core keeps are mirrored by their increase.
// `./dev docs` generates docs/reference/metrics.md from the definitions and the comments above
// them; dev.d/docs/reference/metrics.py describes their form.
#include "ops/metrics.hpp"

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>
#include <prometheus/text_serializer.h>

#include <algorithm>
#include <array>
#include <vector>

namespace waggle::ops {
namespace {

using prometheus::Counter;
using prometheus::Family;
using prometheus::Gauge;
using prometheus::Histogram;

const Histogram::BucketBoundaries seconds_buckets = {0.001, 0.005, 0.02, 0.1, 0.25, 0.5, 1,
                                                     2,     4,     8,    30,  120,  600};

/// A lookup reads memory: from 200 ns to what would be a bug.
const Histogram::BucketBoundaries lookup_buckets = {2e-7, 5e-7, 1e-6, 2e-6, 5e-6,
                                                    1e-5, 1e-4, 1e-3, 1e-2};

constexpr std::array<const char*, 4> protocol_names = {"oci", "overlaybd", "huggingface", "object"};
constexpr std::array<const char*, 3> source_names = {"local", "peer", "upstream"};
constexpr std::array<const char*, mirror::all_ports.size()> port_names = {"mirror", "huggingface",
                                                                          "objects", "ops"};
constexpr std::array outcome_names = {"completed", "failed"};

/// The status codes whose series exist from the start. Any other code appears with its first use.
constexpr std::array client_codes = {"200", "204", "206", "304", "400", "401", "403", "404", "405",
                                     "412", "416", "429", "500", "501", "502", "503", "504"};
constexpr std::array upstream_codes = {"0",   "200", "204", "206", "301", "302", "303",
                                       "304", "307", "308", "400", "401", "403", "404",
                                       "412", "416", "429", "500", "502", "503", "504"};

/// The names of transfer::TransferError, and "connection_lost" for all system errors.
constexpr std::array handshake_results = {"ok",
                                          "bad_preamble",
                                          "unknown_key",
                                          "not_authentic",
                                          "weak_key",
                                          "bad_handshake",
                                          "identity_forged",
                                          "wrong_peer",
                                          "self_connection",
                                          "version_mismatch",
                                          "handshake_timeout",
                                          "too_many_handshakes",
                                          "handshake_replayed",
                                          "too_many_sessions",
                                          "duplicate_session",
                                          "closed_by_peer",
                                          "closed_locally",
                                          "connection_lost"};
constexpr std::array close_reasons = {"bad_record",     "record_forged",  "control_too_long",
                                      "bad_payload",    "queue_full",     "duplicate_session",
                                      "session_moved",  "key_retired",    "closed_by_peer",
                                      "closed_locally", "connection_lost"};

/// A counter that follows a cumulative value.
void follow(Counter& counter, std::uint64_t value) {
  const double increase = static_cast<double>(value) - counter.Value();
  if (increase > 0) counter.Increment(increase);
}

/// A histogram that follows one that a core keeps; `seen` is what it has of it.
void follow(Histogram& histogram, LatencyHistogram& seen, const LatencyHistogram& now) {
  std::vector<double> increase;
  for (std::size_t i = 0; i < now.counts.size(); ++i) {
    increase.push_back(static_cast<double>(now.counts[i] - seen.counts[i]));
  }
  histogram.ObserveMultiple(increase, to_seconds(now.sum - seen.sum));
  seen = now;
}

void observe(Histogram& histogram, Duration took, std::uint64_t times) {
  if (times == 1) return histogram.Observe(to_seconds(took));
  std::vector<double> increase(seconds_buckets.size() + 1);
  const auto bucket =
      std::lower_bound(seconds_buckets.begin(), seconds_buckets.end(), to_seconds(took));
  increase[static_cast<std::size_t>(bucket - seconds_buckets.begin())] = static_cast<double>(times);
  histogram.ObserveMultiple(increase, to_seconds(took) * static_cast<double>(times));
}

Histogram::BucketBoundaries bounds_of_latency() {
  Histogram::BucketBoundaries bounds;
  for (const Duration bound : LatencyHistogram::bounds) bounds.push_back(to_seconds(bound));
  return bounds;
}

}  // namespace

struct Metrics::Impl {
  prometheus::Registry registry;

  Family<Gauge>& gauges(const char* name, const char* help) {
    return prometheus::BuildGauge()
        .Name(std::string("waggle_") + name)
        .Help(help)
        .Register(registry);
  }
  Family<Counter>& counters(const char* name, const char* help) {
    return prometheus::BuildCounter()
        .Name(std::string("waggle_") + name)
        .Help(help)
        .Register(registry);
  }
  Family<Histogram>& histograms(const char* name, const char* help) {
    return prometheus::BuildHistogram()
        .Name(std::string("waggle_") + name)
        .Help(help)
        .Register(registry);
  }

  // Labels: `state`: alive, suspect, faulty, left.
  Family<Gauge>& members =
      gauges("members", "Cluster members that this node sees, including itself, by state");
  Gauge& cloned_identities =
      gauges("cloned_identities", "Node identities that two processes used in the last 10 minutes")
          .Add({});
  // Labels: `kind`: versions, pins, refusals, unpins, refutations, tombstones.
  //
  // See their [limits](docs/internals/name-records.md#limits).
  Family<Gauge>& name_records =
      gauges("name_records", "Name records in this node's copy of the table, by kind");
  // Labels: `state`: healthy, full, read-only, hung, failed.
  //
  // See [a sick disk](docs/guide/sick-disk.md).
  Family<Gauge>& disk_state =
      gauges("disk_state", "1 for the state of the data directory's disk, 0 for the others");
  // Labels: `disk`: its path; `state`: healthy, full, read-only, hung, failed, missing.
  //
  // See [several disks](docs/guide/disks.md).
  Family<Gauge>& cache_disk_state =
      gauges("cache_disk_state", "1 for the state of each disk of cache.disks, 0 for the others");
  // See [when pulls bypass waggle](docs/guide/bypass.md#on-kubernetes).
  Gauge& bypassed =
      gauges("runtime_bypassed",
             "1 if the container runtime is known not to pull through waggle, otherwise 0")
          .Add({});
  // Labels: `state`: ready, fetching, failed.
  //
  // It is absent on a node with neither [Pins](docs/guide/pins.md) nor `preload`.
  Family<Gauge>& declared_pins =
      gauges("declared_pins", "Pins and preload entries that select this node, by their state");
  Gauge& paused = gauges("paused", "1 while transfers with peers are paused, otherwise 0").Add({});
  // While it is 0, the node answers 503 for local buckets. A node that never reaches a member keeps
  // it at 0, even if nobody uses them.
  Gauge& objects_synced =
      gauges("objects_synced", "1 once this node has the table of local buckets, otherwise 0")
          .Add({});
  // It counts for the whole cluster, so aggregate it with `max`, not `sum`. With `objects.replicas:
  // 1`, it is above 0 for seconds while a node restarts.
  Gauge& objects_lost =
      gauges("objects_lost", "Objects of local buckets without a good copy on a live node").Add({});
  // It includes the lost ones, and counts for the whole cluster, so aggregate it with `max`.
  //
  // It is above 0 for seconds while a node restarts. A node that has missed a holder's notice is
  // late by up to half a second for each holder, here and in the counts of lost and misplaced
  // objects.
  Gauge& objects_under_replicated =
      gauges("objects_under_replicated",
             "Objects with fewer confirmed copies than objects.replicas")
          .Add({});
  // It counts for the whole cluster, so aggregate it with `max`.
  Gauge& objects_misplaced =
      gauges("objects_misplaced",
             "Objects with their copies in too few zones, or with too many copies")
          .Add({});
  // Damaged ones are set aside until they are repaired.
  Gauge& replicas_damaged =
      gauges("replicas_damaged", "Blobs of this node's replicas that are damaged or missing")
          .Add({});
  // These are the replicas of local buckets.
  Gauge& replica_bytes =
      gauges("replica_bytes", "Size of the objects that this node holds").Add({});
  Gauge& mounts = gauges("mounts", "Mounts on this node").Add({});
  Gauge& mounts_damaged = gauges("mounts_damaged", "Mounts with a file that may be wrong").Add({});
  Gauge& mounted_bytes = gauges("mounted_bytes", "Size of the mounted versions, each once").Add({});
  Gauge& jobs_running = gauges("jobs_running", "Running jobs, such as warms and mounts").Add({});
  // Labels: `port`: mirror, huggingface, objects, ops.
  Family<Gauge>& client_connections =
      gauges("client_connections",
             "Open client connections by port; one to a port with TLS counts as three");
  // See [client connections](docs/internals/connections.md).
  Gauge& client_connections_max =
      gauges("client_connections_max", "Limit on the client connections of all ports together")
          .Add({});
  // Labels: `state`: running, waiting.
  Family<Gauge>& client_requests =
      gauges("client_requests", "Client requests that run or wait for their turn");
  Gauge& client_requests_max =
      gauges("client_requests_max", "Limit on the running client requests of all ports together")
          .Add({});
  Counter& client_evictions =
      counters("client_evictions_total", "Idle client connections closed to make room for new ones")
          .Add({});
  // Labels: `limit`: connections, requests.
  //
  // `connections` includes a lack of descriptors.
  Family<Counter>& client_refusals =
      counters("client_refusals_total", "Clients refused with 503, by the limit that they met");
  Gauge& index_digests = gauges("index_digests", "Distinct digests in the content index").Add({});
  Gauge& index_facts =
      gauges("index_facts", "Entries in the content index, one for each holder of each digest")
          .Add({});
  Gauge& index_bytes = gauges("index_bytes", "Memory used by the content index").Add({});
  // The buckets range from 10 ms to 30 s.
  //
  // The lag runs from the moment a node logs an announcement until this node applies it, for the
  // oldest of each batch. Each hop adds the time for which it held the announcement, so no clocks
  // are compared. The lag leaves out time on the wire, and queueing above 192 KiB/s.
  //
  // Ages are rounded to 4 ms below 64 ms, else to between 1/16 and 1/8 of their value, up to 61 s.
  // Above 20 KB/s a sender stamps about one batch in eight. A repaired loss counts in full if its
  // age is known, as it is for a single lost batch. Whole-set transfers, and announcements from
  // before the two nodes met, do not count.
  Histogram& announcement_lag =
      histograms("announcement_lag_seconds",
                 "Time until this node learns that another node has added or removed content")
          .Add({}, bounds_of_latency());
  LatencyHistogram announcement_lag_seen;
  Counter& gossip_tx =
      counters("gossip_tx_bytes_total", "UDP payload bytes of gossip sent").Add({});
  Counter& gossip_rx =
      counters("gossip_rx_bytes_total", "UDP payload bytes of gossip received").Add({});
  // Labels: `dir`: tx, rx.
  Family<Counter>& gossip_packets = counters("gossip_packets_total", "Gossip packets by direction");
  // Labels: `protocol`: membership, announcements, name_records, leases, directory, object_table,
  // link_tests, other.
  //
  // A datagram counts with its IP and UDP headers, and a message on a session without headers.
  // `other` is the remaining datagrams, such as claims.
  Family<Counter>& background_bytes =
      counters("background_bytes_total", "Bytes sent to members apart from downloads, by protocol");
  // Labels: `protocol`, as for `waggle_background_bytes_total`.
  //
  // A message on a session counts as one packet.
  Family<Counter>& background_packets = counters(
      "background_packets_total", "Packets sent to members apart from downloads, by protocol");
  // Labels: `reason`: unknown_key, unauthenticated, unknown_type, over_rate, replay, malformed,
  // other.
  //
  // `unknown_key`: the sender uses a key that this node lacks. `unauthenticated`: another cluster
  // name, another key with the same ID, or damage. `unknown_type`: from a newer version.
  // `over_rate`: over 1,024 first pings per second.
  Family<Counter>& gossip_dropped =
      counters("gossip_dropped_total", "Gossip packets dropped, by reason");
  // Labels: `protocol`; `source`: local, peer, upstream.
  //
  // A download counts under the protocol that requested it first.
  //
  // `upstream` counts bytes on arrival, even if they are discarded later. `peer` counts chunks once
  // verified. `local` counts blob bodies (not manifests) that were complete when requested, and
  // chunks that a resumed download kept over a restart.
  Family<Counter>& bytes = counters("bytes_total", "Content bytes by protocol and source");
  /// The series of `bytes`. Some count thousands of times a second, and a lookup by labels is slow.
  std::array<std::array<Counter*, source_names.size()>, protocol_names.size()> bytes_of{};
  Counter& upload = counters("upload_bytes_total", "Content bytes sent to peers").Add({});
  // It includes duplicates. See [zones](docs/guide/zones.md).
  Counter& cross_zone =
      counters("cross_zone_bytes_total", "Content bytes received from peers in other zones")
          .Add({});
  // They count when their chunk is verified.
  Counter& relayed = counters("relayed_bytes_total",
                              "Bytes from peers that arrived in offered or multicast pieces")
                         .Add({});
  // A block has 64 KiB; a smaller piece counts as one.
  Counter& relay_repairs = counters("relay_repaired_blocks_total",
                                    "Blocks that were needed again because a piece came too late")
                               .Add({});
  // They were taken again.
  Counter& relay_failures =
      counters("relay_failures_total", "Chunks made of pieces that failed verification").Add({});
  // Labels: `code`.
  //
  // It covers registries, the Hub and stores, by the final status.
  Family<Counter>& upstream_requests = counters(
      "upstream_requests_total", "Requests to upstream by status code; 0 means no response");
  // Labels: `protocol`; `code`.
  Family<Counter>& requests =
      counters("requests_total", "Client requests by protocol and status code");
  // Labels: `outcome`: completed, failed.
  Family<Counter>& downloads =
      counters("downloads_total", "Downloads from peers or upstream that ended, by outcome");
  Counter& fallbacks =
      counters("fallbacks_total", "Requests whose client was told to get the content elsewhere")
          .Add({});
  // Labels: `protocol`.
  //
  // A response without a body counts until its end.
  Family<Histogram>& first_byte =
      histograms("first_byte_seconds", "Time to the first byte of a response");
  // Labels: `protocol`.
  Family<Histogram>& request_time =
      histograms("request_seconds", "Time to the last byte of a response");
  // Labels: `result`: hit, miss.
  //
  // The buckets range from 200 ns to 10 ms.
  Family<Histogram>& lookups =
      histograms("lookup_seconds", "Time to look up a digest in the content index");
  Histogram& lookup_hits = lookups.Add({{"result", "hit"}}, lookup_buckets);
  Histogram& lookup_misses = lookups.Add({{"result", "miss"}}, lookup_buckets);
  Gauge& swarms = gauges("swarms", "Blobs that this node is downloading or uploading").Add({});
  // Labels: `resource`, such as request_slots, permits, holds or chunk_buffer_bytes.
  //
  // All are 0 about 30 s after the last download; one that stays is a leak.
  Family<Gauge>& held =
      gauges("resources_held", "What downloads, readers and jobs have taken, by resource");
  // Labels: `outcome`: granted, waited, takeover, bypass.
  //
  // `granted` and `waited` are this node's claims. `takeover`: extents that it reassigned as
  // registrar. `bypass`: fetches outside a claim, for a blocked reader.
  Family<Counter>& claims =
      counters("claims_total", "Claims to fetch a range of a blob from upstream, by outcome");
  // Labels: `source`: peer, upstream.
  //
  // The first request is still open then.
  Family<Counter>& hedges =
      counters("hedges_total", "Second requests for overdue data, by the source that was asked");
  // Labels: `source`: peer, upstream, disk.
  //
  // `disk` counts corrupt cached blobs.
  Family<Counter>& verify_failures =
      counters("chunk_verify_failures_total", "Chunks that failed verification, by source");
  Counter& bans = counters("peer_bans_total",
                           "Peers that this node banned for wrong data or malformed messages")
                      .Add({});
  // Labels: `store`: waggle, containerd.
  //
  // It includes partial blobs.
  Family<Gauge>& cache_bytes = gauges("cache_bytes", "Bytes of content on disk, by store");
  // Labels: `reason`: quota.
  //
  // `quota` includes evictions for free space.
  Family<Counter>& evictions =
      counters("cache_evictions_total", "Blobs evicted from the cache, by reason");
  // Labels: `result`: ok, or the failure, such as unknown_key, not_authentic, handshake_timeout,
  // handshake_replayed, duplicate_session or connection_lost.
  Family<Counter>& handshakes =
      counters("handshakes_total", "Handshakes of connections with peers, by result");
  // Labels: `reason`, such as closed_by_peer, closed_locally, session_moved, key_retired,
  // queue_full, bad_record or connection_lost.
  //
  // `session_moved`: it moved to a new key. `key_retired`: its key was removed before that.
  // `queue_full`: the peer does not read.
  Family<Counter>& sessions_closed =
      counters("sessions_closed_total", "Connections with peers that ended, by reason");
};

// Series start at zero, because rate() cannot see the event that creates a series.
Metrics::Metrics() : impl_(std::make_unique<Impl>()) {
  Impl& m = *impl_;
  for (std::size_t i = 0; i < protocol_names.size(); ++i) {
    const char* protocol = protocol_names[i];
    for (std::size_t j = 0; j < source_names.size(); ++j) {
      m.bytes_of[i][j] = &m.bytes.Add({{"protocol", protocol}, {"source", source_names[j]}});
    }
    for (const char* code : client_codes) m.requests.Add({{"protocol", protocol}, {"code", code}});
    m.first_byte.Add({{"protocol", protocol}}, seconds_buckets);
    m.request_time.Add({{"protocol", protocol}}, seconds_buckets);
  }
  for (const char* code : upstream_codes) m.upstream_requests.Add({{"code", code}});
  for (const char* outcome : outcome_names) m.downloads.Add({{"outcome", outcome}});
  for (const char* source : {"upstream", "disk"}) m.verify_failures.Add({{"source", source}});
  for (const char* result : handshake_results) m.handshakes.Add({{"result", result}});
  for (const char* reason : close_reasons) m.sessions_closed.Add({{"reason", reason}});
  set_levels({});
  set_clients({});
}

Metrics::~Metrics() = default;

void Metrics::set_clients(const mirror::ClientStats& clients) {
  const auto set = [](Gauge& gauge, std::size_t value) { gauge.Set(static_cast<double>(value)); };
  for (std::size_t i = 0; i < port_names.size(); ++i)
    set(impl_->client_connections.Add({{"port", port_names.at(i)}}), clients.connections.at(i));
  set(impl_->client_connections_max, clients.limits.connections);
  set(impl_->client_requests.Add({{"state", "running"}}), clients.running_requests);
  set(impl_->client_requests.Add({{"state", "waiting"}}), clients.waiting_requests);
  set(impl_->client_requests_max, clients.limits.requests);
  follow(impl_->client_evictions, clients.evicted_connections);
  follow(impl_->client_refusals.Add({{"limit", "connections"}}), clients.refused_connections);
  follow(impl_->client_refusals.Add({{"limit", "requests"}}), clients.refused_requests);
}

void Metrics::set_levels(const CoreLevels& levels) {
  Impl& m = *impl_;
  m.members.Add({{"state", "alive"}}).Set(static_cast<double>(levels.alive));
  m.members.Add({{"state", "suspect"}}).Set(static_cast<double>(levels.suspect));
  m.members.Add({{"state", "faulty"}}).Set(static_cast<double>(levels.faulty));
  m.members.Add({{"state", "left"}}).Set(static_cast<double>(levels.left));
  for (const auto& [kind, count] : levels.name_records)
    m.name_records.Add({{"kind", kind}}).Set(static_cast<double>(count));
  m.cloned_identities.Set(static_cast<double>(levels.cloned_identities));
  m.index_digests.Set(static_cast<double>(levels.index_digests));
  m.index_facts.Set(static_cast<double>(levels.index_facts));
  m.index_bytes.Set(static_cast<double>(levels.index_bytes));
  for (const auto& [state, is_present] : levels.disk_states)
    m.disk_state.Add({{"state", state}}).Set(is_present ? 1 : 0);
  for (const auto& [disk, state, is_present] : levels.cache_disk_states)
    m.cache_disk_state.Add({{"disk", disk}, {"state", state}}).Set(is_present ? 1 : 0);
  m.paused.Set(levels.paused ? 1 : 0);
  m.objects_synced.Set(levels.objects_synced ? 1 : 0);
  m.objects_lost.Set(static_cast<double>(levels.objects_lost));
  m.objects_under_replicated.Set(static_cast<double>(levels.objects_under_replicated));
  m.objects_misplaced.Set(static_cast<double>(levels.objects_misplaced));
  m.replicas_damaged.Set(static_cast<double>(levels.replicas_damaged));
  m.replica_bytes.Set(static_cast<double>(levels.replica_bytes));
  m.mounts.Set(static_cast<double>(levels.mounts));
  m.mounts_damaged.Set(static_cast<double>(levels.mounts_damaged));
  m.mounted_bytes.Set(static_cast<double>(levels.mounted_bytes));
  m.jobs_running.Set(static_cast<double>(levels.jobs_running));
  follow(m.announcement_lag, m.announcement_lag_seen, levels.announcement_lag);
  follow(m.gossip_tx, levels.gossip_tx_bytes);
  follow(m.gossip_rx, levels.gossip_rx_bytes);
  follow(m.gossip_packets.Add({{"dir", "tx"}}), levels.gossip_tx_packets);
  follow(m.gossip_packets.Add({{"dir", "rx"}}), levels.gossip_rx_packets);
  follow(m.gossip_dropped.Add({{"reason", "unknown_key"}}), levels.dropped_unknown_key);
  follow(m.gossip_dropped.Add({{"reason", "unauthenticated"}}), levels.dropped_unauthenticated);
  follow(m.gossip_dropped.Add({{"reason", "replay"}}), levels.dropped_replay);
  follow(m.gossip_dropped.Add({{"reason", "malformed"}}), levels.dropped_malformed);
  follow(m.gossip_dropped.Add({{"reason", "over_rate"}}), levels.dropped_over_rate);
  follow(m.gossip_dropped.Add({{"reason", "unknown_type"}}), levels.dropped_unknown_type);
  follow(m.gossip_dropped.Add({{"reason", "other"}}), levels.dropped_other);
  for (const auto& [protocol, bytes, packets] : levels.background) {
    follow(m.background_bytes.Add({{"protocol", protocol}}), bytes);
    follow(m.background_packets.Add({{"protocol", protocol}}), packets);
  }
  m.swarms.Set(static_cast<double>(levels.swarms));
  for (const auto& [resource, count] : levels.holdings)
    m.held.Add({{"resource", std::string(resource)}}).Set(static_cast<double>(count));
  follow(m.upload, levels.upload_bytes);
  follow(m.cross_zone, levels.cross_zone_bytes);
  follow(m.relayed, levels.relayed_bytes);
  follow(m.relay_repairs, levels.relay_repairs);
  follow(m.relay_failures, levels.relay_failures);
  follow(m.claims.Add({{"outcome", "granted"}}), levels.claims_granted);
  follow(m.claims.Add({{"outcome", "waited"}}), levels.claims_waited);
  follow(m.claims.Add({{"outcome", "takeover"}}), levels.claims_takeover);
  follow(m.claims.Add({{"outcome", "bypass"}}), levels.claims_bypass);
  follow(m.hedges.Add({{"source", "peer"}}), levels.hedges_peer);
  follow(m.hedges.Add({{"source", "upstream"}}), levels.hedges_upstream);
  follow(m.verify_failures.Add({{"source", "peer"}}), levels.verify_failures_peer);
  follow(m.bans, levels.peer_bans);
  m.cache_bytes.Add({{"store", "waggle"}}).Set(static_cast<double>(levels.cache_bytes));
  m.cache_bytes.Add({{"store", "containerd"}}).Set(static_cast<double>(levels.other_store_bytes));
  follow(m.evictions.Add({{"reason", "quota"}}), levels.evictions_quota);
}

void Metrics::add_bytes(Protocol protocol, ByteSource source, std::uint64_t bytes) {
  total_bytes_.at(static_cast<std::size_t>(source)) += bytes;
  impl_->bytes_of.at(static_cast<std::size_t>(protocol))
      .at(static_cast<std::size_t>(source))
      ->Increment(static_cast<double>(bytes));
}

void Metrics::count_download(DownloadOutcome outcome) {
  impl_->downloads.Add({{"outcome", outcome_names.at(static_cast<std::size_t>(outcome))}})
      .Increment();
}

void Metrics::set_bypassed(bool is_bypassed) { impl_->bypassed.Set(is_bypassed ? 1 : 0); }

void Metrics::set_declared_pins(std::size_t ready, std::size_t fetching, std::size_t failed) {
  for (const auto& [state, count] :
       {std::pair("ready", ready), {"fetching", fetching}, {"failed", failed}})
    impl_->declared_pins.Add({{"state", state}}).Set(static_cast<double>(count));
}

void Metrics::count_fallback() { impl_->fallbacks.Increment(); }

void Metrics::count_upstream_request(unsigned status) {
  impl_->upstream_requests.Add({{"code", std::to_string(status)}}).Increment();
}

void Metrics::count_request(Protocol protocol, unsigned status, Duration first_byte, Duration whole,
                            std::uint64_t times) {
  const std::string name = protocol_names.at(static_cast<std::size_t>(protocol));
  impl_->requests.Add({{"protocol", name}, {"code", std::to_string(status)}})
      .Increment(static_cast<double>(times));
  observe(impl_->first_byte.Add({{"protocol", name}}, seconds_buckets), first_byte, times);
  observe(impl_->request_time.Add({{"protocol", name}}, seconds_buckets), whole, times);
}

void Metrics::count_lookup(bool hit, Duration took) {
  (hit ? impl_->lookup_hits : impl_->lookup_misses).Observe(to_seconds(took));
}

void Metrics::count_handshake(std::string_view result) {
  impl_->handshakes.Add({{"result", std::string(result)}}).Increment();
}

void Metrics::count_session_closed(std::string_view reason) {
  impl_->sessions_closed.Add({{"reason", std::string(reason)}}).Increment();
}

void Metrics::count_verify_failure_upstream() {
  impl_->verify_failures.Add({{"source", "upstream"}}).Increment();
}

void Metrics::count_verify_failure_disk() {
  impl_->verify_failures.Add({{"source", "disk"}}).Increment();
}

std::string Metrics::expose() const {
  return prometheus::TextSerializer().Serialize(impl_->registry.Collect());
}

}  // namespace waggle::ops
