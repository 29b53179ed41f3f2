// The first slot holds the next byte. The others are read ahead.
#include "content/segments/segment_body_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {

SegmentBody::SegmentBody(const boost::asio::any_io_executor& executor, content::BlobStore& store,
                         SegmentFetches* fetches, SourcedVersion object, const ByteRange& range,
                         std::function<void(const content::Piece&)> on_piece, OnChange on_change,
                         content::ReadReport report)
    : store_(store),
      fetches_(fetches),
      object_(std::move(object)),
      rest_(range),
      on_piece_(std::move(on_piece)),
      on_change_(std::move(on_change)),
      report_(std::move(report)),
      is_bulk_(object_.known->pattern.is_bulk(range, object_.known->version.size)),
      range_(range),
      reader_(fetches != nullptr ? fetches->new_reader() : 0),
      wake_(std::make_shared<boost::asio::steady_timer>(executor)) {
  if (fetches != nullptr) lease_ = fetches->copies().lease_object(object_.source->subject.item);
}

SegmentBody::~SegmentBody() {
  for (std::size_t i = 1; i < slots_.size(); ++i) {
    const SegmentFetch* ahead = slots_[i].fetch.get();
    if (ahead != nullptr && ahead->stream && ahead->watchers.size() == 1 &&
        ahead->filled < segment_bytes / 2)
      ahead->stream->cancel();
  }
}

content::Async<BodyPart> SegmentBody::next(ByteRange rest, content::Deadline) {
  rest_ = rest;
  auto deadline = std::chrono::steady_clock::now() + silence_max;
  bool is_extended = false;
  while (!is_canceled()) {
    slide_window();
    if (rest_.first > rest_.last) co_return BodyPart{};
    if (!direct_ && fetches_ != nullptr && !fetches_->has_room()) co_await locate_unstored();
    std::optional<Result<BodyPart>> part;
    if (!direct_ && slots_.front().reader) part = co_await read_piece(deadline);
    if (!direct_ && !slots_.front().reader) part = poll(slots_.front());
    if (part) excused_silences_ = 0;
    if (direct_) part = co_await read_direct();
    if (part && !*part && direct_ && is_stopgap_) {
      direct_.reset();
      deadline = std::chrono::steady_clock::now() + silence_max;
      continue;
    }
    if (part) {
      if (!*part && part->error() == MirrorError::changed)
        on_change_(!direct_ && slots_.front().reader);
      note_part(report_, *part);
      co_return *part;
    }
    if (std::chrono::steady_clock::now() >= deadline)
      deadline += extra_wait(slots_.front(), std::exchange(is_extended, true));
    if (std::chrono::steady_clock::now() >= deadline) {
      break_silence(slots_.front());
      deadline = std::chrono::steady_clock::now() + silence_max;
    } else {
      co_await wait(deadline);
    }
  }
  co_return MirrorError::canceled;
}

void SegmentBody::cancel() {
  BlobReader::cancel();
  if (!slots_.empty() && slots_.front().reader) slots_.front().reader->cancel();
  if (direct_) direct_->cancel();
}

void SegmentBody::slide_window() {
  if (!slots_.empty() && streams_on(slots_.back()) && slots_.back().fetch->is_own() &&
      slots_.back().fetch->is_filled())
    carried_ = std::move(slots_.back().fetch->stream);
  for (; !slots_.empty() && slots_.front().part.last < rest_.first; slots_.pop_front()) {
    const Slot& done = slots_.front();
    const auto piece = done.fetch && done.fetch->piece ? done.fetch->piece : done.piece;
    if (piece && on_piece_) on_piece_(*piece);
  }
  if (!slots_.empty()) slots_.front().share.reset();
  // Clients often abandon a read to the object's end, so its window grows with what they take.
  const bool is_open_ended = range_.last + 1 == object_.known->version.size;
  const std::uint64_t step = range_.first == 0 ? 64 * limits::KiB : 2 * limits::MiB;
  const std::uint64_t window = is_open_ended ? 2 + (rest_.first - range_.first) / step : window_max;
  while (!direct_ && (slots_.empty() || (!streams_on(slots_.back()) &&
                                         slots_.size() < std::min(window, window_max)))) {
    const std::uint64_t first = slots_.empty() ? rest_.first : slots_.back().part.last + 1;
    if (first > rest_.last) break;
    Slot slot{{first, std::min(rest_.last, (first / segment_bytes + 1) * segment_bytes - 1)}};
    if (!open_slot(slot)) break;
    slots_.push_back(std::move(slot));
  }
  open_fetched();
  listen_ahead(std::min(window, window_max));
}

