// An answer's validity counts from the moment at which the request was sent.
#include "content/segments/object_versions_driver.hpp"

#include "base/backoff.hpp"
#include "base/io/async_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "http/date.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// Then a node asks the server itself. Some clients give up after 4 s without a byte.
constexpr Duration version_wait_max = std::chrono::seconds(1);
constexpr Duration absence_valid_max = std::chrono::seconds(1);
constexpr Duration shared_version_valid_max = std::chrono::minutes(1);
constexpr Duration unshareable_for = std::chrono::minutes(10);
constexpr std::string_view absent_answer = "absent";
constexpr std::size_t error_body_bytes = 2048;

Digest key_of(const ObjectSource& source) { return sha256_of(as_bytes(source.question)); }
std::string version_name(const ObjectSource& source) { return "version:" + source.question; }

/// nullopt unless the response is the one asked for, and tells the size.
std::optional<ObjectVersion> version_of(const UpstreamHead& head,
                                        const std::optional<ByteRange>& range) {
  std::optional<std::uint64_t> size;
  if (head.status == 206 && range && head.content_range && head.content_range->range &&
      head.content_range->range->first == range->first)
    size = head.content_range->total;
  if (head.status == 200 && (!range || (range->first == 0 && head.content_length <= range->size())))
    size = head.content_length;
  if (!size) return std::nullopt;
  ObjectVersion version{*size, head.etag, 0, {}};
  version.modified_seconds = parse_http_date(head.header("Last-Modified")).value_or(0);
  for (const auto& [name, value] : head.headers) version.add_header(name, value);
  return version;
}

asio::awaitable<std::string> read_start_of_body(UpstreamRequest* request) {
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

}  // namespace

struct ObjectVersions::Flight {
  std::shared_ptr<const ObjectSource> source;
  std::optional<RangeSpec> wanted;
  std::unique_ptr<UpstreamRequest> request;
  std::vector<content::Callback<Resolution>> waiting;
  Resolution resolution;
  TimePoint valid_until{};
  bool is_outdated = false;  ///< the object was written after the flight began

  void set_validity(TimePoint from, std::optional<Duration> time) {
    if (!resolution.known) time = std::min(time.value_or(absence_valid_max), absence_valid_max);
    valid_until = time ? from + *time : TimePoint::max();
  }
  /// What other nodes may be told.
  [[nodiscard]] std::optional<content::SharedAnswer> answer() const {
    const Duration left = std::min(valid_until - steady_now(), shared_version_valid_max);
    const Duration valid_for = std::max(left, Duration::zero());
    if (is_outdated) return std::nullopt;
    if (resolution.status == 404)
      return content::SharedAnswer{{Digest(), 0, std::string(absent_answer)}, valid_for};
    if (!resolution.known || resolution.known->version.size > limits::blob_bytes_max)
      return std::nullopt;
    return content::SharedAnswer{resolution.known->version.to_answer(), valid_for};
  }
};

ObjectVersions::ObjectVersions(asio::any_io_executor executor, content::SharedLookups& lookups,
                               SegmentFetches* fetches)
    : executor_(std::move(executor)), lookups_(lookups), fetches_(fetches) {}

// The executor destroys the suspended coroutines later than the upstream client.
ObjectVersions::~ObjectVersions() {
  for (const auto& [key, flight] : flights_) flight->request.reset();
}

asio::awaitable<Resolution> ObjectVersions::resolve(std::shared_ptr<const ObjectSource> source,
                                                    std::optional<RangeSpec> wanted) {
  const Digest key = key_of(*source);
  if (const auto entry = entries_.find(key);
      entry != entries_.end() && steady_now() < entry->second.valid_until) {
    Resolution resolution = entry->second.resolution;
    resolution.source = content::Source::local;
    co_return resolution;
  }
  auto [running, end] = flights_.equal_range(key);
  while (running != end && running->second->is_outdated) ++running;
  const bool is_new = running == end;
  const auto flight = is_new ? std::make_shared<Flight>() : running->second;
  CallbackGate<Resolution> gate(executor_);
  flight->waiting.push_back(gate.callback());
  if (is_new) {
    flight->source = std::move(source);
    flight->wanted = wanted;
    flights_.emplace(key, flight);
    spawn(executor_, run(flight));
  }
  const auto resolution = co_await gate.wait(std::chrono::steady_clock::time_point::max());
  co_return resolution.value();
}

void ObjectVersions::forget(const ObjectSource& source) {
  const auto [first, end] = flights_.equal_range(key_of(source));
  for (auto flight = first; flight != end; ++flight) flight->second->is_outdated = true;
  Entry& entry = entry_of(source);
  entry.valid_until = {};
  entry.must_ask_server = true;
  lookups_.finish(version_name(source), content::SharedAnswer{});  // replaces the registrar's
}

void ObjectVersions::mark_unshareable(const ObjectSource& source) {
  entry_of(source) = {Resolution(), steady_now() + unshareable_for, false};
}

asio::awaitable<void> ObjectVersions::run(std::shared_ptr<Flight> flight) {
  const ObjectSource& source = *flight->source;
  const Digest key = key_of(source);
  // Only one lookup of a name may be open on a node.
  const bool is_shared = !entry_of(source).must_ask_server && flights_.count(key) == 1 &&
                         source.revalidate != Duration::zero();
  bool is_answered = false;
  if (is_shared) is_answered = co_await ask_cluster(flight);
  if (!is_answered) {
    co_await ask_server(flight);
    flight->request.reset();
    lookups_.finish(version_name(source), flight->answer());
  }
  const Resolution& resolution = flight->resolution;
  if (!flight->is_outdated && (resolution.known || resolution.status == 404)) {
    entry_of(source) = {resolution, flight->valid_until, false};
  } else if (!flight->is_outdated && !resolution.error) {
    mark_unshareable(source);
  }
  auto own = flights_.lower_bound(key);
  while (own->second != flight) ++own;
  flights_.erase(own);
  for (const auto& done : flight->waiting) done(resolution);
}

