// A record's description is the size of the whole content. Its load outlasts the reader, which gets
// its bytes as they arrive.
#include "content/segments/range_records_driver.hpp"

#include "base/container_reads.hpp"
#include "base/text.hpp"
#include "content/segments/piece_reader_driver.hpp"
#include "http/callback_gate_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

constexpr std::uint64_t range_record_bytes = RangeRecords::record_bytes;
/// With more loads under way, nothing is read ahead.
constexpr std::size_t range_loads_max = 64;
/// A request waits so long for the lookups of adjacent records. One of them may wait for a peer.
constexpr Duration group_wait_max = std::chrono::milliseconds(3);
/// A request without an answer is then sent a second time, as in a swarm.
constexpr Duration range_hedge_after = std::chrono::seconds(3);
/// A reader waits so long behind records that it does not need, in another reader's long request.
constexpr Duration queue_wait_max = std::chrono::milliseconds(250);
/// After that the server counts as down, and a reader gets the expired record.
constexpr Duration renewal_wait_max = std::chrono::seconds(2);
constexpr Duration locate_time_max = std::chrono::milliseconds(50);

std::uint64_t record_start(std::uint64_t offset) { return offset - offset % range_record_bytes; }

Digest range_record_name(const std::string& name, std::uint64_t offset) {
  return sha256_of(as_bytes("range:" + std::to_string(offset) + ":" + name));
}

std::uint64_t content_size_in(const content::CachedRecord& record) {
  unsigned long long size = 0;
  return parse_decimal(record.description, size) ? size : 0;
}

content::RecordQuery range_query(const RangeSource& source, std::uint64_t offset,
                                 bool can_use_server) {
  content::RecordQuery query{range_record_name(source.name, offset), {}, source.supply};
  query.can_use_server = can_use_server;
  query.accepts = [offset, known = source.label.size](const content::CachedRecord& record) {
    const std::uint64_t size = content_size_in(record);
    return size == known.value_or(size) && record.offset == offset && offset < size &&
           record.bytes.size() == std::min(range_record_bytes, size - offset);
  };
  return query;
}

asio::awaitable<void> ask_if_held(content::RecordCache* cache, Digest name,
                                  std::function<void(bool)> done) {
  const std::vector<NodeId> holders = co_await cache->holders(name);
  done(!holders.empty());
}

}  // namespace

struct RangeRecords::Load {
  enum class State : std::uint8_t { looking, missing, taken, queued };

  std::shared_ptr<const RangeSource> source;
  std::uint64_t offset = 0;
  Digest name;
  std::shared_ptr<const content::CachedRecord> record{};  ///< grows while it is fetched
  std::shared_ptr<const content::CachedRecord> expired{};
  std::shared_ptr<const RecordChecksums> checksums{};
  boost::system::error_code error{};
  State state = State::looking;
  std::optional<TimePoint> missed_at{};  ///< unless this node had the record
  content::RecordSearch search{};        ///< other nodes wait for its claim
  std::shared_ptr<content::BlobReader> upstream{};
  std::function<void()> cancel_opening{};
  std::vector<std::function<void(bool)>> watchers{};

  void wake_watchers() {
    for (const auto& watcher : std::exchange(watchers, {})) watcher(true);
  }
  [[nodiscard]] bool matches(const content::CachedRecord& found) const {
    const bool is_right = !checksums || checksums->match(offset, found.bytes);
    if (!is_right && source->on_wrong) source->on_wrong();
    return is_right;
  }
  [[nodiscard]] content::RecordQuery query(bool can_use_server) const {
    content::RecordQuery query = range_query(*source, offset, can_use_server);
    query.accepts = [this, fits = std::move(query.accepts)](const content::CachedRecord& found) {
      return fits(found) && matches(found);
    };
    return query;
  }
  [[nodiscard]] bool has_until(std::uint64_t last) const {
    return record && offset + record->bytes.size() >=
                         std::min({last + 1, offset + record_bytes, content_size_in(*record)});
  }
};

class RangeRecords::Reader final : public content::BlobReader {
 public:
  Reader(RangeRecords& records, Loads loads, std::uint64_t last, bool is_miss)
      : records_(records),
        loads_(std::move(loads)),
        last_(last),
        report_(records.deps_.observer, loads_.front()->source->label) {
    if (is_miss) report_.needs_network();
  }

