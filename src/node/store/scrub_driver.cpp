// After an absence the scrub catches up in small stretches, at a bounded rate.
#include "node/store/scrub_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <utility>

namespace waggle::node {
namespace {

constexpr std::uint64_t scrub_stretches = 256;  ///< per period, at least
constexpr Duration scrub_pause_min = std::chrono::milliseconds(100);
constexpr Duration scrub_pause_max = std::chrono::minutes(1);
constexpr Duration scrub_poll_interval = std::chrono::milliseconds(20);
/// Unless the period needs more.
constexpr double scrub_bytes_per_second = 64.0 * limits::MiB;

/// The first digest that is due at this share of the period. @pre 0 <= share < 1
Digest digest_due_at(double share) {
  const auto prefix = static_cast<std::uint32_t>(share * 4294967296.0);
  std::array<std::byte, 32> bytes{};
  for (std::size_t i = 0; i < 4; ++i) bytes.at(i) = static_cast<std::byte>(prefix >> (24 - 8 * i));
  return {DigestAlgorithm::sha256, bytes};
}

}  // namespace

ScrubDriver::ScrubDriver(const boost::asio::any_io_executor& executor, PayloadDriver& payload,
                         const cache::Catalog& catalog, VerifyDriver::Callbacks callbacks,
                         std::string path)
    : payload_(payload),
      catalog_(catalog),
      path_(std::move(path)),
      verify_(executor, payload, std::move(callbacks)),
      timer_(executor) {}

void ScrubDriver::start(Duration period) {
  period_ms_ = static_cast<std::uint64_t>(period / std::chrono::milliseconds(1));
  done_ms_ = wall_ms();
  const auto text = read_file(path_, 64);
  if (!text ||
      std::from_chars(text->data(), text->data() + text->size(), done_ms_).ec != std::errc())
    save();
  pause_ = std::clamp(period / 1000, scrub_pause_min, scrub_pause_max);
  step_after(pause_);  // a node is busy right after its start
}

void ScrubDriver::step() {
  if (verify_.info().running) return step_after(scrub_poll_interval);
  if (checking_ms_) {
    done_ms_ = *std::exchange(checking_ms_, std::nullopt);
    save();
  }
  const std::uint64_t now_ms = wall_ms();
  const std::uint64_t stretch_ms = period_ms_ / scrub_stretches;
  if (done_ms_ > now_ms + period_ms_) done_ms_ = now_ms;  // the clock was far ahead
  if (done_ms_ > now_ms) return step_after(pause_);
  // Whole periods do not change which blob is next.
  if (const std::uint64_t owed = (now_ms - done_ms_) / period_ms_; owed > 1)
    done_ms_ += (owed - 1) * period_ms_;
  while (std::chrono::milliseconds(now_ms - done_ms_) >= pause_) {
    const std::uint64_t period_end_ms = (done_ms_ / period_ms_ + 1) * period_ms_;
    const std::uint64_t end_ms = std::min({now_ms, done_ms_ + stretch_ms, period_end_ms});
    std::vector<VerifyDriver::Blob> blobs = due_until(end_ms);
    if (blobs.empty()) {
      done_ms_ = end_ms;
      continue;
    }
    double bytes = 1;
    for (const VerifyDriver::Blob& blob : blobs) bytes += static_cast<double>(blob.size);
    const Duration time = std::min<Duration>(from_seconds(bytes / scrub_bytes_per_second),
                                             std::chrono::milliseconds(stretch_ms));
    checking_ms_ = end_ms;
    (void)verify_.start(std::move(blobs), time);
    return step_after(scrub_poll_interval);
  }
  step_after(pause_);
}

std::vector<VerifyDriver::Blob> ScrubDriver::due_until(std::uint64_t end_ms) const {
  const auto first_at = [this](std::uint64_t time_ms) {
    const double share =
        static_cast<double>(time_ms % period_ms_) / static_cast<double>(period_ms_);
    return catalog_.copies().lower_bound({digest_due_at(share), std::nullopt});
  };
  const auto end = end_ms % period_ms_ == 0 ? catalog_.copies().end() : first_at(end_ms);
  std::vector<VerifyDriver::Blob> blobs;
  for (auto copy = first_at(done_ms_); copy != end; ++copy) {
    if (!copy->first.origin && copy->first.digest.algorithm() == DigestAlgorithm::sha256)
      blobs.push_back({copy->first.digest, copy->second.size});
  }
  return blobs;
}

// If this fails, the next start verifies some blobs again.
void ScrubDriver::save() {
  post_task(payload_.ordered_workers(), [path = path_, time_ms = done_ms_] {
    (void)write_file_atomically(path, std::to_string(time_ms) + "\n", 0644);
  });
}

void ScrubDriver::step_after(Duration delay) {
  timer_.expires_after(delay);
  on_timer(timer_, [this](boost::system::error_code cancelled) {
    if (!cancelled) step();
  });
}

}  // namespace waggle::node
