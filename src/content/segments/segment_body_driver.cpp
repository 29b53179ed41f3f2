// The first slot holds the next byte. The others are read ahead.
#include "content/segments/segment_body_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

constexpr int fetches_per_slot = 2;

content::Async<bool> locate_segment(SegmentFetches* fetches, SourcedVersion object,
                                    std::uint64_t index) {
  co_return co_await fetches->locate(std::move(object), index);
}

}  // namespace

SegmentBody::SegmentBody(const boost::asio::any_io_executor& executor, content::BlobStore& store,
                         SegmentFetches* fetches, SourcedVersion object, const ByteRange& range,
                         std::function<void(const content::Piece&)> on_piece, OnChange on_change,
                         content::ReadReport report)
    : executor_(executor),
      store_(store),
      fetches_(fetches),
      object_(std::move(object)),
      rest_(range),
      on_piece_(std::move(on_piece)),
      on_change_(std::move(on_change)),
      report_(std::move(report)),
      plan_(object_.known->pattern.add(range, object_.known->version.size)),
      range_(range) {
  if (fetches != nullptr) lease_ = fetches->copies().lease_object(object_.source->subject.item);
}

content::Async<BodyPart> SegmentBody::next(ByteRange rest, content::Deadline) {
  rest_ = rest;
  if (on_piece_) co_await await_piece();
  auto deadline = std::chrono::steady_clock::now() + silence_max;
  while (!is_canceled()) {
    slide_window();
    if (rest_.first > rest_.last) co_return BodyPart{};
    std::optional<Result<BodyPart>> part;
    if (direct_) {
      part = co_await read_direct();
    } else if (std::chrono::steady_clock::now() >= deadline) {
      part = co_await keep_alive();
      deadline = std::chrono::steady_clock::now() + silence_max;
    } else if (slots_.front().is_locating) {
      co_await wait(deadline);
    } else if (slots_.front().reader) {
      part = co_await read_piece(deadline);
    } else {
      const bool can_keep = fetches_ != nullptr && fetches_->has_room();
      begin_direct(can_keep ? slots_.front().part.last : last_unheld(slots_.front()));
    }
    if (!part) continue;
    if (!*part && part->error() == MirrorError::changed) {
      on_change_(!direct_);
      // Before its first byte a read starts over with the new version, and so does a job.
      if (direct_ && rest_.first > range_.first && !on_piece_ && direct_->retry_by_id()) continue;
    }
    note_part(report_, *part);
    co_return *part;
  }
  co_return MirrorError::canceled;
}

void SegmentBody::cancel() {
  BlobReader::cancel();
  if (!slots_.empty() && slots_.front().reader) slots_.front().reader->cancel();
  if (direct_) direct_->cancel();
}

void SegmentBody::slide_window() {
  for (; !slots_.empty() && slots_.front().part.last < rest_.first; slots_.pop_front()) {
    const Slot& done = slots_.front();
    const auto piece = done.fetch ? done.fetch->piece : done.piece;
    if (piece && on_piece_) on_piece_(*piece);
  }
  if (!slots_.empty()) slots_.front().share.reset();
  while (!direct_) {
    const std::uint64_t first = slots_.empty() ? rest_.first : slots_.back().part.last + 1;
    if (first > rest_.last) break;
    Slot slot{{first, std::min(rest_.last, (first / segment_bytes + 1) * segment_bytes - 1)}};
    if (!slots_.empty() && may_read_ahead(first)) slot.share = fetches_->read_ahead().take();
    if (!slots_.empty() && !slot.share) break;
    open_slot(slots_.emplace_back(std::move(slot)));
  }
}

bool SegmentBody::may_read_ahead(std::uint64_t first) {
  if (fetches_ == nullptr || slots_.size() >= window_max) return false;
  // Clients often abandon a read to the object's end, so its window grows with what they take.
  const bool is_open_ended = range_.last + 1 == object_.known->version.size;
  const std::uint64_t step = range_.first == 0 ? 64 * limits::KiB : 2 * limits::MiB;
  if (is_open_ended && slots_.size() >= 2 + (rest_.first - range_.first) / step) return false;
  if (fetches_->held(object_, first / segment_bytes))
    return slots_.size() < (fetches_->has_room() ? held_window_max : memory_window_max);
  if (!fetches_->has_room()) return false;
  if (slots_.back().streams_on) return fetches_->parked().reach(object_, first).has_value();
  const content::OriginAdvice advice = advise(first);
  if (advice.wants_one_request && slots_.back().is_locating) return false;
  // The node that leads a read may double its requests at any time.
  const auto begun = std::ranges::count_if(
      slots_, [](const Slot& slot) { return slot.reader && slot.reader->has_begun(); });
  return slots_.size() < 2 * std::max(advice.requests_max, static_cast<std::size_t>(begun)) + 2;
}

