// A median over the members that were heard from last.
#include "table/cluster_clock.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <span>

namespace waggle::objects {
namespace {

constexpr std::size_t clock_samples_max = 16;
constexpr Duration clock_sample_age_max = std::chrono::seconds(10);

std::int64_t offset_of(TimePoint now, std::uint64_t time_ms) {
  return static_cast<std::int64_t>(time_ms) - now.time_since_epoch() / std::chrono::milliseconds(1);
}

}  // namespace

void ClusterClock::observe(TimePoint now, const NodeId& node, std::uint64_t their_ms) {
  std::erase_if(samples_, [&node](const Sample& sample) { return sample.node == node; });
  if (samples_.size() == clock_samples_max) samples_.erase(samples_.begin());
  samples_.push_back({node, offset_of(now, their_ms), now});
}

void ClusterClock::assume(TimePoint now, std::uint64_t past_ms) {
  trusted_ = offset_of(now, past_ms);
}

std::uint64_t ClusterClock::read(TimePoint now, std::uint64_t own_ms) {
  const Offset own = offset_of(now, own_ms);
  std::array<Offset, clock_samples_max + 1> room{own};
  std::size_t count = 1;
  for (const Sample& sample : samples_) {
    if (now - sample.taken <= clock_sample_age_max) room.at(count++) = sample.offset;
  }
  const auto offsets = std::span(room).first(count);
  std::ranges::sort(offsets);
  const Offset low = offsets[(count - 1) / 2];
  const Offset high = offsets[count / 2];
  const bool is_high = trusted_ && std::abs(high - *trusted_) < std::abs(low - *trusted_);
  const Offset chosen = is_high ? high : low;
  const auto agrees = [chosen](Offset other) { return std::abs(other - chosen) <= tolerance_ms; };
  if (std::ranges::count_if(offsets, agrees) >= 2) trusted_ = chosen;
  if (agrees(own)) return own_ms;
  return static_cast<std::uint64_t>(std::max<Offset>(0, chosen - offset_of(now, 0)));
}

}  // namespace waggle::objects
