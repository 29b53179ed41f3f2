// Sessions of several connections, and frames of several records, over real sockets.
#include "unit/transfer/io/tcp_driver_harness.hpp"

#include "base/prng.hpp"

#include <sys/socket.h>

using namespace waggle;
using namespace waggle::transfer;
using namespace waggle::transfer::test;

namespace {

/// Every probe is made and pays, so the number of connections does not depend on the machine.
TcpConfig eager(TcpConfig config, std::size_t connections, Duration idle_after = 1h) {
  config.connections_per_peer = connections;
  config.tuning.connections = {.round_min = 4ms,
                               .round_max = 8ms,
                               .busy_share = 0,
                               .rate_min = 1,
                               .gain_share = -1e9,
                               .gain_min = -1e9,
                               .probe_interval_min = 1ms,
                               .probe_interval_max = 1ms,
                               .spare_after = 1h,
                               .idle_after = idle_after};
  return config;
}

/// Sends frames of random sizes, each after a control message, and checks what arrives.
class Flow {
 public:
  Flow(Node& from, Node& to) : from_(from), to_(to) {
    for (std::size_t i = 0; i < data_->size(); ++i) (*data_)[i] = static_cast<std::byte>(i % 251);
    to.on_received = [this] { check_last(); };
  }
  void fill() {
    while (!from_.live.empty() && sent_.size() < to_.payloads.size() + 8) {
      const auto number = static_cast<std::uint32_t>(sent_.size());
      const auto length = 1 + prng_.below(number % 2 == 0 ? frame_bytes_max : 9000);
      sent_.push_back(header_of(number, static_cast<std::uint32_t>(length)));
      from_.driver.send_control(*from_.live.begin(), Bytes(20));
      from_.driver.send_payload(*from_.live.begin(), sent_.back(), payload_of(data_, number % 251));
    }
  }
  [[nodiscard]] bool has_arrived() const { return to_.payloads == sent_; }
  /// Until both ends have so many connections, and 30 more frames have come.
  [[nodiscard]] bool run_with(asio::io_context& context, std::size_t connections) {
    const auto has_them = [&] {
      fill();
      return from_.driver.connection_count() == connections &&
             to_.driver.connection_count() == connections;
    };
    if (!run_for(context, 60s, has_them)) return false;
    const std::size_t enough = to_.payloads.size() + 30;
    return run_for(context, 60s, [&] { return fill(), to_.payloads.size() >= enough; });
  }

 private:
  static constexpr std::size_t frame_bytes_max = 200'000;

  void check_last() const {
    const std::size_t number = to_.payloads.size() - 1;
    CHECK(to_.payloads.back() == sent_.at(number));
    CHECK(to_.controls.size() > number);
    CHECK((to_.last_frame == as_text(*data_).substr(number % 251, sent_[number].length)));
  }

  Node& from_;
  Node& to_;
  Prng prng_{1};
  std::shared_ptr<Bytes> data_ = std::make_shared<Bytes>(frame_bytes_max + 251);
  std::vector<PayloadHeader> sent_;
};

/// The descriptors of this process that are connected to `port`.
std::vector<int> sockets_to(std::uint16_t port) {
  std::vector<int> found;
  for (int descriptor = 0; descriptor < 1024; ++descriptor) {
    tcp::endpoint remote;
    auto size = static_cast<socklen_t>(remote.capacity());
    if (::getpeername(descriptor, remote.data(), &size) == 0 &&
        remote.data()->sa_family == AF_INET && remote.port() == port)
      found.push_back(descriptor);
  }
  return found;
}

}  // namespace

