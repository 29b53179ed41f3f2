// The first slot holds the next byte. The others are read ahead.
#include "content/segments/segment_body_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {

SegmentBody::SegmentBody(const boost::asio::any_io_executor& executor, content::BlobStore& store,
                         SegmentFetches* fetches, SourcedVersion object, const ByteRange& range,
                         std::function<void(const content::Piece&)> on_piece,
                         std::function<void()> on_change, content::ReadReport report)
    : store_(store),
      fetches_(fetches),
      object_(std::move(object)),
      rest_(range),
      on_piece_(std::move(on_piece)),
      on_change_(std::move(on_change)),
      report_(std::move(report)),
      is_bulk_(object_.source->always_shares ||
               object_.known->pattern.is_bulk(range, object_.known->version.size)),
      // Clients often abandon a read to the object's end, so its window starts small.
      window_(range.last + 1 == object_.known->version.size ? 2 : window_max),
      wake_(std::make_shared<boost::asio::steady_timer>(executor)) {}

content::Async<BodyPart> SegmentBody::next(ByteRange rest, content::Deadline) {
  rest_ = rest;
  auto deadline = std::chrono::steady_clock::now() + silence_max;
  bool is_extended = false;
  while (!is_canceled()) {
    slide_window();
    if (rest_.first > rest_.last) co_return BodyPart{};
    std::optional<Result<BodyPart>> part;
    if (!direct_ && slots_.front().reader) part = co_await read_piece(deadline);
    if (!direct_ && !slots_.front().reader) part = poll(slots_.front());
    if (direct_) part = co_await read_direct();
    if (part && !*part && direct_ && is_stopgap_) {
      direct_.reset();
      deadline = std::chrono::steady_clock::now() + silence_max;
      continue;
    }
    if (part) {
      if (!*part && part->error() == MirrorError::changed) on_change_();
      note_part(report_, *part);
      co_return *part;
    }
    const SegmentFetch* fetch = slots_.front().fetch.get();
    // A second request would not be answered before this node's own.
    if (fetch != nullptr && fetch->writer && fetch->filled == 0 &&
        !std::exchange(is_extended, true))
      deadline += silence_max;
    if (std::chrono::steady_clock::now() >= deadline) {
      break_silence(slots_.front());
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
  for (; !slots_.empty() && slots_.front().part.last < rest_.first; slots_.pop_front()) {
    const Slot& done = slots_.front();
    const auto piece = done.fetch && done.fetch->piece ? done.fetch->piece : done.piece;
    if (piece && on_piece_) on_piece_(*piece);
    window_ = std::min(window_ + 2, window_max);
  }
  while (!direct_ && slots_.size() < window_) {
    const std::uint64_t first = slots_.empty() ? rest_.first : slots_.back().part.last + 1;
    const bool may_read_ahead = fetches_ != nullptr && fetches_->has_room() && !fetches_->is_busy();
    if (first > rest_.last || (!slots_.empty() && !may_read_ahead)) break;
    Slot& slot = slots_.emplace_back();
    slot.part = {first, std::min(rest_.last, (first / segment_bytes + 1) * segment_bytes - 1)};
    open_slot(slot);
  }
  open_fetched();
}

void SegmentBody::open_fetched() {
  for (Slot& slot : slots_) {
    if (!slot.fetch || slot.fetch->writer || !slot.fetch->piece) continue;
    slot.piece = std::exchange(slot.fetch, nullptr)->piece;
    open_reader(slot);
  }
}

void SegmentBody::follow_fetches() {
  wake_->expires_at(content::no_deadline);
  on_timer(*wake_, unless_canceled([this](boost::system::error_code) {
    follow_fetches();
    open_fetched();
    wake();
  }));
}

void SegmentBody::open_slot(Slot& slot) {
  if (fetches_ == nullptr) return;
  if (auto running = fetches_->running(object_, slot.index()))
    return watch(slot, std::move(running));
  slot.piece = fetches_->held(object_, slot.index());
  if (slot.piece) return open_reader(slot);
  if (fetches_->has_room() && (is_bulk_ || object_.known->pattern.fills_segment(slot.part)))
    watch(slot, fetches_->fetch(object_, slot.index(), false));
}

void SegmentBody::watch(Slot& slot, std::shared_ptr<SegmentFetch> fetch) {
  report_.needs_network();
  if (!std::exchange(is_following_, true)) follow_fetches();
  fetch->watchers.push_back(wake_);
  slot.fetch = std::move(fetch);
}

void SegmentBody::open_reader(Slot& slot) {
  const ByteRange range{slot.part.first - slot.begin(), slot.part.last - slot.begin()};
  if (slot.piece) {
    const ObjectSource& source = *object_.source;
    BlobOwner owner{source.label.protocol, source.label.name, source.supply};
    slot.reader = std::make_unique<PieceReader>(wake_->get_executor(), store_, std::move(owner),
                                                *slot.piece, range);
  }
}

boost::asio::awaitable<std::optional<Result<BodyPart>>> SegmentBody::read_piece(
    content::Deadline deadline) {
  Slot& slot = slots_.front();
  const ByteRange rest{rest_.first - slot.begin(), slot.part.last - slot.begin()};
  const auto part = co_await slot.reader->next(rest, deadline);
  if (part) co_return part;
  if (!content::is_interruption(part.error())) retry(slot);
  co_return std::nullopt;
}

std::optional<Result<BodyPart>> SegmentBody::poll(Slot& slot) {
  const std::uint64_t offset = rest_.first - slot.begin();
  if (slot.fetch && slot.fetch->filled > offset) {
    const std::uint64_t size =
        std::min(slot.fetch->filled - offset, slot.part.last + 1 - rest_.first);
    return BodyPart{size, slot.fetch->writer->descriptor(), offset, {}, content::Source::upstream};
  }
  if (slot.fetch && slot.fetch->error == MirrorError::changed)
    return Result<BodyPart>(slot.fetch->error);
  if (slot.fetch && slot.fetch->error) {
    window_ = std::max<std::size_t>(1, window_ / 2);  // the server may limit its connections
    retry(slot);
  }
  if (!slot.fetch) {
    const bool can_keep = fetches_ != nullptr && fetches_->has_room();
    begin_direct(can_keep ? slot.part.last : rest_.last);
  }
  return std::nullopt;
}

void SegmentBody::retry(Slot& slot) {
  slot.reader.reset();
  slot.fetch.reset();
  slot.piece.reset();
  if (slot.retries++ == 0 && fetches_->has_room())
    watch(slot, fetches_->fetch(object_, slot.index(), true));
}

// The amount doubles, so a segment that never comes costs a few silences.
void SegmentBody::break_silence(Slot& slot) {
  const std::uint64_t bytes = (16 * limits::KiB) << std::min(slot.silences++, 9U);
  if (slot.reader && slot.silences >= 2) retry(slot);
  begin_direct(std::min(slot.part.last, rest_.first + bytes - 1));
  direct_->forbid_retries();
  is_stopgap_ = true;
}

void SegmentBody::begin_direct(std::uint64_t last) {
  report_.needs_network();
  direct_ = std::make_unique<RangeStream>(object_, ByteRange{rest_.first, last});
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
