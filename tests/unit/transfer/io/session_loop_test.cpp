// The order in which calls reach a session's socket.
#include "transfer/io/session_loop_driver.hpp"

#include "transfer/io/session_inbox_driver.hpp"

#include <doctest/doctest.h>
#include <boost/asio/io_context.hpp>

#include <array>

#include <sys/socket.h>

using namespace waggle;
using namespace waggle::transfer;

TEST_SUITE("transfer/session_loop") {
  TEST_CASE("a session writes even if its first wake-up joins one from before it was opened") {
    boost::asio::io_context context;
    const auto executor = context.get_executor();
    const auto shared = std::make_shared<TcpShared>();
    shared->inbox = std::make_shared<SessionInbox>(executor, InboxTuning{}, [](auto&) {});
    const auto loop = std::make_shared<SessionLoop>(executor, executor, shared);
    std::array<int, 2> ends{};
    REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0);
    const Descriptor peer(ends[1]);
    loop->wake(ConnectionId{1});
    SessionHandle session(SessionId{2}, {ConnectionId{2}, Descriptor(ends[0]), {}, loop}, true, {},
                          shared, {});
    session.send_control(Bytes(10));
    context.poll();
    CHECK(shared->sent_bytes.load() == control_wire_bytes(10));
    session.close_silently();
    context.poll();
  }
}
