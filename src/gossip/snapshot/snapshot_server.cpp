// Builds the origin table of a snapshot part and fills the part from a range of ids or names.
#include "gossip/snapshot/snapshot_server.hpp"

#include "base/limits.hpp"

#include <algorithm>
#include <span>

namespace waggle::gossip {
namespace {

/// Marks a node slot whose origin is not in the table.
constexpr std::uint16_t no_row = UINT16_MAX;

/// The width of an id range that fills one part. Ids are hashes, so a range holds a proportional
/// share of them; an extra quarter makes a full part likely.
std::uint64_t id_range_width(const ContentIndex& index, std::size_t origin_count,
                             std::size_t part_bytes) {
  constexpr std::size_t entry_bytes = 40;  // without its holders
  const std::size_t ids = std::max<std::size_t>(1, index.id_count());
  const std::size_t holder_bytes = std::min(index.fact_count() / ids, origin_count / 8 + 1);
  const std::size_t fitting = part_bytes / (entry_bytes + holder_bytes) * 5 / 4 + 1;
  return fitting >= ids ? UINT64_MAX : UINT64_MAX / ids * fitting;
}

}  // namespace

SnapshotServer::SnapshotServer(TimePoint now, std::size_t part_bytes, const ReplicaSet& replicas,
                               AnnouncementStats& stats)
    : part_bytes_(part_bytes),
      replicas_(replicas),
      stats_(stats),
      served_parts_(limits::snapshot_parts_served_per_second,
                    limits::snapshot_parts_served_per_second, now) {}

std::optional<SnapshotPart> SnapshotServer::serve(TimePoint now, const SnapshotPull& request) {
  if (!served_parts_.take(now)) {
    ++stats_.refused_questions;
    return std::nullopt;
  }
  SnapshotPart part;
  part.from = request.from;
  const auto row_of_slot = add_table(part);
  if (part.from.names) {
    add_names(part);
  } else {
    add_entries(part, row_of_slot);
  }
  if (part.table_hash == request.table_hash) part.origins.clear();
  return part;
}

std::vector<std::uint16_t> SnapshotServer::add_table(SnapshotPart& part) const {
  const OriginTable& origins = replicas_.origins();
  std::vector<std::uint16_t> row_of_slot(replicas_.slots().live_mask().size() * 64, no_row);
  for (auto origin = origins.begin(); origin != origins.end(); ++origin) {
    const Replica& replica = origin->second;
    if (!replica.is_listed() || !replica.complete) continue;
    row_of_slot[replica.slot] = static_cast<std::uint16_t>(part.origins.size());
    part.origins.push_back({origins.ref_of(origin), low_bits(replica.log.incarnation()),
                            replica.log.seq(), replica.log.set_hash()});
  }
  part.origin_count = part.origins.size();
  part.table_hash = snapshot_table_hash(origins.key(), part.origins);
  return row_of_slot;
}

void SnapshotServer::add_entries(SnapshotPart& part,
                                 const std::vector<std::uint16_t>& row_of_slot) const {
  constexpr int passes_max = 3;  // over the index, while the part is at most half full
  SnapshotPacker packer(part.origin_count, part_bytes_);
  SnapshotBits bits;
  const auto holders = std::span(bits).first(words_for(part.origin_count));
  std::optional<Id64> current_id;  // all definitions of one id go into the same part
  std::size_t current_start = 0;
  bool truncated = false;
  const auto visit = [&](const ContentIndex::Held& held) {
    if (current_id != held.id) current_start = packer.size();
    current_id = held.id;
    std::fill(holders.begin(), holders.end(), 0);
    bool any = false;
    for_each_slot(held.holders, [&](NodeSlot slot) {
      if (row_of_slot[slot] == no_row) return;
      set_slot(holders, row_of_slot[slot]);
      any = true;
    });
    if (!any || packer.append({held.definition, held.id, holders})) return true;
    // An id that exceeds a whole part is truncated; the importer gets the rest by set pulls.
    truncated = current_start == 0;
    if (!truncated) packer.shrink_to(current_start);
    return false;
  };
  const ContentIndex& index = replicas_.index();
  const std::uint64_t width = id_range_width(index, part.origin_count, part_bytes_);
  const std::size_t slot_words = replicas_.slots().live_mask().size();
  std::uint64_t first = part.from.at;
  for (int pass = 0; pass < passes_max; ++pass) {
    const std::uint64_t last = width > UINT64_MAX - first ? UINT64_MAX : first + width;
    const auto stopped = index.for_each_held(Id64{first}, Id64{last}, slot_words, visit);
    // After the highest id this wraps to 0, which marks the end.
    part.next = stopped ? to_value(*stopped) + (truncated ? 1 : 0) : last + 1;
    first = part.next;
    if (stopped || part.next == 0 || packer.size() > part_bytes_ / 2) break;
  }
  part.entries = packer.take();
}

void SnapshotServer::add_names(SnapshotPart& part) const {
  part.names = replicas_.names().names_from(part.from.at, limits::snapshot_names_per_part_max + 1);
  if (part.names.size() <= limits::snapshot_names_per_part_max) return;
  part.next = part.names.back()->record.key64;
  part.names.pop_back();
}

}  // namespace waggle::gossip
