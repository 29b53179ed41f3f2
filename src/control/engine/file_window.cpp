// Open files take up to half of the room, and a quarter stays free for other downloads.
#include "control/engine/file_window.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"

#include <algorithm>

namespace waggle::node {

bool FileWindow::open(TimePoint now, std::uint64_t size) {
  if (open_bytes_ > 0 && open_bytes_ + size > room_bytes_ / 2) return false;
  while (!files_.empty() && kept_bytes_ + size > room_bytes_ / 4 * 3) {
    if (files_.front().is_open || must_keep_oldest(now)) return false;
    release_oldest();
  }
  files_.push_back({size});
  kept_bytes_ += size;
  open_bytes_ += size;
  return true;
}

void FileWindow::close(std::size_t number) {
  File& file = files_.at(number - first_number_);
  WAGGLE_ASSERT(file.is_open);
  file.is_open = false;
  has_news_ = true;
  open_bytes_ -= file.size;
  for (std::size_t i = finished_count_ - first_number_; i < files_.size() && !files_[i].is_open;
       ++i, ++finished_count_)
    position_ += files_[i].size;
}

void FileWindow::end() {
  while (!files_.empty()) release_oldest();
  position_ = limits::blob_bytes_max;
  told_.reset();
  is_waiting_ = false;
}

std::optional<std::uint64_t> FileWindow::take_position() {
  if (told_ && position_ - *told_ <= (is_waiting_ ? 0 : room_bytes_ / 16)) return std::nullopt;
  told_ = position_;
  return std::min(position_, limits::blob_bytes_max);
}

std::optional<TimePoint> FileWindow::poll_timeout() const {
  if (!is_waiting_) return std::nullopt;
  return asked_at_ + (has_news_ ? ask_period : std::max(ask_period, patience_left(asked_at_)));
}

bool FileWindow::must_keep_oldest(TimePoint now) {
  if (is_waiting_ && now - asked_at_ < ask_period) return true;
  if (is_waiting_ && was_idle_) waited_ += now - asked_at_;
  asked_at_ = now;
  has_news_ = false;
  was_idle_ = open_bytes_ == 0;
  // A node that is further behind has missed a file already, and fetches on its own.
  const auto needs_it = [this](std::uint64_t position) {
    return position >= begin_ && position < begin_ + files_.front().size;
  };
  is_waiting_ = patience_left(now) > Duration::zero() && std::ranges::any_of(others_(), needs_it);
  return is_waiting_;
}

void FileWindow::release_oldest() {
  const File& file = files_.front();
  begin_ += file.size;
  kept_bytes_ -= file.size;
  files_.pop_front();
  ++first_number_;
}

}  // namespace waggle::node