  content::Async<content::BlobInfo> open(content::Deadline deadline) override {
    return await_load(loads_.front().get(), deadline);
  }

  content::Async<BodyPart> next(ByteRange rest, content::Deadline deadline) override {
    if (rest.first > rest.last) co_return BodyPart{};
    Load* load = loads_.at((rest.first - loads_.front()->offset) / record_bytes).get();
    const auto info = co_await await_load(load, deadline);
    if (!info) co_return info.error();
    served_ = load->record;
    const ByteView bytes = as_bytes(served_->bytes).subspan(rest.first - served_->offset);
    BodyPart part = BodyPart::of(bytes.first(std::min<std::uint64_t>(bytes.size(), rest.size())));
    part.source = served_->source;
    if (part.source == content::Source::local)
      records_.deps_.on_bytes(report_.label().protocol, part.source, part.size);
    note_part(report_, part);
    co_return part;
  }

 private:
  content::Async<content::BlobInfo> await_load(Load* load, content::Deadline deadline) {
    while (!load->has_until(last_)) {
      if (load->error) co_return load->error;
      if (load->expired && !load->record && steady_now() >= opened_at_ + renewal_wait_max) {
        load->record = load->expired;
        break;
      }
      load->watchers.emplace_back(unless_canceled([this](bool) { wake(); }));
      const content::Deadline look_at = std::chrono::steady_clock::now() + queue_wait_max;
      const auto error = co_await wait(std::min(deadline, look_at));
      if (error && (error != MirrorError::timeout || deadline <= look_at)) co_return error;
      if (error && load->state == Load::State::queued)
        records_.fetch_apart(loads_, load->upstream.get());
    }
    const std::uint64_t size = content_size_in(*load->record);
    if (std::exchange(size_, size).value_or(size) != size) co_return MirrorError::changed;
    co_return content::BlobInfo{size, load->record->source};
  }

  RangeRecords& records_;
  TimePoint opened_at_ = steady_now();
  std::optional<std::uint64_t> size_;
  std::vector<std::shared_ptr<Load>> loads_;
  std::uint64_t last_;
  std::shared_ptr<const content::CachedRecord> served_;  ///< a failed load may replace its record
  content::ReadReport report_;
};

bool RangeRecords::takes(const ByteRange& range) const {
  return range.last < limits::blob_bytes_max && range.size() <= read_bytes_max &&
         deps_.store.can_store() && deps_.cache.is_shared();
}

bool RangeRecords::has(const std::string& name, const ByteRange& range) const {
  for (std::uint64_t at = record_start(range.first); at <= range.last; at += record_bytes) {
    const Digest record = range_record_name(name, at);
    if (!deps_.cache.contains(record) && !loads_.contains(record)) return false;
  }
  return true;
}

std::unique_ptr<content::BlobReader> RangeRecords::read(RangeSource source, const ByteRange& range,
                                                        std::uint64_t run,
                                                        std::uint64_t ahead_end) {
  const auto shared = std::make_shared<const RangeSource>(std::move(source));
  const bool is_miss = !has(shared->name, range);
  Loads loads = load(shared, range);
  std::uint64_t at = record_start(range.last) + record_bytes;
  ahead_end = std::min(ahead_end, at + record_start(container_ahead_bytes(run)));
  for (; at < ahead_end && loads_.size() < range_loads_max; at += record_bytes) {
    if (!has(shared->name, {at, at})) load(shared, {at, at});
  }
  return std::make_unique<Reader>(*this, std::move(loads), range.last, is_miss);
}

RangeRecords::Loads RangeRecords::load(const std::shared_ptr<const RangeSource>& source,
                                       const ByteRange& range) {
  Loads all, group;
  for (std::uint64_t at = record_start(range.first); at <= range.last; at += record_bytes) {
    const Digest name = range_record_name(source->name, at);
    std::shared_ptr<Load>& running = loads_[name];
    if (!running) running = group.emplace_back(std::make_shared<Load>(Load{source, at, name}));
    all.push_back(running);
  }
  for (const std::shared_ptr<Load>& added : group) spawn(executor_, look_up(added, group));
  return all;
}

