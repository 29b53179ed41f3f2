// How much a session writes at once follows its link, not the load of the machine.
#include "transfer/io/write_batch.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace std::chrono_literals;

TEST_SUITE("transfer/write_batch") {
  TEST_CASE("long writes make it smaller, short ones larger, both within bounds") {
    WriteBatch batch;
    const std::size_t first = batch.bytes_max();
    batch.written(60ms, 100'000);
    CHECK(batch.bytes_max() == first / 2);
    batch.written(30ms, 100'000);
    CHECK(batch.bytes_max() == first / 2);
    batch.written(5ms, 100'000);
    CHECK(batch.bytes_max() == first);
    for (int i = 0; i < 10; ++i) batch.written(60ms, 100'000);
    CHECK(batch.bytes_max() == limits::cell_bytes);
    for (int i = 0; i < 10; ++i) batch.written(5ms, 100'000);
    CHECK(batch.bytes_max() == limits::session_write_batch_bytes);
  }

  TEST_CASE("a longer tuned write time keeps the batch that the default would halve") {
    WriteBatch batch(100ms);
    batch.written(60ms, 100'000);
    CHECK(batch.bytes_max() == limits::block_bytes);
  }

  TEST_CASE("on a loaded machine writes look long, but the kernel has nothing left to send") {
    WriteBatch batch;
    for (int i = 0; i < 10; ++i) batch.written(200ms, 0);
    CHECK(batch.bytes_max() == limits::session_write_batch_bytes);
  }
}
