// A buffer's deleter puts it among the spares, if they still exist.
#include "node/blobs/fetch/chunk_buffers_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/callback_gate_driver.hpp"

#include <algorithm>
#include <bit>
#include <deque>
#include <iterator>
#include <mutex>
#include <utility>

namespace waggle::node {

namespace asio = boost::asio;

class ChunkBuffers::Spares {
 public:
  explicit Spares(const transfer::MemoryScale& memory) { memory.apply(bytes_max_); }

  /// The buffer of that size that was used last; empty if there is none.
  Bytes take(std::size_t size) {
    const std::scoped_lock lock(mutex_);
    const auto found = std::find_if(buffers_.rbegin(), buffers_.rend(),
                                    [size](const Bytes& spare) { return spare.size() == size; });
    if (found == buffers_.rend()) return {};
    Bytes buffer = std::move(*found);
    buffers_.erase(std::next(found).base());
    bytes_ -= size;
    return buffer;
  }

  void add(Bytes buffer) {
    const std::scoped_lock lock(mutex_);
    bytes_ += buffer.size();
    buffers_.push_back(std::move(buffer));
    for (; bytes_ > bytes_max_; buffers_.pop_front()) bytes_ -= buffers_.front().size();
  }

  [[nodiscard]] std::size_t bytes() {
    const std::scoped_lock lock(mutex_);
    return bytes_;
  }

 private:
  std::size_t bytes_max_ = spare_bytes_max;
  std::mutex mutex_;
  std::deque<Bytes> buffers_;
  std::size_t bytes_ = 0;
};

ChunkBuffers::ChunkBuffers(asio::any_io_executor home, asio::any_io_executor workers,
                           const transfer::MemoryScale& memory)
    : home_(std::move(home)),
      workers_(std::move(workers)),
      spares_(std::make_shared<Spares>(memory)),
      idle_(home_, [this, memory] {
        post_task(workers_, [freed = std::exchange(spares_, std::make_shared<Spares>(memory))] {});
      }) {}

std::size_t ChunkBuffers::spare_bytes() const { return spares_->bytes(); }

asio::awaitable<std::shared_ptr<Bytes>> ChunkBuffers::take(std::size_t size) {
  if (size < limits::chunk_bytes_min) co_return std::make_shared<Bytes>(size);
  Bytes buffer = spares_->take(size);
  if (buffer.empty()) {
    mirror::CallbackGate<Bytes> made(home_);
    post_task(workers_, [home = home_, size, done = made.callback()]() mutable {
      post_task(home, [done = std::move(done), fresh = Bytes(size)]() mutable {
        done(std::move(fresh));
      });
    });
    auto result = co_await made.wait(std::chrono::steady_clock::time_point::max());
    buffer = std::move(*result);
  }
  // Only a blob's last chunk has another size, and no other chunk is likely to share it.
  if (!std::has_single_bit(size)) co_return std::make_shared<Bytes>(std::move(buffer));
  idle_.arm(spare_kept);
  const auto give_back = [weak = std::weak_ptr<Spares>(spares_)](Bytes* used) {
    const std::unique_ptr<Bytes> owned(used);
    if (const auto spares = weak.lock()) spares->add(std::move(*owned));
  };
  co_return std::shared_ptr<Bytes>(new Bytes(std::move(buffer)), give_back);
}

}  // namespace waggle::node