content::OriginAdvice SegmentBody::advise(std::uint64_t first) const {
  return object_.source->control->advise(object_.source->server, rest_.last + 1 - first);
}

void SegmentBody::open_slot(Slot& slot) {
  if (fetches_ == nullptr) return;
  const std::uint64_t index = slot.index();
  const bool is_running =
      fetches_->running(object_, index) || fetches_->parked().reach(object_, slot.part.first);
  const bool is_worth_chunks = object_.known->pattern.add_part(slot.part) || plan_.is_bulk ||
                               object_.source->always_shares || is_running;
  slot.fetches_left = on_piece_ || is_worth_chunks ? fetches_per_slot : 0;
  if (is_running || slot.fetches_left == 0 || fetches_->held(object_, index))
    return open_reader(slot);
  slot.is_locating = true;
  start<bool>(executor_, locate_segment(fetches_, object_, index),
              [this, index](const Result<bool>&) {
                const auto located = std::ranges::find(slots_, index, &Slot::index);
                if (located != slots_.end()) located->is_located = true;
                open_located();
                wake();
              });
}

// Lookups end in any order, but swarms turn to the origin in the order in which they were opened.
void SegmentBody::open_located() {
  for (Slot& slot : slots_) {
    if (!slot.is_locating) continue;
    if (!slot.is_located) return;
    open_reader(slot);
  }
}

ByteRange SegmentBody::wanted_of(const Slot& slot) const {
  const std::uint64_t ahead_end =
      ReadRuns::ahead_end(range_.last + 1, plan_.ahead_bytes,
                          std::clamp(plan_.ahead_bytes, limits::chunk_bytes_min, segment_bytes));
  const std::uint64_t last = std::max(slot.part.last + 1, ahead_end) - 1;
  return {std::max(slot.part.first, rest_.first),
          std::min(last, object_.known->version.segment(slot.index()).last)};
}

void SegmentBody::open_reader(Slot& slot) {
  const ObjectSource& source = *object_.source;
  const ObjectVersion& version = object_.known->version;
  slot.reader.reset();
  slot.fetch.reset();
  slot.is_locating = slot.streams_on = false;
  const ByteRange wanted = wanted_of(slot);
  const ByteRange range{wanted.first - slot.begin(), wanted.last - slot.begin()};
  const auto parked_reach = fetches_->parked().reach(object_, slot.begin());
  slot.is_ahead = &slot != &slots_.front() && !parked_reach;
  const bool is_sparse =
      !on_piece_ && version.chunks_around({slot.part.first, wanted.last}).size() <
                        version.segment(slot.index()).size();
  BlobOwner owner{source.label.protocol,
                  source.label.name,
                  source.supply,
                  {},
                  is_sparse,
                  content::urgency_of(is_prefetch_, slot.is_ahead)};

  // A reader of the finished blob would bring a second time what the running fetch has.
  const auto running = fetches_->running(object_, slot.index());
  const bool is_arriving = running && slot.fetches_left > 0 &&
                           (running->blob->has_bytes() || running->blob->is_under_way());
  slot.piece =
      is_arriving || slot.has_tried_holders ? std::nullopt : fetches_->held(object_, slot.index());
  if (slot.piece) {
    slot.has_tried_holders = true;
    fetches_->copies().open_segment(source.subject.item, lease_, slot.piece->digest);
    owner.fallback = segment_origin(object_, slot.index());
    slot.reader = std::make_unique<PieceReader>(
        executor_, store_, blob_of_holders(slot.piece->digest, slot.piece->size, std::move(owner)),
        range);
    return;
  }
  if (slot.fetches_left == 0 || (!is_arriving && !fetches_->has_room())) return;
  --slot.fetches_left;
  slot.fetch = fetches_->fetch(object_, slot.index());
  if (!slot.fetch) return;
  report_.needs_network();
  const content::OriginAdvice advice = advise(slot.part.first);
  if (source.always_shares && plan_.run >= segment_bytes &&
      advice.pace.time_for(segment_bytes) <= unasked_time_max)
    owner.is_sparse = false;
  if (plan_.continues && source.has_quota()) owner.is_sparse = false;
  const bool takes_rest = advice.wants_one_request && !running && &slot == &slots_.back();
  const std::uint64_t last = takes_rest ? last_unheld(slot) : slot.part.last;
  const std::uint64_t reach = parked_reach.value_or(version.chunks_around({last, last}).last);
  slot.streams_on = reach >= slot.begin() + segment_bytes;
  slot.reader = fetches_->read(*slot.fetch, object_, std::move(owner), range, reach);
  if (plan_.next_segment) fetches_->begin_early(object_, *plan_.next_segment);
}

