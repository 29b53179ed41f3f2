// Applies membership changes, records, whole sets and snapshots to the logs and the index.
#include "gossip/replica/replica_set.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "base/prng.hpp"
#include "base/timer_table.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace waggle::gossip {
namespace {

/// Collects slots to clear. Clearing scans the whole index, so one pass serves all of them.
class SlotCleanup {
 public:
  /// Ends the replica's transition, if any, and adds the entries of the previous incarnation.
  void end_transition(Replica& replica) {
    if (!replica.transition) return;
    if (replica.old_slot) {
      release(*replica.old_slot);
      replica.old_slot.reset();
    } else if (replica.log.seq() == 0) {
      cleared_.push_back(replica.slot);  // the new log never began
    }
    replica.transition.reset();
  }
  /// Adds a slot that is freed after it is cleared.
  void release(NodeSlot slot) {
    cleared_.push_back(slot);
    released_.push_back(slot);
  }
  void run(TimePoint now, ContentIndex& index, NodeSlots& slots) const {
    if (cleared_.empty()) return;
    index.clear(cleared_);
    for (const NodeSlot slot : released_) slots.release(now, slot);
  }

 private:
  std::vector<NodeSlot> cleared_;
  std::vector<NodeSlot> released_;
};

/// Shows or hides the replica's index entries in lookups, according to its liveness.
void update_live_mask(NodeSlots& slots, const Replica& replica) {
  slots.set_live(replica.slot, replica.live);
  if (replica.old_slot) slots.set_live(*replica.old_slot, replica.live);
}

std::uint64_t hash_of_set(const IdKey& key, std::span<const Id64> ids) {
  std::uint64_t hash = 0;
  for (const Id64 id : ids) hash ^= id_hash(key, id);
  return hash;
}

Base base_of(const AnnouncementLog& log) { return {log.incarnation(), log.seq(), log.set_hash()}; }

}  // namespace

ReplicaSet::ReplicaSet(TimePoint now, const IdKey& key, const NodePublicKey& self,
                       std::uint64_t incarnation, std::uint64_t seed, AnnouncementStats& stats)
    : stats_(stats), index_(mix_seed(seed ^ 0x1d64), limits::distinct_ids_max), origins_(key) {
  const NodeId id = self.node_id();
  self_ = origins_.insert(id, self, incarnation, *slots_.allocate(now, id));
}

// ---- members ----

ReplicaSet::MemberChange ReplicaSet::member_up(TimePoint now, const NodeId& id,
                                               std::uint64_t incarnation,
                                               const NodePublicKey& key) {
  auto origin = origins_.find(id);
  if (origin == self_) return {};
  MemberChange change{.came_up = origin == origins_.end() || !origin->second.live};
  if (origin == origins_.end()) {
    const bool admitted = origins_.size() < limits::members_max && key.node_id() == id;
    const auto slot = admitted ? slots_.allocate(now, id) : std::nullopt;
    if (!slot) {
      ++stats_.refused_members;
      return {};
    }
    origin = origins_.insert(id, key, incarnation, *slot);
  }
  Replica& replica = origins_.edit(origin);
  if (incarnation > replica.log.incarnation()) {
    change.restarted = incarnation - replica.log.incarnation() <= limits::incarnation_jump_max;
    if (change.restarted) {
      begin_transition(now, origin, incarnation);
    } else {
      ++stats_.refused_members;
    }
  }
  if (change.came_up) {
    replica.live = true;
    replica.up_since = now;
    replica.clear_at.reset();
    update_live_mask(slots_, replica);
    origins_.update_root(origin);
  }
  return change;
}

bool ReplicaSet::member_down(TimePoint now, const NodeId& id) {
  const auto origin = origins_.find(id);
  if (origin == self_ || origin == origins_.end() || !origin->second.live) return false;
  Replica& replica = origins_.edit(origin);
  replica.live = false;
  replica.clear_at = now + down_facts_time;
  update_live_mask(slots_, replica);
  origins_.update_root(origin);
  sweep_at_ = earliest(sweep_at_, replica.clear_at);
  return true;
}

void ReplicaSet::set_load(TimePoint now, const NodeId& id, std::uint8_t load) {
  if (load == 0 && slots_.all_idle()) return;
  const auto origin = origins_.find(id);
  if (origin != origins_.end()) slots_.set_load(now, origin->second.slot, load);
}

