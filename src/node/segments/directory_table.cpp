// A claim makes its sender a holder at once, so that later askers wait there for its fetch.
#include "node/segments/directory_table.hpp"

#include "content/segments/record.hpp"

#include <algorithm>

namespace waggle::node {

DirectoryMessage DirectoryTable::handle(TimePoint now, const NodeId& from,
                                        const DirectoryMessage& message) {
  if (message.kind == DirectoryMessage::Kind::publish) {
    const Holder holder = number_of(from);
    for (const DirectoryKey key : message.values) add_holder(entry_of(key), holder);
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
  drop_holders(*entry, ask.nodes);
  for (const Holder holder : entry->holders) {
    // Nodes that came after the asker may be waiting for it.
    if (holder == 0 || (holder == asker && !ask.nodes.empty())) break;
    if (nodes_[holder] != from) reply.nodes.push_back(nodes_[holder]);
  }
  if (is_claim) add_holder(*entry, asker);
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
    if (entry.tag == content::Confirmation::written) entry.holders = {};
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
    entries_.erase(victim->first);
  }
  return entries_.find_or_add(key);
}

DirectoryTable::Holder DirectoryTable::number_of(const NodeId& node) {
  if (const auto known = numbers_.find(node); known != numbers_.end()) return known->second;
  if (nodes_.size() > UINT16_MAX) {
    entries_ = {};
    nodes_.resize(1);
    numbers_.clear();
  }
  nodes_.push_back(node);
  return numbers_[node] = static_cast<Holder>(nodes_.size() - 1);
}

void DirectoryTable::drop_holders(Entry& entry, const std::vector<NodeId>& nodes) const {
  const auto gone = std::ranges::remove_if(entry.holders, [&](Holder holder) {
    return holder == 0 || std::ranges::count(nodes, nodes_[holder]) > 0 ||
           !is_live_(nodes_[holder]);
  });
  std::ranges::fill(gone, Holder{0});
}

void DirectoryTable::add_holder(Entry& entry, Holder holder) const {
  if (std::ranges::count(entry.holders, holder) > 0) return;
  if (entry.holders.back() != 0) drop_holders(entry, {});
  // The last place goes to the latest, whose copy is the most likely to exist.
  *std::find(entry.holders.begin(), entry.holders.end() - 1, Holder{0}) = holder;
}

}  // namespace waggle::node
