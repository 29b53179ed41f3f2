// Settings in Tuning reach the parts that they name and change what these do.
#include "fixed_view.hpp"
#include "transfer/claims/claim_wire.hpp"
#include "transfer/permits/leases.hpp"
#include "transfer/session/session_table.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <variant>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint start{1000s};
constexpr NodeId one{{std::byte{1}}}, two{{std::byte{2}}};

/// An exchange whose only registrar is `registrar`, or itself, and that allows one upstream
/// request.
struct TunedNode {
  explicit TunedNode(const Tuning& tuning, std::optional<NodeId> registrar = std::nullopt)
      : exchange({.in_flight_per_host = 1, .tuning = tuning}, self, view, start) {
    view.members = {registrar.value_or(self.node_id())};
    exchange.members_changed(start);
  }
  void read_blob() {
    const auto swarm = exchange.open(start, {sha256_of({}), "https://registry.test:443"});
    exchange.add_reader(start, swarm.value(), ReaderId{1}, 0);
  }
  /// Runs the timers until an output of this type matches, and returns the time since the start.
  template <typename Output>
  Duration time_of(const auto& matches) {
    for (;;) {
      while (const auto output = exchange.poll_output()) {
        const auto* found = std::get_if<Output>(&*output);
        if (found != nullptr && matches(*found)) return now - start;
      }
      now = std::max(now, exchange.poll_timeout().value());
      REQUIRE(now < start + 60s);
      exchange.handle_timeout(now);
    }
  }
  template <typename Output>
  Duration time_of() {
    return time_of<Output>([](const Output&) { return true; });
  }

  TimePoint now = start;
  Identity self = identity_of(1);
  FixedView view;
  Exchange exchange;
};

}  // namespace

TEST_SUITE("transfer/tuning") {
  TEST_CASE("an unanswered CLAIM is repeated after the first ask timeout") {
    Tuning tuning;
    Duration expected = 50ms;
    SUBCASE("default") {}
    SUBCASE("tuned") { tuning.claims.seeker.ask_timeouts[0] = expected = 20ms; }
    TunedNode node(tuning, one);
    node.read_blob();
    const auto is_claim = [](const SendClaim& sent) {
      return std::holds_alternative<ClaimMessage>(decode_claim(sent.payload)->body);
    };
    CHECK(node.time_of<SendClaim>(is_claim) == 0ms);
    CHECK(node.time_of<SendClaim>(is_claim) == expected);
  }

  TEST_CASE("a host permit that is never used goes to the next node after the first hold timeout") {
    Tuning tuning;
    tuning.host_permits.asker_ttl = 10s;  // the second node does not repeat its request
    Duration expected = 2s;
    SUBCASE("default") {}
    SUBCASE("tuned") { tuning.host_permits.first_hold_timeout = expected = 300ms; }
    TunedNode node(tuning);
    for (const NodeId& asker : {one, two})
      node.exchange.handle_claim(start, asker,
                                 encode_claim({{}, PermitAskMessage{1, 1, {}, true}}));
    const auto grants_second = [](const SendClaim& sent) {
      const auto packet = decode_claim(sent.payload);
      return sent.to == two && std::get<PermitAnswerMessage>(packet->body).granted;
    };
    CHECK(node.time_of<SendClaim>(grants_second) == expected);
  }

  TEST_CASE("an unused session is closed after the idle timeout") {
    Tuning tuning;
    Duration expected = 30s;
    SUBCASE("default") {}
    SUBCASE("tuned") { tuning.session_keeper.idle_timeout = expected = 10s; }
    TunedNode node(tuning);
    node.exchange.session_opened(start, SessionId{1}, one);
    CHECK(node.time_of<CloseSession>() == expected);
  }

  TEST_CASE("a lease request is given up after the answer timeout") {
    const auto registrar = [](const Digest&) { return two; };
    Leases leases(one, registrar, [](const NodeId&, const Bytes&) {}, {.answer_timeout = 7ms});
    CHECK_FALSE(leases.acquire(start, {{}, sha256_of({})}, {0, 1}));
    CHECK(leases.poll_timeout() == start + 7ms);
  }

  TEST_CASE("a further peer is refused once the tuned number of uploads is late") {
    SessionTable table(UplinkTuning{.uploads_max = 1, .late_uploads_min = 1});
    table.add(start, SessionId{1}, one);
    table.add(start, SessionId{2}, two);
    REQUIRE(table.take_request(start, *table.find(SessionId{1})));
    CHECK_FALSE(table.take_request(start + 500ms, *table.find(SessionId{2})));
  }
}
