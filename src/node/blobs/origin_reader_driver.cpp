// One upstream request per reader, as long as upstream does what it is asked.
#include "node/blobs/origin_reader_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "http/error.hpp"
#include "http/spawn_driver.hpp"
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
  state_->alive = false;
  if (state_->request) state_->request->cancel();
}

void OriginReader::async_open(content::Callback<content::BlobInfo> done) {
  spawn(strand_,
        [](std::shared_ptr<State> state,
           content::Callback<content::BlobInfo> callback) -> asio::awaitable<void> {
          auto info = co_await open(state);
          if (!state->alive) co_return;
          if (info) state->report->set_size(info->size);
          if (!info) state->report->failed(info.error());
          callback(std::move(info));
        }(state_, std::move(done)));
}

void OriginReader::async_read(std::uint64_t offset, MutableByteView buffer,
                              content::Callback<std::size_t> done) {
  spawn(strand_,
        [](std::shared_ptr<State> state, std::uint64_t from, MutableByteView out,
           content::Callback<std::size_t> callback) -> asio::awaitable<void> {
          const auto bytes = co_await read(state, from, out.size());
          if (!state->alive) co_return;
          if (!bytes) {
            state->report->failed(bytes.error());
            co_return callback(bytes.error());
          }
          state->report->served(content::Source::upstream, bytes->size());
          std::copy(bytes->begin(), bytes->end(), out.begin());
          callback(bytes->size());
        }(state_, offset, buffer, std::move(done)));
}

asio::awaitable<Result<content::BlobInfo>> OriginReader::open(std::shared_ptr<State> state) {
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
    size = head.content_length;
  } else if (const auto error = mirror::error_of(head)) {
    return error;
  }
  if (!size || (state.size && state.size != size)) return MirrorError::unavailable;
  state.size = size;
  state.at = first;
  return boost::system::in_place_value;
}

asio::awaitable<Result<Bytes>> OriginReader::read(std::shared_ptr<State> state,
                                                  std::uint64_t offset, std::size_t bytes_max) {
  Bytes buffer;
  for (bool asked_again = false;;) {
    while (state->alive && state->at <= offset) {
      const std::uint64_t skip = offset - state->at;
      const std::size_t wanted =
          skip > 0 ? origin_read_bytes : std::min(origin_read_bytes, bytes_max);
      buffer.resize(skip > 0 ? std::min<std::uint64_t>(skip, wanted) : wanted);
      const auto count = co_await read_body(state, buffer);
      if (!count && (!state->is_immutable || asked_again)) co_return count.error();
      if (!count || *count == 0) break;
      buffer.resize(*count);
      if (skip == 0) co_return buffer;
    }
    if (!state->alive) co_return MirrorError::canceled;
    if (asked_again) co_return MirrorError::unavailable;
    asked_again = true;
    const bool has_end = state->range && state->range->kind == mirror::RangeSpec::Kind::closed;
    const std::uint64_t end =
        std::max(offset + bytes_max, has_end ? state->range->last + 1 : *state->size);
    state->range = mirror::RangeSpec{mirror::RangeSpec::Kind::closed, offset, end - 1, 0};
    const auto opened = co_await open(state);
    if (!opened) co_return opened.error();
  }
}

asio::awaitable<Result<std::size_t>> OriginReader::read_body(
    // The awaiting coroutine owns it.
    // NOLINTNEXTLINE(cppcoreguidelines-avoid-reference-coroutine-parameters)
    std::shared_ptr<State> state, Bytes& buffer) {
  const auto count = co_await state->request->read_some(buffer);
  if (!count) co_return count;
  state->at += *count;
  state->metrics.add_bytes(state->protocol, ops::ByteSource::upstream, *count);
  if (state->alive) state->report->received_from_upstream(*count);
  co_return count;
}

SizeReader::SizeReader(asio::any_io_executor strand, ops::Metrics& metrics,
                       std::shared_ptr<const content::Origin> origin)
    : strand_(std::move(strand)), metrics_(metrics), origin_(std::move(origin)) {}

SizeReader::~SizeReader() { *alive_ = false; }

void SizeReader::async_open(content::Callback<content::BlobInfo> done) {
  mirror::spawn_with_callback(strand_, ask_size(origin_, &metrics_), alive_, std::move(done));
}

void SizeReader::async_read(std::uint64_t, MutableByteView, content::Callback<std::size_t> done) {
  done(MirrorError::unavailable);
}

}  // namespace waggle::node
