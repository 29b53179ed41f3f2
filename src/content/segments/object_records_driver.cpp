// A tail points into its record, so its bytes are not copied.
#include "content/segments/object_records_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {

std::optional<ByteRange> ObjectRecords::tail_for(const ByteRange& range, std::uint64_t size) {
  if (size <= tail_bytes_max) return ByteRange{0, size - 1};
  // A read from the start of a segment is the last part of a download in ranges.
  if (size - range.first > tail_bytes_max || range.first % segment_bytes == 0) return std::nullopt;
  return ByteRange{std::min(range.first, size - tail_bytes_min), size - 1};
}

boost::asio::awaitable<ObjectRecords::Recalled> ObjectRecords::recall_bytes(SourcedVersion object,
                                                                            ByteRange range,
                                                                            bool can_use_server) {
  content::RecordQuery query{object.source->name(), object.source->subject, object.source->supply};
  query.can_use_server = can_use_server;
  query.accepts = [known = object.known, range](const content::CachedRecord& record) {
    const auto version = version_in(record);
    return version && version->size == known->version.size &&
           version->etag == known->version.etag && record.offset <= range.first &&
           range.last < record.offset + record.bytes.size();
  };
  return find(std::move(query));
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
  co_return Excerpt{range.first, bytes, content::Source::upstream};
}

void ObjectRecords::keep(const ObjectSource& source, const KnownVersion& known,
                         const Excerpt& excerpt, bool is_claimed) {
  content::CachedRecord record = record_of(source.name(), known);
  record.label = source.label.name;
  record.is_unread = source.is_unread;
  if (excerpt.bytes && excerpt.offset + excerpt.bytes->size() == known.version.size) {
    record.offset = excerpt.offset;
    record.bytes = *excerpt.bytes;
  }
  cache_.put(record, source.supply, is_claimed);
}

boost::asio::awaitable<bool> ObjectRecords::keep_for_job(SourcedVersion object, Contents contents,
                                                         content::PackListener listener) {
  content::RecordQuery query{object.source->name()};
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

}  // namespace waggle::mirror
