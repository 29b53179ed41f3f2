// The sender's uplink is full, so it offers a cell only when the listeners have had their chance to
// pass it on to nodes that do not hear the group.
#include "transfer/multicast/cast_sender.hpp"

#include "transfer/multicast/multicast_seal.hpp"

namespace waggle::transfer {
namespace {

/// A single listener is served as cheaply, and reliably, on its session.
constexpr std::size_t listeners_min = 2;
/// Many networks carry no multicast, and nothing but the peers' silence shows that.
constexpr Duration patience = std::chrono::seconds(1);
/// Below this share of the link's rate, offers have room too. Unlike a cast, they show whether the
/// origin is slow or this node, which then leaves the fetch to another.
constexpr double link_share_min = 0.25;
/// A cell is withheld for one to two times this.
constexpr Duration review_period = std::chrono::milliseconds(100);
/// A listener states its need after each loss. With the messages, a repair takes so many cells'
/// time.
constexpr double repair_cells = 3;
/// The fetcher learns of the other wanters after its first bytes, and then casts those too.
constexpr Duration young_blob_time = std::chrono::seconds(1);

/// Cells that nobody has heard are still first copies.
Generation generation_of_cast(const PeerCells& peers) {
  return peers.listener_count() > 0 ? generation_max : 0;
}

}  // namespace

// Older releases would drop the announcements, and readers of slices want different cells.
bool CastSender::is_worthwhile(TimePoint now) const {
  return group_.may_send(now) && blob_.may_offer() && !node_.view().has_relay_members() &&
         !readers_.are_partial() && !candidates_.partial().has_slice_readers() &&
         candidates_.wanter_count() >= listeners_min;
}

void CastSender::advance(TimePoint now) {
  if (!cast_ && !demand_.fetching().empty() && is_worthwhile(now)) {
    const bool is_young = now - blob_.began() < young_blob_time;
    cast_ =
        Cast{.past = is_young ? CellSet() : publisher_.own(), .listened_at = now, .flowed_at = now};
    publisher_.withhold();
  }
  if (!cast_) return;
  if ((now < cast_->review_at || review(now, *cast_)) && is_worthwhile(now))
    return send_cells(now, *cast_);
  if (cast_->has_sent) announce({});
  publisher_.release(cast_->past, generation_of_cast(peer_cells_));
  publisher_.stop_withholding();
  cast_.reset();
}

bool CastSender::review(TimePoint now, Cast& cast) {
  cast.review_at = now + review_period;
  const std::uint64_t sent = (cast.past - cast.releasing).count();
  publisher_.release(std::exchange(cast.releasing, cast.past), generation_of_cast(peer_cells_));
  const std::size_t listeners = peer_cells_.listener_count();
  if (!cast.has_sent || listeners >= listeners_min) cast.listened_at = now;
  const auto rate = static_cast<double>(candidates_.board().own().rate);
  const double flow = static_cast<double>(sent * cell_bytes) / to_seconds(review_period);
  if (!cast.has_sent || flow >= link_share_min * rate) cast.flowed_at = now;
  if (now - std::min(cast.listened_at, cast.flowed_at) >= patience) group_.rest(now);
  // The cast fills the listeners' links, so it must leave room for what they have lost.
  const std::uint64_t all = peer_cells_.listener_statements();
  const auto losses = static_cast<double>(all - std::exchange(cast.statements, all));
  if (sent > 0 && listeners > 0) {
    const double share = repair_cells * losses / static_cast<double>(sent * listeners);
    cast.owed = from_seconds(to_seconds(review_period) * std::min(share, 0.5));
  }
  return sent > 0 || !upcoming(cast).empty();
}

void CastSender::send_cells(TimePoint now, Cast& cast) {
  if (cast.owed > Duration() && group_.is_idle())
    cast.pauses_until = now + std::exchange(cast.owed, {});
  if (cast.pauses_until && *cast.pauses_until <= now) cast.pauses_until.reset();
  if (cast.owed > Duration() || cast.pauses_until) return;
  CellSet queue = publisher_.own() - cast.past;
  for (auto cell = queue.first_from(); cell && group_.has_room(); cell = queue.first_from()) {
    const CellRun piece{*cell, *cell + 1};
    SendBlock frame =
        frame_of(group_session, blob_.tag(), blob_.key().digest, blob_.layout(), piece);
    if (frame.offset == 0 || !cast.has_sent) announce(upcoming(cast));
    if (publisher_.prepare(frame, piece, false)) group_.send(now, std::move(frame));
    cast.has_sent = true;
    cast.past.add(piece);
    queue.remove(piece);
    if (queue.empty() && upcoming(cast).empty()) announce({});
  }
}

void CastSender::announce(const CellSet& cells) {
  const bool fits = cells.to_wire().size() <= multicast_control_bytes_max / 2;
  out_.send(group_session, CastMessage{blob_.tag(), *blob_.size(), fits ? cells : CellSet()});
}

}  // namespace waggle::transfer
