// One upstream request per reader, as long as upstream does what it is asked.
#include "node/blobs/origin_reader_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "base/retries.hpp"
#include "http/error.hpp"
#include "node/blobs/fetch_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using mirror::MirrorError;

constexpr std::size_t origin_read_bytes = 64 * limits::KiB;

asio::awaitable<Result<content::BlobInfo>> ask_size(std::shared_ptr<const content::Origin> origin,
                                                    ops::Metrics* metrics) {
  const auto head = co_await origin->head();
  count_answer(*metrics, head);
  if (const auto error = mirror::error_of(head)) co_return error;
  if (!head->content_length) co_return MirrorError::unavailable;
  co_return content::BlobInfo{*head->content_length, content::Source::upstream};
}

}  // namespace

OriginReader::OriginReader(asio::any_io_executor strand, ops::Metrics& metrics,
                           std::shared_ptr<const content::Origin> origin, ops::Protocol protocol,
                           const std::optional<mirror::RangeSpec>& range,
                           std::unique_ptr<content::BlobReader> beside, content::ReadReport report)
    : strand_(std::move(strand)),
      state_(std::make_shared<State>(State{
          .metrics = metrics, .origin = std::move(origin), .range = range, .protocol = protocol})),
      beside_(std::move(beside)),
      report_(std::move(report)) {
  state_->report = &report_;
  report_.needs_network();
}

OriginReader::~OriginReader() {
  state_->report = nullptr;
  if (state_->request) state_->request->cancel();
}

template <typename T>
content::Async<T> OriginReader::run_reported(content::Async<T> work, content::Deadline deadline) {
  co_return co_await call<T>(deadline, [&](auto done) {
    start<T>(strand_, std::move(work), [this, done](const Result<T>& result) {
      error_ = result.error();
      if (!result) report_.failed(error_);
      done(result);
    });
  });
}

content::Async<content::BlobInfo> OriginReader::open(content::Deadline deadline) {
  const auto info = co_await run_reported(request(state_), deadline);
  if (info) report_.set_size(info->size);
  co_return info;
}

content::Async<content::BodyPart> OriginReader::next(mirror::ByteRange rest,
                                                     content::Deadline deadline) {
  const auto part = co_await run_reported(read(state_, rest), deadline);
  if (part) report_.served(content::Source::upstream, part->size);
  co_return part;
}

content::Async<content::BlobInfo> OriginReader::request(std::shared_ptr<State> state) {
  state->request = state->origin->get(state->range, std::nullopt);
  const auto head = co_await state->request->start();
  count_answer(state->metrics, head);
  if (!head) {
    state->refused = state->request->refused();
    co_return head.error();
  }
  if (const auto adopted = adopt(*state, *head); !adopted) co_return adopted.error();
  co_return content::BlobInfo{*state->size, content::Source::upstream};
}

/// Size and first byte of what upstream is about to send.
Result<void> OriginReader::adopt(State& state, const mirror::UpstreamHead& head) {
  std::optional<std::uint64_t> size;
  std::uint64_t first = 0;
  if (head.status == 206 && head.content_range && head.content_range->range) {
    size = head.content_range->total;
    first = head.content_range->range->first;
  } else if (head.status == 416 && head.content_range) {
    size = head.content_range->total;  // the caller answers 416 by it
  } else if (head.status == 200) {
    if (state.requires_range) return MirrorError::rejected;
    size = head.content_length;
  } else if (const auto error = mirror::error_of(head)) {
    return error;
  }
  if (!size || (state.size && state.size != size)) return MirrorError::unavailable;
  state.size = size;
  state.at = first;
  return boost::system::in_place_value;
}

content::Async<content::BodyPart> OriginReader::read(std::shared_ptr<State> state,
                                                     mirror::ByteRange rest) {
  for (bool asked_again = false;; asked_again = true) {
    while (state->report != nullptr && state->at <= rest.first) {
      const std::uint64_t skip = rest.first - state->at;
      state->buffer.resize(
          std::min<std::uint64_t>(origin_read_bytes, skip > 0 ? skip : rest.size()));
      const auto count = co_await state->request->read_some(state->buffer);
      if (!count && (!state->is_immutable || asked_again)) co_return count.error();
      if (!count || *count == 0) break;
      state->at += *count;
      state->metrics.add_bytes(state->protocol, ops::ByteSource::upstream, *count);
      if (state->report != nullptr) state->report->received_from_upstream(*count);
      if (skip == 0) co_return content::BodyPart::of(ByteView(state->buffer).first(*count));
    }
    if (state->report == nullptr) co_return MirrorError::canceled;
    if (asked_again) co_return MirrorError::unavailable;
    const bool has_end = state->range && state->range->kind == mirror::RangeSpec::Kind::closed;
    const std::uint64_t last = std::max(rest.last, has_end ? state->range->last : *state->size - 1);
    state->range = mirror::RangeSpec{mirror::RangeSpec::Kind::closed, rest.first, last, 0};
    auto opened = co_await request(state);
    // The client has bytes, and a direct download would not have needed this request.
    for (Retries retries({});
         !opened && state->is_immutable && mirror::is_passing(opened.error());) {
      const auto delay = retries.after(steady_now(), Setback::passing);
      if (delay) co_await sleep_for(*delay);
      if (!delay || state->report == nullptr) break;
      opened = co_await request(state);
    }
    if (!opened) co_return opened.error();
  }
}

content::Async<content::BlobInfo> SizeReader::open(content::Deadline deadline) {
  return call<content::BlobInfo>(deadline, [this](auto done) {
    start<content::BlobInfo>(strand_, ask_size(origin_, &metrics_), done);
  });
}

}  // namespace waggle::node
