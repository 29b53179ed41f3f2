// A part that lies in a file was written or checked just now, so it is read from the page cache.
#include "control/jobs/whole_blob_driver.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"

#include <unistd.h>

#include <algorithm>

namespace waggle::node {

bool WholeBlob::buffer(const content::BodyPart& part) {
  if (part.descriptor < 0) {
    waggle::append(*buffered_, part.memory.first(part.size));
    return true;
  }
  buffered_->resize(buffered_->size() + part.size);
  const MutableByteView room = MutableByteView(*buffered_).last(part.size);
  return ::pread(part.descriptor, room.data(), room.size(), static_cast<off_t>(part.file_offset)) ==
         std::ssize(room);
}

boost::asio::awaitable<bool> WholeBlob::flush() {
  if (!buffered_->empty()) begin_write(std::exchange(buffered_, std::make_shared<Bytes>()));
  return end_write();
}

void WholeBlob::begin_write(std::shared_ptr<const Bytes> block, std::span<const Midstate> hints) {
  WAGGLE_ASSERT(!writing_);
  writer_->expect_steps(hints);
  writer_->async_write(std::move(block), writing_.emplace(executor_).callback());
}

boost::asio::awaitable<bool> WholeBlob::end_write() {
  auto gate = std::exchange(writing_, std::nullopt);
  if (!gate) co_return true;
  const auto written = co_await gate->wait(content::no_deadline);
  co_return written.has_value();
}

boost::asio::awaitable<bool> WholeBlob::append(content::BodyPart part) {
  bool is_written = true;
  for (std::uint64_t done = 0; is_written && done < part.size; done += limits::MiB) {
    const content::BodyPart block{std::min<std::uint64_t>(part.size - done, limits::MiB),
                                  part.descriptor, part.file_offset + done,
                                  part.descriptor < 0 ? part.memory.subspan(done) : ByteView()};
    is_written = buffer(block);
    if (is_written) is_written = co_await flush();
  }
  co_return is_written;
}

boost::asio::awaitable<std::optional<content::Piece>> WholeBlob::commit(bool is_cached) {
  if (is_cached) co_return written();
  mirror::CallbackGate<content::Piece> gate(executor_);
  writer_->async_commit(gate.callback());
  const auto piece = co_await gate.wait(content::no_deadline);
  co_return piece ? std::optional(*piece) : std::nullopt;
}

}  // namespace waggle::node
