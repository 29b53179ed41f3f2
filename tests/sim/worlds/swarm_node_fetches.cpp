// A node's requests to the origin.
#include "sim/worlds/swarm_node.hpp"

#include <algorithm>

namespace waggle::sim {
namespace {

using namespace std::chrono_literals;
using Kind = transfer::FetchEnd::Kind;

constexpr Duration pause_look = 5ms;
constexpr Duration core_backlog_max = 2ms;  ///< beyond that a read has to wait for its turn
constexpr std::uint64_t read_bytes = 2 * limits::MiB;  ///< at most, as in FetchDriver
constexpr std::uint32_t chunks_in_store_max = 4;
constexpr Duration clamped_queue = 8ms;
constexpr std::uint64_t clamped_window_min = 16 * limits::KiB;

/// Linux tunes a receive window to twice what arrives in a round trip, up to half of tcp_rmem.
std::uint64_t window_bytes(const SwarmWorldConfig& config) {
  const double in_round_trip = config.node.down * to_seconds(2 * config.link.delay);
  return std::clamp(static_cast<std::uint64_t>(2 * in_round_trip), 256 * limits::KiB,
                    3 * limits::MiB);
}

}  // namespace

void SwarmNode::run(const transfer::StartFetch& start) {
  Fetch& fetch = fetches_[start.fetch];
  fetch.swarm = start.swarm;
  fetch.blob = world_.blobs_.at(start.key.digest);
  fetch.at = fetch.read_at = start.offset;
  const std::uint64_t length = start.length == 0 ? limits::extent_bytes : start.length;
  fetch.stop = std::min(fetch.blob.size, start.offset + length);
  if (world_.config_.origin_lacks_blobs)
    return after({}, [id = start.fetch](SwarmNode& node) { node.ended(id, Kind::not_found); });
  const int logins = world_.config_.is_private && !has_token_ ? 2 : 0;
  if (world_.config_.keyless.contains(index_)) {
    ++world_.refused_logins_;
    return after(logins * world_.config_.first_byte,
                 [id = start.fetch](SwarmNode& node) { node.ended(id, Kind::unauthorized); });
  }
  has_token_ = true;
  world_.login_requests_ += logins;
  const int requests = start.continues ? 0 : 1;
  world_.origin_requests_ += requests;
  after((requests + logins) * world_.config_.first_byte, [id = start.fetch](SwarmNode& node) {
    const auto found = node.fetches_.find(id);
    if (found == node.fetches_.end()) return;
    node.exchange_.fetch_head(
        node.now(), id, {206, found->second.blob.size, false, node.world_.config_.is_private});
    found->second.pipe = node.world_.links_.open(node.world_.origin_port(), node.index_);
    node.fill_pipe(id, found->second);
  });
}

// Answers to offers would wait behind the origin's bytes in a full port. So the driver limits the
// receive windows of all requests together to a round trip and a short queue.
std::uint64_t SwarmNode::clamped_window_bytes() const {
  const std::uint64_t rate = exchange_.stats().link_rate;
  if (rate == 0) return UINT64_MAX;
  const auto is_open = [](const auto& entry) {
    return entry.second.pipe && entry.second.read_at < entry.second.stop;
  };
  const auto count = std::max<std::ptrdiff_t>(1, std::ranges::count_if(fetches_, is_open));
  const Duration time = (2 * world_.config_.link.delay + clamped_queue) / count;
  return std::max(clamped_window_min,
                  static_cast<std::uint64_t>(static_cast<double>(rate) * to_seconds(time)));
}

void SwarmNode::fill_pipe(FetchId id, Fetch& fetch) {
  const std::uint64_t window = std::min(window_bytes(world_.config_), clamped_window_bytes());
  const std::uint64_t segment =
      std::min(world_.links_.segment_bytes(world_.origin_port()), window / 2);
  while (!fetch.is_paced && fetch.at < fetch.stop && fetch.at - fetch.read_at < window) {
    const std::uint64_t bytes = std::min(segment, fetch.stop - fetch.at);
    fetch.at += bytes;
    world_.links_.send(*fetch.pipe, {.bytes = static_cast<std::uint32_t>(bytes),
                                     .is_control = false,
                                     .arrived =
                                         [&world = world_, index = index_, id, bytes] {
                                           if (world.nodes_[index])
                                             world.nodes_[index]->arrived(id, bytes);
                                         },
                                     .taken = nullptr});
    const std::optional<double>& rate = world_.config_.connection_rate;
    if (!rate) continue;
    fetch.is_paced = true;
    after(from_seconds(static_cast<double>(bytes) / *rate), [id](SwarmNode& node) {
      const auto paced = node.fetches_.find(id);
      if (paced == node.fetches_.end()) return;
      paced->second.is_paced = false;
      node.fill_pipe(id, paced->second);
    });
  }
}

void SwarmNode::arrived(FetchId id, std::uint64_t bytes) {
  traffic_.from_origin += bytes;
  const auto found = fetches_.find(id);
  if (found == fetches_.end()) return;
  found->second.unread += bytes;
  read_on(id);
  pump();
}

// Not faster than the core and the store take it: the origin waits for the window.
void SwarmNode::read_on(FetchId id) {
  for (auto found = fetches_.find(id); found != fetches_.end() && found->second.unread > 0;
       found = fetches_.find(id)) {
    Fetch& fetch = found->second;
    const bool is_paused = exchange_.is_fetch_paused(now(), id);
    if (is_paused || core_free_ - now() > core_backlog_max) {
      after(is_paused ? pause_look : core_backlog_max / 2,
            [id, number = ++fetch.look](SwarmNode& node) {
              const auto waiting = node.fetches_.find(id);
              if (waiting != node.fetches_.end() && waiting->second.look == number)
                node.read_on(id);
            });
      return;
    }
    if (fetch.hashing >= chunks_in_store_max) return;
    const BlobLayout layout = fetch.blob.layout();
    const ChunkIndex chunk = layout.chunk_at(fetch.read_at);
    const std::uint64_t begin = layout.chunk_offset(chunk);
    const std::uint64_t end = begin + layout.chunk_size(chunk);
    const std::uint64_t bytes = std::min({fetch.unread, end - fetch.read_at, read_bytes});
    note_arrived(fetch.blob, {fetch.read_at, fetch.read_at + bytes});
    fetch.unread -= bytes;
    fetch.read_at += bytes;
    fetch.received += bytes;
    const std::uint64_t read_at = fetch.read_at;
    const std::uint64_t received = fetch.received;
    const bool is_behind = fetch.unread > 0;
    const bool is_first = chunk == ChunkIndex{0} && layout.chunk_count() > 1;
    const bool has_head =
        is_first && read_at >= transfer::head_bytes && read_at - bytes < transfer::head_bytes;
    if (is_first) first_bytes(fetch.swarm);
    const Digest digest = fetch.blob.digest;
    if (read_at == end) chunk_read(id, fetch, chunk);
    fill_pipe(id, fetch);
    if (has_head) exchange_.head_hashed(now(), id, block_hash(digest, chunk, 0, true_bytes));
    exchange_.fetch_bytes(now(), id, chunk, static_cast<std::uint32_t>(read_at - begin));
    exchange_.fetch_progress(now(), id, received, is_behind);
    pump();
  }
}

void SwarmNode::chunk_read(FetchId id, Fetch& fetch, ChunkIndex chunk) {
  ++fetch.hashing;
  after_hashing(fetch.swarm, [id, chunk](SwarmNode& node) {
    const auto found = node.fetches_.find(id);
    if (found == node.fetches_.end()) return;
    Fetch& hashed = found->second;
    --hashed.hashing;
    const bool is_over = hashed.read_at == hashed.stop && hashed.hashing == 0;
    const auto blocks = block_hashes(hashed.blob.digest, hashed.blob.layout(), chunk, true_bytes);
    const auto link = link_of(hashed.blob.digest, hashed.blob.layout(), chunk, true_bytes,
                              node.exchange_.state_before(hashed.swarm, chunk));
    node.exchange_.fetch_chunk(node.now(), id, chunk, blocks, transfer::ChunkVerdict::ok, link);
    node.pump();
    if (!node.fetches_.contains(id)) return;
    if (is_over)
      node.ended(id, Kind::complete);
    else
      node.read_on(id);
  });
}

void SwarmNode::close_fetch(Fetch& fetch) {
  if (fetch.pipe) world_.links_.close(*fetch.pipe);
  fetch.pipe.reset();
}

void SwarmNode::ended(FetchId id, Kind kind) {
  const auto found = fetches_.find(id);
  if (found == fetches_.end()) return;
  close_fetch(found->second);
  fetches_.erase(found);
  exchange_.fetch_ended(now(), id, {kind, std::nullopt});
}

void SwarmNode::run(const transfer::CancelFetch& cancel) {
  const auto found = fetches_.find(cancel.fetch);
  if (found == fetches_.end() || cancel.is_read) return;
  close_fetch(found->second);
  fetches_.erase(found);
  after(Duration{0}, [id = cancel.fetch](SwarmNode& node) {
    node.exchange_.fetch_ended(node.now(), id, {Kind::canceled, std::nullopt});
  });
}

}  // namespace waggle::sim
