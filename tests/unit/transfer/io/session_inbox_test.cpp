// When the inbox wakes the driver's thread. Two event loops stand for the two threads.
#include "transfer/io/session_inbox_driver.hpp"

#include <doctest/doctest.h>
#include <boost/asio/io_context.hpp>

#include <chrono>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;

namespace {

struct InboxRig {
  explicit InboxRig(const InboxTuning& tuning = {.delay_max = std::chrono::hours(1)})
      : inbox(std::make_shared<SessionInbox>(
            home.get_executor(), tuning,
            [this](std::vector<SessionEvent>& events) { delivered += events.size(); })) {}

  /// Adds the event `count` times. @return how many events were delivered then
  std::size_t add(const SessionEvent& event, std::size_t count = 1) {
    std::vector<SessionEvent> events(count, event);
    inbox->add(events, sockets.get_executor());
    return poll();
  }
  std::size_t poll() {
    home.restart();
    home.poll();
    return std::exchange(delivered, 0);
  }

  boost::asio::io_context home;
  boost::asio::io_context sockets;
  std::size_t delivered = 0;
  std::shared_ptr<SessionInbox> inbox;
};

PayloadHeader frame_header(std::uint32_t length, bool relayed) {
  return {.tag = {}, .length = length, .relayed = relayed};
}

SessionEvent arrival(std::uint64_t session, std::uint32_t length = 65'536, bool relayed = false) {
  return {SessionId{session}, PayloadReceived{frame_header(length, relayed), {}}};
}

SessionEvent departure(bool relayed) {
  return {SessionId{1}, PayloadLeft{frame_header(65'536, relayed), {}}};
}

}  // namespace

TEST_SUITE("transfer/session_inbox") {
  TEST_CASE("blocks wait until half of the expected ones are there, so the last never waits") {
    InboxRig rig;
    CHECK(rig.add(arrival(1)) == 1);
    rig.inbox->expect(SessionId{1}, 8);
    CHECK(rig.add(arrival(1), 3) == 0);
    CHECK(rig.add(arrival(1)) == 4);
    CHECK(rig.add(arrival(1), 2) == 0);
    rig.inbox->expect(SessionId{1}, 4);
    CHECK(rig.poll() == 2);
    rig.inbox->expect(SessionId{1}, 2);
    CHECK(rig.add(arrival(1)) == 1);
  }

  TEST_CASE("an urgent event brings along those that wait") {
    const std::vector<SessionEvent> urgent{arrival(2),
                                           arrival(1, 100),
                                           arrival(1, 65'536, true),
                                           arrival(1, 262'144, true),
                                           departure(true),
                                           {SessionId{1}, ControlReceived{}},
                                           {SessionId{1}, SessionEnded{}}};
    InboxRig rig;
    rig.inbox->expect(SessionId{1}, 32);
    for (const SessionEvent& event : urgent) {
      CHECK(rig.add(arrival(1)) == 0);
      CHECK(rig.add(departure(false)) == 0);
      CHECK(rig.add(event) == 3);
    }
  }

  TEST_CASE("an event that nothing follows is delivered after the delay") {
    InboxRig rig({.delay_max = std::chrono::milliseconds(1)});
    for (int round = 0; round < 2; ++round) {
      CHECK(rig.add(departure(false)) == 0);
      rig.sockets.restart();
      rig.sockets.run();
      CHECK(rig.poll() == 1);
    }
  }

  TEST_CASE("a full inbox resumes its readers when it is emptied, a closed one never") {
    for (const bool closes : {false, true}) {
      InboxRig rig({.bytes_max = 100'000});
      std::vector<SessionEvent> events(2, arrival(1));
      rig.inbox->add(events, rig.sockets.get_executor());
      CHECK(rig.inbox->is_full());
      bool is_resumed = false;
      rig.inbox->wait_for_room([&] { is_resumed = true; });
      CHECK_FALSE(is_resumed);
      if (closes) rig.inbox->close();
      CHECK(rig.poll() == (closes ? 0 : 2));
      CHECK(is_resumed == !closes);
    }
  }
}
