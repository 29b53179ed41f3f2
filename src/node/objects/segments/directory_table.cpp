// A claim makes its sender a holder at once, so that later askers wait there for its fetch.
#include "node/objects/segments/directory_table.hpp"

#include "content/segments/record.hpp"

#include <algorithm>

namespace waggle::node {

DirectoryMessage DirectoryTable::handle(TimePoint now, const NodeId& from,
                                        const DirectoryMessage& message) {
  if (message.kind == DirectoryMessage::Kind::publish) {
    const Holder holder = number_of(from);
    for (const DirectoryKey key : message.values) {
      Entry& entry = entry_of(key);
      HolderList holders = holders_of(key, entry);
      add_holder(holders, holder);
      set_holders(key, entry, holders);
    }
  } else if (message.kind == DirectoryMessage::Kind::confirm) {
    confirm(now - message.age.value_or(Duration::zero()), message);
  } else {
    return answer_ask(now, from, message);
  }
  return {DirectoryMessage::Kind::reply};
}

DirectoryMessage DirectoryTable::answer_ask(TimePoint now, const NodeId& from,
                                            const DirectoryMessage& ask) {
  const bool is_claim = ask.kind == DirectoryMessage::Kind::claim;
  const Holder asker = is_claim ? number_of(from) : 0;
  DirectoryMessage reply{DirectoryMessage::Kind::reply};
  Entry* entry = is_claim ? &entry_of(ask.values.front()) : entries_.find(ask.values.front());
  if (entry == nullptr) return reply;
  HolderList holders = holders_of(ask.values.front(), *entry);
  drop_holders(holders, ask.nodes);
  const std::uint64_t zone = zone_of_(from);
  std::size_t far_count = 0;
  for (const Holder holder : holders) {
    // Nodes that came after the asker may be waiting for it.
    if (holder == asker && !ask.nodes.empty()) break;
    // A reader may try each holder that it is told.
    if (is_claim && zone_of_(nodes_[holder]) != zone && ++far_count > zone_holders_max) continue;
    if (nodes_[holder] != from) reply.nodes.push_back(nodes_[holder]);
  }
  if (is_claim) add_holder(holders, asker);
  set_holders(ask.values.front(), *entry, holders);
  if (entry->confirmed != TimePoint::min()) {
    reply.values = {entry->tag};
    reply.age = now - entry->confirmed;
  }
  return reply;
}

void DirectoryTable::confirm(TimePoint at, const DirectoryMessage& message) {
  for (std::size_t i = 0; i + 1 < message.values.size(); i += 2) {
    Entry& entry = entry_of(message.values[i]);
    if (at < entry.confirmed) continue;
    entry.confirmed = at;
    entry.tag = message.values[i + 1];
    if (entry.tag == content::Confirmation::written) set_holders(message.values[i], entry, {});
  }
}

DirectoryTable::Entry& DirectoryTable::entry_of(DirectoryKey key) {
  if (entries_.size() >= entries_max && entries_.find(key) == nullptr) {
    std::size_t partition = partition_of(key);
    while (entries_.part(partition).empty()) partition = (partition + 1) % partition_count;
    // Keys without a holder only have a confirmation, which one request to the server replaces.
    const auto& part = entries_.part(partition);
    auto victim = part.begin();
    auto candidate = victim;
    for (int tries = 0; tries < 8 && candidate != part.end(); ++tries, ++candidate) {
      if (candidate->second.holders.front() == 0) victim = candidate;
    }
    further_.erase(victim->first);
    entries_.erase(victim->first);
  }
  return entries_.find_or_add(key);
}

DirectoryTable::Holder DirectoryTable::number_of(const NodeId& node) {
  if (const auto known = numbers_.find(node); known != numbers_.end()) return known->second;
  if (nodes_.size() > UINT16_MAX) {
    entries_ = {};
    further_ = {};
    nodes_.resize(1);
    numbers_.clear();
  }
  nodes_.push_back(node);
  return numbers_[node] = static_cast<Holder>(nodes_.size() - 1);
}

HolderList DirectoryTable::holders_of(DirectoryKey key, const Entry& entry) {
  HolderList holders(entry.holders.begin(), std::ranges::find(entry.holders, Holder{0}));
  if (const auto* further = further_.find(key)) {
    for (const Holder holder : *further) {
      if (holder != 0) holders.push_back(holder);
    }
  }
  return holders;
}

void DirectoryTable::set_holders(DirectoryKey key, Entry& entry, HolderList holders) {
  holders.resize(HolderList::static_capacity, Holder{0});
  const auto further = holders.nth(zone_holders_max);
  std::copy(holders.begin(), further, entry.holders.begin());
  if (*further == 0) return further_.erase(key);
  std::copy(further, holders.end(), further_.find_or_add(key).begin());
}

void DirectoryTable::drop_holders(HolderList& holders, const std::vector<NodeId>& nodes) const {
  const auto is_gone = [&](Holder holder) {
    return std::ranges::count(nodes, nodes_[holder]) > 0 || !is_live_(nodes_[holder]);
  };
  holders.erase(std::remove_if(holders.begin(), holders.end(), is_gone), holders.end());
}

void DirectoryTable::add_holder(HolderList& holders, Holder holder) const {
  if (std::ranges::count(holders, holder) > 0) return;
  if (holders.size() >= zone_holders_max) drop_holders(holders, {});
  append_holder(holders, holder, [this](Holder other) { return zone_of_(nodes_[other]); });
}

}  // namespace waggle::node
