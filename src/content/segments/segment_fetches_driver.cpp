// A shared lookup picks the node that fetches. Its answer, and later a kept name, is the digest.
#include "content/segments/segment_fetches_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/segments/flight_state.hpp"
#include "content/segments/segment_relay_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "http/open_files_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;
using content::no_deadline;
using Reach = content::SharedLookups::Reach;

constexpr std::size_t segment_block_bytes = 512 * limits::KiB;
/// A fetcher that renews its lease is waited for this long. Readers are not silent meanwhile.
constexpr Duration segment_wait_max = std::chrono::seconds(60);
/// By then the segment's name is in the index.
constexpr Duration segment_answer_valid_for = std::chrono::seconds(5);

constexpr unsigned small_run_min = 4;

constexpr Duration flight_poll_period = std::chrono::milliseconds(250);

}  // namespace

struct SegmentFetches::Flight : SegmentFetch {
  explicit Flight(const asio::any_io_executor& executor) : wake(executor) {}

  content::SegmentCopies::Lease lease;  ///< the object may be deleted before the commit
  bool is_retry = false;
  bool has_begun = false;
  TimePoint began = steady_now();  ///< to listen, and then to ask
  bool has_turn = false;           ///< the lookup has brought `answer`, or else the lease
  std::optional<content::SharedAnswer> answer;
  TimePoint turn_at{};
  std::unique_ptr<SegmentRelay> relay;
  std::unique_ptr<content::BlobWriter> writer;
  asio::steady_timer wake;

  [[nodiscard]] bool is_relaying() const { return relay && !relay->result(); }
  [[nodiscard]] Result<content::Piece> relayed() const {
    const Result<content::Piece> none = MirrorError::unavailable;
    return relay ? relay->result().value_or(none) : none;
  }
  asio::awaitable<void> wait() {
    wake.expires_after(flight_poll_period);
    co_await wake.async_wait(no_throw);
  }
  [[nodiscard]] std::string name() const { return segment_name(object.source->identity, index); }
  [[nodiscard]] content::NamedBlob record_of(const content::Piece& stored) const {
    return SegmentRecord{stored, object.known->tag}.encode();
  }
};

SegmentFetches::SegmentFetches(asio::any_io_executor executor, Deps deps)
    : executor_(std::move(executor)), deps_(std::move(deps)), read_ahead_(open_files_max) {}

// The executor destroys the suspended coroutines later than what these refer to.
SegmentFetches::~SegmentFetches() {
  for (const auto& [name, flight] : flights_) {
    flight->relay.reset();
    flight->writer.reset();
    if (flight->stream) flight->stream->drop_request();  // a feed may share the stream
    flight->stream.reset();
  }
}

std::optional<content::Piece> SegmentFetches::held(const SourcedVersion& object,
                                                   std::uint64_t index) {
  const std::string name = segment_name(object.source->identity, index);
  const auto named = SegmentRecord::last(deps_.lookups, name);
  if (!named || named->version_tag != object.known->tag ||
      named->piece.size != object.known->version.segment(index).size())
    return std::nullopt;
  const auto known = deps_.store.known(named->piece.digest);
  if (!known || (known->source != content::Source::local && deps_.store.paused()))
    return std::nullopt;
  if (known->source != content::Source::local)
    deps_.lookups.keep(name, named->encode(), Reach::node);
  return named->piece;
}

asio::awaitable<bool> SegmentFetches::locate(SourcedVersion object, std::uint64_t index) {
  if (held(object, index)) co_return true;
  const std::string name = segment_name(object.source->identity, index);
  const auto found = co_await deps_.records.locate(name);
  if (!found || found->value.media_type != object.known->tag) co_return false;
  deps_.store.expect_holder(found->value.digest, found->value.size, found->holder);
  deps_.lookups.keep(name, found->value, Reach::node);
  co_return held(object, index).has_value();
}

