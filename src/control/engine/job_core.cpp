// A file that waits for its next attempt keeps its place among the open ones, so a failing origin
// gets no more requests at once.
#include "control/engine/job_core.hpp"

#include "base/assert.hpp"

#include <algorithm>
#include <numeric>

namespace waggle::node {

JobCore::JobCore(Inventory& inventory, JobTable& table, JobId id, bool keeps_blobs,
                 Duration clock_offset)
    : inventory_(inventory),
      table_(table),
      id_(id),
      progress_(table.all().at(id).progress),
      keeps_blobs_(keeps_blobs),
      clock_offset_(clock_offset) {}

std::size_t JobCore::add(std::uint64_t size, const std::optional<Digest>& blob) {
  sizes_.push_back(size);
  progress_->add_size(size);
  if (blob) {
    hold(*blob);
    named_[*blob] = size;
  }
  return sizes_.size() - 1;
}

void JobCore::hold(const Digest& blob) {
  if (keeps_blobs_ && !progress_->has_ended() && !held_.contains(blob))
    held_[blob] = {inventory_.keep(blob), inventory_.size_here(blob).has_value()};
}

void JobCore::hold_for(std::size_t file, const Digest& blob) {
  if (keeps_blobs_) return hold(blob);
  // The first segments of a file that exceeds the cache must give way to its later ones.
  if (progress_->has_ended() || !open_.contains(file) || sizes_[file] > room_bytes_) return;
  passing_.emplace(file, inventory_.keep(blob));
}

std::uint64_t JobCore::give_way() {
  room_bytes_ = 0;
  std::uint64_t bytes = 0;
  std::size_t first = 0;
  for (const auto& [file, state] : open_) {
    release_files(std::exchange(first, file + 1), file);
    if (passing_.contains(file)) bytes += inventory_.space_of(sizes_[file]);
  }
  release_files(first, SIZE_MAX);
  return bytes;
}

void JobCore::release_files(std::size_t first, std::size_t end) {
  passing_.erase(passing_.lower_bound(first), passing_.lower_bound(end));
}

std::uint64_t JobCore::missing_bytes(const Need& need) const {
  std::uint64_t bytes = need.other_bytes;
  for (const auto& [blob, size] : named_)
    bytes += inventory_.size_here(blob) ? 0 : inventory_.space_of(size);
  return bytes;
}

JobTable::Admission JobCore::admit(const Need& need) {
  WAGGLE_ASSERT(!has_failed());
  progress_->follow(nullptr);
  if (!keeps_blobs_) return JobTable::Admission::fetch;
  const std::uint64_t disk_room = inventory_.disk_room_bytes();
  if (need.tree_bytes > disk_room) return JobTable::Admission::no_room;
  const std::uint64_t bytes = missing_bytes(need);
  if (bytes == 0) return JobTable::Admission::fetch;
  if (bytes > inventory_.catalog().quota_bytes()) return JobTable::Admission::no_room;
  return table_.admit(id_, {need.version, bytes, need.is_temporary},
                      std::min(inventory_.quota_room_bytes(), disk_room - need.tree_bytes));
}

void JobCore::start(TimePoint now, std::size_t files_at_once, FileWindow::Positions others) {
  WAGGLE_ASSERT(files_at_once > 0);
  if (std::exchange(files_at_once_, files_at_once) > 0) return;
  progress_->begin_fetching();
  room_bytes_ = inventory_.room_bytes();
  window_.reset();
  // If not even the smallest file fits, a window would only make them run one by one.
  if (!keeps_blobs_ &&
      std::accumulate(sizes_.begin(), sizes_.end(), std::uint64_t{0}) > room_bytes_ &&
      std::ranges::min(sizes_) < room_bytes_)
    window_.emplace(now, room_bytes_, std::move(others));
}

std::optional<std::size_t> JobCore::poll_file(TimePoint now) {
  if (has_failed()) return std::nullopt;
  if (!retries_.empty() && retries_.begin()->first <= now)
    return retries_.extract(retries_.begin()).value().second;
  if (next_file_ == sizes_.size() || open_.size() >= files_at_once_) return std::nullopt;
  if (window_) {
    const bool is_open = window_->open(now, sizes_[next_file_]);
    release_files(0, window_->released_count());
    if (!is_open) return std::nullopt;
  }
  open_[next_file_] = {};
  return next_file_++;
}

std::optional<TimePoint> JobCore::poll_timeout() const {
  if (has_failed()) return std::nullopt;
  const auto waited = window_ ? window_->poll_timeout() : std::nullopt;
  if (retries_.empty()) return waited;
  return std::min(retries_.begin()->first, waited.value_or(TimePoint::max()));
}

void JobCore::resize(std::size_t file, std::uint64_t size) {
  if (sizes_.at(file) == size) return;
  progress_->take_back(std::exchange(open_.at(file).counted_bytes, 0));
  progress_->correct_size(std::exchange(sizes_[file], size), size);
}

void JobCore::count(TimePoint now, std::size_t file, std::uint64_t bytes, bool is_fetched) {
  const auto open = open_.find(file);
  if (open == open_.end() || progress_->has_ended()) return;
  bytes = std::min(bytes, sizes_[file] - open->second.counted_bytes);
  open->second.counted_bytes += bytes;
  if (is_fetched) return progress_->add_fetched(now + clock_offset_, bytes);
  progress_->add_present(bytes);
}

std::optional<Duration> JobCore::delay_after(TimePoint now, Retries& retries,
                                             const Trouble& trouble) {
  using Retry = Trouble::Retry;
  if (trouble.retry == Retry::never) return std::nullopt;
  if (trouble.pause > Duration::zero())
    return retries.after(now, Setback::throttled, trouble.pause);
  if (trouble.retry == Retry::once) return retries.after(now, Setback::refusal);
  if (trouble.retry != Retry::passing) {
    const auto delay = retries.after(now, Setback::brief);
    return delay && trouble.retry == Retry::at_once ? Duration::zero() : delay;
  }
  if (retries.failing_for(now) >= silent_retries_max && !std::exchange(has_told_of_retries_, true))
    progress_->warn(trouble.problem + "; trying again");
  return retries.after(now, Setback::passing);
}

void JobCore::end_attempt(TimePoint now, std::size_t file, const JobOutcome& outcome) {
  OpenFile& open = open_.at(file);
  if (outcome) {
    // Wrong bytes are progress too, but their trouble does not pass.
    if (outcome->retry == Trouble::Retry::passing && open.counted_bytes > open.furthest_bytes)
      open.retries.note_progress();
    open.furthest_bytes = std::max(open.furthest_bytes, open.counted_bytes);
    progress_->take_back(std::exchange(open.counted_bytes, 0));
    if (const auto delay = delay_after(now, open.retries, *outcome)) {
      if (outcome->pause == Duration::zero()) ++open.failure_count;
      retries_.emplace(now + *delay, file);
      return;
    }
    WAGGLE_ASSERT(!outcome->problem.empty());
    fail(*outcome);
  } else {
    count(now, file, sizes_[file], false);
  }
  open_.erase(file);
  if (window_) return window_->close(file);
  release_files(file, file + 1);
}

void JobCore::blob_changed(const Digest& blob) {
  const auto held = held_.find(blob);
  if (held == held_.end()) return;
  const bool is_here = inventory_.size_here(blob).has_value();
  if (std::exchange(held->second.is_here, is_here) && !is_here) lost_.insert(blob);
  if (is_here) lost_.erase(blob);
}

bool JobCore::is_idle() const {
  return has_failed() ? running_count() == 0
                      : open_.empty() && (files_at_once_ == 0 || next_file_ == sizes_.size());
}

void JobCore::end_round() {
  WAGGLE_ASSERT(is_idle());
  passing_.clear();
  if (window_) window_->end();
  sizes_.clear();
  named_.clear();
  open_.clear();
  retries_.clear();
  files_at_once_ = next_file_ = 0;
}

bool JobCore::runs_again(const Trouble& trouble) {
  if (trouble.retry != Trouble::Retry::at_once || is_second_run_ || is_unwanted_) fail(trouble);
  if (has_failed()) return false;
  is_second_run_ = true;
  is_finishing_ = false;
  lost_.clear();
  progress_->start_again();
  return true;
}

bool JobCore::stop(TimePoint now, const std::string& problem) {
  is_unwanted_ = true;
  if (is_finishing_) return false;
  fail(problem);
  end(now);
  return true;
}

void JobCore::end(TimePoint now) {
  if (progress_->has_ended()) return;
  WAGGLE_ASSERT(has_failed() || is_idle());
  passing_.clear();
  // A job that finds its blobs cached does not read them, and yet has used them.
  for (const auto& [blob, held] : held_) {
    if (!has_failed()) inventory_.touch(now, blob);
  }
  held_.clear();
  progress_->end(now + clock_offset_);
}

}  // namespace waggle::node
