// The average is long enough that emptying one socket buffer does not look like a fast link.
#include "node/blobs/fetch/read_batching.hpp"

#include <algorithm>
#include <cmath>

namespace waggle::node {
namespace {

constexpr double batching_average_seconds = 0.05;

}  // namespace

double ReadBatching::rate(TimePoint now) const {
  return rate_ * std::exp(-to_seconds(now - updated_) / batching_average_seconds);
}

void ReadBatching::add(TimePoint now, std::size_t bytes) {
  rate_ = rate(now) + static_cast<double>(bytes) / batching_average_seconds;
  updated_ = now;
}

std::size_t ReadBatching::batch_bytes(TimePoint now) const {
  const auto bytes = static_cast<std::size_t>(rate(now) * to_seconds(batch_period));
  return bytes < batch_bytes_min ? 0 : std::min(bytes, batch_bytes_max);
}

}  // namespace waggle::node
