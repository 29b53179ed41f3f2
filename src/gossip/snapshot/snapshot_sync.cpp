// Starts, advances and finishes snapshot imports.
#include "gossip/snapshot/snapshot_sync.hpp"

#include "base/limits.hpp"

#include <algorithm>
#include <utility>

namespace waggle::gossip {
namespace {

/// The remote origin that each row of the part's table names, if its incarnation is the known one.
std::vector<std::optional<SnapshotImport::Match>> match_rows(const ReplicaSet& replicas,
                                                             const SnapshotPart& part) {
  const OriginTable& origins = replicas.origins();
  std::vector<std::optional<SnapshotImport::Match>> matches;
  matches.reserve(part.origins.size());
  auto previous = origins.end();
  for (const SnapshotOrigin& row : part.origins) {
    auto& match = matches.emplace_back();
    const auto origin = origins.resolve(row.origin);
    // Adjacent rows can name one origin by its short and its full id; only the first row counts.
    if (origin == origins.end() || origin == replicas.self() || origin == previous) continue;
    previous = origin;
    const Replica& replica = origin->second;
    if (low_bits(replica.log.incarnation()) != row.incarnation) continue;
    const bool wanted = replica.live && replica.log.seq() == 0 && !replica.transition;
    match = {origin->first, replica.slot, wanted};
  }
  return matches;
}

}  // namespace

SnapshotSync::SnapshotSync(TimePoint now, const RelayPlan& members, Outbox& outbox, Prng& prng,
                           AnnouncementStats& stats)
    : members_(members), outbox_(outbox), prng_(prng), stats_(stats), paused_until_(now) {}

bool SnapshotSync::is_worthwhile(TimePoint now, const ReplicaSet& replicas,
                                 std::span<const NodeId> sets) const {
  if (import_ || now < paused_until_) return false;
  const OriginTable& origins = replicas.origins();
  const auto is_empty = [&](const NodeId& id) { return origins.find(id)->second.log.seq() == 0; };
  const auto empty_sets =
      static_cast<std::size_t>(std::count_if(sets.begin(), sets.end(), is_empty));
  if (empty_sets <= limits::set_pulls_max) return false;
  std::size_t missing = 0;
  for (const auto& [id, replica] : origins) {
    if (replica.live && replica.log.seq() == 0 && id != replicas.self()->first) ++missing;
  }
  return missing * missing_share >= members_.member_count() + 1;
}

SnapshotSync::Progress SnapshotSync::start(TimePoint now, ReplicaSet& replicas,
                                           const NodeId& server) {
  import_ = std::make_unique<SnapshotImport>(now, server);
  return advance(now, replicas);
}

SnapshotSync::Progress SnapshotSync::advance(TimePoint now, ReplicaSet& replicas) {
  Progress progress;
  advance_at_.reset();
  if (!import_) return progress;
  replicas.discard_left(*import_);
  if (import_->is_silent(now)) switch_server(now);
  if (import_->has_failed(now) || members_.member_count() == 0) {
    import_->leave_all();
    replicas.discard_left(*import_);
    import_.reset();
    paused_until_ = now + limits::snapshot_pause;
    progress.failed = true;
    return progress;
  }
  if (const auto request = import_->poll_question(now)) {
    outbox_.send_bulk(import_->server(), encode_bulk(*request));
  }
  advance_at_ = import_->next_deadline();
  return progress;
}

void SnapshotSync::switch_server(TimePoint now) {
  const std::size_t count = members_.member_count();
  if (count == 0) return;
  std::size_t chosen = prng_.below(count);
  if (members_.member(chosen) == import_->server()) chosen = (chosen + 1) % count;
  import_->move_to(now, members_.member(chosen));
}

SnapshotSync::Progress SnapshotSync::handle_refusal(TimePoint now, ReplicaSet& replicas,
                                                    const NodeId& from) {
  if (!import_ || from != import_->server()) return {};
  switch_server(now);
  return advance(now, replicas);
}

SnapshotSync::Progress SnapshotSync::handle_part(TimePoint now, ReplicaSet& replicas,
                                                 const NodeId& from, const SnapshotPart& part) {
  using Verdict = SnapshotImport::Verdict;
  const auto verdict =
      import_ ? import_->check(from, part, replicas.origins().key()) : Verdict::unasked;
  if (verdict == Verdict::unasked || verdict == Verdict::bad) ++stats_.refused_parts;
  if (verdict == Verdict::unasked) return {};
  const bool is_first_table = import_->is_open();
  if (verdict != Verdict::taken || !import_->take_table(part, match_rows(replicas, part))) {
    switch_server(now);
    return advance(now, replicas);
  }
  std::vector<NodeId> covered;
  if (is_first_table) {
    for (const auto& column : import_->columns()) covered.push_back(column.origin);
  }
  ++stats_.snapshot_parts_taken;
  const bool was_last = replicas.import_part(*import_, part) == Verdict::ended;
  replicas.discard_left(*import_);
  Progress progress =
      was_last || import_->columns().empty() ? finish(now, replicas) : advance(now, replicas);
  progress.covered = std::move(covered);
  return progress;
}

SnapshotSync::Progress SnapshotSync::finish(TimePoint now, ReplicaSet& replicas) {
  Progress progress;
  for (const auto& column : import_->columns()) {
    // An origin that changed during the import is checked after its records are replayed.
    const bool unchanged = column.seq == column.last_seq;
    if (unchanged && column.facts_hash != column.set_hash) {
      progress.mismatched.push_back(column.origin);
    }
  }
  for (const NodeId& id : progress.mismatched) import_->leave(id);
  replicas.discard_left(*import_);
  for (const auto& column : import_->columns()) replicas.install_column(now, column);
  const bool was_wrong = !progress.mismatched.empty();
  if (was_wrong || import_->was_overfull()) paused_until_ = now + limits::snapshot_pause;
  stats_.refused_sets += progress.mismatched.size();
  ++stats_.snapshots_taken;
  if (was_wrong) switch_server(now);  // the correction must not come from the same server
  progress.next_peer = import_->server();
  import_.reset();
  advance_at_.reset();
  return progress;
}

void SnapshotSync::member_down(TimePoint now, const NodeId& id) {
  if (!import_) return;
  const bool was_origin = import_->leave(id);
  const bool was_server = import_->server() == id;
  if (was_server) switch_server(now);
  if (was_origin || was_server) advance_at_ = now;
}

void SnapshotSync::member_restarted(TimePoint now, ReplicaSet& replicas, const NodeId& id) {
  member_down(now, id);
  if (import_) replicas.discard_left(*import_);
}

}  // namespace waggle::gossip
