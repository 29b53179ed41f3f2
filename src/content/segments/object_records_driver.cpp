// A record's description is the object's size on one line, then ObjectVersion::description().
#include "content/segments/object_records_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

std::optional<ObjectVersion> version_in(const content::CachedRecord& record) {
  std::string_view text = record.description;
  unsigned long long size = 0;
  if (!parse_decimal(take_until(text, '\n'), size) || record.offset + record.bytes.size() > size)
    return std::nullopt;
  return ObjectVersion::parse(size, text);
}

/// Never Confirmation::written.
std::uint64_t confirmation_tag(const Digest& name, const std::string& text) {
  return load_le<std::uint64_t>(sha256_of(as_bytes(text + name.hex())).bytes()) | 1U;
}

std::string record_description(const ObjectVersion& version) {
  return std::to_string(version.size) + "\n" + version.description();
}

content::CachedRecord::Tags tags_of(const Digest& name, const ObjectVersion& version) {
  return {ObjectRecords::listed(name, version).tag,
          confirmation_tag(name, record_description(version))};
}

}  // namespace

std::optional<ByteRange> ObjectRecords::tail_for(const ByteRange& range, std::uint64_t size) {
  if (size <= tail_bytes_max) return ByteRange{0, size - 1};
  // A read from the start of a segment is the last part of a download in ranges.
  if (size - range.first > tail_bytes_max || range.first % segment_bytes == 0) return std::nullopt;
  return ByteRange{std::min(range.first, size - tail_bytes_min), size - 1};
}

boost::asio::awaitable<ObjectRecords::Recalled> ObjectRecords::recall(
    std::shared_ptr<const ObjectSource> source, std::optional<TimePoint> listed) {
  std::optional<Duration> age_max = source->revalidate;
  if (listed) age_max = std::min(age_max.value_or(Duration::max()), steady_now() - *listed);
  return find({source->name(), source->supply, age_max, {}});
}

boost::asio::awaitable<ObjectRecords::Recalled> ObjectRecords::recall_bytes(SourcedVersion object,
                                                                            ByteRange range) {
  const auto accepts = [known = object.known, range](const content::CachedRecord& record) {
    const auto version = version_in(record);
    return version && version->size == known->version.size &&
           version->etag == known->version.etag && record.offset <= range.first &&
           range.last < record.offset + record.bytes.size();
  };
  // The version is settled, so the record needs no confirmation.
  return find({object.source->name(), object.source->supply, Duration::zero(), accepts});
}

boost::asio::awaitable<ObjectRecords::Recalled> ObjectRecords::find(content::RecordQuery query) {
  Recalled recalled;
  recalled.search = co_await cache_.find(std::move(query));
  const auto& record = recalled.search.record;
  if (record) recalled.version = version_in(*record);
  if (recalled.version && !record->bytes.empty())
    recalled.tail = {record->offset, {record, &record->bytes}, record->source};
  co_return recalled;
}

boost::asio::awaitable<Result<Excerpt>> ObjectRecords::download(RangeStream* stream) {
  const ByteRange range = stream->rest();
  const auto bytes = std::make_shared<std::string>(range.size(), '\0');
  while (!stream->is_complete()) {
    const auto rest =
        std::as_writable_bytes(std::span(*bytes)).subspan(stream->rest().first - range.first);
    const auto count = co_await stream->read(rest);
    if (!count) co_return count.error();
  }
  const TimePoint due = download_limit_->spend(steady_now(), range.size());
  if (due > steady_now()) co_await sleep_for(due - steady_now());
  co_return Excerpt{range.first, bytes, content::Source::upstream};
}

void ObjectRecords::keep(const ObjectSource& source, const KnownVersion& known,
                         const Excerpt& excerpt, bool is_claimed) {
  content::CachedRecord record;
  record.name = source.name();
  record.label = source.label.name;
  record.description = std::to_string(known.version.size) + "\n" + known.version.full_description();
  record.tags = tags_of(record.name, known.version);
  record.confirmed = known.confirmed;
  if (excerpt.bytes && excerpt.offset + excerpt.bytes->size() == known.version.size) {
    record.offset = excerpt.offset;
    record.bytes = *excerpt.bytes;
  }
  cache_.put(record, source.supply, is_claimed);
}

boost::asio::awaitable<bool> ObjectRecords::keep_for_job(SourcedVersion object, Contents contents,
                                                         content::PackListener listener) {
  content::RecordQuery query{object.source->name(), {}, {}, {}};
  query.accepts = [known = object.known, contents](const content::CachedRecord& record) {
    const std::uint64_t size = contents == Contents::whole_object ? known->version.size : 0;
    const auto version = version_in(record);
    return version && version->etag == known->version.etag &&
           (contents == Contents::anything || record.bytes.size() == size);
  };
  const bool is_for_pin = contents == Contents::pinned_description;
  const bool is_kept = co_await cache_.keep(query, listener, is_for_pin);
  if (is_kept || contents == Contents::whole_object) co_return is_kept;
  keep(*object.source, *object.known, {}, false);
  co_return co_await cache_.keep(query, listener, is_for_pin);
}

boost::asio::awaitable<bool> ObjectRecords::is_superseded(SourcedVersion object, Duration age_max) {
  KnownVersion& known = *object.known;
  const TimePoint now = steady_now();
  if (!known.confirmed || now - std::max(*known.confirmed, known.checked) < age_max)
    co_return false;
  const Digest name = object.source->name();
  const content::CachedRecord::Tags tags = tags_of(name, known.version);
  const bool is_old = co_await cache_.is_superseded(name, tags, *known.confirmed);
  if (!is_old) known.checked = now;
  co_return is_old;
}

void ObjectRecords::confirm(const ObjectSource& source, const ObjectVersion& version,
                            TimePoint at) {
  const Digest name = source.name();
  const content::Confirmation confirmation{name,
                                           confirmation_tag(name, record_description(version))};
  cache_.confirm({&confirmation, 1}, at);
}

content::Confirmation ObjectRecords::listed(const Digest& name, const ObjectVersion& version) {
  return {name, confirmation_tag(name, std::to_string(version.size) + " " + version.etag + " " +
                                           std::to_string(version.modified_seconds))};
}

}  // namespace waggle::mirror
