// Every response is compared with the version, because not every server honours If-Match.
#include "content/segments/object_source_driver.hpp"

#include "base/backoff.hpp"
#include "base/io/async_driver.hpp"
#include "http/client/forwarding_request_driver.hpp"
#include "http/client/upstream_body.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::mirror {

namespace {

std::unique_ptr<UpstreamRequest> request_of(const SourcedVersion& object, const ByteRange& range) {
  const ObjectVersion& version = object.known->version;
  const bool is_conditional = object.source->is_s3 && version.has_strong_etag();
  const RangeSpec spec{RangeSpec::Kind::closed, range.first, range.last, 0};
  return object.source->request(spec, is_conditional ? version.etag : std::string());
}

boost::system::error_code check_response(const Result<UpstreamHead>& head,
                                         const ObjectVersion& version, const ByteRange& range) {
  if (!head) return head.error();
  if (head->status == 404 || head->status == 412 || head->status == 416)
    return MirrorError::changed;
  if (const auto error = error_of(head)) return error;
  const auto body =
      read_upstream_body(head->status, head->content_length, head->content_range, range);
  if (!body) return body.error();
  if (head->etag != version.etag || body->total != version.size) return MirrorError::changed;
  if (body->first != range.first) return MirrorError::rejected;
  return {};
}

/// Presents a response about the object as one about its segment.
class SegmentResponse final : public ForwardingRequest {
 public:
  SegmentResponse(SourcedVersion object, const ByteRange& segment, const ByteRange& range)
      : ForwardingRequest(request_of(object, range)),
        object_(std::move(object)),
        segment_(segment),
        range_(range) {}

  boost::asio::awaitable<Result<UpstreamHead>> start() override {
    auto head = co_await inner_->start();
    if (!head) co_return head;
    head->is_counted = object_.source->is_s3;
    const auto error = check_response(head, object_.known->version, range_);
    if (error == MirrorError::changed) co_return UpstreamHead{.status = 404, .is_counted = true};
    const bool is_whole = head->status == 200 && segment_.size() == object_.known->version.size;
    if (error_of(head) || is_whole) co_return head;
    if (error || head->status != 206) co_return MirrorError::rejected;
    const ByteRange sent = *head->content_range->range;
    head->content_range = {ByteRange{sent.first - segment_.first, sent.last - segment_.first},
                           segment_.size()};
    co_return head;
  }

 private:
  SourcedVersion object_;
  ByteRange segment_, range_;
};

class SegmentOrigin final : public content::Origin {
 public:
  SegmentOrigin(SourcedVersion object, std::uint64_t index, SegmentRequester requester)
      : object_(std::move(object)),
        segment_(object_.known->version.segment(index)),
        requester_(std::move(requester)) {}

  [[nodiscard]] Result<std::string> id() const override { return object_.source->server; }
  [[nodiscard]] std::string host() const override { return object_.source->server; }
  [[nodiscard]] std::string name() const override { return object_.source->label.name; }
  [[nodiscard]] content::Supply supply() const override { return object_.source->supply; }
  [[nodiscard]] bool is_part() const override { return true; }
  [[nodiscard]] bool is_dataset() const override { return object_.source->is_dataset; }
  [[nodiscard]] bool is_server() const override { return false; }
  [[nodiscard]] bool is_same(const content::Origin& other) const override {
    const auto* segment = dynamic_cast<const SegmentOrigin*>(&other);
    return segment != nullptr && segment->object_.known == object_.known &&
           segment->segment_.first == segment_.first;
  }
  [[nodiscard]] boost::asio::awaitable<Result<UpstreamHead>> head() const override {
    co_return MirrorError::not_found;
  }
  [[nodiscard]] std::unique_ptr<UpstreamRequest> get(const std::optional<RangeSpec>& spec,
                                                     std::optional<std::uint64_t>) const override {
    const ByteRange part = resolve_range(spec.value_or(RangeSpec{}), segment_.size())
                               .value_or(ByteRange{0, segment_.size() - 1});
    if (requester_) return requester_(part);
    return std::make_unique<SegmentResponse>(
        object_, segment_, ByteRange{segment_.first + part.first, segment_.first + part.last});
  }
  /// Without holders the segment is fetched under its lease, which gives it a name again.
  [[nodiscard]] boost::system::error_code known_failure() const override {
    return MirrorError::not_found;
  }

