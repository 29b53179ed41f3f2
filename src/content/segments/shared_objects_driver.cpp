// The body of an object whose blobs are known, and the wiring of the other kind.
#include "content/segments/shared_objects_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/segments/segment_body_driver.hpp"
#include "content/segments/short_body_driver.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <deque>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// One attempt to get a range from the server.
class StreamBody final : public content::BlobReader {
 public:
  StreamBody(const SourcedVersion& object, const ByteRange& range)
      : size_(object.known->version.size), state_(std::make_shared<State>(State{{object, range}})) {
    state_->stream.forbid_retries();
  }
  ~StreamBody() override { state_->stream.cancel(); }

  content::Async<content::BlobInfo> open(content::Deadline) override {
    return read_first(state_, size_);
  }
  content::Async<BodyPart> next(ByteRange rest, content::Deadline) override {
    const auto room = MutableByteView(state_->buffer)
                          .first(std::min<std::uint64_t>(state_->buffer.size(), rest.size()));
    Result<std::size_t> count = std::exchange(state_->first_count, 0);
    if (*count == 0) count = co_await state_->stream.read(room);
    if (!count) co_return count.error();
    co_return BodyPart::of(room.first(*count));
  }
  void cancel() override { state_->stream.cancel(); }

 private:
  /// Outlives a reader that is destroyed while it opens.
  struct State {
    RangeStream stream;
    Bytes buffer = Bytes(32 * limits::KiB);  ///< small, because a read waits until it is full
    std::size_t first_count = 0;
  };

  static content::Async<content::BlobInfo> read_first(std::shared_ptr<State> state,
                                                      std::uint64_t size) {
    const auto count = co_await state->stream.read(state->buffer);
    if (!count) co_return count.error();
    state->first_count = *count;
    co_return content::BlobInfo{size, content::Source::upstream};
  }

  std::uint64_t size_;
  std::shared_ptr<State> state_;
};

class PiecesBody final : public content::BlobReader {
 public:
  PiecesBody(const asio::any_io_executor& executor, content::BlobStore& store,
             ReadAheadQuota& read_ahead, std::shared_ptr<const std::vector<content::Piece>> pieces,
             SharedObjects::PieceListener locate, SharedObjects::PieceListener on_piece,
             content::ReadReport report)
      : store_(store),
        read_ahead_(read_ahead),
        pieces_(std::move(pieces)),
        locate_(std::move(locate)),
        on_piece_(std::move(on_piece)),
        report_(std::move(report)),
        executor_(executor) {}

  content::Async<content::BlobInfo> open(content::Deadline) override {
    co_return content::BlobInfo{report_.label().size.value_or(0)};
  }

  content::Async<BodyPart> next(ByteRange rest, content::Deadline) override {
    // Time for the cluster to find that a holder is dead, and to turn to another.
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(15);
    rest_ = rest;
    while (!is_canceled()) {
      slide_window();
      if (slots_.empty()) co_return BodyPart{};
      Slot& slot = slots_.front();
      if (!slot.reader) open_slot(slot);
      auto part = co_await slot.reader->next(rest_of(slot), deadline);
      if (is_canceled()) break;
      const auto now = std::chrono::steady_clock::now();
      if (part || now >= deadline || ++slot.failures > failures_max) {
        if (!part) part = MirrorError::unavailable;
        note_part(report_, part);
        co_return part;
      }
      slot.reader.reset();
      co_await wait(now + std::chrono::milliseconds(250));
    }
    co_return MirrorError::canceled;
  }

  void set_prefetch(bool is_prefetch) override { is_prefetch_ = is_prefetch; }
  void cancel() override {
    BlobReader::cancel();
    if (!slots_.empty() && slots_.front().reader) slots_.front().reader->cancel();
  }

 private:
  static constexpr std::size_t window_pieces = 8;
  static constexpr std::uint64_t window_bytes = 64 * limits::MiB;
  static constexpr unsigned failures_max = 8;

  struct Slot {
    content::Piece piece;
    std::uint64_t begin = 0;  ///< in the object
    std::unique_ptr<PieceReader> reader;
    unsigned failures = 0;
    ReadAheadQuota::Share share;  ///< unless it is the first slot
  };