// The node that leads a read may double its requests at any time.
void SegmentBody::listen_ahead(std::uint64_t window) {
  const std::uint64_t opened = slots_.empty() ? rest_.first / segment_bytes : slots_.back().index();
  listeners_.erase(listeners_.begin(), listeners_.upper_bound(opened));
  if (slots_.empty() || !slots_.back().fetch || !is_bulk_) return;
  const std::uint64_t end =
      std::min(slots_.front().index() + std::min<std::uint64_t>(window, 2 * slots_.size() + 2),
               rest_.last / segment_bytes + 1);
  listened_end_ = std::max(listened_end_, opened + 1);
  for (; listened_end_ < end && fetches_->has_room(); ++listened_end_) {
    if (fetches_->held(object_, listened_end_)) continue;
    if (auto listener = fetches_->listen(object_, listened_end_))
      listeners_[listened_end_] = watch(std::move(listener));
  }
}

void SegmentBody::open_fetched() {
  for (Slot& slot : slots_) {
    if (!slot.fetch || slot.fetch->is_filled() || !slot.fetch->piece) continue;
    slot.piece = std::exchange(slot.fetch, nullptr)->piece;
    slot.silences = 0;  // they say nothing about the holder
    open_reader(slot);
  }
}

void SegmentBody::follow_fetches() {
  wake_->expires_at(content::no_deadline);
  on_timer(*wake_, unless_canceled([this](boost::system::error_code) {
    follow_fetches();
    open_fetched();
    if (direct_ && is_stopgap_ && slots_.front().has_arrived(rest_.first)) direct_->cancel();
    wake();
  }));
}

bool SegmentBody::streams_on(const Slot& slot) const {
  const RangeStream* stream = slot.fetch ? slot.fetch->stream.get() : nullptr;
  return stream != nullptr && stream->reader() == reader_ &&
         stream->rest().last >= slot.begin() + segment_bytes;
}

bool SegmentBody::open_slot(Slot& slot) {
  const bool is_ahead = !slots_.empty();
  if (fetches_ == nullptr) return !is_ahead;
  if (is_ahead) slot.share = fetches_->read_ahead().take();
  if (is_ahead && !slot.share) return false;
  const auto heard = listeners_.find(slot.index());
  if (heard != listeners_.end() && heard->second->is_filled()) {
    slot.fetch = heard->second;
    return true;
  }
  const auto running = fetches_->running(object_, slot.index());
  const auto held = fetches_->held(object_, slot.index());
  // A listener beside a reader of the finished blob would bring the segment a second time.
  if (running && (running->role != SegmentFetch::Role::listener || running->filled > 0 || held)) {
    slot.is_hit = running->is_filled();
    fetch(slot, false, false);
    return true;
  }
  slot.piece = held;
  if (slot.piece) {
    if (slots_.size() >= (fetches_->has_room() ? held_window_max : memory_window_max)) return false;
    open_reader(slot);
    return true;
  }
  if (!fetches_->has_room()) return !is_ahead;
  const auto advice = advise(rest_.last + 1 - slot.part.first);
  if (is_ahead && advice.room == 0 && !carried_) {
    // On full links a lease takes long, so the node that leads a crowd gets the next one early.
    const SegmentFetch* last = slots_.back().fetch.get();
    if (last == nullptr || !last->is_own() || last->filled < segment_bytes / 2 ||
        !fetches_->is_shared(object_))
      return false;
  }
  // At a quota, reading ahead would take the turn of the request that the client waits for.
  const SegmentFetch* first = is_ahead ? slots_.front().fetch.get() : nullptr;
  if (advice.wants_one_request && first != nullptr && first->is_own() && first->filled == 0)
    return false;
  if (is_worth_fetching(slot, advice)) fetch(slot, false, advice.wants_one_request);
  return true;
}