 private:
  SourcedVersion object_;
  ByteRange segment_;
  SegmentRequester requester_;
};

}  // namespace

std::shared_ptr<const content::Origin> segment_origin(SourcedVersion object, std::uint64_t index,
                                                      SegmentRequester requester) {
  return std::make_shared<SegmentOrigin>(std::move(object), index, std::move(requester));
}

RangeStream::RangeStream(SourcedVersion object, const ByteRange& range,
                         std::optional<std::uint64_t> reader,
                         std::unique_ptr<UpstreamRequest> started)
    : object_(std::move(object)), rest_(range), reader_(reader), request_(std::move(started)) {}

boost::asio::awaitable<Result<std::size_t>> RangeStream::read(MutableByteView buffer) {
  const std::size_t bytes_min = std::exchange(has_bytes_, true) ? buffer.size() : 1;
  const auto count = co_await read_uncounted(buffer, bytes_min);
  if (count) object_.source->on_bytes(*count);
  co_return count;
}

void RangeStream::seek(std::uint64_t offset) {
  if (std::exchange(rest_.first, offset) != offset) request_.reset();
}

boost::asio::awaitable<Result<std::size_t>> RangeStream::read_uncounted(MutableByteView buffer,
                                                                        std::size_t bytes_min) {
  Backoff backoff(resume_policy);
  // The cluster's own reading ahead may be what uses up the server's connections.
  const TimePoint throttled_until = steady_now() + std::chrono::seconds(20);
  buffer = buffer.first(std::min<std::uint64_t>(buffer.size(), rest_.size()));
  for (;;) {
    if (is_canceled_) co_return MirrorError::canceled;
    boost::system::error_code error;
    if (!request_) error = co_await start();
    if (!error) {
      auto reading = bytes_min == 0
                         ? request_->read_some(buffer)
                         : request_->read_batch(buffer, std::min(bytes_min, buffer.size()));
      const auto count = co_await std::move(reading);
      if (count && *count > 0) {
        rest_.first += *count;
        std::array<std::byte, 1> end{};
        if (is_complete()) (void)co_await request_->read_some(end);  // frees the connection
        co_return count;
      }
      error = count ? make_error_code(MirrorError::short_body) : count.error();
    }
    request_.reset();
    // The servers behind one URL may give the same file different ETags.
    const bool is_final =
        error == MirrorError::changed ? object_.source->is_s3 : is_permanent(error);
    const bool may_wait = std::exchange(is_throttled_, false) && steady_now() < throttled_until;
    if (is_final || !may_retry_ || (backoff.is_exhausted() && !may_wait)) co_return error;
    const Duration asked =
        std::min<Duration>(retry_after_.value_or(Duration::zero()), std::chrono::seconds(2));
    const Duration delay = std::max(backoff.next_delay(), asked);
    co_await sleep_for(delay);
  }
}

void RangeStream::cancel() {
  is_canceled_ = true;
  if (request_) request_->cancel();
}

boost::asio::awaitable<boost::system::error_code> RangeStream::start() {
  const ObjectSource& source = *object_.source;
  has_asked_ = true;
  request_ = source.control->govern({source.server, reader_.value_or(0), rest_.size(), !reader_},
                                    request_of(object_, rest_));
  const auto head = co_await request_->start();
  source.on_response(head);
  retry_after_ = head ? head->retry_after : std::nullopt;
  is_throttled_ = head && (head->status == 429 || head->status == 503);
  co_return check_response(head, object_.known->version, rest_);
}

}  // namespace waggle::mirror
