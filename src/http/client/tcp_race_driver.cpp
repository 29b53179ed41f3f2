// Attempts report to shared state; one coroutine starts them and waits for the outcome.
#include "http/client/tcp_race_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/socket_address_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <list>
#include <optional>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// Keeps the order within each address family.
void alternate_families(std::vector<Endpoint>& addresses) {
  for (auto it = addresses.begin(); it != addresses.end(); ++it) {
    const auto other = std::find_if(it + 1, addresses.end(), [&](const Endpoint& address) {
      return address.is_v4() != it->is_v4();
    });
    if (other == addresses.end()) return;
    std::rotate(it + 1, other, other + 1);
  }
}

}  // namespace

struct TcpRace::State : std::enable_shared_from_this<State> {
  explicit State(const asio::any_io_executor& executor) : changed(executor) {}

  void start(const Endpoint& address) {
    auto& socket = sockets.emplace_back(changed.get_executor());
    ++running;
    socket.async_connect(to_asio(address),
                         [self = shared_from_this(), &socket, address](auto error) {
                           --self->running;
                           if (!error && !self->winner && socket.is_open())
                             self->winner.emplace(Winner{std::move(socket), address});
                           self->changed.cancel();
                         });
  }

  asio::steady_timer changed;  ///< canceled when an attempt ends
  std::list<asio::ip::tcp::socket> sockets;
  std::optional<Winner> winner;
  std::size_t running = 0;
  bool canceled = false;
};

TcpRace::TcpRace(const asio::any_io_executor& executor)
    : state_(std::make_shared<State>(executor)) {}

asio::awaitable<Result<TcpRace::Winner>> TcpRace::connect(std::vector<Endpoint> addresses,
                                                          Duration timeout) {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point deadline = Clock::now() + timeout;
  alternate_families(addresses);
  State& state = *state_;
  for (auto next = addresses.begin();
       !state.winner && !state.canceled && Clock::now() < deadline;) {
    if (next != addresses.end()) state.start(*next++);
    if (state.running == 0) break;
    const Clock::time_point next_start = Clock::now() + attempt_delay;
    state.changed.expires_at(next == addresses.end() ? deadline : std::min(deadline, next_start));
    co_await state.changed.async_wait(no_throw);
  }
  boost::system::error_code ignored;
  for (auto& socket : state.sockets) socket.close(ignored);
  if (state.canceled) co_return MirrorError::canceled;
  if (state.winner) co_return *std::move(state.winner);
  co_return state.running > 0 ? MirrorError::timeout : MirrorError::connect_failed;
}

void TcpRace::cancel() {
  state_->canceled = true;
  state_->changed.cancel();
}

}  // namespace waggle::mirror
