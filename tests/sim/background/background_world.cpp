// The first three nodes are the seeds, and are never replaced.
#include "sim/background/background_world.hpp"

#include "base/assert.hpp"
#include "node/names/name_records.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace waggle::sim {
namespace {

using namespace std::chrono_literals;

constexpr NodeIndex seed_count = 3;
constexpr int blobs_per_node = 10;
constexpr int directory_keys_per_node = 500;
constexpr NodeIndex name_writers_max = 20;
constexpr const char* read_key = "dataset/shard";

Digest digest_of(const std::string& name) { return sha256_of(as_bytes(name)); }

}  // namespace

void BackgroundWorld::Totals::add(const Node& node) {
  wire_bytes += node.wire_bytes();
  for (std::size_t i = 0; i < counts.size(); ++i) {
    counts.at(i).bytes += node.core().background_traffic().counts().at(i).bytes;
    counts.at(i).packets += node.core().background_traffic().counts().at(i).packets;
  }
}

BackgroundWorld::BackgroundWorld(std::size_t node_count, std::uint64_t seed)
    : buckets_{Prng(seed)},
      sim_({.node_count = node_count, .seed = seed, .check_every = 0, .tests_links = true}),
      members_(node_count) {
  buckets_.trouble_share = 0;
  buckets_.objects[read_key] = 1;
  sim_.set_app_handler([this](NodeIndex index, const gossip::AppMessage& message) {
    const Member& member = members_[index];
    if (!member.bucket) return;
    const auto kind = static_cast<node::AppKind>(message.kind);
    if (kind == node::AppKind::objects) return member.objects->receive(message);
    if (kind == node::AppKind::names) return member.names->receive(message);
    member.bucket->receive(message);
  });
  await_link_tests();
  WAGGLE_ASSERT(sim_.run_until(converged, 300s));
  for (NodeIndex index = 0; index < node_count; ++index) start_services(index);
  sim_.run_for(10s);
  for (NodeIndex index = 0; index < node_count; ++index)
    sim_.at_node(index, 10ms * index, [this, index](Node&) { fill(index); });
  sim_.run_for(10ms * node_count + 5s);
  for (const Member& member : members_)
    WAGGLE_ASSERT(member.objects->core().status().objects == node_count);
}

void BackgroundWorld::await_link_tests() {
  for (std::size_t untested = sim_.size(); untested > 0;) {
    WAGGLE_ASSERT(sim_.now() < TimePoint(5min));
    sim_.run_for(50ms);
    std::size_t testers = untested = 0;
    for (NodeIndex index = 0; index < sim_.size(); ++index) {
      const Node& node = *sim_.node(index);
      if (node.core().exchange().stats().link_rate > 0) continue;
      ++untested;
      if (node.has_tested_link()) ++testers;
    }
    testers_max_ = std::max(testers_max_, testers);
  }
}

void BackgroundWorld::start_services(NodeIndex index) {
  Node& node = *sim_.node(index);
  Member& member = members_[index];
  objects::TableConfig config;
  config.self = node.core().self();
  config.id_key = IdKey::for_cluster("waggle");
  config.seed = buckets_.prng.next();
  member.bucket = std::make_unique<BucketNode>(node, buckets_, member.disk);
  member.objects = std::make_unique<TableMember>(node, node::AppKind::objects, config);
  member.names = std::make_unique<TableMember>(node, node::AppKind::names,
                                               node::NameRecords::configure(config));
}

void BackgroundWorld::fill(NodeIndex index) {
  Node& node = *sim_.node(index);
  Member& member = members_[index];
  const std::string name = fmt::format("{}-{}", index, sim_.life_of(index));
  for (int i = 0; i < blobs_per_node; ++i) {
    node.core().inventory().content_found(node.now(), digest_of(fmt::format("{}/{}", name, i)),
                                          limits::MiB, node.now());
  }
  node.wake();
  for (int i = 0; i < directory_keys_per_node; ++i)
    member.bucket->hold(fmt::format("{}/{}", name, i));
  content::StoredObject object{limits::MiB, name, 0, {}, {{digest_of(name), limits::MiB}}, {}};
  member.objects->add_blob(digest_of(name));
  member.objects->input([&](objects::TableCore& core, TimePoint now) {
    core.put(now, "local", std::to_string(index), std::move(object), name, [](const auto&) {});
  });
  if (index < name_writers_max) {
    member.names->input([&](objects::TableCore& core, TimePoint now) {
      node::NameRecords::write(core, now, {{node::RecordKind::pin, name, Bytes(100)}},
                               [](const auto&) {});
    });
  }
  read(index);
}