boost::asio::awaitable<std::optional<Result<BodyPart>>> SegmentBody::read_piece(
    content::Deadline deadline) {
  Slot& slot = slots_.front();
  // A node that is not in the swarm, such as an older one, may have finished the segment.
  if (std::exchange(slot.is_ahead, false) && slot.fetch && !slot.reader->has_begun() &&
      !slot.fetch->blob->is_under_way() && fetches_->held(object_, slot.index())) {
    ++slot.fetches_left;
    open_reader(slot);
    co_return std::nullopt;
  }
  slot.reader->client_arrived();
  const ByteRange rest{rest_.first - slot.begin(), slot.part.last - slot.begin()};
  const auto part = co_await slot.reader->next(rest, deadline);
  // The bytes that were sent have failed their digest, so no other source may complete them.
  if (part || part.error() == MirrorError::changed) co_return part;
  if (content::is_interruption(part.error())) co_return std::nullopt;
  // A second swarm would get the same refusal.
  if (slot.fetch &&
      (part.error() == MirrorError::not_found || part.error() == MirrorError::no_credential) &&
      !on_piece_)
    slot.fetches_left = 0;
  open_reader(slot);
  co_return std::nullopt;
}

boost::asio::awaitable<void> SegmentBody::await_piece() {
  if (slots_.empty() || slots_.front().part.last >= rest_.first || !slots_.front().fetch) co_return;
  SegmentFetch& fetch = *slots_.front().fetch;
  fetch.watchers.emplace_back(unless_canceled([this](bool) { wake(); }));
  while (!fetch.is_ended && !is_canceled()) co_await wait(content::no_deadline);
}

// At a quota, the request would take the turn of the one that the client waits for.
boost::asio::awaitable<std::optional<Result<BodyPart>>> SegmentBody::keep_alive() {
  const content::OriginAdvice advice =
      object_.source->control->advise(object_.source->server, limits::blob_bytes_max);
  if (on_piece_ || is_prefetch_ || advice.wants_one_request ||
      advice.pace.latency > silence_max / 2)
    co_return std::nullopt;
  begin_direct(std::min(slots_.front().part.last, rest_.first + keep_alive_bytes - 1));
  direct_->forbid_retries();
  boost::asio::steady_timer limit(executor_, silence_max / 2 + advice.pace.latency);
  on_timer(limit, [weak = std::weak_ptr(direct_)](boost::system::error_code) {
    if (const auto late = weak.lock()) late->cancel();
  });
  const auto part = co_await read_direct();
  direct_.reset();
  if (!part) co_return std::nullopt;
  co_return part;
}

std::uint64_t SegmentBody::last_unheld(const Slot& slot) const {
  constexpr std::uint64_t segments_tested_max = 1024;
  if (fetches_ == nullptr) return rest_.last;
  const std::uint64_t last =
      std::min(rest_.last / segment_bytes, slot.index() + segments_tested_max);
  std::uint64_t next = slot.index() + 1;
  while (next <= last && !fetches_->held(object_, next)) ++next;
  return std::min(rest_.last, next * segment_bytes - 1);
}

void SegmentBody::begin_direct(std::uint64_t last) {
  report_.needs_network();
  direct_ = std::make_shared<RangeStream>(object_, ByteRange{rest_.first, last});
  if (rest_.first > first_ && !on_piece_) direct_->set_patient();
  buffer_.resize(std::min(last + 1 - rest_.first, limits::http_write_bytes));
}

boost::asio::awaitable<Result<BodyPart>> SegmentBody::read_direct() {
  const auto count = co_await direct_->read(buffer_);
  if (!count) co_return count.error();
  if (direct_->is_complete()) direct_.reset();
  co_return BodyPart{*count, -1, 0, ByteView(buffer_).first(*count), content::Source::upstream};
}

}  // namespace waggle::mirror
