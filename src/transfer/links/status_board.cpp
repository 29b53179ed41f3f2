// A status holds until its node states another.
#include "transfer/links/status_board.hpp"

#include "transfer/map_helpers.hpp"

namespace waggle::transfer {
namespace {

constexpr Duration status_period = std::chrono::seconds(5);

}  // namespace

void StatusBoard::heard(const NodeId& from, const NodeStatus& status) {
  if (from == node_.id() || !node_.view().is_live(from)) return;
  is_changed_ = std::exchange(others_[from], status) != status || is_changed_;
}

void StatusBoard::publish(TimePoint now, const NodeStatus& status, bool repeats) {
  const bool is_new = std::exchange(own_, status) != status;
  if (!is_new && (!repeats || now - sent_at_ < status_period)) return;
  sent_at_ = now;
  out_.sessions().set_link_rate(status.rate);
  is_changed_ = is_changed_ || is_new;
  if (node_.is_cluster_large()) {
    for (const auto& [id, session] : out_.sessions().all()) tell(session.peer);
  } else {
    for (const NodeId& member : node_.view().registrar_candidates()) tell(member);
  }
}

void StatusBoard::tell(const NodeId& node) {
  if (node_.config().sends_status && node != node_.id() && !node.is_zero() &&
      node_.view().knows_ranges(node))
    out_.emit(SendClaim{node, own_.encode()});
}

const NodeStatus& StatusBoard::of(const NodeId& node) const {
  static const NodeStatus unknown;
  const NodeStatus* status = find_in(others_, node);
  return status == nullptr ? unknown : *status;
}

}  // namespace waggle::transfer
