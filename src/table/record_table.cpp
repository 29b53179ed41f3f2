// Every change is an erase and an insert, so each index is maintained in two places only.
#include "table/record_table.hpp"

namespace waggle::objects {
namespace {

/// Beyond this the oldest location of a replaced object's piece is forgotten.
constexpr std::size_t retired_locations_max = 65'536;

std::uint64_t digest_prefix(const Digest& digest) { return load_le<std::uint64_t>(digest.bytes()); }

}  // namespace

void RecordTable::assign(Record record, bool is_held) {
  if (const auto old = entries_.find(record.name); old != entries_.end())
    erase(old, old->second->record.version != record.version);
  const std::uint64_t name_hash = hash_of_name(record.name);
  auto entry = std::make_unique<Entry>(Entry{std::move(record), is_held, name_hash, nullptr});
  const Record& added = entry->record;
  entry->next_in_bucket = std::exchange(toggle_hash(*entry).first, entry.get());
  if (added.object) objects_.emplace(added.name, &added);
  if (!added.object) tombstones_.emplace(added.version.clock, added.name);
  for (const Piece& piece : added.pieces()) {
    for (const NodeId& holder : added.holders) ++locations_[{digest_prefix(piece.digest), holder}];
    if (is_held) held_pieces_.emplace(digest_prefix(piece.digest), added.name);
  }
  count(*entry, +1);
  entries_.emplace(added.name, std::move(entry));
}

void RecordTable::erase_oldest_tombstone() {
  erase(entries_.find(tombstones_.begin()->second), false);
}

void RecordTable::erase(Entries::iterator position, bool is_retired) {
  const Entry& entry = *position->second;
  const Record& record = entry.record;
  Entry** link = &toggle_hash(entry).first;
  while (*link != &entry) link = &(*link)->next_in_bucket;
  *link = entry.next_in_bucket;
  objects_.erase(record.name);
  if (!record.object) tombstones_.erase({record.version.clock, record.name});
  for (const Piece& piece : record.pieces()) {
    if (entry.is_held) held_pieces_.erase({digest_prefix(piece.digest), record.name});
    for (const NodeId& holder : record.holders) {
      const Location location{digest_prefix(piece.digest), holder};
      if (is_retired) {
        retired_.push_back(location);
      } else {
        forget_location(location);
      }
    }
  }
  for (; retired_.size() > retired_locations_max; retired_.pop_front())
    forget_location(retired_.front());
  count(entry, -1);
  entries_.erase(position);
}

RecordTable::Bucket& RecordTable::toggle_hash(const Entry& entry) {
  const Record& record = entry.record;
  buckets_.resize(bucket_count);
  const std::size_t index = entry.name_hash % bucket_count;
  buckets_[index].hash ^= record.hash;
  range_hashes_[index / buckets_per_range] ^= record.hash;
  root_hash_ ^= record.hash;
  return buckets_[index];
}

void RecordTable::count(const Entry& entry, int sign) {
  const auto add = [sign](std::uint64_t& total, std::uint64_t amount) {
    total = sign > 0 ? total + amount : total - amount;
    return total;
  };
  const Record& record = entry.record;
  add(totals_.encoded_bytes, record.encoded_bytes);
  add(record.object ? totals_.objects : totals_.tombstones, 1);
  add(record.object ? totals_.object_memory_bytes : totals_.tombstone_memory_bytes,
      memory_bytes(record));
  if (!record.object) return;
  const auto space = spaces_.try_emplace(std::string(space_of(record.name))).first;
  add(space->second.bytes, record.object->size);
  if (add(space->second.objects, 1) == 0) spaces_.erase(space);
  if (record.holders.empty()) {
    if (!content::ObjectTable::is_internal(space_of(record.name))) add(totals_.inline_objects, 1);
    return;
  }
  if (add(holder_sets_[record.holders], 1) == 0) holder_sets_.erase(record.holders);
  if (!entry.is_held) return;
  add(totals_.held_objects, 1);
  add(totals_.held_bytes, record.object->size);
}

void RecordTable::forget_location(const Location& location) {
  const auto found = locations_.find(location);
  if (--found->second == 0) locations_.erase(found);
}

const RecordTable::Entry* RecordTable::find(std::string_view name) const {
  const auto found = entries_.find(name);
  return found == entries_.end() ? nullptr : found->second.get();
}

const RecordTable::Entry* RecordTable::find_by_hash(std::uint64_t name_hash) const {
  const Entry* entry = first_in_bucket(name_hash % bucket_count);
  while (entry != nullptr && entry->name_hash != name_hash) entry = entry->next_in_bucket;
  return entry;
}

std::vector<const RecordTable::Entry*> RecordTable::held_with(const Digest& digest) const {
  const std::uint64_t prefix = digest_prefix(digest);
  std::vector<const Entry*> found;
  for (auto next = held_pieces_.lower_bound({prefix, {}});
       next != held_pieces_.end() && next->first == prefix; ++next)
    found.push_back(find(next->second));
  return found;
}

std::vector<NodeId> RecordTable::holders_of(const Digest& digest) const {
  const std::uint64_t prefix = digest_prefix(digest);
  std::vector<NodeId> nodes;
  for (auto next = locations_.lower_bound({prefix, NodeId{}});
       next != locations_.end() && next->first.first == prefix; ++next)
    nodes.push_back(next->first.second);
  return nodes;
}

std::uint64_t RecordTable::bucket_hash(std::size_t bucket) const {
  return buckets_.empty() ? 0 : buckets_[bucket].hash;
}

const RecordTable::Entry* RecordTable::first_in_bucket(std::size_t bucket) const {
  return buckets_.empty() ? nullptr : buckets_[bucket].first;
}

// The constants are the sizes of the containers' nodes on a 64-bit machine, with malloc's overhead.
std::uint64_t RecordTable::memory_bytes(const Record& record) {
  const std::uint64_t entry = 208 + record.name.size();
  if (!record.object) return entry + 64;
  const StoredObject& object = *record.object;
  std::uint64_t bytes = entry + 208 + object.etag.size() + object.inline_bytes.size();
  for (const auto& [name, value] : object.headers) bytes += 80 + name.size() + value.size();
  return bytes + 16 * record.holders.size() +
         object.pieces.size() * (80 + 80 * record.holders.size());
}

}  // namespace waggle::objects
