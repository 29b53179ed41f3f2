// Node ids are hashes of public keys, so one mixing step gives an even score.
#include "node/objects/segments/directory_homes.hpp"

#include "base/prng.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace waggle::node {

// Ranking all partitions anew would cost 4 million steps for each change among 1,000 members.
bool DirectoryHomes::set_members(std::vector<Member> members) {
  if (members == members_) return false;
  constexpr std::uint32_t gone = UINT32_MAX;
  const std::vector<Member> before = std::exchange(members_, std::move(members));
  std::vector<std::uint32_t> moved(before.size(), gone);
  std::vector<std::uint32_t> joined;
  for (std::uint32_t i = 0; i < members_.size(); ++i) {
    const auto old = std::ranges::lower_bound(before, members_[i].id, {}, &Member::id);
    if (old != before.end() && old->id == members_[i].id) {
      moved[static_cast<std::size_t>(old - before.begin())] = i;
    } else {
      joined.push_back(i);
    }
  }
  for (std::size_t partition = 0; partition < partition_count; ++partition) {
    Partition& entry = partitions_[partition];
    if (!entry.is_ranked) continue;
    entry.ranked = {moved[entry.ranked[0]], moved[entry.ranked[1]]};
    entry.is_ranked = entry.ranked[0] != gone && entry.ranked[1] != gone;
    if (entry.is_ranked && !joined.empty()) rank(partition, joined);
  }
  return true;
}

const DirectoryHomes::Partition& DirectoryHomes::ranked(std::size_t partition) {
  Partition& entry = partitions_[partition];
  if (std::exchange(entry.is_ranked, true)) return entry;
  std::vector<std::uint32_t> others(members_.size() - 1);
  std::iota(others.begin(), others.end(), 1U);
  entry.ranked = {0, 0};
  rank(partition, others);
  return entry;
}

void DirectoryHomes::rank(std::size_t partition, std::span<const std::uint32_t> candidates) {
  const std::uint64_t salt = mix_seed(partition);
  const auto score_of = [&](std::uint32_t i) {
    return std::pair(mix_seed(load_le<std::uint64_t>(members_[i].id.bytes) ^ salt), i);
  };
  std::array<std::uint32_t, 2>& ranked = partitions_[partition].ranked;
  std::array best{score_of(ranked[0]), score_of(ranked[1])};
  if (ranked[0] == ranked[1]) best[1].first = 0;
  for (const std::uint32_t candidate : candidates) {
    auto score = score_of(candidate);
    if (score > best[0]) std::swap(score, best[0]);
    if (score > best[1]) best[1] = score;
  }
  ranked = {best[0].second, best[1].second};
}

std::array<NodeId, 2> DirectoryHomes::of(std::size_t partition) {
  const Partition& entry = ranked(partition);
  return {members_[entry.ranked[0]].id, members_[entry.ranked[1]].id};
}

std::optional<DirectoryHomes::Batch> DirectoryHomes::next_batch(
    const KeySource& source, const std::function<bool(const NodeId&)>& is_silent) {
  std::optional<Batch> batch;
  for (std::size_t partition = 0; partition < partition_count; ++partition) {
    const Member& home = members_[ranked(partition).ranked[0]];
    if (partitions_[partition].told == home || (batch ? batch->home != home : is_silent(home.id)))
      continue;
    if (!batch) batch = Batch{home};
    batch->partitions.push_back(partition);
    source(partition, batch->keys);
    if (batch->keys.size() >= batch_keys) break;
    if (batch->keys.empty()) published(*std::exchange(batch, std::nullopt));
  }
  return batch;
}

void DirectoryHomes::published(const Batch& batch) {
  for (const std::size_t partition : batch.partitions) partitions_[partition].told = batch.home;
}

void DirectoryHomes::forget_next_home(std::uint64_t start) {
  const Member& home = members_[(start + turn_count_++) % members_.size()];
  for (Partition& partition : partitions_) {
    if (partition.told == home) partition.told.reset();
  }
}

}  // namespace waggle::node
