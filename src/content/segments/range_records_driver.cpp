// A record's description is the size of the whole content. Its load outlasts the reader, which gets
// its bytes as they arrive.
#include "content/segments/range_records_driver.hpp"

#include "base/text.hpp"
#include "content/segments/piece_reader_driver.hpp"
#include "http/callback_gate_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

constexpr std::uint64_t range_record_bytes = RangeRecords::record_bytes;
constexpr std::uint64_t records_ahead_max = 16;
/// With more loads under way, nothing is read ahead.
constexpr std::size_t range_loads_max = 64;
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
  std::shared_ptr<const RangeSource> source;
  std::uint64_t offset = 0;
  Digest name;
  std::shared_ptr<const content::CachedRecord> record{};  ///< grows while it is fetched
  boost::system::error_code error{};
  std::unique_ptr<content::BlobReader> upstream{};
  std::vector<std::function<void(bool)>> watchers{};

  void wake_watchers() {
    for (const auto& watcher : std::exchange(watchers, {})) watcher(true);
  }
  [[nodiscard]] bool has_until(std::uint64_t last) const {
    return record && offset + record->bytes.size() >=
                         std::min({last + 1, offset + record_bytes, content_size_in(*record)});
  }
};

class RangeRecords::Reader final : public content::BlobReader {
 public:
  Reader(const Deps& deps, std::vector<std::shared_ptr<Load>> loads, std::uint64_t last,
         bool is_miss)
      : deps_(deps),
        loads_(std::move(loads)),
        last_(last),
        report_(deps.observer, loads_.front()->source->label) {
    if (is_miss) report_.needs_network();
  }

  content::Async<content::BlobInfo> open(content::Deadline deadline) override {
    content::BlobInfo info;
    for (const std::shared_ptr<Load>& load : loads_) {
      while (!load->has_until(last_)) {
        if (load->error) co_return load->error;
        load->watchers.emplace_back(unless_canceled([this](bool) { wake(); }));
        if (const auto error = co_await wait(deadline)) co_return error;
      }
      info = {content_size_in(*load->record), std::max(info.source, load->record->source)};
      if (info.size != content_size_in(*loads_.front()->record)) co_return MirrorError::changed;
    }
    co_return info;
  }

  content::Async<BodyPart> next(ByteRange rest, content::Deadline deadline) override {
    const auto info = co_await open(deadline);
    if (!info) co_return info.error();
    if (rest.first > rest.last) co_return BodyPart{};
    served_ = loads_.at((rest.first - loads_.front()->offset) / record_bytes)->record;
    const ByteView bytes = as_bytes(served_->bytes).subspan(rest.first - served_->offset);
    BodyPart part = BodyPart::of(bytes.first(std::min<std::uint64_t>(bytes.size(), rest.size())));
    part.source = served_->source;
    if (part.source == content::Source::local)
      deps_.on_bytes(report_.label().protocol, part.source, part.size);
    note_part(report_, part);
    co_return part;
  }

 private:
  const Deps& deps_;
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
  std::vector<std::shared_ptr<Load>> loads;
  std::uint64_t at = record_start(range.first);
  for (; at <= range.last; at += record_bytes) loads.push_back(load(shared, at));
  const std::uint64_t ahead = std::min(run / 2 / record_bytes, records_ahead_max);
  ahead_end = std::min(ahead_end, at + ahead * record_bytes);
  for (; at < ahead_end && loads_.size() < range_loads_max; at += record_bytes) {
    if (!has(shared->name, {at, at})) load(shared, at);
  }
  return std::make_unique<Reader>(deps_, std::move(loads), range.last, is_miss);
}

std::shared_ptr<RangeRecords::Load> RangeRecords::load(
    const std::shared_ptr<const RangeSource>& source, std::uint64_t offset) {
  const Digest name = range_record_name(source->name, offset);
  if (const auto running = loads_.find(name); running != loads_.end()) return running->second;
  auto added = std::make_shared<Load>(Load{source, offset, name});
  loads_[name] = added;
  spawn(executor_, run(added));
  return added;
}

asio::awaitable<void> RangeRecords::run(std::shared_ptr<Load> load) {
  const RangeSource& source = *load->source;
  const TimePoint began = steady_now();
  const bool is_miss = !deps_.cache.contains(load->name);
  if (is_miss) deps_.control.container_misses(false, std::nullopt);
  content::RecordQuery query = range_query(source, load->offset, true);
  content::RecordSearch search = co_await deps_.cache.find(std::move(query));
  boost::system::error_code error;
  if (!search.record) error = co_await fetch(load.get());
  if (error && search.has_skipped_zones) {
    search = {};  // a search would wait for the claim of an earlier one
    query = range_query(source, load->offset, false);
    search = co_await deps_.cache.find(std::move(query));
  }
  if (search.record) load->record = search.record;
  if (search.record && search.record->source == content::Source::peer) {
    const std::uint64_t bytes = search.record->bytes.size();
    deps_.on_bytes(source.label.protocol, content::Source::peer, bytes);
    if (const auto observer = deps_.observer.lock()) observer->peer_bytes(source.label, bytes);
  }
  if (is_miss) deps_.control.container_misses(!search.record, steady_now() - began);
  load->error = error;
  load->upstream.reset();
  loads_.erase(load->name);
  load->wake_watchers();
}

asio::awaitable<boost::system::error_code> RangeRecords::fetch(Load* load) {
  if (is_stopped_) co_return MirrorError::canceled;
  const RangeSource& source = *load->source;
  std::uint64_t end = std::min(load->offset + record_bytes, source.label.size.value_or(UINT64_MAX));
  deps_.control.container_misses(true, std::nullopt);
  load->upstream = source.fetch({load->offset, end - 1});
  const auto info = co_await load->upstream->open(content::no_deadline);
  if (!info) co_return info.error();
  // Small content of unknown size may be a proxy's error page.
  if (source.label.size ? info->size != source.label.size : info->size < limits::single_chunk_below)
    co_return MirrorError::changed;
  const auto record = std::make_shared<content::CachedRecord>();
  record->name = load->name;
  record->label = source.label.name;
  record->tags = {1, 1};  // it has no versions
  record->description = std::to_string(info->size);
  record->offset = load->offset;
  record->bytes.reserve(record_bytes);  // readers point into it
  record->confirmed = steady_now();
  record->source = content::Source::upstream;
  load->record = record;
  end = std::min(end, info->size);
  for (std::uint64_t at = load->offset; at < end; at = load->offset + record->bytes.size()) {
    const ByteRange rest{at, end - 1};
    const auto part = co_await load->upstream->next(rest, content::no_deadline);
    if (!part) co_return part.error();
    record->bytes += as_text(part->memory);
    deps_.control.container_misses(true, std::nullopt);
    load->wake_watchers();
  }
  if (!record->bytes.empty()) deps_.cache.put(*record, source.supply, false);
  if (source.on_fetched) source.on_fetched(info->size, record->bytes.size());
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
  }
}

}  // namespace waggle::mirror
