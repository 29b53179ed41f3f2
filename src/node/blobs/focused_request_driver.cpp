// The first response's head is changed to that of the whole range.
#include "node/blobs/focused_request_driver.hpp"

#include "http/client/upstream_body.hpp"
#include "http/error.hpp"
#include "node/blobs/fetch_driver.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::node {

FocusedRequest::FocusedRequest(std::shared_ptr<const content::Origin> origin,
                               const mirror::ByteRange& range, std::uint64_t focus,
                               ops::Metrics& metrics, Listener listener)
    : ForwardingRequest(origin->get(
          mirror::RangeSpec{mirror::RangeSpec::Kind::closed, focus, range.last, 0}, std::nullopt)),
      origin_(std::move(origin)),
      front_{range.first, focus - 1},
      metrics_(metrics),
      listener_(std::move(listener)),
      back_(range.last + 1 - focus) {}

boost::asio::awaitable<Result<mirror::UpstreamHead>> FocusedRequest::start() {
  auto head = co_await inner_->start();
  const mirror::ByteRange back{front_.last + 1, front_.last + back_.size()};
  if (!head || head->status != 206 ||
      !mirror::read_upstream_body(206, head->content_length, head->content_range, back)) {
    back_.clear();
    co_return head;
  }
  mirror::ByteRange& answered = *head->content_range->range;
  back_.resize(answered.size());
  answered.first = front_.first;
  head->content_length = answered.size();
  co_return head;
}

void FocusedRequest::cancel() {
  is_canceled_ = true;
  inner_->cancel();
}

boost::asio::awaitable<boost::system::error_code> FocusedRequest::turn_to_front() {
  for (std::size_t filled = 0; filled < back_.size();) {
    const auto count = co_await inner_->read_some(MutableByteView(back_).subspan(filled));
    if (!count) co_return count.error();
    if (*count == 0) co_return mirror::MirrorError::short_body;
    filled += *count;
    listener_(ByteView(back_).first(filled));
  }
  std::array<std::byte, 1> end{};
  (void)co_await inner_->read_some(end);  // frees the connection
  if (is_canceled_) co_return mirror::MirrorError::canceled;
  inner_ =
      origin_->get(mirror::RangeSpec{mirror::RangeSpec::Kind::closed, front_.first, front_.last, 0},
                   std::nullopt);
  const auto head = co_await inner_->start();
  count_answer(metrics_, head);
  if (const auto error = mirror::error_of(head)) co_return error;
  const auto body =
      mirror::read_upstream_body(head->status, head->content_length, head->content_range, front_);
  if (!body || body->whole) co_return mirror::MirrorError::protocol;
  co_return boost::system::error_code();
}

boost::asio::awaitable<Result<std::size_t>> FocusedRequest::read(MutableByteView buffer,
                                                                 std::size_t /*bytes_min*/) {
  if (back_.empty()) co_return co_await inner_->read_some(buffer);
  if (!std::exchange(has_turned_, true)) {
    const auto error = co_await turn_to_front();
    if (error) co_return error;
  }
  if (front_.first <= front_.last) {
    const auto count = co_await inner_->read_some(
        buffer.first(std::min<std::uint64_t>(buffer.size(), front_.size())));
    front_.first += count ? *count : 0;
    co_return count;
  }
  if (given_ == back_.size()) co_return co_await inner_->read_some(buffer);  // frees the connection
  const std::size_t count = std::min(buffer.size(), back_.size() - given_);
  std::ranges::copy(ByteView(back_).subspan(given_, count), buffer.begin());
  given_ += count;
  co_return count;
}

}  // namespace waggle::node
