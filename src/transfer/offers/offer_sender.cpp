// A TAKE is honoured even after its offer has timed out, because the taker counts on this node
// alone.
#include "transfer/offers/offer_sender.hpp"

#include "base/assert.hpp"
#include "base/timer_table.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/offers/link_rates.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

/// A cached blob that nobody needs is forgotten after one to two times this.
constexpr Duration offer_sweep_period = std::chrono::seconds(5);
/// A taker without room gets no offer for two of its pieces' time. That doubles up to this power.
constexpr unsigned full_count_max = 4;
/// Stated rates may be far too low, so a taker counts as at most so many times slower.
constexpr int slowness_max = 12;
constexpr Duration full_pause_max = std::chrono::milliseconds(500);
/// A taker is neglected if it has had no offer for twice as long as another, and this much more.
constexpr Duration neglect_time = std::chrono::milliseconds(5);

}  // namespace

SendBlock frame_of(SessionId session, const SwarmTag& tag, const Digest& digest,
                   const BlobLayout& layout, CellRun piece) {
  const ChunkIndex chunk = chunk_of(layout, piece.first);
  const std::uint64_t begin = std::uint64_t{piece.first} * cell_bytes;
  const std::uint64_t end = std::min(layout.size(), std::uint64_t{piece.end} * cell_bytes);
  return {.session = session,
          .tag = tag,
          .digest = digest,
          .chunk = chunk,
          .offset = static_cast<std::uint32_t>(begin - layout.chunk_offset(chunk)),
          .length = static_cast<std::uint32_t>(end - begin),
          .relayed = true};
}

void OfferSender::attach(const SwarmTag& tag, const Digest& digest, const BlobLayout& layout,
                         PieceStore& store) {
  Blob& blob = blobs_[tag];
  blob.digest = digest;
  blob.layout = layout;
  blob.store = &store;
  blob.supply.remove({0, cells_max});
}

void OfferSender::detach(const SwarmTag& tag, bool is_cached) {
  if (is_cached && blobs_.contains(tag)) {
    Blob& blob = blobs_.at(tag);
    blob.store = nullptr;
    edit(tag).add_verified(cells_of(blob.layout, 0, blob.layout.chunk_count()));
    return;
  }
  blobs_.erase(tag);
  awake_.erase(tag);
}

void OfferSender::serve_cached(const SwarmTag& tag, const Digest& digest, std::uint64_t size) {
  if (blobs_.contains(tag)) return;
  Blob& blob = blobs_.emplace(tag, Blob{digest, BlobLayout(size)}).first->second;
  blob.supply.add_verified(cells_of(blob.layout, 0, blob.layout.chunk_count()));
}

void OfferSender::blob_gone(const Digest& digest) {
  std::erase_if(blobs_, [&](const auto& entry) {
    const bool is_gone = entry.second.store == nullptr && entry.second.digest == digest;
    if (!is_gone) return false;
    awake_.erase(entry.first);
    // Its takers ask for nothing, so only this tells them to look elsewhere.
    for (const auto& [session, link] : links_) {
      if (entry.second.supply.has_taker(session))
        out_.send(session, RejectMessage{entry.first, std::nullopt, RejectReason::not_found});
    }
    return true;
  });
}

Supply& OfferSender::edit(const SwarmTag& tag) {
  awake_.insert(tag);
  return blobs_.at(tag).supply;
}

std::uint32_t OfferSender::piece_cells(const BlobLayout& layout) const {
  return piece_cells_for(board_.own(), layout);
}

void OfferSender::describe(SessionId session, TakerLink& link) const {
  const Session& entry = *out_.sessions().find(session);
  link.zone = node_.view().zone(entry.peer);
  link.own_zone = node_.view().zone(node_.id());
  link.is_far = node_.is_far(entry.peer);
  link.is_slower = is_slower(board_.of(entry.peer), board_.own());
  link.is_faster = is_slower(board_.own(), board_.of(entry.peer));
}

void OfferSender::members_changed() {
  for (auto& [session, link] : links_) describe(session, link);
  wake_all();
}

void OfferSender::wake_all() {
  for (const auto& [tag, blob] : blobs_) awake_.insert(tag);
}

void OfferSender::handle(TimePoint, SessionId session, const NeedMessage& message) {
  Blob* blob = find_in(blobs_, message.tag);
  if (blob == nullptr) return;
  const auto [entry, is_new] = links_.try_emplace(session);
  TakerLink& link = entry->second;
  if (is_new) describe(session, link);
  const std::uint32_t frame_cells = frame_cells_max(out_.sessions().find(session)->is_wide);
  blob->is_used = true;
  edit(message.tag)
      .set_taker(session, link, message, std::min(frame_cells, piece_cells(blob->layout)));
}