asio::awaitable<Result<content::Piece>> SegmentFetches::store(
    std::shared_ptr<const ObjectSource> source, std::shared_ptr<const Bytes> bytes) {
  auto writing = writes_.write(writers_of(*source).create({}), std::move(bytes), source->supply);
  const auto piece = co_await std::move(writing);
  if (piece) source->on_segment(piece->digest);
  co_return piece;
}

asio::awaitable<Result<UploadedPiece>> SegmentFetches::store_upload(
    std::shared_ptr<const ObjectSource> source, std::shared_ptr<const Bytes> bytes) {
  auto writing =
      writes_.write(deps_.copies.create_upload_writer(), std::move(bytes), source->supply);
  const auto piece = co_await std::move(writing);
  if (!piece) co_return piece.error();
  source->on_segment(piece->digest);
  co_return UploadedPiece{*piece, deps_.copies.lease_upload(piece->digest)};
}

void SegmentFetches::name(const SourcedVersion& object, std::uint64_t index,
                          const content::Piece& piece) {
  deps_.copies.link(object.source->subject.item, piece.digest);
  deps_.lookups.keep(segment_name(object.source->identity, index),
                     SegmentRecord{piece, object.known->tag}.encode(), Reach::cluster);
}

bool SegmentFetches::is_at_download_limit() const {
  const TimePoint now = steady_now();
  return deps_.download_limit->spend(now, 0) > now;
}

bool SegmentFetches::expects_small(const ObjectSource& source) const {
  const auto run = small_runs_.find(source.server);
  return source.is_dataset && run != small_runs_.end() && run->second >= small_run_min;
}

void SegmentFetches::note_size(const ObjectSource& source, bool is_small) {
  if (!source.is_dataset) return;
  unsigned& run = small_runs_[source.server];
  run = is_small ? std::min(run + 1, small_run_min) : 0;
}

content::BlobWriters& SegmentFetches::writers_of(const ObjectSource& source) const {
  return source.is_dataset ? deps_.dataset_writers : deps_.writers;
}

bool SegmentFetches::is_named(const ObjectSource& source, std::uint64_t index) const {
  return deps_.lookups.last(segment_name(source.identity, index)).has_value();
}

std::shared_ptr<SegmentFetches::Flight> SegmentFetches::find(const SourcedVersion& object,
                                                             std::uint64_t index) const {
  if (flights_.empty()) return nullptr;
  const auto found = flights_.find(SegmentFetch::lookup_name(object, index));
  return found == flights_.end() ? nullptr : found->second;
}

std::shared_ptr<SegmentFetch> SegmentFetches::running(const SourcedVersion& object,
                                                      std::uint64_t index) const {
  return find(object, index);
}

std::shared_ptr<SegmentFetches::Flight> SegmentFetches::prepare(const SourcedVersion& object,
                                                                std::uint64_t index) {
  auto flight = std::make_shared<Flight>(executor_);
  flight->object = object;
  flight->index = index;
  flight->lookup = SegmentFetch::lookup_name(object, index);
  flight->lease = deps_.copies.lease_object(object.source->subject.item);
  flight->relay = SegmentRelay::open(executor_, deps_.store, *flight,
                                     [&wake = flight->wake] { wake.cancel(); });
  return flight;
}

void SegmentFetches::launch(const std::shared_ptr<Flight>& flight) {
  if (flights_.emplace(flight->lookup, flight).second) spawn(executor_, run(flight));
}

std::shared_ptr<SegmentFetch> SegmentFetches::listen(const SourcedVersion& object,
                                                     std::uint64_t index) {
  if (auto present = find(object, index)) return present;
  const auto flight = prepare(object, index);
  if (!flight->relay) return nullptr;
  launch(flight);
  return flight;
}

