// One UDP socket, a queue in front of it, and seals.
#include "transfer/io/multicast_driver.hpp"

#include "base/assert.hpp"
#include "base/io/async_driver.hpp"
#include "base/limits.hpp"

#include <boost/asio/error.hpp>

#include <algorithm>
#include <array>

namespace waggle::transfer {
namespace {

/// The kernel doubles it and counts each fragment's memory: some 80 KB of a link's queue.
constexpr int socket_queue_bytes = 64 * 1024;

}  // namespace

MulticastDriver::MulticastDriver(boost::asio::any_io_executor executor, MulticastConfig config,
                                 const KeyRing& keys, const NodeId& self, RandomSource& random,
                                 MulticastCallbacks callbacks)
    : executor_(std::move(executor)),
      config_(std::move(config)),
      self_(self),
      random_(random),
      callbacks_(std::move(callbacks)),
      opener_(keys, config_.cluster_name),
      turn_(executor_) {
  renew_sealer(keys);
}

MulticastDriver::~MulticastDriver() {
  *alive_ = false;
  stop();
}

void MulticastDriver::renew_sealer(const KeyRing& keys) {
  std::array<std::byte, 8> run{};
  random_.fill(run);
  sealer_.emplace(keys.front(), config_.cluster_name, self_, load_le<std::uint64_t>(run));
}

void MulticastDriver::set_keys(const KeyRing& keys) {
  opener_.set_keys(keys);
  renew_sealer(keys);
}

Result<void> MulticastDriver::start() {
  auto socket = std::make_shared<UdpSocket>(executor_);
  if (auto joined = socket->join(config_.group, config_.interface); !joined) return joined;
  socket->silence_own();
  socket->bound_queue(socket_queue_bytes);
  socket->start(
      std::make_shared<const UdpSocket::Handler>(
          [this, alive = alive_](const Endpoint&, const Endpoint&, MutableByteView datagram) {
            if (*alive) receive(datagram);
          }),
      multicast_datagram_bytes_max);
  socket_ = std::move(socket);
  return {};
}

void MulticastDriver::stop() {
  if (socket_) socket_->close();
  socket_.reset();
  turn_.cancel();
  queue_.clear();
}

void MulticastDriver::receive(MutableByteView datagram) {
  const auto opened = opener_.open(datagram);
  if (!opened) {
    ++stats_.refused;
    return;
  }
  if (opened->sender == self_) return;
  stats_.received_bytes += datagram.size();
  for (const ByteView message : opened->messages) callbacks_.on_control(opened->sender, message);
  if (opened->header) callbacks_.on_payload(opened->sender, *opened->header, opened->data);
}

void MulticastDriver::send_control(Bytes message) {
  WAGGLE_ASSERT(message.size() + 4 <= multicast_control_bytes_max);
  queue_.emplace_back(std::move(message));
  write_soon();
}

void MulticastDriver::send_payload(const PayloadHeader& header, PayloadSource source) {
  queue_.emplace_back(Frame{header, std::move(source)});
  write_soon();
}

// After what the loop is at: a message and the frame behind it leave together.
void MulticastDriver::write_soon() {
  if (is_writing_ || !socket_) return;
  is_writing_ = true;
  post_task(executor_, [this, alive = alive_] {
    if (*alive) write();
  });
}

void MulticastDriver::write() {
  const auto write_again = [this, alive = alive_] {
    if (*alive) write();
  };
  while (socket_ && !(queue_.empty() && waiting_.empty())) {
    if (waiting_.empty()) waiting_ = next_datagram();
    const auto sent = socket_->send(config_.group, waiting_,
                                    {config_.interface.address, config_.interface.index});
    if (!sent && sent.error() == boost::asio::error::would_block) {
      pace_.blocked(steady_now());
      return socket_->when_writable(write_again);
    }
    // Whatever else went wrong, the datagram is lost, as on a link.
    stats_.sent_bytes += waiting_.size();
    const TimePoint now = steady_now();
    const Duration rest =
        std::max(config_.upload->spend(now, waiting_.size()), pace_.sent(now, waiting_.size())) -
        now;
    waiting_.clear();
    if (rest > Duration{0}) return write_at(now + rest);
  }
  pace_.idle();
  is_writing_ = false;
}

void MulticastDriver::write_at(TimePoint due) {
  turn_.expires_after(due - steady_now());
  on_timer(turn_, [this, alive = alive_](const auto& error) {
    if (!error && *alive) write();
  });
}

Bytes MulticastDriver::next_datagram() {
  std::vector<Bytes> messages;
  std::size_t bytes = 0;
  while (!queue_.empty() && messages.size() < multicast_messages_max) {
    Bytes* message = std::get_if<Bytes>(&queue_.front());
    if (message == nullptr) break;
    bytes += message->size() + 4;
    if (bytes > multicast_control_bytes_max) break;
    messages.push_back(std::move(*message));
    queue_.pop_front();
  }
  Frame* frame = queue_.empty() ? nullptr : std::get_if<Frame>(&queue_.front());
  if (frame == nullptr) return sealer_->seal(messages, nullptr, {});
  const auto [header, source] = std::move(*frame);
  queue_.pop_front();
  Bytes room(header.length);
  const auto data = source(0, room);
  const Bytes datagram =
      data ? sealer_->seal(messages, &header, *data) : sealer_->seal(messages, nullptr, {});
  callbacks_.on_payload_sent(header);
  return datagram;
}

}  // namespace waggle::transfer