void OfferSender::handle(TimePoint now, SessionId session, const TakeMessage& message) {
  TakerLink* link = find_in(links_, session);
  if (link == nullptr || link->unanswered == 0) return;
  const bool was_held = link->is_held();
  if (--link->unanswered == 0) link->is_silent = false;
  link->load = message.load;
  if (!message.is_full) {
    link->full_count = 0;
  } else if (link->full_until <= now) {
    const NodeStatus& taker = board_.of(out_.sessions().find(session)->peer);
    link->full_count = std::min(link->full_count + 1, full_count_max);
    const Duration piece_time = std::min(link_time(taker, link->piece_cells),
                                         slowness_max * link_time(board_.own(), link->piece_cells));
    link->full_until = now + std::min(piece_time * (1U << link->full_count), full_pause_max);
  }
  if (was_held && !link->is_held()) wake_all();
  const auto offer = std::ranges::find(open_, message.serial, &OpenOffer::serial);
  if (offer != open_.end() && offer->session == session) {
    link->shortest_trip = std::min(link->shortest_trip, now - offer->sent);
    const UploadWindow::RoundTrip trip{now - offer->sent, link->shortest_trip};
    close(*offer, link->is_slower ? std::nullopt : std::optional(trip), message.piece);
    open_.erase(offer);
    answered_at_ = now;
  }
  if (!message.piece.empty()) {
    const Taken taken{session, message.tag, message.piece};
    if (!send(now, taken)) delayed_.push_back(taken);
  }
  Blob* blob = find_in(blobs_, message.tag);
  if (blob == nullptr) return;
  CellSet need = message.need;
  for (const OpenOffer& other : open_) {
    if (other.session == session && other.tag == message.tag) need.remove(other.piece);
  }
  blob->is_used = true;
  edit(message.tag).set_need(session, std::move(need));
}

void OfferSender::close(const OpenOffer& offer, std::optional<UploadWindow::RoundTrip> round_trip,
                        CellRun taken) {
  window_.answered(offer.length, round_trip, !taken.empty());
  if (offer.piece == taken || !blobs_.contains(offer.tag)) return;
  Supply& supply = edit(offer.tag);
  supply.uncount(offer.piece, offer.copy);
  if (!taken.empty()) supply.count(taken, offer.copy);
}

bool OfferSender::send(TimePoint now, const Taken& taken) {
  const Blob* blob = find_in(blobs_, taken.tag);
  const CellRun piece = taken.piece;
  const bool fits = piece.size() <= frame_cells_max(out_.sessions().find(taken.session)->is_wide);
  if (blob == nullptr || !fits || !blob->supply.cells().contains(piece) ||
      chunk_of(blob->layout, piece.first) != chunk_of(blob->layout, piece.end - 1)) {
    out_.send(taken.session, WithdrawMessage{taken.tag, piece});
    return true;
  }
  SendBlock frame = frame_of(taken.session, taken.tag, blob->digest, blob->layout, piece);
  frame.link_time = link_time(board_.own(), piece.size());
  const bool is_doubted = blob->supply.wants_verified(taken.session, piece);
  if (blob->store != nullptr && !blob->store->prepare(frame, piece, is_doubted)) return false;
  ++links_.at(taken.session).unsent;
  window_.queued(now, taken.session, frame.length, frame.link_time);
  out_.send_piece(now, std::move(frame));
  return true;
}

bool OfferSender::piece_sent(TimePoint now, SessionId session) {
  const auto piece = window_.sent(now, session);
  if (!piece) return false;
  TakerLink& link = links_.at(session);
  const bool was_held = link.is_held();
  --link.unsent;
  if (was_held && !link.is_held()) wake_all();
  watch_.piece_left(now, *piece, !link.is_slower);
  return true;
}

void OfferSender::taker_left(const SwarmTag& tag, SessionId session) {
  if (blobs_.contains(tag)) edit(tag).remove_taker(session);
}

void OfferSender::session_closed(SessionId session) {
  if (!links_.contains(session)) return;
  std::erase_if(open_, [&](const OpenOffer& offer) {
    if (offer.session == session) close(offer, std::nullopt, {});
    return offer.session == session;
  });
  std::erase_if(delayed_, [&](const Taken& taken) { return taken.session == session; });
  for (auto& [tag, blob] : blobs_) edit(tag).remove_taker(session);
  window_.session_closed(session);
  links_.erase(session);
}

