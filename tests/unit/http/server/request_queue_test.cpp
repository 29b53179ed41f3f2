// Which requests run, wait and are refused.
#include "http/server/request_queue.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::mirror;

namespace {

/// The S3 requests 0 to `count` - 1 run.
RequestQueue queue_with_running(std::size_t limit, std::size_t count) {
  RequestQueue queue;
  queue.set_limit(limit);
  for (ClientId id = 0; id < count; ++id)
    REQUIRE(queue.add({}, id, Port::objects) == RequestQueue::Verdict::start);
  return queue;
}

}  // namespace

TEST_SUITE("http/request_queue") {
  TEST_CASE("requests beyond the limit start in order, those of a quieter port first") {
    RequestQueue queue = queue_with_running(16, 13);
    for (ClientId id = 100; id < 103; ++id)
      CHECK(queue.add({}, id, Port::objects) == RequestQueue::Verdict::wait);
    CHECK(queue.add({}, 200, Port::mirror) == RequestQueue::Verdict::start);
    CHECK(queue.add({}, 201, Port::mirror) == RequestQueue::Verdict::wait);
    queue.remove(100);
    CHECK_FALSE(queue.poll_start({}));
    queue.remove(0);
    CHECK(queue.poll_start({}) == 201);
    queue.remove(1);
    CHECK(queue.poll_start({}) == 101);
    CHECK(queue.running_count() == 14);
    CHECK(queue.waiting_count() == 1);
  }

  TEST_CASE("a response that is under way makes room for another unanswered request") {
    RequestQueue queue = queue_with_running(100'000, RequestQueue::unanswered_max);
    CHECK(queue.add({}, 5000, Port::objects) == RequestQueue::Verdict::wait);
    CHECK(queue.add({}, 5001, Port::objects) == RequestQueue::Verdict::wait);
    queue.note_sending(0);
    queue.note_sending(0);
    CHECK(queue.poll_start({}) == 5000);
    queue.remove(0);
    CHECK_FALSE(queue.poll_start({}));
  }

  TEST_CASE("more requests may be unanswered while none is answered") {
    RequestQueue queue = queue_with_running(100'000, RequestQueue::unanswered_max);
    for (ClientId id = 5000; id < 7000; ++id)
      REQUIRE(queue.add({}, id, Port::objects) == RequestQueue::Verdict::wait);
    const TimePoint later = TimePoint() + RequestQueue::slow_after;
    queue.handle_timeout(later);
    while (queue.poll_start(later)) continue;
    CHECK(queue.running_count() == RequestQueue::slow_unanswered_max);
    queue.remove(0);
    CHECK_FALSE(queue.poll_start(later));
  }

  TEST_CASE("a stalled port refuses at once until a request can start") {
    RequestQueue queue = queue_with_running(1, 1);
    const TimePoint stalled = TimePoint() + RequestQueue::stall_max;
    CHECK(queue.add({}, 1, Port::objects) == RequestQueue::Verdict::wait);
    CHECK(queue.deadline(1) == stalled);
    queue.remove(1);
    CHECK(queue.add(stalled, 2, Port::objects) == RequestQueue::Verdict::refuse);
    queue.remove(0);
    CHECK(queue.add(stalled, 3, Port::objects) == RequestQueue::Verdict::start);
    CHECK(queue.add(stalled, 4, Port::objects) == RequestQueue::Verdict::wait);
  }

  TEST_CASE("a queue that moves extends the wait, up to a maximum") {
    RequestQueue queue = queue_with_running(1, 1);
    for (ClientId id = 1; id <= 100; ++id)
      REQUIRE(queue.add({}, id, Port::objects) == RequestQueue::Verdict::wait);
    TimePoint now;
    for (ClientId id = 0; id < 29; ++id) {
      now += std::chrono::seconds(1);
      queue.remove(id);
      CHECK(queue.poll_start(now) == id + 1);
      CHECK(queue.deadline(100) > now);
    }
    CHECK(queue.deadline(100) == TimePoint() + RequestQueue::wait_max);
  }

  TEST_CASE("parked requests leave their places to others, and take them again to send") {
    constexpr std::size_t count = RequestQueue::unanswered_max;
    RequestQueue queue = queue_with_running(100'000, count);
    REQUIRE(queue.add({}, count, Port::objects) == RequestQueue::Verdict::wait);
    queue.park(0);
    queue.park(1);
    CHECK(queue.poll_start({}) == count);
    CHECK(queue.add({}, count + 1, Port::objects) == RequestQueue::Verdict::start);
    queue.note_sending(0);
    queue.remove(0);
    queue.remove(1);
    CHECK(queue.add({}, count + 2, Port::objects) == RequestQueue::Verdict::wait);
  }
}
