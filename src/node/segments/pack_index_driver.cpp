// A replaced record is journalled as removed at once. Otherwise it would come back if the pack of
// its successor were lost.
#include "node/segments/pack_index_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "node/system/log_driver.hpp"

#include <utility>

namespace waggle::node {

void PackIndex::load(const std::function<bool(const Digest&)>& is_stored) {
  constexpr std::size_t file_bytes_max = 256 * limits::MiB;
  const auto text = read_file(file_.path(), file_bytes_max);
  if (!text) return;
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
  const bool is_whole = replay_pack_journal(
      as_bytes(*text), {add_entries, [this](DirectoryKey key) { unlist(key); }});
  file_ = AppendFile(file_.path(), 0600, text->size());
  is_open_ = is_whole && file_.open();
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
  write(frames);
}

void PackIndex::remove_record(DirectoryKey key) {
  if (!unlist(key)) return;
  Bytes frame;
  journal_removal(frame, key);
  write(frame);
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
  constexpr std::size_t journal_bytes_per_record_max = 48;
  for (std::size_t i = 0; i < partitions_per_upkeep && locations_.size() > record_count_; ++i) {
    swept_partition_ = (swept_partition_ + 1) % partition_count;
    locations_.erase_if(swept_partition_,
                        [this](const auto& entry) { return !packs_.contains(entry.second.pack); });
  }
  if (is_open_ && file_.size() > limits::MiB + journal_bytes_per_record_max * record_count_)
    rewrite();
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

void PackIndex::write(const Bytes& frames) {
  if (!is_open_ || !file_.append(frames)) rewrite();
}

void PackIndex::rewrite() {
  if (has_failed_) return;
  Bytes journal = to_bytes(as_bytes(pack_journal_header));
  for (const auto& [id, entries] : entries_by_pack()) {
    if (const auto& head = packs_.at(id).head) journal_pack(journal, *head, entries);
  }
  const auto written = file_.replace(std::string(as_text(journal)));
  is_open_ = written.has_value();
  if (is_open_) return;
  has_failed_ = true;
  // Without its removals, the old journal would bring outdated records back.
  ::unlink(file_.path().c_str());
  logger(LogModule::objects)
      .warn("cannot write {}: {}; after a restart, small objects are fetched again. Check the disk",
            file_.path(), written.error().message());
}

}  // namespace waggle::node
