// Sessions that the members of a small cluster keep with each other.
#include "fixed_view.hpp"

#include <doctest/doctest.h>

#include <variant>
#include <vector>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;

namespace {

/// A node between two others, in the order of ids.
struct Member {
  explicit Member(std::size_t mesh_members)
      : exchange({.mesh_members = mesh_members}, self, view, now) {
    above.bytes.fill(std::byte{0xff});
    view.members = {below, self.node_id(), above};
    exchange.members_changed(now);
  }
  void rest(Duration duration) {
    const TimePoint end = now + duration;
    for (auto next = exchange.poll_timeout(); next && *next <= end; next = exchange.poll_timeout())
      exchange.handle_timeout(now = std::max(now, *next));
    now = end;
    while (auto output = exchange.poll_output()) {
      if (const auto* dial = std::get_if<EnsureSession>(&*output)) dialled.push_back(dial->node);
      if (std::holds_alternative<CloseSession>(*output)) ++closed;
      if (const auto* sent = std::get_if<SendControl>(&*output)) said.push_back(sent->message);
    }
  }

  TimePoint now{};
  Identity self = identity_of(1);
  NodeId below{.bytes = {std::byte{0}, std::byte{1}}}, above;
  FixedView view;
  Exchange exchange;
  std::vector<NodeId> dialled;
  std::vector<Bytes> said;
  int closed = 0;
};

}  // namespace

TEST_SUITE("transfer/mesh") {
  TEST_CASE("the smaller id dials, again after a minute if in vain, and the session stays") {
    Member member(3);
    member.rest(2s);
    CHECK(member.dialled == std::vector{member.above});
    member.exchange.dial_failed(member.now, member.above);
    member.rest(60s);
    CHECK(member.dialled.size() == 2);
    member.exchange.session_opened(member.now, SessionId{1}, member.above);
    member.rest(300s);
    CHECK(member.dialled.size() == 2);
    CHECK(member.closed == 0);
    REQUIRE(member.said.size() == 5);
    // What it says once a minute means nothing to the other end.
    member.exchange.handle_control(member.now, SessionId{1}, member.said.front());
    CHECK_FALSE(member.exchange.poll_output());
  }

  TEST_CASE("in a larger cluster nobody is dialled, and idle sessions end") {
    Member member(2);
    member.exchange.session_opened(member.now, SessionId{1}, member.below);
    member.rest(40s);
    CHECK(member.dialled.empty());
    CHECK(member.closed == 1);
  }
}
