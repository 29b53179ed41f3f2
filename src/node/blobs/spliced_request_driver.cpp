// The first gap is requested at once, so that the head tells what the origin thinks of the URL.
#include "node/blobs/spliced_request_driver.hpp"

#include "http/error.hpp"
#include "node/blobs/fetch_driver.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::node {

using mirror::RangeRecords;

SplicedRequest::SplicedRequest(std::shared_ptr<const content::Origin> origin,
                               const mirror::ByteRange& range, RangeRecords& records,
                               mirror::RangeSource source, ops::Metrics& metrics)
    : ForwardingRequest(origin->get(
          mirror::RangeSpec{mirror::RangeSpec::Kind::closed, range.first, range.last, 0},
          source.label.size)),
      origin_(std::move(origin)),
      range_(range),
      records_(records),
      source_(std::move(source)),
      metrics_(metrics),
      at_(range.first) {}

boost::asio::awaitable<Result<mirror::UpstreamHead>> SplicedRequest::start() {
  held_ = co_await records_.locate(source_.name, range_);
  const auto held_count = std::count(held_.begin(), held_.end(), true);
  if (held_count == 0) {
    held_.clear();
    co_return co_await inner_->start();
  }
  Result<mirror::UpstreamHead> head = mirror::UpstreamHead{.status = 206, .is_counted = true};
  if (held_count < std::ssize(held_)) {
    head = co_await request_gap();
    if (!brings_gap(head)) {
      held_.clear();
      co_return head;
    }
  }
  head->content_range = mirror::ContentRange{range_, source_.label.size};
  head->content_length = range_.size();
  co_return head;
}

void SplicedRequest::cancel() {
  is_canceled_ = true;
  inner_->cancel();
}

bool SplicedRequest::is_held(std::uint64_t offset) const {
  return held_.at((offset - range_.first) / RangeRecords::record_bytes);
}

bool SplicedRequest::brings_gap(const Result<mirror::UpstreamHead>& head) const {
  if (!head || head->status != 206 || !head->content_range) return false;
  const auto& [range, total] = *head->content_range;
  return range && range->first == gap_.first && range->last == gap_.last &&
         total == source_.label.size;
}

boost::asio::awaitable<Result<mirror::UpstreamHead>> SplicedRequest::request_gap() {
  if (is_canceled_) co_return mirror::MirrorError::canceled;
  std::uint64_t first = at_;
  while (is_held(first)) first += RangeRecords::record_bytes;
  std::uint64_t end = first;
  while (end <= range_.last && !is_held(end)) end += RangeRecords::record_bytes;
  gap_ = {first, std::min(end - 1, range_.last)};
  inner_ =
      origin_->get(mirror::RangeSpec{mirror::RangeSpec::Kind::closed, gap_.first, gap_.last, 0},
                   source_.label.size);
  co_return co_await inner_->start();
}

boost::asio::awaitable<Result<std::size_t>> SplicedRequest::read(MutableByteView buffer,
                                                                 std::size_t bytes_min) {
  if (held_.empty()) co_return co_await ForwardingRequest::read(buffer, bytes_min);
  if (at_ > range_.last) co_return std::size_t{0};
  if (is_held(at_)) co_return co_await read_record(buffer);
  record_.reset();
  if (at_ > gap_.last) {
    const auto head = co_await request_gap();
    count_answer(metrics_, head);
    if (!brings_gap(head)) co_return mirror::MirrorError::short_body;
  }
  buffer = buffer.first(std::min<std::uint64_t>(buffer.size(), gap_.last + 1 - at_));
  const auto count = co_await ForwardingRequest::read(buffer, std::min(bytes_min, buffer.size()));
  at_ += count ? *count : 0;
  std::array<std::byte, 1> end{};
  if (at_ > gap_.last) (void)co_await inner_->read_some(end);  // frees the connection
  co_return count;
}

boost::asio::awaitable<Result<std::size_t>> SplicedRequest::read_record(MutableByteView buffer) {
  const std::uint64_t skipped = at_ % RangeRecords::record_bytes;
  if (skipped == 0) record_ = co_await records_.recall(&source_, at_);
  if (is_canceled_) co_return mirror::MirrorError::canceled;
  if (!record_) co_return mirror::MirrorError::short_body;
  const std::size_t count = std::min<std::size_t>(buffer.size(), record_->bytes.size() - skipped);
  std::ranges::copy(as_bytes(record_->bytes).subspan(skipped, count), buffer.begin());
  at_ += count;
  co_return count;
}

}  // namespace waggle::node
