// Every response is compared with the version, because not every server honours If-Match.
#include "content/segments/object_source_driver.hpp"

#include "base/backoff.hpp"
#include "base/io/async_driver.hpp"
#include "base/retries.hpp"
#include "http/client/upstream_body.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::mirror {
namespace {

/// A stream is its client's last source, so it outlasts the restart of a server or a proxy.
constexpr Duration outage_max = std::chrono::seconds(4);
/// The cluster's own reading ahead may be what uses up the server's connections.
constexpr Duration throttling_max = std::chrono::seconds(20);

}  // namespace

std::unique_ptr<UpstreamRequest> request_of(const SourcedVersion& object, const ByteRange& range,
                                            bool by_id) {
  const ObjectVersion& version = object.known->version;
  const bool is_conditional = object.source->is_s3 && version.has_strong_etag();
  const RangeSpec spec{RangeSpec::Kind::closed, range.first, range.last, 0};
  return object.source->request(spec,
                                {is_conditional ? version.etag : "", by_id ? version.id() : ""});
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

RangeStream::RangeStream(SourcedVersion object, const ByteRange& range,
                         std::unique_ptr<UpstreamRequest> started)
    : object_(std::move(object)), rest_(range), request_(std::move(started)) {}

boost::asio::awaitable<Result<std::size_t>> RangeStream::read(MutableByteView buffer) {
  const std::size_t bytes_min = std::exchange(has_bytes_, true) ? buffer.size() : 1;
  Backoff backoff(resume_policy);
  const TimePoint began = steady_now();
  buffer = buffer.first(std::min<std::uint64_t>(buffer.size(), rest_.size()));
  for (;;) {
    if (is_canceled_) co_return MirrorError::canceled;
    boost::system::error_code error;
    if (!request_) error = co_await start();
    if (!error) {
      const auto count = co_await request_->read_batch(buffer, std::min(bytes_min, buffer.size()));
      if (count && *count > 0) {
        rest_.first += *count;
        is_patient_ = true;
        object_.source->on_bytes(*count);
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
    Duration patience = std::exchange(is_throttled_, false) ? throttling_max : outage_max;
    if (is_patient_ && is_passing(error)) patience = Retries::passing_max;
    const bool may_wait = error != MirrorError::changed && steady_now() - began < patience;
    if (is_final || !may_retry_ || (backoff.is_exhausted() && !may_wait)) co_return error;
    const Duration asked =
        std::min<Duration>(retry_after_.value_or(Duration::zero()), std::chrono::seconds(2));
    const Duration delay = std::max(backoff.next_delay(), asked);
    co_await sleep_for(delay);
  }
}

bool RangeStream::retry_by_id() {
  return object_.source->is_s3 && !object_.known->version.id().empty() &&
         !std::exchange(by_id_, true);
}

void RangeStream::cancel() {
  is_canceled_ = true;
  if (request_) request_->cancel();
}

boost::asio::awaitable<boost::system::error_code> RangeStream::start() {
  const ObjectSource& source = *object_.source;
  request_ = source.control->govern({source.server, rest_.size(), true},
                                    request_of(object_, rest_, by_id_));
  const auto head = co_await request_->start();
  source.on_response(head);
  retry_after_ = head ? head->retry_after : std::nullopt;
  is_throttled_ = head && (head->status == 429 || head->status == 503);
  co_return check_response(head, object_.known->version, rest_);
}

}  // namespace waggle::mirror