TEST_SUITE("transfer/tcp_connections") {
  TEST_CASE("either side's payload spreads over connections in order, and an idle pair keeps one") {
    const TcpConfig mode = config_of_each_mode();
    asio::io_context context;
    Node a(context, eager(mode, 8, 500ms));
    Node b(context, eager(mode, 6, 500ms));
    connect(context, a, b);
    Flow forth(a, b);
    Flow back(b, a);
    for (Flow* flow : {&forth, &back, &forth}) {
      REQUIRE(flow->run_with(context, 6));
      CHECK(run_for(context, 60s, [&] {
        return flow->has_arrived() &&
               a.driver.connection_count() + b.driver.connection_count() == 2;
      }));
    }
    CHECK(a.closed.empty());
    CHECK(b.opened.size() == 1);
    CHECK(b.handshakes_failed.empty());
  }

  TEST_CASE("a peer that allows one connection is not dialled again") {
    asio::io_context context;
    Node a(context, eager(loopback_config(), 8));
    Node b(context);
    connect(context, a, b);
    Flow flow(a, b);
    for (int i = 0; i < 3; ++i) REQUIRE(flow.run_with(context, 1));
    CHECK(b.handshakes_failed.empty());
  }

  TEST_CASE("a connection that breaks ends its session on both sides, with no frame out of order") {
    const TcpConfig mode = config_of_each_mode();
    asio::io_context context;
    Node a(context, eager(mode, 4));
    Node b(context, eager(mode, 4));
    connect(context, a, b);
    const int first = sockets_to(b.endpoint.port).at(0);
    Flow flow(a, b);
    REQUIRE(flow.run_with(context, 4));
    auto further = sockets_to(b.endpoint.port);
    std::erase(further, first);
    REQUIRE(::shutdown(further.at(0), SHUT_RDWR) == 0);
    CHECK(run_until(context,
                    [&] { return flow.fill(), a.closed.size() == 1 && b.closed.size() == 1; }));
    CHECK(a.driver.connection_count() + b.driver.connection_count() == 0);
  }

  TEST_CASE("a source that fails in the middle of a wide frame costs only that frame") {
    asio::io_context context;
    Node a(context);
    Node b(context);
    connect(context, a, b);
    const SessionId id = a.opened[0].id;
    a.driver.send_payload(id, header_of(1, 200'000),
                          [](std::size_t offset, MutableByteView out) -> Result<ByteView> {
                            if (offset == 65'536)
                              return make_error_code(TransferError::unreachable);
                            std::ranges::fill(out, std::byte{1});
                            return ByteView(out);
                          });
    a.driver.send_payload(id, header_of(2, 200'000), payload_of(block(200'000)));
    REQUIRE(run_until(context, [&] { return !b.payloads.empty() && a.payloads_sent == 1; }));
    CHECK(b.payloads == std::vector{header_of(2, 200'000)});
    CHECK(a.unavailable == 1);
  }

  TEST_CASE("a connection that names another session's token is closed, and the session stays") {
    asio::io_context context;
    Node a(context, eager(loopback_config(), 4));
    Node b(context, eager(loopback_config(), 4));
    connect(context, a, b);
    RawPeer joiner(context, b.endpoint);
    joiner.joins = SessionToken{std::byte{1}};
    static_cast<void>(joiner.shake(a.identity, a.random));
    CHECK(joiner.wait_end());
    CHECK(b.opened.size() == 1);
    CHECK(b.closed.empty());
  }

  TEST_CASE("a session with a peer of release 0.2.0 is not wide, and takes no position record") {
    asio::io_context context;
    Node a(context);
    Node b(context, eager(loopback_config(), 4));
    RawPeer old(context, b.endpoint);
    SessionSealer sealer(old.shake(a.identity, a.random));
    REQUIRE(run_until(context, [&] { return !b.live.empty(); }));
    CHECK_FALSE(b.driver.is_wide(b.opened[0].id));
    Bytes record(position_record_bytes);
    sealer.seal_position({}, record);
    old.send(record);
    REQUIRE(run_until(context, [&] { return !b.closed.empty(); }));
    CHECK(b.closed[0].reason == TransferError::bad_record);
  }

  TEST_CASE("the result of check_control comes with each control message") {
    TcpConfig config = config_of_each_mode();
    config.check_control = [](ByteView message) { return message.size() == 2; };
    asio::io_context context;
    Node a(context);
    Node b(context, config);
    connect(context, a, b);
    for (std::size_t size = 1; size <= 3; ++size)
      a.driver.send_control(a.opened[0].id, Bytes(size));
    REQUIRE(run_until(context, [&] { return b.controls.size() == 3; }));
    CHECK(b.controls_checked == 1);
  }
}