void OfferSender::expire(TimePoint now) {
  window_.handle_timeout(now);
  while (!open_.empty() && now - open_.front().sent >= window_.answer_timeout()) {
    links_.at(open_.front().session).is_silent = true;
    if (answered_at_ < open_.front().sent) window_.lengthen_round_trip();
    close(open_.front(), std::nullopt, {});
    open_.pop_front();
  }
  if (ready_at_ <= now) {
    ready_at_ = TimePoint::max();
    wake_all();
  }
  if (sweep_at_ <= now) {
    sweep_at_ = TimePoint::max();
    for (auto it = blobs_.begin(); it != blobs_.end();) {
      auto& [tag, blob] = *it++;
      if (blob.store == nullptr && !std::exchange(blob.is_used, false) && !blob.supply.is_needed())
        detach(SwarmTag(tag), false);
    }
  }
  if (sweep_at_ == TimePoint::max() && !blobs_.empty()) sweep_at_ = now + offer_sweep_period;
}

// A client's blobs that took turns would end together, and the links would idle until it has asked
// for the next ones. But neither overdue cells nor other takers wait for a blob to end.
bool OfferSender::goes_before(TimePoint now, const Blob& blob, const Supply::Choice& choice,
                              const Blob& other, const Supply::Choice& others) {
  if (choice.rank != others.rank) return choice.rank < others.rank;
  if (choice.is_overdue || others.is_overdue) return blob.offered_at < other.offered_at;
  const Duration wait = now - choice.offered_at;
  const Duration other_wait = now - others.offered_at;
  if (std::max(wait, other_wait) > 2 * std::min(wait, other_wait) + neglect_time)
    return wait > other_wait;
  return choice.need_count < others.need_count;
}

bool OfferSender::offer_one(TimePoint now) {
  if (awake_.empty() || !window_.has_room(piece_time_)) return false;
  // An answer usually comes before this timer.
  if (window_.next_offer_at() > now) {
    ready_at_ = std::min(ready_at_, window_.next_offer_at() + piece_time_);
    return false;
  }
  std::pair<const SwarmTag, Blob>* best = nullptr;
  Supply::Choice choice;
  for (auto tag = awake_.begin(); tag != awake_.end();) {
    auto& entry = *blobs_.find(*tag);
    const auto own = entry.second.supply.choose(now, ready_at_);
    tag = own ? std::next(tag) : awake_.erase(tag);
    if (!own) continue;
    if (best == nullptr || goes_before(now, entry.second, *own, best->second, choice)) {
      best = &entry;
      choice = *own;
    }
  }
  if (best == nullptr) return false;
  Supply::Offer offer = best->second.supply.offer(choice);
  offer.message.tag = best->first;
  offer.message.serial = ++serial_;
  best->second.offered_at = now;
  const CellRun piece = offer.message.rarest.front().cells;
  const Duration length = link_time(board_.own(), piece.size());
  piece_time_ = std::max(length, piece_time_ - piece_time_ / 8);
  open_.push_back({serial_, offer.session, best->first, piece, offer.copy, now, length});
  window_.offered(now, length);
  TakerLink& link = links_.at(offer.session);
  ++link.unanswered;
  link.offered_at = now;
  link.piece_cells = piece.size();
  out_.send(offer.session, std::move(offer.message));
  return true;
}

void OfferSender::settle(TimePoint now) {
  expire(now);
  std::erase_if(delayed_, [&](const Taken& taken) { return send(now, taken); });
  while (offer_one(now)) {
  }
}

std::optional<TimePoint> OfferSender::poll_timeout() const {
  TimePoint next = std::min(ready_at_, sweep_at_);
  if (!open_.empty()) next = std::min(next, open_.front().sent + window_.answer_timeout());
  return earliest(window_.deadline(),
                  next == TimePoint::max() ? std::nullopt : std::optional(next));
}

void OfferSender::check_invariants() const {
  for (const auto& [tag, blob] : blobs_) blob.supply.check_invariants();
  for (const SwarmTag& tag : awake_) WAGGLE_ASSERT(blobs_.contains(tag));
  for (const auto& [session, link] : links_)
    WAGGLE_ASSERT(out_.sessions().find(session) != nullptr);
}

}  // namespace waggle::transfer
