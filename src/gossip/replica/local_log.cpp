// Admission of local records, the clock of names, and journal entries.
#include "gossip/replica/local_log.hpp"

#include "base/limits.hpp"
#include "base/queue.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

namespace waggle::gossip {

void LocalLog::restore(ReplicaSet& replicas, const ToldLog& previous) {
  if (previous.seq > 0) unconfirmed_ = replicas.restore_own(previous);
}

bool LocalLog::drop_unconfirmed(TimePoint now, ReplicaSet& replicas) {
  const std::set<Id64> ids = std::exchange(unconfirmed_, {});
  for (const Id64 id : ids) replicas.drop_own(now, id);
  return !ids.empty();
}

bool LocalLog::announce(TimePoint now, ReplicaSet& replicas, const Digest& digest,
                        std::uint64_t size) {
  const Id64 id = id64_of(replicas.origins().key(), digest);
  const Replica& own = replicas.self()->second;
  if (unconfirmed_.erase(id) > 0 && replicas.confirm_own(id, {digest, size})) return false;
  if (replicas.index().holds(id, digest, own.slot)) return false;
  const bool allowed = !replicas.index().holds(id, own.slot) &&
                       own.log.id_count() < limits::ids_per_origin_max &&
                       size <= limits::blob_bytes_max;
  if (allowed && replicas.add_own(now, id, {digest, size})) return true;
  ++stats_.refused_facts;
  return false;
}

bool LocalLog::withdraw(TimePoint now, ReplicaSet& replicas, const Digest& digest) {
  const Id64 id = id64_of(replicas.origins().key(), digest);
  if (!replicas.index().holds(id, digest, replicas.self()->second.slot)) return false;
  replicas.drop_own(now, id);
  return true;
}

bool LocalLog::announce_name(TimePoint now, ReplicaSet& replicas, const NameRecord& record,
                             std::uint64_t hlc_ms) {
  if (record.media_type.size() > limits::media_type_bytes_max || hlc_ms > limits::hlc_ms_max ||
      record.size > limits::blob_bytes_max) {
    ++stats_.refused_names;
    return false;
  }
  // Hybrid logical clock: this observation follows the known one, even if the wall clocks disagree.
  const SignedName* const known = replicas.names().find(record.key64);
  if (known != nullptr && hlc_ms > 0) {
    if (known->record == record && known->hlc_ms + name_refresh_ms > hlc_ms) return false;
    hlc_ms = std::clamp(known->hlc_ms + 1, hlc_ms, limits::hlc_ms_max);
  }
  if (!append_name(now, replicas, record, hlc_ms)) return false;
  if (++announced_name_count_ % (limits::names_per_origin_max / 4) != 0) return true;
  for (const std::uint64_t key : held_names_) {
    const SignedName* const held = replicas.names().find(key);
    if (held != nullptr && held->author == replicas.self()->first) renew_name(now, replicas, *held);
  }
  return true;
}

bool LocalLog::hold_names(TimePoint now, ReplicaSet& replicas, std::vector<std::uint64_t> keys) {
  held_names_ = std::move(keys);
  bool has_appended = false;
  for (const std::uint64_t key : held_names_) {
    const SignedName* const held = replicas.names().find(key);
    if (held == nullptr) continue;
    // A node that joins cannot verify a name whose author has gone.
    const auto author = replicas.origins().find(held->author);
    if (author == replicas.origins().end() || !author->second.live ||
        replicas.names().is_near_eviction(key))
      has_appended = renew_name(now, replicas, *held) || has_appended;
  }
  return has_appended;
}

bool LocalLog::renew_name(TimePoint now, ReplicaSet& replicas, const SignedName& name) {
  return append_name(now, replicas, name.record, std::min(name.hlc_ms + 1, limits::hlc_ms_max));
}

bool LocalLog::append_name(TimePoint now, ReplicaSet& replicas, const NameRecord& record,
                           std::uint64_t hlc_ms) {
  auto name = std::make_shared<SignedName>();
  name->record = record;
  name->author = replicas.self()->first;
  name->hlc_ms = hlc_ms;
  if (!replicas.names().is_newer(*name)) return false;
  name->signature = identity_.sign(name_signed_bytes(replicas.origins().key(), *name));
  replicas.add_own_name(now, name);
  return true;
}

bool LocalLog::restart(ReplicaSet& replicas, std::uint64_t incarnation) {
  replicas.restart_own(incarnation);
  rewind();
  return replicas.self()->second.log.seq() > 0;
}

std::optional<LocalLog::Batch> LocalLog::take_batch(TimePoint now, ReplicaSet& replicas) {
  const AnnouncementLog& log = replicas.self()->second.log;
  if (log.seq() == sent_seq_) return std::nullopt;
  const std::uint64_t first_seq = std::exchange(sent_seq_, log.seq()) + 1;
  replicas.mark_own_sent();
  if (first_seq < log.first_kept()) {
    queue_journal_entry(replicas, first_seq, {});
    return replicas.origins().wire_state(replicas.self());
  }
  LogSlice slice = replicas.slice_from(now, replicas.self(), first_seq);
  queue_journal_entry(replicas, first_seq, slice.records);
  return slice;
}

void LocalLog::queue_journal_entry(const ReplicaSet& replicas, std::uint64_t first_seq,
                                   const std::vector<Record>& records) {
  const Replica& own = replicas.self()->second;
  // A log that opens with BASE continues the set that is already in the journal.
  const bool whole =
      records.empty() || (first_seq == 1 && !std::holds_alternative<Base>(records.front()));
  LogTold entry{own.log.incarnation(), own.log.seq(), whole, {}, {}};
  if (whole) {
    entry.held = replicas.index().ids_of(own.slot);
    journal_entries_.clear();  // superseded
  } else {
    std::map<Id64, bool> held_after;
    for (const Record& record : records) {
      if (const auto* have = std::get_if<Have>(&record)) {
        held_after[have->id] = true;
      } else if (const auto* defined = std::get_if<DefinedHave>(&record)) {
        held_after[id64_of(replicas.origins().key(), defined->definition.digest)] = true;
      } else if (const auto* drop = std::get_if<Drop>(&record)) {
        held_after[drop->id] = false;
      }
    }
    for (const auto& [id, held] : held_after) (held ? entry.held : entry.dropped).push_back(id);
  }
  // The queue fills only if the caller never polls it, as in tests of a single core.
  if (journal_entries_.size() < limits::told_changes_max) {
    journal_entries_.push_back(std::move(entry));
  }
}

std::optional<LogTold> LocalLog::poll_journal_entry() { return take_front(journal_entries_); }

}  // namespace waggle::gossip
