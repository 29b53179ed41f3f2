// Which client addresses count as those of members, and for how long.
#include "node/access/member_addresses.hpp"

#include <doctest/doctest.h>

#include <vector>

namespace waggle::node {
namespace {

gossip::Member member_at_host(std::uint8_t id, std::uint8_t host, gossip::MemberState state) {
  gossip::Member member;
  member.id.bytes[0] = std::byte{id};
  member.state = state;
  member.endpoints = {Endpoint::v4(10, 0, 0, host, 7947)};
  return member;
}

Endpoint client_at_host(std::uint8_t host) { return Endpoint::v4(10, 0, 0, host, 50'000); }

TEST_SUITE("node/access/member_addresses") {
  using State = gossip::MemberState;
  constexpr Duration grace = MemberAddresses::grace;

  TEST_CASE("a member that has left counts until its grace ends, whatever else changes") {
    MemberAddresses addresses;
    const std::vector members{member_at_host(1, 1, State::alive),
                              member_at_host(2, 2, State::left)};
    addresses.update(TimePoint(), members);
    addresses.update(TimePoint() + grace / 2, members);
    CHECK(addresses.contains(TimePoint() + grace / 2, client_at_host(2)));
    CHECK_FALSE(addresses.contains(TimePoint() + grace, client_at_host(2)));
    CHECK(addresses.contains(TimePoint() + grace, client_at_host(1)));
    CHECK_FALSE(addresses.contains(TimePoint(), client_at_host(3)));
  }

  TEST_CASE("a member that returns and leaves again gets a new grace") {
    MemberAddresses addresses;
    TimePoint now;
    for (const State state : {State::faulty, State::alive, State::left})
      addresses.update(now += grace, std::vector{member_at_host(1, 1, state)});
    CHECK(addresses.contains(now + grace / 2, client_at_host(1)));
  }

  TEST_CASE("an address counts while any live member has it, and not after the member has moved") {
    MemberAddresses addresses;
    addresses.update(TimePoint(), std::vector{member_at_host(1, 1, State::alive),
                                              member_at_host(2, 1, State::left)});
    CHECK(addresses.contains(TimePoint() + grace, client_at_host(1)));
    addresses.update(TimePoint(), std::vector{member_at_host(1, 2, State::alive)});
    CHECK_FALSE(addresses.contains(TimePoint(), client_at_host(1)));
  }
}

}  // namespace
}  // namespace waggle::node