std::shared_ptr<SegmentFetch> SegmentFetches::fetch(const SourcedVersion& object,
                                                    std::uint64_t index, bool is_retry,
                                                    std::shared_ptr<RangeStream> stream,
                                                    bool has_begun) {
  auto flight = find(object, index);
  if (!flight) flight = prepare(object, index);
  if (flight->role != SegmentFetch::Role::listener || flight->is_filled()) return flight;
  flight->role = SegmentFetch::Role::asker;
  flight->is_retry = is_retry;
  flight->has_begun = has_begun;
  flight->stream = std::move(stream);
  // At once, so that a node whose request has begun asks before it tells others the version.
  flight->began = steady_now();
  deps_.lookups.begin(flight->lookup, segment_wait_max,
                      [weak = std::weak_ptr(flight)](std::optional<content::SharedAnswer> answer) {
                        const auto asking = weak.lock();
                        if (!asking) return;
                        asking->has_turn = true;
                        asking->turn_at = steady_now();
                        asking->answer = std::move(answer);
                        asking->wake.cancel();
                      });
  launch(flight);
  return flight;
}

void SegmentFetches::set_awaited(const SegmentFetch& fetch) {
  const auto found = flights_.find(fetch.lookup);
  if (found != flights_.end() && found->second->relay) found->second->relay->set_awaited();
}

bool SegmentFetches::is_shared(const SourcedVersion& object) const {
  return std::ranges::any_of(flights_, [&object](const auto& entry) {
    const Flight& flight = *entry.second;
    return flight.object.known->tag == object.known->tag && flight.relay &&
           flight.relay->has_peers();
  });
}

content::OriginAdvice SegmentFetches::advise(const ObjectSource& source, std::uint64_t bytes,
                                             bool is_prefetch) const {
  content::OriginAdvice advice = deps_.control.advise(source.server, bytes, is_prefetch);
  if (fetching_ >= busy_count) advice.room = 0;
  for (const auto& [name, flight] : flights_) {
    const bool has_request = flight->is_own() && flight->stream && flight->stream->has_asked();
    if (advice.room > 0 && flight->role != SegmentFetch::Role::listener && !has_request &&
        !flight->is_filled() && flight->object.source->server == source.server)
      --advice.room;
  }
  return advice;
}

bool SegmentFetches::has_room() const {
  return steady_now() >= full_until_ && !deps_.store.paused() && deps_.store.can_store();
}

asio::awaitable<void> SegmentFetches::run(std::shared_ptr<Flight> flight) {
  while (must_wait(*flight)) co_await flight->wait();
  if (!flight->relayed() && flight->has_turn && !take_answer(*flight)) {
    const bool may_use_holder = !flight->is_retry && !flight->has_begun;
    if (may_use_holder) static_cast<void>(co_await locate(flight->object, flight->index));
    // The relay may have begun meanwhile, and a holder would send the same bytes again.
    while (must_wait(*flight)) co_await flight->wait();
    if (!flight->relayed() && !(may_use_holder && take_holder(*flight))) {
      ++fetching_;
      const auto piece = co_await download(flight);
      --fetching_;
      conclude(*flight, piece);
    }
  }
  if (!flight->piece && flight->relayed()) conclude(*flight, flight->relayed());
  if (!flight->piece && !flight->error) flight->error = MirrorError::unavailable;  // a listener
  if (!flight->relayed()) flight->relay.reset();
  if (!flight->is_own() || flight->error || (flight->stream && flight->stream->is_complete()))
    flight->stream.reset();
  flights_.erase(flight->lookup);
  flight->notify_watchers();
}

bool SegmentFetches::must_wait(Flight& flight) {
  if (flight.relayed()) return false;
  const bool is_listener = flight.role == SegmentFetch::Role::listener;
  FlightState state{.awaits_lookup = !is_listener && !flight.has_turn};
  if (!flight.is_relaying()) return state.must_wait();
  const auto has_left = [](const auto& watcher) { return watcher.expired(); };
  if (is_listener && (flight.watchers.empty() || !std::ranges::all_of(flight.watchers, has_left)))
    state.listened_for = steady_now() - flight.began;
  state.silence = flight.relay->silence();
  state.received_share =
      static_cast<double>(flight.relay->received_bytes()) / static_cast<double>(flight.size());
  if (flight.answer || (flight.has_turn && state.silence && held(flight.object, flight.index))) {
    state.answer_age = steady_now() - flight.turn_at;
    state.has_peers = flight.relay->has_peers();
    state.is_link_busy = advise(*flight.object.source, 0, true).is_link_busy;
  }
  return state.must_wait();
}