asio::awaitable<bool> ObjectVersions::ask_cluster(std::shared_ptr<Flight> flight) {
  using Shared = std::optional<content::SharedAnswer>;
  const ObjectSource& source = *flight->source;
  CallbackGate<Shared> turn(executor_);
  lookups_.begin(version_name(source), version_wait_max,
                 [done = turn.callback()](Shared shared) { done(std::move(shared)); });
  const auto taken = co_await turn.wait(std::chrono::steady_clock::time_point::max());
  if (!taken || !*taken) co_return false;
  const content::SharedAnswer& answer = **taken;
  Resolution& resolution = flight->resolution;
  const auto before = entry_of(source).resolution.known;
  if (answer.value.media_type == absent_answer) {
    resolution.status = 404;
    resolution.error = MirrorError::not_found;
  } else if (before && before->version.to_answer() == answer.value) {
    resolution.known = before;
  } else if (auto version = ObjectVersion::from_answer(answer.value)) {
    resolution.known = intern(source, *std::move(version));
  } else {
    co_return false;
  }
  resolution.source = content::Source::peer;
  auto time = source.revalidate;
  if (time) time = std::min(*time, answer.valid_for);
  flight->set_validity(steady_now(), time);
  co_return true;
}

asio::awaitable<void> ObjectVersions::ask_server(std::shared_ptr<Flight> flight) {
  Backoff backoff({.delay_min = std::chrono::milliseconds(50), .retries_max = 3});
  const ObjectSource& source = *flight->source;
  auto opening = opening_segment(*flight);
  for (;;) {
    std::optional<ByteRange> range;
    if (!source.is_s3) range = ByteRange{0, 0};
    if (opening) range = ByteRange{*opening * segment_bytes, (*opening + 1) * segment_bytes - 1};
    const TimePoint sent = steady_now();
    const std::uint64_t reader = opening ? fetches_->new_reader() : 0;
    flight->request = source.control->govern(
        {source.server, reader, range ? range->size() : 0, !opening}, source.request(range, {}));
    const auto head = co_await flight->request->start();
    source.on_response(head);
    Resolution& resolution = flight->resolution;
    resolution = {nullptr, head ? head->status : 0, error_of(head), flight->request->refused()};
    auto version = head ? version_of(*head, range) : std::nullopt;
    if (version && version->has_strong_etag())
      resolution.known = intern(source, *std::move(version));
    flight->set_validity(sent, source.revalidate);
    if (resolution.known && opening && resolution.known->version.size > 0) {
      const SourcedVersion object{flight->source, resolution.known};
      const ByteRange segment = resolution.known->version.segment(*opening);
      (void)fetches_->fetch(
          object, *opening, false,
          std::make_unique<RangeStream>(object, segment, reader, std::move(flight->request)));
      co_return;
    }
    // A body that is read to its end leaves the connection to the next request.
    if (resolution.known || resolution.status == 206 || (head && resolution.error)) {
      std::string body = co_await read_start_of_body(flight->request.get());
      if (resolution.error) resolution.detail = std::move(body);
    }
    // The object may end before the segment begins.
    if (resolution.status == 416 && std::exchange(opening, std::nullopt)) {
      backoff.next_delay();  // counts as a retry, but needs no delay
      continue;
    }
    const bool may_pass = resolution.error == MirrorError::unavailable || resolution.status == 429;
    if (!may_pass || backoff.is_exhausted() || !head || head->retry_after) co_return;
    co_await sleep_for(backoff.next_delay());
  }
}

std::optional<std::uint64_t> ObjectVersions::opening_segment(const Flight& flight) const {
  if (fetches_ == nullptr || !fetches_->has_room() || flight.source->is_personal ||
      !flight.wanted || flight.wanted->kind == RangeSpec::Kind::suffix)
    return std::nullopt;
  const RangeSpec& wanted = *flight.wanted;
  const bool is_small = wanted.kind == RangeSpec::Kind::closed
                            ? wanted.last < wanted.first + 2 * ReadPattern::small_bytes - 1
                            : wanted.first % segment_bytes != 0;
  const std::uint64_t index = wanted.first / segment_bytes;
  if ((is_small && !flight.source->always_shares) || wanted.first > limits::blob_bytes_max ||
      fetches_->is_named(*flight.source, index))
    return std::nullopt;
  // If the object is being read, another node may be fetching this segment right now.
  const auto entry = entries_.find(key_of(*flight.source));
  if (entry != entries_.end() && entry->second.resolution.known) return std::nullopt;
  return index;
}

std::shared_ptr<KnownVersion> ObjectVersions::intern(const ObjectSource& source,
                                                     ObjectVersion version) {
  auto before = entry_of(source).resolution.known;
  if (before && before->version == version) return before;
  std::string tag = version.tag();
  return std::make_shared<KnownVersion>(KnownVersion{std::move(version), std::move(tag), {}});
}

ObjectVersions::Entry& ObjectVersions::entry_of(const ObjectSource& source) {
  const auto [entry, is_new] = entries_.try_emplace(key_of(source));
  if (is_new) by_age_.push_back(entry->first);
  if (by_age_.size() > entries_max) {
    entries_.erase(by_age_.front());
    by_age_.pop_front();
  }
  return entry->second;
}

}  // namespace waggle::mirror