  void slide_window() {
    const bool is_complete = rest_.first > rest_.last;
    for (; !slots_.empty(); slots_.pop_front()) {
      const Slot& slot = slots_.front();
      if (!is_complete && slot.begin + slot.piece.size > rest_.first) break;
      if (on_piece_) on_piece_(slot.piece);
    }
    if (!slots_.empty()) slots_.front().share.reset();
    while (!is_complete && next_piece_ < pieces_->size() && slots_.size() < window_pieces &&
           next_begin_ <= std::min(rest_.last, rest_.first + window_bytes)) {
      const ReadAheadQuota::Share share = slots_.empty() ? nullptr : read_ahead_.take();
      if (!slots_.empty() && !share) break;
      const content::Piece& piece = (*pieces_)[next_piece_++];
      const std::uint64_t begin = std::exchange(next_begin_, next_begin_ + piece.size);
      if (next_begin_ > rest_.first)
        open_slot(slots_.emplace_back(Slot{piece, begin, nullptr, 0, share}));
    }
  }

  [[nodiscard]] ByteRange rest_of(const Slot& slot) const {
    return {std::max(rest_.first, slot.begin) - slot.begin,
            std::min(rest_.last - slot.begin, slot.piece.size - 1)};
  }

  void open_slot(Slot& slot) {
    locate_(slot.piece);
    const BlobOwner owner{.protocol = report_.label().protocol,
                          .name = report_.label().name,
                          .urgency = content::urgency_of(is_prefetch_, false)};
    slot.reader = std::make_unique<PieceReader>(
        executor_, store_, blob_of_holders(slot.piece.digest, slot.piece.size, owner),
        rest_of(slot));
  }

  content::BlobStore& store_;
  ReadAheadQuota& read_ahead_;
  std::shared_ptr<const std::vector<content::Piece>> pieces_;
  ByteRange rest_;
  SharedObjects::PieceListener locate_;
  SharedObjects::PieceListener on_piece_;
  content::ReadReport report_;
  asio::any_io_executor executor_;
  std::deque<Slot> slots_;
  std::size_t next_piece_ = 0;
  std::uint64_t next_begin_ = 0;
  bool is_prefetch_ = false;
};

}  // namespace

SharedObjects::SharedObjects(const asio::any_io_executor& executor,
                             const SegmentFetches::Deps& deps, Settings settings)
    : executor_(executor),
      store_(deps.store),
      control_(deps.control),
      settings_(std::move(settings)),
      fetches_(executor, deps),
      records_(deps.records),
      ranges_(executor,
              {deps.store, deps.records, deps.control, settings_.on_bytes, settings_.observer}),
      versions_(
          executor, deps.lookups, deps.records.writes(),
          settings_.is_shared ? VersionProbe::Deps{&fetches_, &records_} : VersionProbe::Deps{}) {}

std::shared_ptr<const ObjectSource> SharedObjects::counted(ObjectSource source) const {
  // A backing store counts its own responses.
  source.on_response = [this, is_counted = source.is_s3](const Result<UpstreamHead>& head) {
    if (!is_counted) settings_.on_response(head);
  };
  source.control = &control_;
  const auto shared = std::make_shared<ObjectSource>(std::move(source));
  const content::ContentLabel* label = &shared->label;  // lives as long as the callbacks
  shared->on_bytes = [this, label](std::uint64_t bytes) {
    settings_.on_bytes(label->protocol, content::Source::upstream, bytes);
    if (const auto observer = settings_.observer.lock()) observer->upstream_bytes(*label, bytes);
  };
  shared->on_segment = [this, label](const Digest& digest) {
    if (const auto observer = settings_.observer.lock()) observer->part_stored(*label, digest);
  };
  return shared;
}

