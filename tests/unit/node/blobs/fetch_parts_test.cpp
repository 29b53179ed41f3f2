// The parts of the fetch driver: batch sizes, the memory budget, chunk buffers and commit backlog.
#include "node/blobs/fetch/chunk_budget.hpp"
#include "node/blobs/fetch/chunk_buffers_driver.hpp"
#include "node/blobs/fetch/commit_backlog.hpp"
#include "node/blobs/fetch/read_batching.hpp"

#include <doctest/doctest.h>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/thread_pool.hpp>

#include <chrono>
#include <exception>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

using namespace waggle;
using namespace waggle::node;

namespace {

struct ChunkBuffersFixture {
  std::shared_ptr<Bytes> take(std::size_t size) {
    std::shared_ptr<Bytes> taken;
    boost::asio::co_spawn(context, buffers.take(size),
                          [&](const std::exception_ptr&, std::shared_ptr<Bytes> buffer) {
                            taken = std::move(buffer);
                          });
    context.restart();
    while (!taken) context.run_one();
    return taken;
  }

  boost::asio::io_context context;
  boost::asio::thread_pool workers{1};
  ChunkBuffers buffers{context.get_executor(), workers.get_executor()};
};

/// Adds a second of traffic in frames. @return its end
TimePoint receive_for_a_second(ReadBatching& batching, double bits_per_second) {
  const Duration gap = from_seconds(8.0 * limits::cell_bytes / bits_per_second);
  TimePoint now{};
  for (; now < TimePoint{} + std::chrono::seconds(1); now += gap)
    batching.add(now, limits::cell_bytes);
  return now;
}

}  // namespace

TEST_SUITE("node/fetch_parts") {
  TEST_CASE("at 100 Mb/s bytes are reported at once, also after a burst") {
    ReadBatching batching;
    CHECK(batching.batch_bytes(TimePoint{}) == 0);
    const TimePoint now = receive_for_a_second(batching, 100e6);
    batching.add(now, 512 * limits::KiB);
    CHECK(batching.batch_bytes(now) == 0);
  }

  TEST_CASE("batches grow with the rate, and end when it falls") {
    ReadBatching gigabit;
    const TimePoint now = receive_for_a_second(gigabit, 1e9);
    CHECK(static_cast<double>(gigabit.batch_bytes(now)) ==
          doctest::Approx(1'250'000).epsilon(0.02));
    CHECK(gigabit.batch_bytes(now + std::chrono::milliseconds(200)) == 0);
    ReadBatching faster;
    CHECK(faster.batch_bytes(receive_for_a_second(faster, 10e9)) == ReadBatching::batch_bytes_max);
  }

  TEST_CASE("no chunk begins while 32 MiB wait for the disk, except a small one") {
    ChunkBudget budget;
    ChunkBudget::Use use;
    for (int i = 0; i < 32; ++i) {
      REQUIRE(budget.try_begin(use, limits::MiB));
      budget.filled(use, limits::MiB);
    }
    CHECK_FALSE(budget.try_begin(use, 256 * limits::KiB));
    CHECK(budget.try_begin(use, 20'000));
    use.storing.give_back(limits::MiB);
    CHECK(budget.try_begin(use, 256 * limits::KiB));
  }

  TEST_CASE("large chunks that fill are bounded, and keep no smaller chunk waiting") {
    ChunkBudget budget;
    ChunkBudget::Use use;
    std::uint64_t begun = 0;
    for (int request = 0; request < 64; ++request)
      begun += budget.try_begin(use, 4 * limits::MiB) ? 4U : 0U;
    CHECK(begun * limits::MiB == ChunkBudget::total_bytes_max);
    use.filling.give_back(4 * limits::MiB);
    CHECK(budget.try_begin(use, 4 * limits::MiB));
    CHECK(budget.try_begin(use, limits::MiB));
  }

  TEST_CASE_FIXTURE(ChunkBuffersFixture, "a buffer is reused once its last holder has dropped it") {
    auto first = take(limits::MiB);
    first->front() = std::byte{7};
    const auto second = take(limits::MiB);
    CHECK(second->data() != first->data());
    std::thread([held = std::move(first)]() mutable { held.reset(); }).join();
    CHECK(take(300'000)->size() == 300'000);
    CHECK(buffers.spare_bytes() == limits::MiB);
    CHECK(take(limits::MiB)->front() == std::byte{7});
  }

  TEST_CASE_FIXTURE(ChunkBuffersFixture, "spare buffers are bounded") {
    std::vector<std::shared_ptr<Bytes>> held;
    while (held.size() < 9) held.push_back(take(4 * limits::MiB));
    held.clear();
    CHECK(buffers.spare_bytes() == ChunkBuffers::spare_bytes_max);
  }
}

TEST_SUITE("node/commit_backlog") {
  TEST_CASE("new blobs wait, in order, while commits hold a quarter of the descriptors") {
    CommitBacklog backlog([] { return 16; });
    std::vector<int> created;
    backlog.commit_began();
    backlog.admit(SwarmId{1}, [&] { created.push_back(1); });
    backlog.commit_began();
    backlog.admit(SwarmId{2}, [&] { created.push_back(2); });
    backlog.admit(SwarmId{3}, [&] { created.push_back(3); });
    backlog.admit(SwarmId{4}, [&] { created.push_back(4); });
    CHECK(created == std::vector{1});
    backlog.release(SwarmId{3});
    CHECK(created == std::vector{1, 3});
    backlog.commit_ended();
    CHECK(created == std::vector{1, 3, 2, 4});
  }
}
