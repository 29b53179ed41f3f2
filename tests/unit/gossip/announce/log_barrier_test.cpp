// What all members know when the barrier ends, and how long it waits for those that do not answer.
#include "gossip/announce/log_barrier.hpp"

#include "unit/gossip/announce/announcement_network.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::gossip;
using namespace waggle::gossip::test;

namespace {

/// Node 0 announces so many blobs and then name 7, and begins the barrier.
void announce_and_sync(AnnouncementNetwork& net, std::uint64_t blob_count,
                       std::uint8_t version = LogBarrier::version) {
  net.check_every_ = 100;
  net.at(0).set_version(version);
  net.announce(0, 0);
  net.run_for(1s);
  for (std::uint64_t blob = 1; blob < blob_count; ++blob) net.announce(0, blob);
  net.name(0, 7, 1, 1000);
  net.sync_log(0);
}

bool barrier_ends_within(AnnouncementNetwork& net, Duration time) {
  return net.run_until(time, [&] { return !net.at(0).is_log_syncing(); });
}

std::size_t count_without_name(AnnouncementNetwork& net) {
  std::size_t count = 0;
  for (std::size_t node = 0; node < net.size(); ++node) {
    if (net.running(node) && !net.at(node).find_name(7)) ++count;
  }
  return count;
}

}  // namespace

TEST_SUITE("gossip/log_barrier") {
  TEST_CASE("every member has the log at the end: by unicast and relay, with loss, after a burst") {
    for (const std::size_t nodes : {2U, 12U, 48U}) {
      for (const std::uint64_t blobs : {3U, 300U}) {
        CAPTURE(nodes);
        CAPTURE(blobs);
        AnnouncementNetwork net(nodes, nodes + blobs, 0.1);
        announce_and_sync(net, blobs);
        CHECK(barrier_ends_within(net, LogBarrier::time_max));
        CHECK(count_without_name(net) == 0);
      }
    }
  }

  TEST_CASE("a new incarnation does not end it early") {
    AnnouncementNetwork net(12, 1);
    announce_and_sync(net, 300);
    net.raise_incarnation(0);
    CHECK(barrier_ends_within(net, LogBarrier::time_max / 2));
    CHECK(count_without_name(net) == 0);
  }

  TEST_CASE("a silent member is given up after 2 s, or when it is declared down") {
    AnnouncementNetwork net(3, 1);
    net.silence(2);
    announce_and_sync(net, 3);
    CHECK_FALSE(barrier_ends_within(net, 1900ms));
    CHECK(barrier_ends_within(net, 200ms));
    net.sync_log(0);
    CHECK_FALSE(barrier_ends_within(net, 500ms));
    net.stop(2);
    CHECK_FALSE(net.at(0).is_log_syncing());
  }

  TEST_CASE("a member that answers but cannot catch up is given up after 10 s") {
    AnnouncementNetwork net(2, 1);
    net.on_bulk_ = [](std::size_t, std::size_t, Bytes&) { return false; };
    announce_and_sync(net, 300);
    CHECK_FALSE(barrier_ends_within(net, 9900ms));
    CHECK(barrier_ends_within(net, 200ms));
  }

  TEST_CASE("beside an older member the records leave at once, and nobody is asked") {
    AnnouncementNetwork net(3, 1);
    announce_and_sync(net, 3, LogBarrier::version - 1);
    CHECK_FALSE(net.at(0).is_log_syncing());
    net.run_for(5ms);
    CHECK(count_without_name(net) == 0);
  }
}
