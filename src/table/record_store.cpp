// A new version releases the old one's pieces. A new revision does not: the node keeps its copy
// until the holders of that revision have confirmed theirs (see Repairer).
#include "table/record_store.hpp"

#include <algorithm>
#include <chrono>

namespace waggle::objects {

Result<JournalSummary> RecordStore::load(ByteView file) {
  std::uint64_t newest_clock = 0;
  auto summary = read_journal(file, [&](const Record& record, bool is_held) {
    newest_clock = std::max(newest_clock, record.version.clock);
    apply(record, is_held);
    changed_.clear();
  });
  if (!summary) return summary;
  context_.clock().assume(context_.now(), newest_clock >> clock_counter_bits);
  journal_.resume(*summary);
  restore_state(*summary);
  trim_tombstones();
  return summary;
}

void RecordStore::restore_state(const JournalSummary& summary) {
  state_.is_partial = summary.state ? summary.state->is_partial : table_.entries().empty();
  if (summary.damaged_bytes > 0) {  // it may lack records that its history names
    state_.is_partial = true;
    return;
  }
  if (summary.state) {
    state_ = *summary.state;
  } else if (!table_.entries().empty()) {  // of a release that wrote under the node's id
    state_.writer = context_.self().prefix();
    note_received({context_.agreed_ms() << clock_counter_bits, state_.writer});
  }
  if (const std::uint64_t clock = history().received_from(state_.writer); clock > 0)
    context_.versions().resume({clock, state_.writer});
}

Version RecordStore::note_own_writes() {
  const Version settled = context_.versions().settled();
  state_.writer = settled.writer;
  note_received(settled);
  return settled;
}

bool RecordStore::was_deleted(const Record& record) const {
  return history().proves_deleted(record) && table_.find(record.name) == nullptr;
}

bool RecordStore::merge(const Record& record) {
  if (was_deleted(record)) return false;
  const bool was_known = table_.find(record.name) != nullptr;
  if (!apply(record, false)) return false;
  trim_tombstones();
  const RecordTable::Entry* entry = table_.find(record.name);
  if (entry == nullptr && !was_known) return false;  // an expired tombstone with nothing to delete
  journal_.append_lazily(record, entry != nullptr && entry->is_held);
  return true;
}

void RecordStore::commit(std::vector<Record> records, std::function<void(Answer)> done) {
  if (std::erase_if(records, [this](const Record& record) { return was_deleted(record); }) > 0 &&
      records.empty())
    return done(Answer::superseded);
  for (const Record& record : records) {
    for (const Piece& piece : record.pieces()) context_.host().hold(piece.digest);
  }
  auto synced = [this, records, done = std::move(done)](bool is_durable) {
    Answer answer = is_durable ? Answer::done : Answer::no_room;
    for (const Record& record : records) {
      if (is_durable && !apply(record, record.has_holder(context_.self())) &&
          table_.find(record.name)->record.wins_over(record))
        answer = Answer::superseded;
      release_pieces(record);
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

void RecordStore::keep_copy(const RecordTable::Entry& entry) {
  journal_.append_lazily(entry.record, true);
  replace(entry.record, true);
}

// The tombstone replaces this version and no other.
void RecordStore::purge(const Record& record) {
  Record tombstone;
  tombstone.name = record.name;
  tombstone.version = record.version;
  tombstone.revision = UINT32_MAX;
  tombstone.seal();
  merge(tombstone);
}

void RecordStore::trim_tombstones() {
  const TableLimits& bounds = context_.config().limits;
  const auto age_max_ms =
      static_cast<std::uint64_t>(bounds.tombstone_age_max / std::chrono::milliseconds(1));
  const RecordTable::Totals& totals = table_.totals();
  while (totals.tombstones > 0) {
    const std::uint64_t clock = table_.oldest_tombstone_clock();
    if (totals.tombstones <= bounds.tombstones_max &&
        totals.tombstone_memory_bytes <= bounds.tombstone_bytes_max &&
        (clock >> clock_counter_bits) + age_max_ms >= context_.agreed_ms())
      return;
    state_.history.note_dropped_tombstone(clock);
    table_.erase_oldest_tombstone();
  }
}

void RecordStore::check_all_copies() {
  if (std::exchange(knows_copies_, true)) return;
  for (const auto& [name, entry] : table_.entries()) {
    if (entry->is_held && !check_copy(*entry)) changed_.emplace_back(name);
  }
}

// Pieces are restored from the first on, so the last one is the likeliest to be missing.
bool RecordStore::check_copy(const RecordTable::Entry& entry) {
  const bool has_copy =
      std::ranges::all_of(entry.record.pieces().rbegin(), entry.record.pieces().rend(),
                          [this](const Piece& piece) { return context_.host().has(piece); });
  set_lacking(entry.name_hash, entry.is_held && !has_copy);
  return has_copy;
}

void RecordStore::piece_lost(const Digest& digest) {
  for (const RecordTable::Entry* entry : table_.held_with(digest)) {
    if (!lacking_.contains(entry->name_hash) && !check_copy(*entry))
      changed_.push_back(entry->record.name);
  }
}

void RecordStore::set_lacking(std::uint64_t name_hash, bool is_lacking) {
  const bool has_changed =
      is_lacking ? lacking_.insert(name_hash).second : lacking_.erase(name_hash) > 0;
  if (has_changed) lacking_hash_ ^= name_hash;
}

bool RecordStore::apply(const Record& record, bool has_copy) {
  const RecordTable::Entry* old = table_.find(record.name);
  const bool is_same_version = old != nullptr && old->record.version == record.version;
  if (old != nullptr && !record.wins_over(old->record)) {
    if (is_same_version && has_copy && old->is_held && knows_copies_) check_copy(*old);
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
    release_pieces(old->record);
    set_lacking(old->name_hash, false);
  }
  table_.assign(std::move(record), is_held);
  if (is_held && knows_copies_) check_copy(*table_.find(changed_.back()));
}

void RecordStore::release_pieces(const Record& record) {
  for (const Piece& piece : record.pieces())
    context_.host().release(piece.digest, record.object->size);
}

}  // namespace waggle::objects
