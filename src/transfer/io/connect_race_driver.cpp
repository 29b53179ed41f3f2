// One socket for each address, and one timer.
#include "transfer/io/connect_race_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/socket_address_driver.hpp"
#include "transfer/error.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace waggle::transfer {

ConnectRace::ConnectRace(const boost::asio::any_io_executor& executor, DialPlan plan,
                         AddressSource advertised)
    : plan_(std::move(plan)), advertised_(std::move(advertised)), wake_(executor) {}

boost::asio::awaitable<boost::system::result<ConnectRace::Winner>> ConnectRace::run() {
  constexpr Duration address_check_interval = std::chrono::milliseconds(50);
  std::vector<Endpoint> known = advertised_ ? advertised_() : plan_.addresses;
  std::size_t count = plan_.addresses.size();
  TimePoint deadline = steady_now() + plan_.timeout;
  TimePoint next_at{};
  while (!is_over_ && !winner_ && failures_ < count && steady_now() < deadline) {
    if (sockets_.size() < count && (failures_ == sockets_.size() || steady_now() >= next_at)) {
      try_next();
      next_at = steady_now() + plan_.stagger;
      continue;
    }
    const TimePoint due = sockets_.size() < count ? std::min(next_at, deadline) : deadline;
    wake_.expires_after(std::min(due - steady_now(), address_check_interval));
    co_await wake_.async_wait(no_throw);
    if (!is_over_ && advertised_ && add_new_addresses(known)) {
      count = plan_.addresses.size();
      next_at = {};
      deadline = steady_now() + plan_.timeout;
    }
  }
  boost::system::result<Winner> result = make_error_code(TransferError::unreachable);
  if (winner_ && !is_over_) {
    result = Winner{std::move(sockets_[*winner_]), plan_.addresses[*winner_]};
  } else if (failures_ == count && last_error_) {
    result = last_error_;
  }
  cancel();
  co_return result;
}

bool ConnectRace::add_new_addresses(std::vector<Endpoint>& known) {
  auto position = std::ssize(sockets_);
  for (const Endpoint& address : advertised_()) {
    if (std::ranges::count(known, address) > 0) continue;
    known.push_back(address);
    plan_.addresses.insert(plan_.addresses.begin() + position++, address);
  }
  return position > std::ssize(sockets_);
}

void ConnectRace::cancel() {
  is_over_ = true;
  for (auto& socket : sockets_) {
    boost::system::error_code error;
    if (socket.is_open()) error = socket.close(error);
  }
  wake_.cancel();
}

void ConnectRace::try_next() {
  const std::size_t index = sockets_.size();
  const boost::asio::ip::tcp::endpoint address = to_asio(plan_.addresses[index]);
  auto& socket = sockets_.emplace_back(wake_.get_executor());
  boost::system::error_code error;
  if (socket.open(address.protocol(), error)) return attempt_ended(index, error);
  // The SYN announces it, so it limits both directions.
  if (plan_.segment_bytes != 0) {
    static_cast<void>(::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_MAXSEG,
                                   &plan_.segment_bytes, sizeof(plan_.segment_bytes)));
  }
  socket.async_connect(address, [self = shared_from_this(), index](boost::system::error_code end) {
    self->attempt_ended(index, end);
  });
}

void ConnectRace::attempt_ended(std::size_t index, boost::system::error_code error) {
  if (is_over_) return;
  if (error) {
    ++failures_;
    last_error_ = error;
  } else {
    winner_ = std::min(index, winner_.value_or(index));
  }
  wake_.cancel();
}

}  // namespace waggle::transfer