// The deadline is not postponed when a member returns or a transition ends early: one needless
// sweep is cheaper than visiting every origin at each such change.
std::vector<NodeId> ReplicaSet::sweep(TimePoint now) {
  std::vector<NodeId> expired;
  SlotCleanup cleanup;
  std::optional<TimePoint> next;
  for (auto origin = origins_.begin(); origin != origins_.end(); ++origin) {
    Replica& replica = origins_.edit(origin);
    if (replica.clear_at && *replica.clear_at <= now) {
      expired.push_back(origin->first);
      continue;
    }
    if (replica.transition && replica.transition->until <= now) cleanup.end_transition(replica);
    next = earliest(next, replica.clear_at);
    if (replica.transition) next = earliest(next, replica.transition->until);
  }
  for (const NodeId& id : expired) {
    const auto origin = origins_.find(id);
    cleanup.release(origin->second.slot);
    if (origin->second.old_slot) cleanup.release(*origin->second.old_slot);
    origins_.erase(origin);
  }
  cleanup.run(now, index_, slots_);
  sweep_at_.reset();
  if (next) sweep_at_ = std::max(*next, now + sweep_interval);
  return expired;
}

// ---- transitions between incarnations ----

void ReplicaSet::begin_transition(TimePoint now, Entry origin, std::uint64_t incarnation) {
  Replica& replica = origins_.edit(origin);
  replica.replay.reset();
  // If the ending incarnation has no record, any index entries belong to the incarnation before it,
  // whose transition continues.
  if (replica.log.seq() > 0) {
    SlotCleanup cleanup;
    cleanup.end_transition(replica);
    cleanup.run(now, index_, slots_);
    replica.transition = std::make_unique<Replica::Transition>(
        Replica::Transition{base_of(replica.log), replica.log.id_count(), now + old_facts_time});
  }
  origins_.reset_log(replica, incarnation);
  replica.append_time.reset();
  replica.hole_since.reset();
  origins_.update_root(origin);
  if (replica.transition) sweep_at_ = earliest(sweep_at_, replica.transition->until);
}

void ReplicaSet::open_new_slot(TimePoint now, Entry origin) {
  Replica& replica = origins_.edit(origin);
  if (!replica.transition || replica.old_slot) return;
  replica.complete = true;
  const auto slot = slots_.allocate(now, origin->first);
  if (!slot) {  // without a second slot the old entries cannot be kept
    index_.clear(replica.slot);
    replica.transition.reset();
    return;
  }
  replica.old_slot = std::exchange(replica.slot, *slot);
  slots_.pair(*replica.old_slot, replica.slot);
  update_live_mask(slots_, replica);
}

void ReplicaSet::end_transition_if_caught_up(TimePoint now, Replica& replica) {
  if (!replica.transition || replica.log.id_count() != replica.transition->id_count ||
      replica.log.set_hash() != replica.transition->former.set_hash) {
    return;
  }
  SlotCleanup cleanup;
  cleanup.end_transition(replica);
  cleanup.run(now, index_, slots_);
}

// ---- the local log ----

std::set<Id64> ReplicaSet::restore_own(const ToldLog& previous) {
  Replica& own = origins_.edit(self_);
  std::set<Id64> ids;
  std::uint64_t hash = 0;
  for (const Id64 id : previous.ids) {
    if (index_.add(id, own.slot, nullptr, true) != ContentIndex::Change::added) continue;
    ids.insert(id);
    hash ^= id_hash(origins_.key(), id);
  }
  own.log.open_with(Base{previous.incarnation, previous.seq, hash}, ids.size());
  origins_.update_root(self_);
  return ids;
}

bool ReplicaSet::confirm_own(Id64 id, const Definition& definition) {
  index_.define(id, definition);
  unresolved_.erase(id);
  return index_.holds(id, definition.digest, self_->second.slot);
}

bool ReplicaSet::add_own(TimePoint now, Id64 id, const Definition& definition) {
  // Only the first node to announce an id has to send its definition.
  const bool known = index_.is_plain(id, definition.digest);
  if (index_.add(id, self_->second.slot, &definition, true) == ContentIndex::Change::refused) {
    return false;
  }
  unresolved_.erase(id);
  append_own(now, {known ? LogRecord::Kind::have : LogRecord::Kind::defined_have, id, nullptr});
  return true;
}