asio::awaitable<void> RangeRecords::look_up(std::shared_ptr<Load> load, Loads group) {
  if (!deps_.cache.contains(load->name)) {
    load->missed_at = steady_now();
    deps_.control.container_misses(false, std::nullopt);
  }
  if (load->source->checksums) load->checksums = co_await load->source->checksums();
  content::RecordQuery query = load->query(true);
  const TimePoint oldest = steady_now() - unproven_lifetime;
  if (!load->checksums) query.confirmed_after = oldest;
  load->search = co_await deps_.cache.find(std::move(query));
  const auto& evidence = load->search.evidence;
  if (!load->checksums && (!evidence || evidence->confirmed <= oldest))
    load->expired = std::exchange(load->search.record, nullptr);
  load->state = load->search.record ? Load::State::taken : Load::State::missing;
  if (load->search.record) finish(*load, {});
  if (std::ranges::count(group, Load::State::looking, &Load::state) > 0)
    co_await sleep_for(group_wait_max);
  fetch_missing(group);
}

void RangeRecords::fetch_apart(const Loads& loads, const content::BlobReader* upstream) {
  for (const std::shared_ptr<Load>& load : loads) {
    if (load->state != Load::State::queued || load->upstream.get() != upstream) continue;
    load->state = Load::State::missing;
    load->upstream.reset();
  }
  fetch_missing(loads);
}

void RangeRecords::fetch_missing(const Loads& loads) {
  std::vector<Loads> spans;
  for (const std::shared_ptr<Load>& member : loads) {
    if (member->state != Load::State::missing) continue;
    member->state = Load::State::taken;
    if (spans.empty() || spans.back().back()->offset + record_bytes != member->offset)
      spans.emplace_back();
    spans.back().push_back(member);
  }
  for (Loads& span : spans) spawn(executor_, fetch(std::move(span)));
}

asio::awaitable<void> RangeRecords::fetch(Loads span) {
  Load* first = span.front().get();
  const std::uint64_t end =
      std::min(span.back()->offset + record_bytes, first->source->label.size.value_or(UINT64_MAX));
  const ByteRange range{first->offset, end - 1};
  deps_.control.container_misses(true, std::nullopt);
  const auto size = co_await open_upstream(first, range);
  boost::system::error_code error = size.error();
  const std::shared_ptr<content::BlobReader> upstream = first->upstream;
  for (const std::shared_ptr<Load>& load : span) {
    load->upstream = upstream;
    if (!error) load->state = Load::State::queued;
  }
  for (const std::shared_ptr<Load>& load : span) {
    if (load->upstream != upstream) co_return fetch_apart(span, upstream.get());
    load->state = Load::State::taken;
    if (!error) error = co_await fill(load.get(), *size);
    if (error && load->search.has_skipped_zones) {
      load->search = {};  // a search would wait for the claim of an earlier one
      content::RecordQuery query = load->query(false);
      load->search = co_await deps_.cache.find(std::move(query));
    }
    finish(*load, error);
  }
}

content::Async<std::uint64_t> RangeRecords::open_upstream(Load* first, ByteRange range) {
  if (is_stopped_) co_return MirrorError::canceled;
  const RangeSource& source = *first->source;
  CallbackGate<content::BlobInfo> gate(executor_);
  first->cancel_opening = gate.canceler();
  std::vector<std::shared_ptr<content::BlobReader>> readers;
  for (bool is_done = false; !is_done && readers.size() < 2;) {
    const std::shared_ptr<content::BlobReader> reader = readers.emplace_back(source.fetch(range));
    reader->start<content::BlobInfo>(
        executor_, reader->open(content::no_deadline),
        [first, weak = std::weak_ptr(reader), done = gate.callback()](const auto& info) {
          if (!first->upstream) first->upstream = weak.lock();
          done(info);
        });
    is_done = co_await gate.is_done_by(std::chrono::steady_clock::now() + range_hedge_after);
  }
  const auto info = co_await gate.wait(content::no_deadline);
  if (!info) co_return info.error();
  // Small content of unknown size may be a proxy's error page.
  if (source.label.size ? info->size != source.label.size : info->size < limits::single_chunk_below)
    co_return MirrorError::changed;
  co_return info->size;
}

