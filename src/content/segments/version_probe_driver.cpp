// The opening GET is for chunks of a segment, or for a short range that may turn out to be a tail.
#include "content/segments/version_probe_driver.hpp"

#include "base/backoff.hpp"
#include "base/io/async_driver.hpp"
#include "http/date.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

constexpr std::size_t error_body_bytes = 2048;

RangeSpec closed_range(std::uint64_t first, std::uint64_t last) {
  return {RangeSpec::Kind::closed, first, last, 0};
}

/// nullopt unless the response is the one asked for, and tells the size.
std::optional<ObjectVersion> version_of(const UpstreamHead& head,
                                        const std::optional<RangeSpec>& spec) {
  std::optional<std::uint64_t> size = head.content_length;
  if (head.status == 206) size = head.content_range ? head.content_range->total : std::nullopt;
  if (!size || (head.status != 200 && (head.status != 206 || !spec))) return std::nullopt;
  const auto asked = resolve_range(spec.value_or(RangeSpec{}), *size);
  if (head.status == 206) {
    const auto& sent = head.content_range->range;
    if (!sent || !asked || sent->first != asked->first) return std::nullopt;
  } else if (*size > 0 && (!asked || asked->size() != *size)) {
    return std::nullopt;
  }
  ObjectVersion version{*size, head.etag, 0, {}};
  version.modified_seconds = parse_http_date(head.header("Last-Modified")).value_or(0);
  const bool is_whole = !asked || asked->size() == *size;
  for (const auto& [name, value] : head.headers) version.add_header(name, value);
  if (!is_whole) version.drop_checksums();
  return version;
}

boost::asio::awaitable<std::string> read_start_of_body(UpstreamRequest* request) {
  std::string text(error_body_bytes, '\0');
  std::size_t filled = 0;
  while (filled < text.size()) {
    const auto count =
        co_await request->read_some(std::as_writable_bytes(std::span(text)).subspan(filled));
    if (!count || *count == 0) break;
    filled += *count;
  }
  text.resize(filled);
  co_return text;
}

/// The GET for a read that is too short for a segment; nullopt if it is too long for a record.
std::optional<RangeSpec> short_opening(RangeSpec wanted) {
  if (!wanted.is_within(ObjectRecords::tail_bytes_max)) return std::nullopt;
  if (wanted.kind == RangeSpec::Kind::suffix) {
    wanted.length = std::max(wanted.length, ObjectRecords::tail_bytes_min);
  } else if (wanted.last < ObjectRecords::tail_bytes_max) {
    wanted = closed_range(0, ObjectRecords::tail_bytes_max - 1);  // may be the whole object
  }
  return wanted;
}

}  // namespace

VersionProbe::VersionProbe(Deps deps, std::shared_ptr<const ObjectSource> source,
                           const ReadIntent& intent, std::shared_ptr<KnownVersion> before)
    : deps_(deps),
      source_(std::move(source)),
      before_(std::move(before)),
      opening_(choose_opening(intent)),
      demand_(intent.demand) {}

std::optional<VersionProbe::Opening> VersionProbe::choose_opening(const ReadIntent& intent) const {
  // If the object is being read, another node may be fetching this segment right now.
  if (deps_.fetches == nullptr || !intent.range || before_ || source_->is_personal)
    return std::nullopt;
  const RangeSpec& wanted = *intent.range;
  const std::uint64_t index = wanted.first / segment_bytes;
  if (wanted.first > limits::blob_bytes_max || deps_.fetches->is_named(*source_, index))
    return std::nullopt;
  const bool is_short = wanted.kind == RangeSpec::Kind::open
                            ? wanted.first % segment_bytes != 0
                            : wanted.kind == RangeSpec::Kind::suffix ||
                                  wanted.last < wanted.first + 2 * ReadPattern::small_bytes - 1;
  // A record may have such a range.
  if (source_->always_shares && wanted.is_within(ReadPattern::small_bytes)) return std::nullopt;
  if (is_short && !source_->always_shares) {
    const auto range = deps_.records->keeps_bytes(*source_) ? short_opening(wanted) : std::nullopt;
    return range ? std::optional(Opening{*range, false}) : std::nullopt;
  }
  if (wanted.kind == RangeSpec::Kind::suffix || !deps_.fetches->has_room()) return std::nullopt;
  const bool is_whole = wanted.kind == RangeSpec::Kind::open;
  if (is_whole && index == 0 && intent.wants_checksums && deps_.fetches->expects_small(*source_))
    return Opening{RangeSpec{}, true};
  const ObjectVersion longest{.size = (index + 1) * segment_bytes};
  const ByteRange chunks =
      is_whole ? longest.segment(index)
               : longest.chunks_around({wanted.first, std::min(wanted.last, longest.size - 1)});
  return Opening{closed_range(chunks.first, chunks.last), true};
}