bool SegmentBody::is_worth_fetching(const Slot& slot, const content::OriginAdvice& advice) {
  const std::uint64_t asked = object_.known->pattern.add_part(slot.part);
  const bool expects_more = is_bulk_ || asked >= ReadPattern::small_bytes;
  if (!expects_more && !object_.source->always_shares) return false;
  const std::uint64_t unasked = expects_more ? slot.part.first - slot.begin() : segment_bytes;
  const content::OriginPace& pace = advice.pace;
  return pace.time_for(unasked) <=
             unasked_time_max + pace.time_for(std::max(asked, range_.size())) ||
         (expects_more && is_in_crowd(advice));
}

void SegmentBody::fetch(Slot& slot, bool is_retry, bool takes_rest) {
  std::shared_ptr<RangeStream> stream = std::move(carried_);
  if (!stream || stream->rest().first != slot.begin()) {
    const std::uint64_t last = takes_rest ? rest_.last / segment_bytes : slot.index();
    stream = std::make_shared<RangeStream>(
        object_, ByteRange{slot.begin(), object_.known->version.segment(last).last}, reader_);
  }
  slot.fetch = watch(fetches_->fetch(object_, slot.index(), is_retry, std::move(stream)));
}

std::shared_ptr<SegmentFetch> SegmentBody::watch(std::shared_ptr<SegmentFetch> fetch) {
  report_.needs_network();
  if (!std::exchange(is_following_, true)) follow_fetches();
  if (std::ranges::none_of(fetch->watchers,
                           [this](const auto& each) { return each.lock() == wake_; }))
    fetch->watchers.push_back(wake_);
  if (!is_prefetch_) fetches_->set_awaited(*fetch);
  return fetch;
}

void SegmentBody::open_reader(Slot& slot) {
  const ByteRange range{slot.part.first - slot.begin(), slot.part.last - slot.begin()};
  if (slot.piece) {
    const ObjectSource& source = *object_.source;
    fetches_->copies().open_segment(source.subject.item, lease_, slot.piece->digest);
    BlobOwner owner{
        source.label.protocol,
        source.label.name,
        source.supply,
        segment_origin(object_, slot.index()),
        range_.size() <= ReadPattern::small_bytes && 2 * range.size() < slot.piece->size,
        is_prefetch_};
    slot.reader = std::make_unique<PieceReader>(wake_->get_executor(), store_, std::move(owner),
                                                *slot.piece, range);
  }
}

boost::asio::awaitable<std::optional<Result<BodyPart>>> SegmentBody::read_piece(
    content::Deadline deadline) {
  Slot& slot = slots_.front();
  const ByteRange rest{rest_.first - slot.begin(), slot.part.last - slot.begin()};
  const auto part = co_await slot.reader->next(rest, deadline);
  // The bytes that were sent have failed their digest, so no other source may complete them.
  if (part || part.error() == MirrorError::changed) co_return part;
  if (!content::is_interruption(part.error())) retry(slot);
  co_return std::nullopt;
}

std::optional<BodyPart> SegmentBody::read_arrived(const Slot& slot) {
  const SegmentFetch& fetch = *slot.fetch;
  const std::uint64_t offset = rest_.first - slot.begin();
  const std::uint64_t size = std::min(fetch.filled - offset, slot.part.last + 1 - rest_.first);
  // The listener is told the digest when the slot is left.
  if (on_piece_ && offset + size == fetch.size() && !fetch.piece && !fetch.error)
    return std::nullopt;
  served_file_ = fetch.file;
  if (slot.is_hit) object_.source->on_hit(size);
  const content::Source source = slot.is_hit ? content::Source::local : fetch.source;
  if (fetch.descriptor >= 0) return BodyPart{size, fetch.descriptor, offset, {}, source};
  buffer_ = to_bytes(ByteView(fetch.head).subspan(offset, size));
  return BodyPart{size, -1, 0, buffer_, source};
}

