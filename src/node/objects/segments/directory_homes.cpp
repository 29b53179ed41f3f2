// Node ids are hashes of public keys, so one mixing step gives an even score.
#include "node/objects/segments/directory_homes.hpp"

#include "base/prng.hpp"

#include <utility>

namespace waggle::node {

bool DirectoryHomes::set_members(std::vector<Member> members) {
  if (members == members_) return false;
  members_ = std::move(members);
  ++generation_;
  return true;
}

const DirectoryHomes::Partition& DirectoryHomes::ranked(std::size_t partition) {
  Partition& entry = partitions_[partition];
  if (std::exchange(entry.generation, generation_) == generation_) return entry;
  std::array<std::pair<std::uint64_t, std::uint32_t>, 2> best{};
  const std::uint64_t salt = mix_seed(partition);
  for (std::uint32_t i = 0; i < members_.size(); ++i) {
    std::pair score(mix_seed(load_le<std::uint64_t>(members_[i].id.bytes) ^ salt), i);
    if (score > best[0]) std::swap(score, best[0]);
    if (score > best[1]) best[1] = score;
  }
  entry.ranked = {best[0].second, best[1].second};
  return entry;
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

void DirectoryHomes::forget_published() {
  for (Partition& partition : partitions_) partition.told.reset();
}

}  // namespace waggle::node
