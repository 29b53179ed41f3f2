// A replaced record is journalled as removed at once. Otherwise it would come back if the pack of
// its successor were lost.
#include "node/objects/segments/pack_index_driver.hpp"

#include "base/limits.hpp"

#include <utility>

namespace waggle::node {

// Without its removals, an incomplete journal would bring outdated records back.
PackIndex::PackIndex(StateWriter& writer, std::string path)
    : journal_(writer, std::move(path),
               {.header = std::string(pack_journal_header),
                .file_bytes_max = 256 * limits::MiB,
                .loss = "fetches small objects again",
                .is_all_or_nothing = true},
               [this] { return snapshot(); }) {}

void PackIndex::load(const std::function<bool(const Digest&)>& is_stored) {
  std::map<Digest, PackId> ids;
  const auto add_entries = [&](const PackHead& head, std::span<const PackEntry> entries) {
    if (!is_stored(head.digest)) return;
    const auto [id, is_new] = ids.try_emplace(head.digest);
    if (is_new) packs_[id->second = add_pack()].head = head;
    for (const PackEntry& entry : entries) {
      unlist(entry.key);
      add_record(id->second, entry);
    }
  };
  static_cast<void>(journal_.load([&](ByteView file) {
    return replay_pack_journal(file, {add_entries, [this](DirectoryKey key) { unlist(key); }});
  }));
}

PackIndex::PackId PackIndex::add_pack() {
  packs_[++last_pack_] = {};
  return last_pack_;
}

void PackIndex::add_record(PackId pack, const PackEntry& entry) {
  remove_record(entry.key);
  locations_.find_or_add(entry.key) = {pack, entry.offset, entry.size};
  ++packs_.at(pack).record_count;
  ++record_count_;
}

void PackIndex::seal(PackId pack, const PackHead& head, std::vector<PackEntry> entries) {
  packs_.at(pack).head = head;
  std::erase_if(entries, [&](const PackEntry& entry) {
    const auto current = find(entry.key);
    return !current || current->pack != pack || current->offset != entry.offset;
  });
  Bytes frames;
  journal_pack(frames, head, entries);
  journal_.append(frames);
}

void PackIndex::remove_record(DirectoryKey key) {
  if (!unlist(key)) return;
  Bytes frame;
  journal_removal(frame, key);
  journal_.append(frame);
}

bool PackIndex::unlist(DirectoryKey key) {
  const auto location = find(key);
  if (!location) return false;
  locations_.erase(key);
  Pack& pack = packs_.at(location->pack);
  --pack.record_count;
  --record_count_;
  return pack.head.has_value();
}

void PackIndex::remove_pack(PackId pack) {
  if (const auto removed = packs_.extract(pack)) record_count_ -= removed.mapped().record_count;
}

void PackIndex::upkeep() {
  constexpr std::size_t partitions_per_upkeep = 128;
  for (std::size_t i = 0; i < partitions_per_upkeep && locations_.size() > record_count_; ++i) {
    swept_partition_ = (swept_partition_ + 1) % partition_count;
    locations_.erase_if(swept_partition_,
                        [this](const auto& entry) { return !packs_.contains(entry.second.pack); });
  }
}

std::optional<PackIndex::Location> PackIndex::find(DirectoryKey key) {
  const Location* location = locations_.find(key);
  if (location == nullptr || !packs_.contains(location->pack)) return std::nullopt;
  return *location;
}

void PackIndex::append_keys(std::size_t partition, std::vector<DirectoryKey>& keys) const {
  const bool are_all_current = locations_.size() == record_count_;
  for (const auto& [key, location] : locations_.part(partition)) {
    if (are_all_current || packs_.contains(location.pack)) keys.push_back(key);
  }
}

std::map<PackIndex::PackId, std::vector<PackEntry>> PackIndex::entries_by_pack() const {
  std::map<PackId, std::vector<PackEntry>> entries;
  for (std::size_t partition = 0; partition < partition_count; ++partition) {
    for (const auto& [key, location] : locations_.part(partition))
      entries[location.pack].push_back({key, location.offset, location.size});
  }
  std::erase_if(entries, [this](const auto& entry) { return !packs_.contains(entry.first); });
  return entries;
}

// First gathers the entries by pack, then encodes them. A pack that is sealed in between is among
// the journal's later changes.
JournalSnapshot PackIndex::snapshot() const {
  constexpr std::size_t entries_per_part = 16'384;
  return [this, partition = std::size_t{0},
          gathered = std::map<PackId, std::vector<PackEntry>>()](Bytes& out) mutable {
    std::size_t count = 0;
    for (; partition < partition_count && count < entries_per_part; ++partition) {
      for (const auto& [key, location] : locations_.part(partition)) {
        const auto pack = packs_.find(location.pack);
        if (pack != packs_.end() && pack->second.head)
          gathered[location.pack].push_back({key, location.offset, location.size});
        ++count;
      }
    }
    while (!gathered.empty() && count < entries_per_part) {
      const auto entries = gathered.extract(gathered.begin());
      if (const auto pack = packs_.find(entries.key()); pack != packs_.end())
        journal_pack(out, pack->second.head.value_or(PackHead()), entries.mapped());
      count += entries.mapped().size();
    }
    return partition < partition_count || !gathered.empty();
  };
}

}  // namespace waggle::node