std::optional<Result<BodyPart>> SegmentBody::poll(Slot& slot) {
  const std::uint64_t offset = rest_.first - slot.begin();
  if (slot.has_arrived(rest_.first)) return read_arrived(slot);
  if (slot.fetch && slot.fetch->error == MirrorError::changed)
    return Result<BodyPart>(slot.fetch->error);
  if (slot.fetch && slot.fetch->error) retry(slot);
  if (slot.fetch && slot.fetch->is_own() && slot.fetch->filled < offset) {
    const content::OriginAdvice advice = advise();
    const content::OriginPace& pace = advice.pace;
    if (pace.time_for(offset - slot.fetch->filled) >
            pace.latency + std::max(stream_wait_max, pace.time_for(range_.size() / 2)) &&
        !is_in_crowd(advice))
      begin_direct(slot.part.last);
  }
  if (!slot.fetch) {
    const bool can_keep = fetches_ != nullptr && fetches_->has_room();
    begin_direct(can_keep ? slot.part.last : last_unheld(slot));
  }
  return std::nullopt;
}

boost::asio::awaitable<void> SegmentBody::locate_unstored() {
  Slot& slot = slots_.front();
  if (slot.reader || slot.fetch || slot.retries > 0 || std::exchange(slot.is_located, true))
    co_return;
  const bool is_held = co_await fetches_->locate(object_, slot.index());
  if (!is_held) co_return;
  slot.piece = fetches_->held(object_, slot.index());
  open_reader(slot);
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

void SegmentBody::retry(Slot& slot) {
  slot.reader.reset();
  slot.fetch.reset();
  slot.piece.reset();
  if (slot.retries++ == 0 && fetches_->has_room()) fetch(slot, true, false);
}

// A second request would not be answered before the one that is under way, and at a quota it would
// take that one's turn.
Duration SegmentBody::extra_wait(const Slot& slot, bool is_extended) const {
  const content::OriginAdvice advice = advise(limits::blob_bytes_max);
  const bool is_own = slot.fetch && slot.fetch->is_own();
  if ((is_own && advice.wants_one_request) || slot.has_arrived(rest_.first)) return silence_max;
  return is_extended ? Duration() : advice.pace.latency + (is_own ? silence_max : Duration());
}

// The amount doubles, so a segment that never comes costs a few silences.
void SegmentBody::break_silence(Slot& slot) {
  // A reader in the middle of a segment waits for long, though its bytes are getting nearer.
  if (slot.fetch && std::exchange(slot.seen_filled, slot.fetch->filled) != slot.fetch->filled)
    excused_silences_ %= 2;
  const bool is_excused =
      (is_prefetch_ || advise().is_link_busy) && ++excused_silences_ <= excused_silences_max;
  // Such a read only keeps the client waiting, for which every other silence is enough.
  if (is_excused && (is_prefetch_ || excused_silences_ % 2 == 1)) return;
  const std::uint64_t bytes =
      is_excused ? limits::KiB : (16 * limits::KiB) << std::min(slot.silences, 9U);
  if (!is_excused && (!slot.reader || !fetches_->is_at_download_limit())) ++slot.silences;
  if (slot.reader && slot.silences >= 2) retry(slot);
  begin_direct(std::min(slot.part.last, rest_.first + bytes - 1));
  direct_->forbid_retries();
  is_stopgap_ = true;
}

void SegmentBody::begin_direct(std::uint64_t last) {
  report_.needs_network();
  direct_ = std::make_unique<RangeStream>(object_, ByteRange{rest_.first, last}, std::nullopt);
  is_stopgap_ = false;
  buffer_.resize(std::min(last + 1 - rest_.first, limits::http_write_bytes));
}

boost::asio::awaitable<Result<BodyPart>> SegmentBody::read_direct() {
  const auto count = co_await direct_->read(buffer_);
  if (!count) co_return count.error();
  if (direct_->is_complete()) direct_.reset();
  co_return BodyPart{*count, -1, 0, ByteView(buffer_).first(*count), content::Source::upstream};
}

}  // namespace waggle::mirror
