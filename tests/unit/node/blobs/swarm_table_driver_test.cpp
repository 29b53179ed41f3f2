// When readers hear of a swarm's events, and how long the swarm is kept.
#include "node/blobs/swarm_table_driver.hpp"

#include "http/error.hpp"

#include <doctest/doctest.h>
#include <boost/asio/io_context.hpp>

#include <string>
#include <utility>
#include <vector>

using namespace waggle;
using namespace waggle::node;

namespace {

constexpr SwarmId swarm{1};

/// Records each call as a word.
struct RecordingListener final : SwarmListener {
  void advance() override { calls += "advance "; }
  void fail(SwarmFailure failure) override { calls += "fail:" + failure.refused + " "; }
  bool offer_first(const SwarmProgress&, std::uint64_t, ByteView, content::Source) override {
    calls += "offer ";
    return wants_first;
  }
  void discarded() override { calls += "discarded "; }

  std::string calls;
  bool wants_first = false;
};

struct TableFixture {
  /// Runs what was posted. @return the listener's calls since the last time
  std::string settle() {
    context.restart();
    context.run();
    return std::exchange(listener.calls, {});
  }

  boost::asio::io_context context;
  SwarmTable table{context.get_executor()};
  RecordingListener listener;
  ReaderId reader = table.add_reader(swarm, listener);
};

}  // namespace

TEST_SUITE("node/swarm_table") {
  TEST_CASE_FIXTURE(TableFixture, "a reader is woken after the event, unless it has left") {
    table.set_size(swarm, 10);
    CHECK(listener.calls.empty());
    CHECK(settle() == "advance ");
    table.set_proven(swarm);
    table.remove_reader(swarm, reader);
    CHECK(settle().empty());
  }

  TEST_CASE_FIXTURE(TableFixture, "only a reader that takes first bytes is woken for them") {
    table.set_head(swarm, Bytes(10));
    CHECK(settle() == "offer ");
    listener.wants_first = true;
    table.offer_first(swarm, 0, Bytes(10), content::Source::upstream);
    CHECK(settle() == "offer advance ");
  }

  TEST_CASE_FIXTURE(TableFixture, "a failed swarm is kept until its last reader has left") {
    CHECK_FALSE(table.fail(SwarmId{2}, {}));
    CHECK(table.fail(swarm, {mirror::MirrorError::unavailable, {}, "host"}));
    CHECK(settle() == "fail:host ");
    CHECK(table.find(swarm) != nullptr);
    table.remove_reader(swarm, reader);
    CHECK(table.find(swarm) == nullptr);
  }

  TEST_CASE_FIXTURE(TableFixture, "a discarded swarm that starts over is open again") {
    table.close(swarm, true);
    CHECK(listener.calls == "discarded ");
    table.set_size(swarm, 10);
    table.remove_reader(swarm, reader);
    CHECK(table.find(swarm) != nullptr);
    table.close(swarm, false);
    CHECK(table.find(swarm) == nullptr);
  }

  TEST_CASE_FIXTURE(TableFixture, "the first client's protocol labels the swarm") {
    table.open(SwarmId{2}, content::Protocol::overlaybd);
    table.open(SwarmId{2}, content::Protocol::oci);
    CHECK(table.protocol_of(SwarmId{2}) == content::Protocol::overlaybd);
  }

  TEST_CASE_FIXTURE(TableFixture, "a sweep removes ended swarms without readers, and is rare") {
    const auto is_running = [](SwarmId id) { return id == SwarmId{2}; };
    table.open(SwarmId{2}, content::Protocol::oci);
    table.open(SwarmId{3}, content::Protocol::oci);
    CHECK(table.sweep(is_running) == std::vector{SwarmId{3}});
    CHECK(table.find(SwarmId{3}) == nullptr);
    table.open(SwarmId{4}, content::Protocol::oci);
    CHECK(table.sweep(is_running).empty());
  }
}
