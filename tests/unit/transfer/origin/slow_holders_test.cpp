// Holders that are slower than the origin: who sends the bytes, and how long a pull takes in
// virtual time.
#include "transfer/permits/peer_paces.hpp"
#include "unit/transfer/exchange_net.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::testing;
using namespace std::chrono_literals;
using limits::MiB;

namespace {

/// Node 0 has fetched a blob from the origin, so it knows the origin's pace.
struct HeldBlob {
  explicit HeldBlob(const NetConfig& config) : net(config), blob(net.make_blob(32 * MiB)) {
    net.pull(0, blob);
    REQUIRE(net.run_until([&] { return net.is_complete(0, blob); }, 120s));
    net.run_for(1s);
    net.origin().bytes_out = 0;
  }
  Duration pull_on_others() {
    const TimePoint began = net.now();
    for (std::size_t n = 1; n < net.size(); ++n) net.pull(n, blob);
    REQUIRE(net.run_until([&] { return net.all_complete(blob); }, 120s));
    return net.now() - began;
  }

  Net net;
  Blob blob;
};

}  // namespace

TEST_SUITE("transfer/origin/slow_holders") {
  TEST_CASE("a holder on a slow link does not set the pace") {
    HeldBlob held({.link_rate = 2e6});
    CHECK(held.pull_on_others() < 2s);  // 17 s from the holder
    CHECK(held.net.origin().bytes_out <= held.blob.size);
  }

  TEST_CASE("the origin is left alone unless it is far faster") {
    for (const double upstream_rate : {1e6, 6e6}) {
      HeldBlob held({.link_rate = 2e6, .upstream_rate = upstream_rate});
      held.pull_on_others();
      CHECK(held.net.origin().bytes_out == 0);
    }
  }

  TEST_CASE("a node's own limits are no reason to turn to the origin") {
    for (const bool is_upload : {false, true}) {
      HeldBlob held({.link_rate = 2e6});
      held.net.exchange(1).set_rate_limits(is_upload ? 2'000'000 : 0, is_upload ? 0 : 2'000'000);
      held.pull_on_others();
      CHECK(held.net.origin().bytes_out == 0);
    }
  }

  TEST_CASE("several nodes that leave a holder with a low limit fetch the blob once") {
    HeldBlob held({.nodes = 4, .link_rate = 50e6});
    held.net.exchange(0).set_rate_limits(1'000'000, 0);
    held.pull_on_others();
    CHECK(held.net.origin().bytes_out > 0);
    // Each node fetches its reader's first chunks itself while its claim is decided.
    CHECK(held.net.origin().bytes_out <= held.blob.size + 3 * MiB);
  }

  TEST_CASE("the slow holder still completes the blob if the origin refuses or fails") {
    for (const unsigned status : {401U, 404U, 500U}) {
      HeldBlob held({.link_rate = 2e6});
      held.net.origin().status = status;
      CHECK(held.pull_on_others() < 20s);
    }
  }

  TEST_CASE("a pace message has the documented bytes, and no prefix of it decodes") {
    const Bytes wire = PaceMessage{PaceMessage::Kind::answer, "o", {1ms, 256}, 5}.encode();
    CHECK(as_text(wire) == std::string_view("\x95\x13\xa1o\xcd\x03\xe8\xcd\x01\x00\x05", 11));
    const auto decoded = PaceMessage::decode(wire);
    REQUIRE(decoded.has_value());
    CHECK(decoded->pace.latency == 1ms);
    CHECK(decoded->pace.rate == 256);
    CHECK(decoded->upload_limit == 5);
    for (std::size_t size = 0; size < wire.size(); ++size)
      CHECK(PaceMessage::decode(ByteView(wire).first(size)).has_error());
  }
}