bool SegmentFetches::take_answer(Flight& flight) {
  if (!flight.answer) return false;
  const SegmentAnswer answer = SegmentAnswer::decode(flight.answer->value);
  if (answer.piece.size != flight.size()) return false;
  const TimePoint fetched = steady_now() + flight.answer->valid_for - segment_answer_valid_for;
  if (flight.is_retry && fetched <= flight.began) return false;
  // The fetcher's announcement may still be under way.
  deps_.store.expect_holder(answer.piece.digest, answer.piece.size, answer.holder);
  deps_.lookups.keep(flight.name(), flight.record_of(answer.piece), Reach::node);
  flight.piece = answer.piece;
  return true;
}

void SegmentFetches::conclude(Flight& flight, const Result<content::Piece>& piece) {
  if (!piece) {
    flight.error = piece.error();
    if (flight.error == MirrorError::not_stored)
      full_until_ = steady_now() + std::chrono::seconds(5);
    return deps_.lookups.finish(flight.lookup, std::nullopt);
  }
  flight.piece = *piece;
  const ObjectSource& source = *flight.object.source;
  source.on_segment(piece->digest);
  deps_.copies.open_segment(source.subject.item, flight.lease, piece->digest);
  const bool has_lease = flight.is_own() || (flight.has_turn && !flight.answer);
  deps_.lookups.keep(flight.name(), flight.record_of(*piece),
                     has_lease ? Reach::cluster : Reach::node);
  if (!has_lease && (flight.answer || flight.role == SegmentFetch::Role::listener)) return;
  deps_.lookups.finish(flight.lookup, content::SharedAnswer{
                                          SegmentAnswer{*piece, deps_.store.holder_name()}.encode(),
                                          segment_answer_valid_for});
}

bool SegmentFetches::take_holder(Flight& flight) {
  flight.piece = held(flight.object, flight.index);
  // Those who wait find it the same way.
  if (flight.piece) deps_.lookups.finish(flight.lookup, std::nullopt);
  return flight.piece.has_value();
}

asio::awaitable<Result<content::Piece>> SegmentFetches::download(std::shared_ptr<Flight> flight) {
  flight->role = SegmentFetch::Role::fetcher;
  if (!flight->is_relaying()) co_return co_await write(flight);
  flight->relay->feed();
  while (flight->is_relaying()) co_await flight->wait();
  co_return flight->relayed();
}

asio::awaitable<Result<content::Piece>> SegmentFetches::write(std::shared_ptr<Flight> flight) {
  flight->filled = 0;
  flight->source = content::Source::upstream;
  flight->writer = writers_of(*flight->object.source).create({});
  const auto block = std::make_shared<Bytes>();
  while (!flight->piece) {
    block->resize(std::min<std::uint64_t>(segment_block_bytes, flight->size() - flight->filled));
    const auto count = co_await flight->stream->read(*block);
    if (!count) co_return count.error();
    block->resize(*count);
    CallbackGate<void> written(executor_);
    flight->writer->async_write(block, written.callback());
    const auto result = co_await written.wait(no_deadline);
    if (!result) co_return result.error();
    flight->descriptor = flight->writer->descriptor();
    flight->filled += *count;
    if (flight->is_filled()) flight->piece = flight->writer->written();
    flight->notify_watchers();
  }
  deps_.store.note_supplier(flight->writer->written().digest, flight->object.source->supply);
  CallbackGate<content::Piece> committed(executor_);
  flight->writer->async_commit(committed.callback());
  co_return co_await committed.wait(no_deadline);
}

}  // namespace waggle::mirror
