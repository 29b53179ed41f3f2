// Turns of uplinks, room in downlinks.
#include "sim/worlds/swarm_links.hpp"

#include "base/assert.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace waggle::sim {

SwarmLinks::SwarmLinks(EventQueue& events, const SwarmLinkConfig& config,
                       std::vector<PortRates> ports)
    : events_(events), config_(config), prng_(config.seed), ports_(ports.size()) {
  for (std::size_t i = 0; i < ports.size(); ++i) ports_[i].rates = ports[i];
}

void SwarmLinks::add_leaf(const std::vector<Port>& ports, double rate) {
  for (const Port port : ports) ports_[port].leaf = leaves_.size();
  leaves_.push_back({.rate = rate});
}

PipeIndex SwarmLinks::open(Port from, Port to) {
  PipeIndex index = static_cast<PipeIndex>(pipes_.size());
  if (free_.empty()) {
    pipes_.emplace_back();
  } else {
    index = free_.back();
    free_.pop_back();
  }
  Pipe& pipe = pipes_[index];
  const std::uint32_t life = pipe.life;
  pipe = Pipe{};
  pipe.life = life;
  pipe.from = from;
  pipe.to = to;
  pipe.open = true;
  return index;
}

void SwarmLinks::close(PipeIndex index) {
  Pipe& pipe = pipes_[index];
  WAGGLE_ASSERT(pipe.open);
  std::erase(ports_[pipe.from].ready, index);
  const std::uint32_t life = pipe.life + 1;
  pipe = Pipe{};
  pipe.life = life;
  free_.push_back(index);
}

void SwarmLinks::send(PipeIndex index, Message message) {
  Pipe& pipe = pipes_[index];
  WAGGLE_ASSERT(pipe.open);
  message.number = ++sent_count_;
  (message.is_control ? pipe.controls : pipe.payloads).push_back(std::move(message));
  if (!ports_[pipe.from].is_queue_short) fill_socket(pipe);
  make_ready(index);
}

void SwarmLinks::flood(Port from, std::uint32_t bytes, const std::function<void(Port)>& arrived) {
  for (Port number = 0; number < ports_.size(); ++number) {
    PortState& to = ports_[number];
    const TimePoint begins = std::max(to.down_free, events_.now() + config_.delay);
    if (number == from || to.stopped || begins - events_.now() > config_.queue) continue;
    to.down_free = begins + from_seconds(static_cast<double>(bytes) / to.rates.down);
    to.received += bytes;
    events_.at(to.down_free, [arrived, number] { arrived(number); });
  }
}

std::size_t SwarmLinks::recall(PipeIndex index, std::uint64_t group) {
  return std::erase_if(pipes_[index].payloads,
                       [&](const Message& message) { return message.group == group; });
}

void SwarmLinks::hold(PipeIndex index, bool held) {
  pipes_[index].held = held;
  make_ready(index);
}

std::uint64_t SwarmLinks::queued_bytes(PipeIndex index) const {
  const Pipe& pipe = pipes_[index];
  std::uint64_t bytes = pipe.socket_bytes;
  for (const Message& message : pipe.controls) bytes += message.bytes;
  for (const Message& message : pipe.payloads) bytes += message.bytes;
  return bytes;
}

std::uint64_t SwarmLinks::segment_bytes(Port port) const {
  constexpr std::uint64_t frame = limits::cell_bytes;
  const auto in_millisecond = static_cast<std::uint64_t>(ports_[port].rates.up / 1000);
  const std::uint64_t blocks = std::max<std::uint64_t>(1, in_millisecond / 5 / limits::block_bytes);
  return std::clamp(in_millisecond / frame * frame, frame,
                    std::bit_floor(blocks) * limits::block_bytes);
}

TimePoint SwarmLinks::path_free(const Pipe& pipe) const {
  const auto& from = ports_[pipe.from].leaf;
  const auto& to = ports_[pipe.to].leaf;
  TimePoint free = ports_[pipe.to].down_free;
  if (from == to) return free;
  if (from) free = std::max(free, leaves_[*from].up_free);
  if (to) free = std::max(free, leaves_[*to].down_free);
  return free;
}

// Each link is booked from now on, so that the wait at one leaves no idle time on the next.
TimePoint SwarmLinks::cross_leaves(const Pipe& pipe, std::uint64_t bytes) {
  const auto& from = ports_[pipe.from].leaf;
  const auto& to = ports_[pipe.to].leaf;
  TimePoint passed = events_.now();
  if (from == to) return passed;
  const auto book = [&](TimePoint& free, double rate) {
    free = std::max(free, events_.now()) + from_seconds(static_cast<double>(bytes) / rate);
    passed = std::max(passed, free);
  };
  if (from) book(leaves_[*from].up_free, leaves_[*from].rate);
  if (to) book(leaves_[*to].down_free, leaves_[*to].rate);
  return passed;
}

// As the session's driver writes: all control messages, then a batch of payload.
void SwarmLinks::fill_socket(Pipe& pipe) {
  const auto take = [&](std::deque<Message>& queue) {
    Message message = std::move(queue.front());
    queue.pop_front();
    pipe.socket_bytes += message.bytes;
    // Told from the event loop: the sender is in the middle of something.
    if (message.taken) events_.after(Duration{0}, std::exchange(message.taken, nullptr));
    pipe.socket.push_back(std::move(message));
  };
  if (ports_[pipe.from].is_queue_short) {
    if (pipe.socket.empty() && pipe.controls.empty()) take(pipe.payloads);
    while (!pipe.controls.empty()) take(pipe.controls);
    return;
  }
  while (pipe.socket_bytes < config_.socket_bytes &&
         (!pipe.controls.empty() || !pipe.payloads.empty())) {
    while (!pipe.controls.empty()) take(pipe.controls);
    if (!pipe.payloads.empty() && pipe.payloads.front().bytes > config_.batch_bytes) {
      Message& wide = pipe.payloads.front();
      const auto part = static_cast<std::uint32_t>(config_.batch_bytes);
      wide.bytes -= part;
      wide.group = relayed_group;  // once begun, it cannot be taken back
      pipe.socket_bytes += part;
      pipe.socket.push_back({.bytes = part});
      continue;
    }
    for (std::uint64_t bytes = 0; !pipe.payloads.empty(); take(pipe.payloads)) {
      bytes += pipe.payloads.front().bytes;
      if (bytes > config_.batch_bytes) break;
    }
  }
}