void RangeRecords::finish(Load& load, boost::system::error_code error) {
  const content::ContentLabel& label = load.source->label;
  auto found = std::exchange(load.search, {}).record;
  const bool is_refused =
      is_unauthorized(error) || error == MirrorError::not_found || error == MirrorError::changed;
  if (!found && error && !is_refused) found = load.expired;
  if (found) load.record = found;
  if (found && found->source == content::Source::peer) {
    deps_.on_bytes(label.protocol, content::Source::peer, found->bytes.size());
    if (const auto observer = deps_.observer.lock())
      observer->peer_bytes(label, found->bytes.size());
  }
  if (load.missed_at) deps_.control.container_misses(!found, steady_now() - *load.missed_at);
  // A reader's owner would take a timeout for its own deadline, and try no other source.
  load.error = error == MirrorError::timeout ? make_error_code(MirrorError::unavailable) : error;
  load.upstream.reset();
  load.wake_watchers();
  loads_.erase(load.name);
}

asio::awaitable<boost::system::error_code> RangeRecords::fill(Load* load, std::uint64_t size) {
  const RangeSource& source = *load->source;
  const auto record = std::make_shared<content::CachedRecord>();
  record->name = load->name;
  record->label = source.label.name;
  record->tags = {1, 1};  // it has no versions
  record->description = std::to_string(size);
  record->offset = load->offset;
  record->bytes.reserve(record_bytes);  // readers point into it
  record->confirmed = steady_now();
  record->source = content::Source::upstream;
  // A record that can be checked is served only when it is complete.
  if (!load->checksums && !load->record) load->record = record;
  const std::uint64_t end = std::min(load->offset + record_bytes, size);
  for (std::uint64_t at = load->offset; at < end; at = load->offset + record->bytes.size()) {
    const ByteRange rest{at, end - 1};
    const auto part = co_await load->upstream->next(rest, content::no_deadline);
    if (!part) co_return part.error();
    record->bytes += as_text(part->memory);
    deps_.control.container_misses(true, std::nullopt);
    load->wake_watchers();
  }
  if (!record->bytes.empty() && !load->matches(*record)) co_return MirrorError::rejected;
  load->record = record;
  if (!record->bytes.empty()) deps_.cache.put(*record, source.supply, false);
  if (source.on_fetched) source.on_fetched(size, record->bytes.size());
  co_return boost::system::error_code();
}

asio::awaitable<std::vector<bool>> RangeRecords::locate(std::string name, ByteRange range) {
  const std::uint64_t first = record_start(range.first);
  const auto held = std::make_shared<std::vector<bool>>((range.last - first) / record_bytes + 1);
  const auto awaited = std::make_shared<std::size_t>(held->size());
  CallbackGate<void> gate(executor_);
  for (std::size_t i = 0; i < held->size(); ++i) {
    const std::uint64_t at = first + i * record_bytes;
    const std::function<void(bool)> note = [held, awaited, i,
                                            done = gate.callback()](bool is_held) {
      (*held)[i] = is_held;
      if (--*awaited == 0) done({});
    };
    if (has(name, {at, at})) {
      note(true);
    } else {
      spawn(executor_, ask_if_held(&deps_.cache, range_record_name(name, at), note));
    }
  }
  static_cast<void>(co_await gate.wait(std::chrono::steady_clock::now() + locate_time_max));
  co_return *held;
}

asio::awaitable<std::shared_ptr<const content::CachedRecord>> RangeRecords::recall(
    const RangeSource* source, std::uint64_t offset) {
  content::RecordQuery query = range_query(*source, offset, true);
  const content::RecordSearch search = co_await deps_.cache.find(std::move(query));
  if (search.record && search.record->source == content::Source::peer)
    deps_.on_bytes(source->label.protocol, content::Source::peer, search.record->bytes.size());
  co_return search.record;
}

void RangeRecords::remove(const std::string& name, std::uint64_t size) {
  std::vector<content::Confirmation> removed;
  for (std::uint64_t at = 0; at < size; at += record_bytes) {
    if (const Digest record = range_record_name(name, at); deps_.cache.contains(record))
      removed.push_back({record, content::Confirmation::written});
  }
  deps_.cache.confirm(removed, steady_now());
}

void RangeRecords::stop() {
  is_stopped_ = true;
  for (const auto& [name, load] : loads_) {
    if (load->upstream) load->upstream->cancel();
    if (load->cancel_opening) load->cancel_opening();
  }
}

}  // namespace waggle::mirror