asio::awaitable<void> SharedObjects::unpack(SourcedVersion object) {
  const std::uint64_t size = object.known->version.size;
  if (!is_kept(object) || size == 0 || size > ObjectRecords::tail_bytes_max ||
      fetches_.running(object, 0) || fetches_.held(object, 0))
    co_return;
  const ByteRange whole{0, size - 1};
  if (!object.excerpt.covers(whole)) {
    const auto recalled = co_await records_.recall_bytes(object, whole);
    object.excerpt = recalled.tail;
  }
  if (!object.excerpt.covers(whole)) co_return;
  const auto bytes = std::make_shared<const Bytes>(to_bytes(as_bytes(*object.excerpt.bytes)));
  const auto piece = co_await fetches_.store(object.source, bytes);
  if (piece) fetches_.name(object, 0, *piece);
}

bool SharedObjects::is_kept(const SourcedVersion& object) const {
  return is_shared() && (refuted_.empty() || std::ranges::count(refuted_, object.name()) == 0);
}

std::unique_ptr<content::BlobReader> SharedObjects::read(const SourcedVersion& object,
                                                         const ByteRange& range,
                                                         PieceListener on_piece) {
  const std::uint64_t index = range.first / segment_bytes;
  const bool is_short = object.source->is_dataset && !on_piece && is_kept(object) &&
                        range.size() <= ReadPattern::small_bytes &&
                        (object.excerpt.covers(range) ||
                         (!fetches_.running(object, index) && !fetches_.held(object, index)));
  if (!is_short) return read_segments(object, range, std::move(on_piece));
  ShortBody::Deps deps{records_, fetches_, {}, {}};
  deps.on_served = [this, counted = readers_](content::Source source, std::uint64_t bytes) {
    settings_.on_bytes(content::Protocol::object, source, bytes);
  };
  deps.open_segments = [this, object, range] { return read_segments(object, range, {}); };
  content::ReadReport report(settings_.observer, object.source->label);
  report.set_size(object.known->version.size);
  return std::make_unique<ShortBody>(std::move(deps), object, range, std::move(report));
}

std::unique_ptr<content::BlobReader> SharedObjects::read_scattered(const SourcedVersion& object,
                                                                   const ByteRange& range) {
  const ObjectSource& source = *object.source;
  const ObjectVersion& version = object.known->version;
  const std::uint64_t index = range.first / segment_bytes;
  if (!is_kept(object) || !ranges_.takes(range) || range.size() == version.size) return nullptr;
  const std::uint64_t run = object.known->pattern.add(range, version.size).run;
  // A scan turns to segments at a border, so that it fetches nothing twice.
  const bool is_scan =
      run + ReadPattern::small_bytes > segment_bytes + range.last - version.segment(index).first;
  const bool prefers_segment =
      is_scan || fetches_.running(object, index) || fetches_.held(object, index);
  if (prefers_segment && !ranges_.has(object.name(), range)) return nullptr;
  RangeSource ranges{object.name(), source.label, source.supply, [object](const ByteRange& part) {
                       return std::make_unique<StreamBody>(object, part);
                     }};
  ranges.label.size = version.size;
  return ranges_.read(std::move(ranges), range, prefers_segment ? 0 : run,
                      version.segment(index).last + 1);
}

std::unique_ptr<content::BlobReader> SharedObjects::read_segments(const SourcedVersion& object,
                                                                  const ByteRange& range,
                                                                  PieceListener on_piece) {
  const std::string version = object.name();
  auto on_change = [this, version, read = SourcedVersion{object.source, object.known},
                    counted = readers_](bool is_refuted) {
    versions_.refute(read);
    if (is_refuted) refuted_.push_back(version);
    if (refuted_.size() > refuted_max) refuted_.erase(refuted_.begin());
  };

  content::ReadReport report(settings_.observer, object.source->label);
  report.set_size(object.known->version.size);
  return std::make_unique<SegmentBody>(executor_, store_, is_kept(object) ? &fetches_ : nullptr,
                                       object, range, std::move(on_piece), std::move(on_change),
                                       std::move(report));
}

std::unique_ptr<content::BlobReader> SharedObjects::read(
    content::ContentLabel label, std::shared_ptr<const std::vector<content::Piece>> pieces,
    PieceListener locate, PieceListener on_piece) {
  return std::make_unique<PiecesBody>(executor_, store_, fetches_.read_ahead(), std::move(pieces),
                                      std::move(locate), std::move(on_piece),
                                      content::ReadReport(settings_.observer, std::move(label)));
}

}  // namespace waggle::mirror