void SwarmLinks::make_ready(PipeIndex index) {
  Pipe& pipe = pipes_[index];
  if (pipe.ready || pipe.held || pipe.lost || pipe.is_empty()) return;
  pipe.ready = true;
  PortState& port = ports_[pipe.from];
  port.ready.push_back(index);
  if (!port.busy) serve(pipe.from);
}

std::uint64_t SwarmLinks::place_of(const Pipe& pipe) {
  if (!pipe.socket.empty()) return 0;
  return pipe.controls.empty() && !pipe.payloads.empty() ? 1 + pipe.payloads.front().number : 1;
}

// The next pipe in turn whose receiver has room; when none has, the first one that will have.
void SwarmLinks::serve(Port number) {
  PortState& port = ports_[number];
  if (port.stopped) return;
  if (port.is_queue_short && port.ready.size() > 1)
    std::ranges::stable_sort(port.ready, {},
                             [this](PipeIndex index) { return place_of(pipes_[index]); });
  TimePoint earliest = TimePoint::max();
  for (std::size_t looked = port.ready.size(); looked > 0; --looked) {
    const PipeIndex index = port.ready.front();
    port.ready.pop_front();
    Pipe& pipe = pipes_[index];
    if (pipe.held || pipe.lost || pipe.is_empty()) {
      pipe.ready = false;
      continue;
    }
    if (ports_[pipe.to].stopped) {
      port.ready.push_back(index);
      continue;
    }
    const TimePoint free = path_free(pipe);
    const TimePoint last_at = pipe.turned_away.value_or(events_.now()) + config_.turned_away_max;
    const TimePoint room_at =
        std::min(free - config_.queue, std::max(last_at, free - 4 * config_.queue));
    if (room_at <= events_.now()) return transmit(index);
    if (!pipe.turned_away) pipe.turned_away = events_.now();
    earliest = std::min(earliest, room_at);
    port.ready.push_back(index);
  }
  ++port.wake;
  if (earliest == TimePoint::max()) return;
  events_.at(earliest, [this, number, wake = port.wake] {
    if (ports_[number].wake == wake && !ports_[number].busy) serve(number);
  });
}

void SwarmLinks::lose(PipeIndex index) {
  Duration still = config_.turned_away_max;
  while (2 * still <= config_.timeout_max && prng_.chance(0.5)) still *= 2;
  pipes_[index].lost = true;
  events_.after(still, [this, index, life = pipes_[index].life] {
    if (pipes_[index].life != life) return;
    pipes_[index].lost = false;
    make_ready(index);
  });
}

void SwarmLinks::transmit(PipeIndex index) {
  Pipe& pipe = pipes_[index];
  PortState& port = ports_[pipe.from];
  PortState& to = ports_[pipe.to];
  const auto took = [](std::uint64_t bytes, double rate) {
    return from_seconds(static_cast<double>(bytes) / rate);
  };
  pipe.turned_away.reset();
  if (port.is_queue_short) fill_socket(pipe);
  // Small messages share a turn, which has room for a frame's seal and announcement.
  const std::uint64_t turn_bytes = segment_bytes(pipe.from) + 256;
  std::uint64_t bytes = 0;
  std::vector<std::function<void()>> whole;
  while (!pipe.socket.empty() && bytes < turn_bytes) {
    Message& front = pipe.socket.front();
    const std::uint64_t part =
        std::min<std::uint64_t>(front.bytes - pipe.front_sent, turn_bytes - bytes);
    bytes += part;
    pipe.front_sent += static_cast<std::uint32_t>(part);
    if (pipe.front_sent < front.bytes) break;
    whole.push_back(std::move(front.arrived));
    pipe.socket.pop_front();
    pipe.front_sent = 0;
  }
  pipe.socket_bytes -= bytes;
  port.sent += bytes;
  to.received += bytes;
  port.busy = true;
  ++port.wake;
  port.up_free = events_.now() + took(bytes, port.rates.up);
  // Cut-through: the receiver's link works while the sender's does.
  const TimePoint begins = std::max(to.down_free, events_.now() + config_.delay);
  // A slower sender occupies it only for the time that the bytes need at the receiver's rate.
  to.down_free = begins + took(bytes, to.rates.down);
  const TimePoint arrives =
      std::max(to.down_free, std::max(port.up_free, cross_leaves(pipe, bytes)) + config_.delay);
  if (!whole.empty()) {
    events_.at(arrives, [this, index, life = pipe.life, whole = std::move(whole)] {
      for (const auto& arrived : whole) {
        if (pipes_[index].life == life && arrived) arrived();
      }
    });
  }
  if (!port.is_queue_short) fill_socket(pipe);
  pipe.ready = false;
  if (!port.ready.empty() && prng_.chance(config_.timeouts)) lose(index);
  if (!pipe.held && !pipe.lost && !pipe.is_empty()) {
    pipe.ready = true;
    port.ready.push_back(index);
  }
  events_.at(port.up_free, [this, number = pipe.from] {
    ports_[number].busy = false;
    serve(number);
  });
}

}  // namespace waggle::sim