void ReplicaSet::drop_own(TimePoint now, Id64 id) {
  index_.remove(id, self_->second.slot);
  append_own(now, {LogRecord::Kind::drop, id, nullptr});
}

void ReplicaSet::add_own_name(TimePoint now, const std::shared_ptr<const SignedName>& name) {
  names_.insert(name);
  append_own(now, {LogRecord::Kind::name, Id64{}, name});
}

void ReplicaSet::append_own(TimePoint now, LogRecord record) {
  Replica& own = origins_.edit(self_);
  own.log.append(std::move(record), true);
  if (!own.append_time || own.append_time->done) {
    own.append_time = Replica::AppendTime{own.log.seq(), now, false};
  }
  origins_.update_root(self_);
}

void ReplicaSet::restart_own(std::uint64_t incarnation) {
  Replica& own = origins_.edit(self_);
  const Base former = base_of(own.log);
  const std::uint64_t id_count = own.log.id_count();
  origins_.reset_log(own, incarnation);
  own.append_time.reset();
  if (former.seq > 0) own.log.open_with(former, id_count);
  origins_.update_root(self_);
}

void ReplicaSet::mark_own_sent() {
  if (auto& append_time = origins_.edit(self_).append_time) append_time->done = true;
}

// ---- records ----

ReplicaSet::SliceResult ReplicaSet::apply_slice(TimePoint now, Entry origin,
                                                const LogSlice& slice) {
  Replica& replica = origins_.edit(origin);
  SliceResult result;
  replica.start_lag_sample(now, slice);
  for (std::size_t i = 0; i < slice.records.size(); ++i) {
    const std::uint64_t seq = slice.first_seq + i;
    switch (replica.log.order_of(seq)) {
      case AnnouncementLog::Order::duplicate:
        break;
      case AnnouncementLog::Order::next:
        if (!apply(now, origin, slice.records[i], result.unresolved)) {
          origins_.update_root(origin);
          return {true, false, {}};
        }
        replica.last_record_at = now;
        apply_parked(now, origin, result.unresolved);
        break;
      case AnnouncementLog::Order::early:
        replica.log.park(seq, slice.records[i]);
        replica.last_record_at = now;
        result.has_hole = true;
        break;
      case AnnouncementLog::Order::gap:
        ++stats_.gaps;
        result.has_hole = true;
        break;
    }
  }
  if (const auto lag = replica.take_lag_sample(now)) lag_.observe(*lag);
  if (replica.log.parked_count() == 0 && !result.has_hole) {
    replica.hole_since.reset();
  } else if (!replica.hole_since) {
    replica.hole_since = now;
  }
  origins_.update_root(origin);
  return result;
}

bool ReplicaSet::apply(TimePoint now, Entry origin, const Record& record,
                       std::vector<Id64>& unresolved) {
  Replica& replica = origins_.edit(origin);
  if (const auto* base = std::get_if<Base>(&record)) {
    if (!replica.transition || replica.old_slot || replica.log.seq() != 0 ||
        replica.transition->former != *base) {
      return false;
    }
    replica.log.open_with(*base, replica.transition->id_count);
    replica.transition.reset();
    return true;
  }
  open_new_slot(now, origin);
  if (const auto* have = std::get_if<Have>(&record)) {
    apply_have(replica, have->id, nullptr, unresolved);
  } else if (const auto* defined = std::get_if<DefinedHave>(&record)) {
    const Definition& definition = defined->definition;
    apply_have(replica, id64_of(origins_.key(), definition.digest), &definition, unresolved);
  } else if (const auto* drop = std::get_if<Drop>(&record)) {
    const bool held = index_.remove(drop->id, replica.slot);
    if (held && replica.replay) replica.count_replayed(id_hash(origins_.key(), drop->id), false);
    replica.log.append({LogRecord::Kind::drop, drop->id, nullptr}, held || !replica.complete);
  } else {
    auto name = std::make_shared<SignedName>(*std::get<Named>(record).name);
    name->author = origin->first;  // the wire format omits the author
    accept_name(replica, name);
    replica.log.append({LogRecord::Kind::name, Id64{}, name}, false);
  }
  end_replay_if_due(replica);
  end_transition_if_caught_up(now, replica);
  return true;
}

