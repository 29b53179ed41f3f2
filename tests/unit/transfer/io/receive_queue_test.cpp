// Records that arrive on several connections in any order.
#include "transfer/io/receive_queue_driver.hpp"

#include "transfer/error.hpp"

#include <doctest/doctest.h>
#include <boost/asio/io_context.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;

namespace {

constexpr auto full_record = static_cast<std::uint32_t>(limits::payload_bytes_max);

ArrivedRecord record_at(std::uint64_t index, PayloadHeader header, std::uint64_t controls = 0) {
  return {index, controls, header, SharedBytes::copy_of(Bytes(header.length))};
}

/// A frame of one record, whose chunk is its index.
ArrivedRecord small_frame(std::uint32_t index, std::uint64_t controls = 0) {
  return record_at(index, {.tag = {}, .chunk = ChunkIndex{index}, .length = 100}, controls);
}

PayloadHeader frame_part(std::uint32_t number, bool continues) {
  return {.tag = {}, .offset = number * full_record, .length = full_record, .continues = continues};
}

struct Receiver {
  Receiver() {
    shared->config.tuning.early_bytes_max = 3 * limits::payload_bytes_max;
    shared->inbox = std::make_shared<SessionInbox>(
        context.get_executor(), InboxTuning{}, [this](const std::vector<SessionEvent>& events) {
          for (const SessionEvent& event : events) {
            const auto* frame = std::get_if<PayloadReceived>(&event.what);
            seen += frame != nullptr ? std::to_string(to_value(frame->header.chunk)) : "c";
            if (frame != nullptr) lengths.push_back(frame->header.length);
          }
        });
  }
  boost::system::error_code add(Arrival arrival) {
    std::vector<Arrival> arrivals{std::move(arrival)};
    const auto added = queue.add(arrivals, context.get_executor());
    context.restart();
    context.poll();
    return added ? boost::system::error_code() : added.error();
  }

  boost::asio::io_context context;
  std::shared_ptr<TcpShared> shared = std::make_shared<TcpShared>();
  ReceiveQueue queue{SessionId{1}, shared};
  std::string seen;  ///< a frame's chunk, or "c" for a control message
  std::vector<std::uint32_t> lengths;
};

}  // namespace

TEST_SUITE("transfer/receive_queue") {
  TEST_CASE("frames come out in the order of their indexes, however they arrive") {
    std::vector<std::uint32_t> order{0, 1, 2, 3};
    for (bool more = true; more; more = std::ranges::next_permutation(order).found) {
      Receiver receiver;
      for (const std::uint32_t index : order) REQUIRE_FALSE(receiver.add(small_frame(index)));
      CHECK(receiver.seen == "0123");
      CHECK(receiver.shared->early_bytes == 0);
    }
  }

  TEST_CASE("a frame waits for the control messages that were queued before it") {
    Receiver receiver;
    REQUIRE_FALSE(receiver.add(small_frame(0, 2)));
    REQUIRE_FALSE(receiver.add(small_frame(1)));
    for (int i = 0; i < 3; ++i) REQUIRE_FALSE(receiver.add(ControlReceived{Bytes(1)}));
    CHECK(receiver.seen == "cc01c");
  }

  TEST_CASE("records are joined into one frame, and a void one drops only its frame") {
    Receiver receiver;
    PayloadHeader lost = frame_part(0, true);
    lost.is_void = true;
    REQUIRE_FALSE(receiver.add(record_at(1, frame_part(1, false))));
    REQUIRE_FALSE(receiver.add(record_at(0, frame_part(0, true))));
    REQUIRE_FALSE(receiver.add(record_at(2, lost)));
    REQUIRE_FALSE(receiver.add(record_at(3, frame_part(1, false))));
    REQUIRE_FALSE(receiver.add(small_frame(4)));
    CHECK(receiver.lengths == std::vector<std::uint32_t>{2 * full_record, 100});
  }

  TEST_CASE("an index that repeats, a gap in a frame and an endless frame are refused") {
    Receiver receiver;
    Arrival bad = small_frame(0);
    SUBCASE("delivered") { REQUIRE_FALSE(receiver.add(small_frame(0))); }
    SUBCASE("waiting") { REQUIRE_FALSE(receiver.add(small_frame(0, 1))); }
    SUBCASE("gap") {
      REQUIRE_FALSE(receiver.add(record_at(0, frame_part(0, true))));
      bad = record_at(1, frame_part(2, false));
    }
    SUBCASE("short part") { bad = record_at(0, {.tag = {}, .length = 1, .continues = true}); }
    SUBCASE("endless") {
      for (std::uint32_t i = 0; i < 16; ++i)
        REQUIRE_FALSE(receiver.add(record_at(i, frame_part(i, true))));
      bad = record_at(16, frame_part(16, false));
    }
    CHECK(receiver.add(bad) == TransferError::bad_payload);
  }

  TEST_CASE("when too much waits, only a connection that is ahead pauses, until its turn") {
    Receiver receiver;
    for (std::uint32_t i = 1; i <= 3; ++i) {
      CHECK_FALSE(receiver.queue.is_full());
      REQUIRE_FALSE(receiver.add(record_at(i, frame_part(i, false))));
    }
    CHECK(receiver.queue.is_full());
    int resumed = 0;
    CHECK_FALSE(receiver.queue.pauses(0, [&] { ++resumed; }));
    CHECK(receiver.queue.pauses(4, [&] { ++resumed; }));
    REQUIRE_FALSE(receiver.add(small_frame(0)));
    CHECK(resumed == 1);
    CHECK_FALSE(receiver.queue.is_full());
  }
}