void BackgroundWorld::read(NodeIndex index) {
  members_[index].bucket->get(read_key, [this](const ReadOutcome& outcome) {
    ++read_count_;
    if (outcome.source == ReadOutcome::Source::cache) ++cached_count_;
  });
}

void BackgroundWorld::replace_one() {
  const auto index =
      static_cast<NodeIndex>(seed_count + buckets_.prng.below(sim_.size() - seed_count));
  if (sim_.node(index) == nullptr) return;
  if (++replaced_count_ % 2 == 0) sim_.node(index)->leave();
  departed_.add(*sim_.node(index));
  sim_.faults().power_off(index);
  members_[index] = {};
  sim_.faults().reinstall(index);
  // A machine that replaces another takes longer to boot than the others take to notice.
  sim_.events().after(30s, [this, index] {
    sim_.faults().restart(index);
    start_services(index);
  });
}

void BackgroundWorld::run(Load load, Duration time) {
  for (const TimePoint end = sim_.now() + time; sim_.now() < end; sim_.run_for(1s)) {
    if (load.churns) replacements_due_ += static_cast<double>(sim_.size()) / 100 / 60;
    for (; replacements_due_ >= 1; --replacements_due_) replace_one();
    for (NodeIndex index = 0; load.reads && index < sim_.size(); ++index) {
      const Duration delay = std::chrono::microseconds(buckets_.prng.below(1'000'000));
      if (sim_.node(index) != nullptr)
        sim_.at_node(index, delay, [this, index](Node&) { read(index); });
    }
  }
}

BackgroundWorld::Totals BackgroundWorld::totals() {
  Totals sum = departed_;
  for (NodeIndex index = 0; index < sim_.size(); ++index) {
    if (const Node* node = sim_.node(index)) sum.add(*node);
  }
  return sum;
}

TrafficRates BackgroundWorld::measure(Load load, Duration warm_up, Duration time) {
  run(load, warm_up);
  const Totals before = totals();
  std::vector<std::pair<std::uint64_t, std::uint64_t>> lives_and_bytes;
  for (NodeIndex index = 0; index < sim_.size(); ++index) {
    const Node* node = sim_.node(index);
    lives_and_bytes.emplace_back(sim_.life_of(index), node != nullptr ? node->wire_bytes() : 0);
  }
  read_count_ = cached_count_ = 0;
  run(load, time);
  const Totals after = totals();
  const auto rate = [&](std::uint64_t count) {
    return static_cast<double>(count) / to_seconds(time) / static_cast<double>(sim_.size());
  };
  TrafficRates rates;
  for (std::size_t i = 0; i < after.counts.size(); ++i) {
    rates.protocols.at(i) = {rate(after.counts.at(i).bytes - before.counts.at(i).bytes),
                             rate(after.counts.at(i).packets - before.counts.at(i).packets)};
  }
  rates.wire_bytes = rate(after.wire_bytes - before.wire_bytes);
  for (NodeIndex index = 0; index < sim_.size(); ++index) {
    const auto [life, bytes] = lives_and_bytes[index];
    if (sim_.node(index) == nullptr || sim_.life_of(index) != life) continue;
    const auto sent = static_cast<double>(sim_.node(index)->wire_bytes() - bytes);
    rates.wire_bytes_max = std::max(rates.wire_bytes_max, sent / to_seconds(time));
  }
  if (read_count_ > 0)
    rates.cached_share = static_cast<double>(cached_count_) / static_cast<double>(read_count_);
  return rates;
}

std::optional<Duration> BackgroundWorld::time_read(NodeIndex index) {
  const TimePoint began = sim_.now();
  std::optional<TimePoint> ended;
  bool is_cached = false;
  members_[index].bucket->get(read_key, [&](const ReadOutcome& outcome) {
    ended = sim_.now();
    is_cached = outcome.source == ReadOutcome::Source::cache;
  });
  while (!ended) sim_.run_for(1ms);
  return is_cached ? std::optional(*ended - began) : std::nullopt;
}

Duration BackgroundWorld::time_write(NodeIndex index) {
  const TimePoint began = sim_.now();
  std::optional<TimePoint> ended;
  members_[index].bucket->write("checkpoint", 1, [&](bool) { ended = sim_.now(); });
  while (!ended) sim_.run_for(1ms);
  return *ended - began;
}

}  // namespace waggle::sim
