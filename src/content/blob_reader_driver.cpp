// A suspended wait shares its timer with the reader, and so can outlive it.
#include "content/blob_reader_driver.hpp"

#include "base/assert.hpp"

#include <boost/asio/this_coro.hpp>

namespace waggle::content {

BlobReader::~BlobReader() {
  if (waiting_) BlobReader::cancel();
}

void BlobReader::cancel() {
  waiting()->is_canceled = true;
  wake();
}

void BlobReader::wake() {
  if (waiting_ && waiting_->timer) waiting_->timer->cancel();
}

const std::shared_ptr<BlobReader::Waiting>& BlobReader::waiting() {
  if (!waiting_) waiting_ = std::make_shared<Waiting>();
  return waiting_;
}

boost::asio::awaitable<boost::system::error_code> BlobReader::wait(Deadline deadline) {
  const std::shared_ptr<Waiting> state = waiting();
  if (state->is_canceled) co_return mirror::MirrorError::canceled;
  const auto executor = co_await boost::asio::this_coro::executor;
  if (!state->timer) state->timer.emplace(executor);
  state->timer->expires_at(deadline);
  const auto [woken] = co_await state->timer->async_wait(no_throw);
  if (state->is_canceled) co_return mirror::MirrorError::canceled;
  co_return woken ? boost::system::error_code() : make_error_code(mirror::MirrorError::timeout);
}

Async<BodyPart> FixedReader::next(mirror::ByteRange rest, Deadline) {
  if (!info_) co_return info_.error();
  if (rest.last >= bytes_.size()) co_return mirror::MirrorError::unavailable;
  co_return BodyPart::of(as_bytes(bytes_).subspan(rest.first, rest.size()));
}

Async<std::string> read_text(BlobReader* reader, std::uint64_t begin, std::uint64_t end,
                             Deadline deadline) {
  std::string text;
  while (begin + text.size() < end) {
    const auto part = co_await reader->next({begin + text.size(), end - 1}, deadline);
    if (!part) co_return part.error();
    WAGGLE_ASSERT(part->descriptor < 0);
    text += as_text(part->memory);
  }
  co_return text;
}

}  // namespace waggle::content
