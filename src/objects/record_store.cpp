// A new version releases the old one's pieces. A new revision does not: the node keeps its copy
// until the holders of that revision have confirmed theirs (see Repairer).
#include "objects/record_store.hpp"

#include <chrono>

namespace waggle::objects {

Result<JournalSummary> RecordStore::load(ByteView file) {
  auto summary = read_journal(file, [this](const Record& record, bool is_held) {
    apply(record, is_held);
    changed_.clear();
  });
  if (summary) journal_.resume(*summary);
  trim_tombstones();
  return summary;
}

bool RecordStore::merge(const Record& record) {
  const bool was_known = table_.find(record.name) != nullptr;
  if (!apply(record, false)) return false;
  trim_tombstones();
  const RecordTable::Entry* entry = table_.find(record.name);
  if (entry == nullptr && !was_known) return false;  // an expired tombstone with nothing to delete
  journal_.append_lazily(record, entry != nullptr && entry->is_held);
  return true;
}

void RecordStore::commit(std::vector<Record> records, std::function<void(Answer)> done) {
  for (const Record& record : records) {
    for (const Piece& piece : record.pieces()) context_.host().hold(piece.digest);
  }
  auto synced = [this, records, done = std::move(done)](bool is_durable) {
    Answer answer = is_durable ? Answer::done : Answer::no_room;
    for (const Record& record : records) {
      if (is_durable && !apply(record, record.has_holder(context_.self())) &&
          table_.find(record.name)->record.wins_over(record))
        answer = Answer::superseded;
      for (const Piece& piece : record.pieces()) context_.host().release(piece.digest);
    }
    trim_tombstones();
    done(answer);
  };
  journal_.append_and_sync(records, std::move(synced));
}

void RecordStore::release_surplus(const Record& record) {
  const RecordTable::Entry* entry = table_.find(record.name);
  if (entry != nullptr && entry->record.hash == record.hash && !record.has_holder(context_.self()))
    replace(record, false);
}

void RecordStore::trim_tombstones() {
  const TableLimits& bounds = context_.config().limits;
  const auto age_max_ms =
      static_cast<std::uint64_t>(bounds.tombstone_age_max / std::chrono::milliseconds(1));
  const RecordTable::Totals& totals = table_.totals();
  while (totals.tombstones > 0) {
    const std::uint64_t written_ms = table_.oldest_tombstone_clock() >> clock_counter_bits;
    if (totals.tombstones <= bounds.tombstones_max &&
        totals.tombstone_memory_bytes <= bounds.tombstone_bytes_max &&
        written_ms + age_max_ms >= context_.host().wall_ms())
      return;
    table_.erase_oldest_tombstone();
  }
}

bool RecordStore::apply(const Record& record, bool has_copy) {
  context_.observe_clock(record.version.clock);
  const RecordTable::Entry* old = table_.find(record.name);
  const bool is_same_version = old != nullptr && old->record.version == record.version;
  if (old != nullptr && !record.wins_over(old->record)) {
    if (is_same_version && has_copy && !old->is_held) replace(old->record, true);
    return false;
  }
  replace(record,
          has_copy || record.has_holder(context_.self()) || (is_same_version && old->is_held));
  return true;
}

void RecordStore::replace(Record record, bool is_held) {
  is_held = is_held && !record.pieces().empty();
  if (is_held) {
    for (const Piece& piece : record.pieces()) context_.host().hold(piece.digest);
    changed_.push_back(record.name);
  }
  if (const RecordTable::Entry* old = table_.find(record.name); old != nullptr && old->is_held) {
    for (const Piece& piece : old->record.pieces()) context_.host().release(piece.digest);
  }
  table_.assign(std::move(record), is_held);
}

}  // namespace waggle::objects