void ReplicaSet::apply_have(Replica& replica, Id64 id, const Definition* definition,
                            std::vector<Id64>& unresolved) {
  const bool held = index_.holds(id, replica.slot);
  const bool full = !held && replica.log.id_count() >= limits::ids_per_origin_max;
  const auto change =
      full ? ContentIndex::Change::refused : index_.add(id, replica.slot, definition, false);
  if (change == ContentIndex::Change::refused) {
    ++stats_.refused_facts;
    replica.complete = replica.complete && held;
    replica.replay.reset();
  } else if (index_.is_unresolved(id)) {
    unresolved.push_back(id);
    unresolved_.insert(id);
  } else if (definition != nullptr) {
    unresolved_.erase(id);
  }
  if (change == ContentIndex::Change::added && !held && replica.replay) {
    replica.count_replayed(id_hash(origins_.key(), id), true);
  }
  const auto kind = definition != nullptr ? LogRecord::Kind::defined_have : LogRecord::Kind::have;
  replica.log.append({kind, id, nullptr}, !held || !replica.complete);
}

void ReplicaSet::apply_parked(TimePoint now, Entry origin, std::vector<Id64>& unresolved) {
  while (const auto parked = origins_.edit(origin).log.take_parked()) {
    if (!apply(now, origin, *parked, unresolved)) return;
  }
}

void ReplicaSet::accept_name(const Replica& author, const std::shared_ptr<const SignedName>& name) {
  if (!names_.is_newer(*name)) return;
  if (!verify_signature(author.key, name_signed_bytes(origins_.key(), *name), name->signature)) {
    ++stats_.refused_names;
    return;
  }
  names_.insert(name);
}

void ReplicaSet::add_definitions(std::span<const Definition> definitions) {
  for (const Definition& definition : definitions) {
    const Id64 id = id64_of(origins_.key(), definition.digest);
    if (index_.define(id, definition)) unresolved_.erase(id);
  }
}

LogSlice ReplicaSet::slice_from(TimePoint now, Entry origin, std::uint64_t from_seq) const {
  const Replica& replica = origin->second;
  std::vector<std::size_t> defined;
  LogSlice slice{origins_.ref_of(origin), low_bits(replica.log.incarnation()), from_seq,
                 replica.log.records_from(from_seq, defined)};
  if (replica.append_time && replica.append_time->seq == from_seq) {
    slice.age = now - replica.append_time->at;
  }
  for (const std::size_t i : defined) {
    // An id that the origin has since dropped needs no definition.
    const auto definition = index_.definition_of(std::get<Have>(slice.records[i]).id, replica.slot);
    if (definition) slice.records[i] = DefinedHave{*definition};
  }
  return slice;
}

// ---- whole sets ----

ReplicaSet::SetResult ReplicaSet::install_set(TimePoint now, const NodeId& from,
                                              const SetData& set) {
  SetResult result;
  const auto origin = origins_.find(set.origin);
  if (origin == origins_.end() || origin->second.log.incarnation() != set.incarnation) {
    return result;
  }
  Replica& replica = origins_.edit(origin);
  const bool corrects =
      set.seq == replica.log.seq() && set.set_hash != replica.log.set_hash() && from == set.origin;
  if (set.seq <= replica.log.seq() && !corrects) return result;
  if (hash_of_set(origins_.key(), set.ids) != set.set_hash) {
    ++stats_.refused_sets;
    result.bad_hash = true;
    return result;
  }
  ++stats_.sets_pulled;
  open_new_slot(now, origin);
  if (replica.log.id_count() > 0 || !replica.complete) {  // a new origin needs no index scan
    for (const Id64 id : index_.ids_of(replica.slot)) {
      if (!std::binary_search(set.ids.begin(), set.ids.end(), id)) index_.remove(id, replica.slot);
    }
  }
  replica.complete = true;
  replica.replay.reset();
  for (const Id64 id : set.ids) {
    if (index_.add(id, replica.slot, nullptr, false) == ContentIndex::Change::refused) {
      ++stats_.refused_facts;
      replica.complete = false;
    } else if (index_.is_unresolved(id)) {
      unresolved_.insert(id);
      result.unresolved_in_set.push_back(id);
    }
  }
  replica.log.install(set.seq, set.set_hash, set.ids.size());
  if (const auto lag = replica.take_lag_sample(now)) lag_.observe(*lag);
  replica.hole_since.reset();
  for (const auto& name : set.names) accept_name(replica, name);
  end_transition_if_caught_up(now, replica);
  apply_parked(now, origin, result.unresolved_in_records);
  origins_.update_root(origin);
  return result;
}

