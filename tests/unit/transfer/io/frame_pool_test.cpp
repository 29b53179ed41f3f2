// The reuse of frame buffers, and its bound.
#include "transfer/io/frame_pool_driver.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;

TEST_SUITE("transfer/frame_pool") {
  TEST_CASE("a buffer is reused only after its last owner, and few are kept") {
    const auto pool = std::make_shared<FramePool>();
    std::vector<SharedBytes> frames(2, pool->allocate(limits::block_bytes).first);
    const std::byte* const first = frames[0].view.data();
    frames.pop_back();
    CHECK(pool->spare_bytes() == 0);
    frames.clear();
    CHECK(pool->allocate(limits::cell_bytes).second.data() != first);
    CHECK(pool->allocate(limits::block_bytes).second.data() == first);
    while (frames.size() * limits::block_bytes < 2 * TcpTuning().spare_bytes_max)
      frames.push_back(pool->allocate(limits::block_bytes).first);
    frames.clear();
    CHECK(pool->spare_bytes() <= TcpTuning().spare_bytes_max);
  }
}
