// Silence is counted in unanswered requests rather than in time, so that a node that was itself
// stalled does not blame the others.
#include "table/coordinator.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

namespace waggle::objects {
namespace {

constexpr Duration ask_interval = std::chrono::milliseconds(400);
constexpr Duration slot_check_interval = std::chrono::milliseconds(100);
constexpr std::uint32_t unanswered_max = 4;
/// The same for a node that no other can replace.
constexpr std::uint32_t unanswered_last_max = 12;
/// A holder that answers but does not get its journal synced has a failing disk.
constexpr Duration commit_time_max = std::chrono::seconds(30);
constexpr std::uint32_t rounds_max = 16;
/// After so many silent nodes or failed copies, further candidates would fare no better.
constexpr std::size_t replacements_max = 8;

}  // namespace

void Coordinator::start(Plan plan) {
  const std::uint64_t id = context_.next_id();
  Write& write = writes_[id];
  write.id = id;
  write.plan = std::move(plan);
  if (write.plan.records.front().version == Version{})
    write.replaced_clocks.resize(write.plan.records.size());
  for (const NodeId& node : write.plan.holders) ask(write, write.slots.emplace_back(Slot{node}));
  proceed(write);
}

void Coordinator::handle_answer(const NodeId& from, const Message& message) {
  const auto found = writes_.find(message.id);
  if (found == writes_.end()) return;
  Write& write = found->second;
  const auto slot = std::ranges::find(write.slots, from, &Slot::node);
  if (slot == write.slots.end() || slot->step == Step::committed ||
      message.number != (write.is_committing ? write.rounds : 0))
    return;
  slot->unanswered = 0;
  switch (message.answer) {
    case Answer::working:
      if (slot->step == Step::asked) slot->step = Step::copying;
      return;
    case Answer::superseded:
    case Answer::done:
      write.is_superseded = write.is_superseded || message.answer == Answer::superseded;
      slot->step = write.is_committing ? Step::committed : Step::prepared;
      // In version 1 the message's own clock is later than every record that its sender has.
      for (std::size_t i = 0; i < write.replaced_clocks.size(); ++i) {
        std::uint64_t& clock = write.replaced_clocks[i];
        clock = std::max(clock, message.version == 1 ? message.clock : message.value(i));
      }
      break;
    case Answer::unknown:
      return_to_prepare(write);
      slot->step = Step::asked;
      ask(write, *slot);
      break;
    case Answer::no_room:
    case Answer::copy_failed:
      ++(message.answer == Answer::no_room ? write.full_count : write.failed_count);
      remove_slot(write, from);
      break;
  }
  proceed(write);
}

void Coordinator::advance() {
  if (deadline() > context_.now()) return;
  next_check_ = context_.now() + slot_check_interval;
  for (auto next = writes_.begin(); next != writes_.end();) {
    const std::uint64_t id = next->first;
    check_slots(next->second);
    proceed(next->second);
    next = writes_.upper_bound(id);
  }
}

void Coordinator::check_slots(Write& write) {
  const bool has_spare = std::ranges::any_of(write.plan.candidates, [this](const NodeId& node) {
    return roster_.is_live(node) && !roster_.is_silent(node);
  });
  const std::uint32_t patience = has_spare ? unanswered_max : unanswered_last_max;
  const bool is_overdue =
      write.is_committing && context_.now() - write.commit_began > commit_time_max;
  std::vector<NodeId> silent;
  for (Slot& slot : write.slots) {
    if (slot.step == Step::committed || context_.now() - slot.asked_at < ask_interval) continue;
    if (slot.unanswered >= patience || is_overdue || !roster_.is_live(slot.node)) {
      silent.push_back(slot.node);
    } else {
      ask(write, slot);
    }
  }
  for (const NodeId& node : silent) {
    ++write.silent_count;
    if (node != context_.self()) roster_.note_silent(node);
    remove_slot(write, node);
  }
}

void Coordinator::proceed(Write& write) {
  fill_slots(write);
  if (write.slots.size() < write.plan.needed || write.rounds > rounds_max)
    return finish(write, failure_of(write));
  const Step goal = write.is_committing ? Step::committed : Step::prepared;
  if (!std::ranges::all_of(write.slots, [goal](const Slot& slot) { return slot.step == goal; }))
    return;
  if (write.is_committing || write.plan.only_copies) return finish(write, std::nullopt);
  begin_commit(write);
}

void Coordinator::fill_slots(Write& write) {
  if (write.silent_count + write.failed_count >= replacements_max) return;
  while (write.slots.size() < write.plan.wanted) {
    std::vector<NodeId> chosen;
    for (const Slot& slot : write.slots) chosen.push_back(slot.node);
    const auto node = roster_.take_best(write.plan.candidates, chosen);
    if (!node) return;
    ask(write, write.slots.emplace_back(Slot{*node}));
  }
}

// Not before phase 2, when the holders have told their clocks and the versions that they have.
void Coordinator::assign_versions(Write& write) {
  const std::uint64_t now_ms = context_.agreed_ms();
  write.stamp = context_.versions().open(now_ms);
  for (std::size_t i = 0; i < write.plan.records.size(); ++i) {
    Record& record = write.plan.records[i];
    const RecordTable::Entry* known = table_.find(record.name);
    const std::uint64_t replaced =
        std::max(write.replaced_clocks[i], known == nullptr ? 0 : known->record.version.clock);
    record.version =
        context_.versions().version_of(*write.stamp, hash_of_name(record.name), replaced);
    if (!record.object) continue;
    auto object = std::make_shared<StoredObject>(*record.object);
    object->modified_ms = now_ms;
    record.object = std::move(object);
  }
  write.replaced_clocks.clear();
}

void Coordinator::begin_commit(Write& write) {
  if (!write.replaced_clocks.empty()) assign_versions(write);
  std::vector<NodeId> holders;
  for (const Slot& slot : write.slots) holders.push_back(slot.node);
  std::ranges::sort(holders);
  for (Record& record : write.plan.records) {
    if (!record.pieces().empty() && record.holders != holders) {
      if (!record.holders.empty()) ++record.revision;
      record.holders = holders;
    }
    record.seal();
  }
  ++write.rounds;
  write.is_committing = true;
  write.commit_began = context_.now();
  for (Slot& slot : write.slots) {
    slot.step = Step::committing;
    ask(write, slot);
  }
}

void Coordinator::return_to_prepare(Write& write) {
  if (!std::exchange(write.is_committing, false)) return;
  for (Slot& slot : write.slots) slot.step = Step::prepared;
}

void Coordinator::remove_slot(Write& write, NodeId node) {
  std::erase_if(write.slots, [&node](const Slot& slot) { return slot.node == node; });
  context_.send(node, {Message::Kind::abort, write.id});
  return_to_prepare(write);
}

void Coordinator::ask(const Write& write, Slot& slot) {
  Message message{Message::Kind::poll, write.id};
  if (slot.step == Step::asked) {
    message.kind = Message::Kind::prepare;
    message.number = write.plan.trusts_replicas ? 1 : write.plan.is_repair ? 2 : 0;
    message.pieces = write.plan.records.front().pieces();
    message.nodes = write.plan.sources;
    for (std::size_t i = 0; i < write.replaced_clocks.size(); ++i)
      message.hashes.push_back(hash_of_name(write.plan.records[i].name));
  } else if (slot.step == Step::committing) {
    message.kind = Message::Kind::commit;
    message.number = write.rounds;
    message.records = write.plan.records;
  }
  slot.asked_at = context_.now();
  ++slot.unanswered;
  context_.send(slot.node, std::move(message));
}

void Coordinator::finish(Write& write, std::optional<content::ObjectWriteFailure> failure) {
  if (write.stamp) context_.versions().close(*write.stamp);
  if (failure || write.plan.only_copies) {
    for (const Slot& slot : write.slots) context_.send(slot.node, {Message::Kind::abort, write.id});
  }
  const auto done = std::move(write.plan.done);
  Outcome outcome{std::move(failure), std::move(write.plan.records), write.is_superseded};
  const std::uint64_t id = write.id;
  writes_.erase(id);
  done(std::move(outcome));
}

content::ObjectWriteFailure Coordinator::failure_of(const Write& write) const {
  using Kind = content::ObjectWriteFailure::Kind;
  std::string text =
      "too few replicas: objects.replicas is " + std::to_string(context_.config().replicas) +
      ", but only " + std::to_string(write.slots.size()) + " of " +
      std::to_string(std::max(roster_.size(), write.slots.size() + write.silent_count)) +
      " live nodes can store the write";
  const auto add = [&text](std::size_t count, const char* what) {
    if (count > 0) text += ", " + std::to_string(count) + what;
  };
  add(write.full_count, " had no room or a failing disk");
  add(write.silent_count, " did not answer");
  add(write.failed_count, " could not copy the data from the nodes that have it");
  if (write.full_count > 0)
    return {Kind::not_stored, text + "; delete objects, enlarge the cache or add nodes"};
  return {Kind::too_few_replicas, text + "; try again, start more nodes or lower objects.replicas"};
}

}  // namespace waggle::objects
