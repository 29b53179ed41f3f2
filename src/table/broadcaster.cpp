// A session delivers in order, so only the last message of a flush is acknowledged.
#include "table/broadcaster.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::objects {
namespace {

/// The pause between two flushes, for each member that they go to.
constexpr Duration push_pause_per_member = std::chrono::microseconds(200);

}  // namespace

void Broadcaster::resume() { pushed_ = context_.versions().settled(); }

void Broadcaster::publish(std::vector<Record> records, std::function<void()> delivered) {
  for (Record& record : records) {
    store_.merge(record);
    pending_.push_back(std::move(record));
  }
  if (delivered) waiters_.push_back(std::move(delivered));
}

void Broadcaster::handle(const NodeId& from, Message message) {
  if (message.kind == Message::Kind::push_ack) {
    const auto flight = flights_.find(message.id);
    if (flight == flights_.end()) return;
    flight->second.awaited.erase(from);
    if (flight->second.awaited.empty()) land(flight);
    return;
  }
  const bool is_epidemic = message.number != 0;
  for (Record& record : message.records) {
    const bool is_new = store_.merge(record);
    if (is_new && is_epidemic) pending_.push_back(std::move(record));
  }
  // The sender's writes since its last push. After a gap, the next comparison must tell.
  const Version reach{message.value(2), message.value(0)};
  if (store_.history().received_from(reach.writer) >= message.value(1)) store_.note_received(reach);
  if (message.id != 0) context_.send(from, {Message::Kind::push_ack, message.id});
}

void Broadcaster::advance() {
  while (!flights_.empty() && flights_.begin()->second.deadline <= context_.now()) {
    for (const NodeId& node : flights_.begin()->second.awaited) roster_.note_silent(node);
    land(flights_.begin());
  }
  if (!pending_.empty() && next_flush_ <= context_.now()) flush();
}

void Broadcaster::flush() {
  const std::vector<NodeId>& nodes = roster_.neighbours();
  next_flush_ = context_.now() + push_pause_per_member * std::ssize(nodes);
  const std::uint64_t id = context_.next_id();
  auto batches = split_into_batches(std::exchange(pending_, {}));
  const Version reach = store_.note_own_writes();
  const std::uint64_t since = pushed_.writer == reach.writer ? pushed_.clock : 0;
  pushed_ = reach;
  for (auto& batch : batches) {
    Message message{Message::Kind::push};
    if (batches.size() == 1) message.values = {reach.writer, since, reach.clock};
    message.id = &batch == &batches.back() && !roster_.is_large() ? id : 0;
    message.number = roster_.is_large() ? 1 : 0;
    message.records = std::move(batch);
    context_.send_to_others(nodes, std::move(message), Host::Route::session);
  }
  const auto flight = flights_.try_emplace(id).first;
  flight->second.deadline = context_.now() + context_.config().push_wait_max;
  flight->second.waiters = std::exchange(waiters_, {});
  for (const NodeId& node : nodes) {
    if (!roster_.is_large() && !roster_.is_silent(node)) flight->second.awaited.insert(node);
  }
  if (flight->second.awaited.empty()) land(flight);
}

void Broadcaster::land(std::map<std::uint64_t, Flight>::iterator flight) {
  const auto landed = flights_.extract(flight);
  for (const auto& waiter : landed.mapped().waiters) waiter();
}

TimePoint Broadcaster::deadline() const {
  return std::min(pending_.empty() ? never : next_flush_,
                  flights_.empty() ? never : flights_.begin()->second.deadline);
}

}  // namespace waggle::objects
