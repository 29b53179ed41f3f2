// A range is added, then started, and at last waited for, oldest first.
#include "cache/io/write_back_driver.hpp"

#include <utility>

namespace waggle::cache {

void WriteBack::add(std::uint64_t offset, std::uint64_t size) {
  if (size == 0) return;  // to the kernel, that is the whole rest of the file
  const std::lock_guard lock(mutex_);
  if (!added_.empty() && added_.back().offset + added_.back().size == offset) {
    added_.back().size += size;
  } else {
    added_.push_back({offset, size});
  }
  added_bytes_ += size;
  unwritten_bytes_ += size;
}

bool WriteBack::is_due() const {
  const std::lock_guard lock(mutex_);
  return added_bytes_ >= step_bytes || unwritten_bytes_ > unwritten_bytes_max;
}

Result<void> WriteBack::run(const File& file) {
  std::unique_lock lock(mutex_);
  const std::vector<Range> added = std::exchange(added_, {});
  added_bytes_ = 0;
  started_.insert(started_.end(), added.begin(), added.end());
  lock.unlock();
  // A range that fails to start fails again when it is waited for, or in the sync.
  for (const Range& range : added)
    static_cast<void>(file.ops().write_back(file.descriptor(), range.offset, range.size, false));
  const std::lock_guard waiting(wait_mutex_);
  lock.lock();
  while (outcome_ && !started_.empty() && unwritten_bytes_ > unwritten_bytes_max - step_bytes) {
    const Range oldest = started_.front();
    started_.pop_front();
    lock.unlock();
    outcome_ = file.ops().write_back(file.descriptor(), oldest.offset, oldest.size, true);
    lock.lock();
    unwritten_bytes_ -= oldest.size;
  }
  return outcome_;
}

Result<void> WriteBack::sync(const File& file) const {
  const std::lock_guard waiting(wait_mutex_);
  return outcome_ ? file.sync() : outcome_;
}

}  // namespace waggle::cache
