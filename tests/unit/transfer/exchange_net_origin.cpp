// The net's upstream: one link that all fetches share, chunk by chunk.
#include "exchange_net.hpp"
#include "transfer/verify/proof.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace waggle::transfer::testing {

using namespace std::chrono_literals;

void Net::carry(Node& node, StartFetch command) {
  if (!command.continues) ++origin_.requests;
  Fetch fetch{.swarm = command.swarm, .crawls = origin_.requests == origin_.crawling_request};
  node.fetches[command.fetch] = fetch;
  at(now_ + (command.continues ? Duration() : origin_.latency), [this, &node, command] {
    if (!node.dead) start_fetch(node, command);
  });
}

void Net::start_fetch(Node& node, const StartFetch& command) {
  const auto it = node.fetches.find(command.fetch);
  if (it == node.fetches.end() || it->second.canceled) return;
  FetchEnd refusal{.kind = FetchEnd::Kind::throttled, .retry_after = {}, .is_quota = true};
  const auto refuse = [&] {
    node.fetches.erase(it);
    node.exchange->fetch_ended(now_, command.fetch, refusal);
    pump(node);
  };
  const auto is_served = [](const auto& entry) { return entry.second.next < entry.second.end; };
  if (std::ranges::count_if(node.fetches, is_served) == origin_.refuses_above) return refuse();
  if (auto& quota = origin_.quota; quota && !command.continues) {
    quota->left += to_seconds(now_ - quota->updated) / to_seconds(quota->period);
    quota->updated = now_;
    if (quota->left < 1) {
      if (quota->tells_wait)
        refusal.retry_after = from_seconds((1 - quota->left) * to_seconds(quota->period));
      return refuse();
    }
    --quota->left;
  }
  const unsigned status = origin_.refused.contains(node.number) ? 401 : origin_.status;
  if (status != 200) {
    using Kind = FetchEnd::Kind;
    const Kind kind = status == 401   ? Kind::unauthorized
                      : status == 404 ? Kind::not_found
                      : status == 429 ? Kind::throttled
                                      : Kind::failed;
    node.exchange->fetch_head(now_, command.fetch, {.status = status, .total_size = {}});
    node.fetches.erase(command.fetch);
    node.exchange->fetch_ended(now_, command.fetch, {.kind = kind, .retry_after = {}});
    pump(node);
    return;
  }
  const Blob& blob = blobs_.at(command.key.digest);
  FetchHead head{.status = 206, .total_size = blob.size};
  if (!origin_.has_length) head.total_size.reset();
  Fetch& fetch = it->second;
  if (origin_.has_range) {
    fetch.next = to_value(blob.layout.chunk_at(command.offset));
    const std::uint64_t last = std::max<std::uint64_t>(command.offset + command.length, 1) - 1;
    fetch.end =
        to_value(blob.layout.chunk_at(std::min(last, std::max<std::uint64_t>(blob.size, 1) - 1))) +
        1;
  } else {
    head.status = 200;
    head.whole = true;
    fetch.end = blob.layout.chunk_count();
  }
  node.exchange->fetch_head(now_, command.fetch, head);
  pump(node);
  fetch_step(node, command.fetch);
}

// One chunk over the origin's shared link, then the next.
void Net::fetch_step(Node& node, FetchId id) {
  const auto it = node.fetches.find(id);
  if (it == node.fetches.end() || it->second.canceled) return;
  const auto partial = node.partials.find(it->second.swarm);
  if (partial == node.partials.end()) return;
  if (it->second.next >= it->second.end) {
    node.fetches.erase(it);
    node.exchange->fetch_ended(now_, id, {.kind = FetchEnd::Kind::complete, .retry_after = {}});
    pump(node);
    return;
  }
  const ChunkIndex chunk{it->second.next};
  const std::uint64_t bytes = partial->second.layout.chunk_size(chunk);
  const bool is_shared = config_.connection_rate == 0;
  const double rate =
      (is_shared ? config_.upstream_rate : config_.connection_rate) / (it->second.crawls ? 100 : 1);
  const TimePoint begin = is_shared ? std::max(now_, origin_free_) : now_;
  for (std::uint64_t part = limits::block_bytes; config_.upstream_in_blocks && part < bytes;
       part += limits::block_bytes) {
    at(begin + transmission(part, rate) + config_.delay,
       [this, &node, id, chunk, part] { fetch_part(node, id, chunk, part); });
  }
  origin_free_ = begin + transmission(bytes, rate);
  at(origin_free_ + config_.delay, [this, &node, id, chunk, bytes] {
    if (node.dead || node.frozen) return;
    origin_.bytes_out += bytes;
    const auto fetch = node.fetches.find(id);
    if (fetch == node.fetches.end() || fetch->second.canceled) return;
    if (!node.partials.contains(fetch->second.swarm)) return;
    Partial& store = node.partials.at(fetch->second.swarm);
    const Variant variant = node.poisoned.value_or(origin_.variant);
    const SwarmId swarm = fetch->second.swarm;
    for (std::uint32_t at = 0; at < bytes; at += limits::block_bytes) {
      node.buffers[{swarm, chunk, fetch_source}].put(at, variant);
    }
    node.exchange->fetch_bytes(now_, id, chunk, static_cast<std::uint32_t>(bytes));
    pump(node);
    node.buffers.erase({swarm, chunk, fetch_source});
    store.chunks[chunk] = variant;
    ++fetch->second.next;
    const auto blocks = blocks_of(store.layout, chunk, {node.signs_true_hashes ? 0 : variant});
    const auto link =
        link_of(store.key, store.layout, chunk, variant, node.exchange->state_before(swarm, chunk));
    const auto signer = node.exchange->crec_signer(swarm);
    CHECK(signer.has_value() == (store.layout.size() >= limits::block_bytes));
    if (signer) CHECK(signer->sign(chunk, blocks, link).to_record().size() == record_bytes(link));
    fetch->second.received += bytes;
    node.exchange->fetch_progress(now_, id, fetch->second.received);
    pump(node);
    node.exchange->fetch_chunk(now_, id, chunk, blocks, ChunkVerdict::ok, link);
    pump(node);
    fetch_step(node, id);
  });
}

// Of a chunk that is not whole yet.
void Net::fetch_part(Node& node, FetchId id, ChunkIndex chunk, std::uint64_t bytes) {
  const auto fetch = node.fetches.find(id);
  if (node.dead || node.frozen || fetch == node.fetches.end() || fetch->second.canceled) return;
  node.buffers[{fetch->second.swarm, chunk, fetch_source}].put(
      static_cast<std::uint32_t>(bytes - limits::block_bytes),
      node.poisoned.value_or(origin_.variant));
  node.exchange->fetch_bytes(now_, id, chunk, static_cast<std::uint32_t>(bytes));
  node.exchange->fetch_progress(now_, id, fetch->second.received + bytes);
  pump(node);
}

void Net::carry(Node& node, CancelFetch command) {
  const auto it = node.fetches.find(command.fetch);
  if (it == node.fetches.end() || it->second.canceled || command.is_read) return;
  it->second.canceled = true;
  at(now_ + 10us, [this, &node, id = command.fetch] {
    if (node.dead) return;
    node.fetches.erase(id);
    node.exchange->fetch_ended(now_, id, {.kind = FetchEnd::Kind::canceled, .retry_after = {}});
    pump(node);
  });
}

}  // namespace waggle::transfer::testing
