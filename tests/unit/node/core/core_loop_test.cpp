// The order in which the core's outputs are delivered.
#include "node/core/core_loop_driver.hpp"
#include "unit/node/lone_node.hpp"

#include <doctest/doctest.h>
#include <boost/asio/io_context.hpp>

#include <chrono>
#include <functional>
#include <variant>
#include <vector>

using namespace waggle;
using namespace waggle::node;
using testing::digest_named;

namespace {

/// Records the RemoveBlob commands, which a test can provoke with remove().
struct LoopRig {
  boost::asio::io_context context;
  Identity identity = testing::identity_of(1);
  SeededRandomSource random{2};
  std::vector<Digest> removed;
  std::function<void()> on_removed = [] {};
  CoreLoop loop{
      context.get_executor(),
      std::chrono::steady_clock::now(),
      testing::lone_node_config(),
      identity,
      random,
      {[](const gossip::Transmit&) {}, [this](const Command& command) { note(command); }}};

  void note(const Command& command) {
    const auto* remove = std::get_if<RemoveBlob>(&command);
    if (remove == nullptr) return;
    removed.push_back(remove->digest);
    on_removed();
  }
  void remove(const Digest& digest) {
    loop.inventory().content_found(loop.now(), digest, 10, loop.now());
    REQUIRE(loop.inventory().remove(loop.now(), digest).has_value());
  }
};

const Digest a = digest_named("a");
const Digest b = digest_named("b");
const Digest c = digest_named("c");

}  // namespace

TEST_SUITE("node/core_loop") {
  TEST_CASE("commands that a command causes run after it and after those already queued") {
    LoopRig rig;
    rig.on_removed = [&] {
      if (rig.removed.size() != 1) return;
      rig.remove(c);
      rig.loop.pump();
      CHECK(rig.removed.size() == 1);
    };
    rig.remove(a);
    rig.remove(b);
    CHECK(rig.removed.empty());
    rig.loop.pump();
    CHECK(rig.removed == std::vector{a, b, c});
  }

  TEST_CASE("an input on the exchange delivers the pending commands, but not after stop") {
    LoopRig rig;
    int inputs = 0;
    const auto count = [&](TimePoint, transfer::Exchange&) { ++inputs; };
    rig.remove(a);
    rig.loop.input(count);
    CHECK(rig.removed == std::vector{a});
    rig.loop.stop();
    rig.remove(b);
    rig.loop.input(count);
    CHECK(inputs == 2);
    CHECK(rig.removed == std::vector{a});
  }

  TEST_CASE("inside a batch, the commands of one input run before the next input") {
    LoopRig rig;
    rig.loop.batch([&] {
      rig.remove(a);
      rig.loop.pump();
      CHECK(rig.removed == std::vector{a});
      rig.remove(b);
    });
    CHECK(rig.removed == std::vector{a, b});
  }

  TEST_CASE("the loop counts as turning only while its timer is ahead") {
    LoopRig rig;
    CHECK_FALSE(rig.loop.is_turning());  // an unset timer lies at the clock's epoch
    rig.loop.pump();
    CHECK(rig.loop.is_turning());
    rig.loop.stop();
    CHECK_FALSE(rig.loop.is_turning());
  }

  TEST_CASE("a draining node is not ready") {
    LoopRig rig;
    rig.loop.distributor().set_hints(rig.loop.now(), {});
    CHECK(rig.loop.is_ready());
    rig.loop.set_draining();
    CHECK_FALSE(rig.loop.is_ready());
  }
}
