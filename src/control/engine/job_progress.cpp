// The rate is the slope from the oldest sample within the window.
#include "control/engine/job_progress.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

constexpr Duration rate_sample_interval = std::chrono::milliseconds(250);

std::uint64_t bytes_per_second_of(std::uint64_t bytes, Duration time) {
  if (time <= Duration::zero()) return 0;
  return static_cast<std::uint64_t>(static_cast<double>(bytes) / to_seconds(time));
}

}  // namespace

void JobProgress::add_fetched(TimePoint now, std::uint64_t bytes) {
  if (samples_.empty() || now - samples_.back().first >= rate_sample_interval)
    samples_.emplace_back(now, fetched_bytes_);
  while (now - samples_.front().first > rate_window) samples_.pop_front();
  fetched_bytes_ += bytes;
  progress_.have_bytes += bytes;
}

void JobProgress::fail(const std::string& subject, const std::string& problem, FailureCause cause) {
  if (has_failed()) return;
  progress_.problem = subject.empty() ? problem : subject + ": " + problem;
  cause_ = cause;
}

void JobProgress::warn(const std::string& text) {
  constexpr std::size_t enough_bytes = 1024;
  std::string& warning = progress_.warning;
  if (warning.size() < enough_bytes) warning += (warning.empty() ? "" : "; ") + text;
}

void JobProgress::end(TimePoint now) {
  followed_.reset();
  progress_.state = has_failed() ? ops::CommandState::failed : ops::CommandState::done;
  progress_.bytes_per_second = bytes_per_second_of(fetched_bytes_, now - began_);
  samples_.clear();
  if (on_end_) on_end_();
}

ops::CommandProgress JobProgress::at(TimePoint now) const {
  ops::CommandProgress progress = own_at(now);
  if (!followed_) return progress;
  const ops::CommandProgress other = followed_->own_at(now);
  progress.state = ops::CommandState::fetching;
  progress.size = other.size;
  progress.have_bytes = other.have_bytes;
  progress.bytes_per_second = other.bytes_per_second;
  return progress;
}

ops::CommandProgress JobProgress::own_at(TimePoint now) const {
  ops::CommandProgress progress = progress_;
  const TimePoint from = std::max(began_, now - rate_window);
  const auto first =
      std::ranges::find_if(samples_, [&](const auto& sample) { return sample.first >= from; });
  if (first != samples_.end())
    progress.bytes_per_second = bytes_per_second_of(fetched_bytes_ - first->second, now - from);
  return progress;
}

}  // namespace waggle::node
