// Every output of the core returns to it as an event of its own.
#include "sim/background/table_member.hpp"

#include <algorithm>
#include <utility>

namespace waggle::sim {

using objects::TableCore;

TableMember::TableMember(Node& node, node::AppKind kind, const objects::TableConfig& config)
    : node_(node), kind_(kind), core_(config, *this, node.now()) {
  refresh_members();
}

void TableMember::input(const Input& apply) {
  apply(core_, node_.now());
  const TimePoint deadline = std::max(core_.deadline(), node_.now());
  if (deadline >= wake_) return;
  wake_ = deadline;
  later(deadline - node_.now(), [this, deadline](TableCore& core, TimePoint now) {
    if (wake_ != deadline) return;
    wake_ = objects::never;
    core.handle_timeout(now);
  });
}

void TableMember::receive(const gossip::AppMessage& message) {
  input([&](TableCore& core, TimePoint now) {
    core.handle_message(now, message.from, message.payload);
  });
}

void TableMember::later(Duration delay, Input apply) {
  node_.simulator().at_node(node_.index(), delay,
                            [this, apply = std::move(apply)](Node&) { input(apply); });
}

void TableMember::refresh_members() {
  node_.simulator().at_node(node_.index(), std::chrono::milliseconds(250),
                            [this](Node&) { refresh_members(); });
  const gossip::Gossip& gossip = node_.core().gossip();
  if (std::exchange(members_version_, gossip.members_version()) == gossip.members_version()) return;
  std::vector<objects::Member> members;
  for (const NodeId& id : gossip.live()) members.push_back({id, {}, false});
  if (!std::ranges::binary_search(gossip.live(), node_.core().self())) return;  // it has left
  input([&](TableCore& core, TimePoint now) { core.set_members(now, std::move(members), true); });
}

std::uint64_t TableMember::wall_ms() const {
  const Duration time = std::chrono::days(20'000) + node_.simulator().now().time_since_epoch();
  return static_cast<std::uint64_t>(time / std::chrono::milliseconds(1));
}

void TableMember::send(const NodeId& to, Route route, const Bytes& message) {
  node_.simulator().at_node(node_.index(), {}, [kind = kind_, to, route, message](Node& node) {
    if (!node.core().is_live(to)) return;
    route == Route::datagram ? node.send_app(to, kind, message)
                             : node.send_on_session(to, kind, message);
  });
}

void TableMember::check_files() {
  later({}, [](TableCore& core, TimePoint now) { core.files_checked(now); });
}

void TableMember::start_copy(objects::CopyId id, const content::Piece& piece,
                             std::vector<NodeId> /*sources*/, bool /*is_repair*/) {
  copies_.insert(id);
  later(write_time, [this, id, digest = piece.digest](TableCore& core, TimePoint now) {
    if (copies_.erase(id) == 0) return;
    blobs_.insert(digest);
    core.copy_finished(now, id, objects::CopyResult::stored);
  });
}

void TableMember::write_journal(objects::JournalWrite /*write*/) {
  later(write_time, [](TableCore& core, TimePoint now) { core.journal_written(now, {}); });
}

}  // namespace waggle::sim