std::unique_ptr<UpstreamRequest> VersionProbe::make_request() {
  std::optional<RangeSpec> range;
  if (!source_->is_s3) range = closed_range(0, 0);
  if (opening_) range = opening_->range;
  const bool is_segment = opening_ && opening_->is_segment;
  // The permit for a small object would take longer than its bytes.
  const bool is_direct = !is_segment || deps_.fetches->expects_small(*source_);
  std::uint64_t bytes = range ? 1 : 0;
  if (opening_) bytes = is_direct ? ObjectRecords::tail_bytes_max : segment_bytes;
  return source_->control->govern({source_->server, bytes, is_direct},
                                  source_->request(range, {{}, {}, demand_}));
}

boost::asio::awaitable<Resolution> VersionProbe::run() {
  Backoff backoff({.delay_min = std::chrono::milliseconds(50), .retries_max = 3});
  for (;;) {
    sent_at_ = steady_now();
    request_ = make_request();
    const auto head = co_await request_->start();
    source_->on_response(head);
    Resolution resolution = read_head(head);
    if (resolution.known && opening_ && resolution.known->version.size > 0) {
      co_await take_body(&resolution);
      co_return resolution;
    }
    // A body that is read to its end leaves the connection to the next request.
    if (resolution.known || resolution.status == 206 || (head && resolution.error)) {
      std::string body = co_await read_start_of_body(request_.get());
      if (resolution.error) resolution.detail = std::move(body);
    }
    request_.reset();
    if (resolution.status == 404 && resolution.absence == Resolution::Absence::untold &&
        resolution.detail.find(">NoSuchKey<") != std::string::npos)
      resolution.absence = Resolution::Absence::no_such_key;
    // The object may end before the range begins.
    if (resolution.status == 416 && std::exchange(opening_, std::nullopt)) {
      backoff.next_delay();  // counts as a retry, but needs no delay
      continue;
    }
    const bool may_pass = resolution.error == MirrorError::unavailable || resolution.status == 429;
    if (!may_pass || backoff.is_exhausted() || !head || head->retry_after) co_return resolution;
    co_await sleep_for(backoff.next_delay());
  }
}

Resolution VersionProbe::read_head(const Result<UpstreamHead>& head) const {
  Resolution resolution{nullptr, head ? head->status : 0, error_of(head), request_->refused()};
  if (!head) return resolution;
  if (head->header("x-amz-delete-marker") == "true")
    resolution.absence = Resolution::Absence::delete_marker;
  std::optional<RangeSpec> range;
  if (!source_->is_s3) range = closed_range(0, 0);
  if (opening_) range = opening_->range;
  auto version = version_of(*head, range);
  if (!version || !version->has_strong_etag()) return resolution;
  if (!source_->is_s3) version->drop_foreign_headers();
  if (source_->is_s3 && head->status == 200) version->note_checksums_told();
  resolution.known = known_version(*std::move(version), before_);
  return resolution;
}

boost::asio::awaitable<void> VersionProbe::take_body(Resolution* resolution) {
  const SourcedVersion object{source_, resolution->known};
  const std::uint64_t size = object.known->version.size;
  const Opening opening = opening_.value_or(Opening());
  const ByteRange range = resolve_range(opening.range, size).value_or(ByteRange());
  const bool is_small = size <= ObjectRecords::tail_bytes_max;
  if (opening.is_segment) deps_.fetches->note_size(*source_, is_small);
  if (opening.is_segment && !(is_small && deps_.records->keeps_bytes(*source_))) {
    deps_.fetches->adopt(object, range, std::move(request_));
    co_return;
  }
  stream_ = std::make_unique<RangeStream>(object, range, std::move(request_));
  const auto excerpt = co_await ObjectRecords::download(stream_.get());
  stream_.reset();
  if (excerpt) resolution->excerpt = *excerpt;
}

}  // namespace waggle::mirror