// ---- snapshots ----

SnapshotImport::Verdict ReplicaSet::import_part(SnapshotImport& import, const SnapshotPart& part) {
  std::vector<Id64> undefined;
  const auto verdict =
      import.apply(part, origins_.key(), index_, slots_.live_mask().size(), undefined);
  for (const Id64 id : undefined) unresolved_.insert(id);
  for (const auto& name : part.names) {
    const auto author = origins_.find(name->author);
    if (author != origins_.end()) accept_name(author->second, name);
  }
  return verdict;
}

void ReplicaSet::discard_left(SnapshotImport& import) {
  const auto slots = import.take_left();
  if (!slots.empty()) index_.clear(slots);
}

void ReplicaSet::install_column(TimePoint now, const SnapshotImport::Column& column) {
  const auto origin = origins_.find(column.origin);
  WAGGLE_ASSERT(origin != origins_.end() && origin->second.log.seq() == 0);
  Replica& replica = origins_.edit(origin);
  replica.log.install(column.seq, column.set_hash, column.id_count);
  replica.hole_since.reset();
  if (column.refused) {
    ++stats_.refused_facts;
    replica.complete = false;
  } else if (column.seq < column.last_seq) {
    // The origin changed during the import: the index entries are ahead of the log's set hash.
    replica.complete = false;
    replica.replay = std::make_unique<Replica::Replay>(
        Replica::Replay{column.last_seq, column.facts_hash, column.id_count});
  }
  std::vector<Id64> unresolved;  // left to the repair rounds
  apply_parked(now, origin, unresolved);
  origins_.update_root(origin);
}

void ReplicaSet::end_replay_if_due(Replica& replica) {
  if (!replica.replay || replica.log.seq() < replica.replay->until) return;
  const Replica::Replay replay = *std::exchange(replica.replay, nullptr);
  replica.complete = true;
  if (replay.facts_hash == replica.log.set_hash()) {
    replica.log.recount(replay.id_count);
    return;
  }
  // A snapshot part was wrong about this origin. With an empty log, anti-entropy pulls the set.
  ++stats_.refused_sets;
  index_.clear(replica.slot);
  origins_.reset_log(replica, replica.log.incarnation());
}

void ReplicaSet::check_invariants(const SnapshotImport* import) const {
  index_.check_invariants();
  names_.check_invariants();
  origins_.check_invariants();
  unresolved_.check_invariants();
  std::size_t slots = 0;
  std::size_t facts = 0;
  for (const auto& [id, replica] : origins_) {
    const bool importing = import != nullptr && import->has(id);
    WAGGLE_ASSERT(replica.live == !replica.clear_at.has_value());
    WAGGLE_ASSERT(!replica.old_slot || replica.transition);
    WAGGLE_ASSERT(slots_.id(replica.slot) == id);
    const std::vector<Id64> ids = index_.ids_of(replica.slot);
    WAGGLE_ASSERT(ids.size() <= limits::ids_per_origin_max || importing);
    slots += replica.old_slot ? 2 : 1;
    facts += ids.size() + (replica.old_slot ? index_.ids_of(*replica.old_slot).size() : 0);
    const std::uint64_t hash = hash_of_set(origins_.key(), ids);
    if (replica.replay) {
      WAGGLE_ASSERT(!replica.complete && replica.log.seq() < replica.replay->until);
      WAGGLE_ASSERT(hash == replica.replay->facts_hash && ids.size() == replica.replay->id_count);
    }
    // The log's set hash matches the index entries, unless the set is incomplete or the entries
    // belong to the previous incarnation.
    if (importing) {
      WAGGLE_ASSERT(replica.log.seq() == 0 && !replica.transition);
    } else if (replica.complete && !(replica.transition && replica.log.seq() == 0)) {
      WAGGLE_ASSERT(hash == replica.log.set_hash());
    }
  }
  WAGGLE_ASSERT(slots == slots_.taken());
  WAGGLE_ASSERT(facts == index_.fact_count());
}

}  // namespace waggle::gossip
