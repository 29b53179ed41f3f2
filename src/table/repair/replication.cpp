// Objects with the same holders are judged together, and then corrected for the lacking copies.
#include "table/repair/replication.hpp"

#include <algorithm>
#include <set>

namespace waggle::objects {

Replication::Verdict Replication::judge(std::span<const NodeId> holders,
                                        std::optional<std::uint64_t> name_hash) const {
  std::vector<NodeId> confirmed;
  bool may_exist = false;
  for (const NodeId& node : holders) {
    const CopyState state = census_.state_of(node, name_hash);
    may_exist = may_exist || state != CopyState::absent;
    if (state == CopyState::good && roster_.is_staying(node)) confirmed.push_back(node);
  }
  if (confirmed.size() < replicas_) return {true, !may_exist, false};
  return {false, false,
          confirmed.size() > replicas_ ||
              roster_.zones_of(confirmed) < std::min(replicas_, roster_.zone_count())};
}

void Replication::count(TableStatus& status) const {
  const auto add = [&status](const Verdict& verdict, std::uint64_t count) {
    if (verdict.is_under_replicated) status.under_replicated += count;
    if (verdict.is_lost) status.lost += count;
    if (verdict.is_misplaced) status.misplaced += count;
  };
  auto sets = table_.holder_sets();
  for (const auto& [holders, count] : sets) {
    if (std::ranges::none_of(holders, [this](const NodeId& node) { return roster_.is_live(node); }))
      status.without_live_holder += count;
  }
  const std::vector<std::uint64_t> names = census_.lacking_names();
  std::set<std::size_t> buckets;
  for (const std::uint64_t name : names) buckets.insert(name % bucket_count);
  for (const std::size_t bucket : buckets) {
    for (const auto* entry = table_.first_in_bucket(bucket); entry != nullptr;
         entry = entry->next_in_bucket) {
      const std::vector<NodeId>& holders = entry->record.holders;
      if (holders.empty() || !std::ranges::binary_search(names, entry->name_hash)) continue;
      --sets.at(holders);
      add(judge(holders, entry->name_hash), 1);
    }
  }
  for (const auto& [holders, count] : sets) add(judge(holders, std::nullopt), count);
  // Every member has the objects that are kept in the table itself.
  if (roster_.staying_count() < replicas_)
    status.under_replicated += table_.totals().inline_objects;
}

std::vector<std::string> Replication::lost_names(std::size_t count_max) const {
  std::vector<std::string> names;
  for (const auto& [name, entry] : table_.entries()) {
    if (names.size() >= count_max) break;
    const std::vector<NodeId>& holders = entry->record.holders;
    const auto is_absent = [this, hash = entry->name_hash](const NodeId& node) {
      return census_.state_of(node, hash) == CopyState::absent;
    };
    if (!holders.empty() && std::ranges::all_of(holders, is_absent)) names.emplace_back(name);
  }
  return names;
}

}  // namespace waggle::objects
