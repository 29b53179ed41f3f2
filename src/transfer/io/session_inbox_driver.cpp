// One list under a mutex; at most one delivery and one timer are under way.
#include "transfer/io/session_inbox_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"

#include <boost/asio/dispatch.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <utility>

namespace waggle::transfer {

SessionInbox::SessionInbox(boost::asio::any_io_executor home, const InboxTuning& tuning,
                           Receiver receiver)
    : home_(std::move(home)), tuning_(tuning), receiver_(std::move(receiver)) {}

void SessionInbox::add(std::vector<SessionEvent>& events,
                       const boost::asio::any_io_executor& caller) {
  if (events.empty()) return;
  const bool is_home = caller == home_;
  std::unique_lock lock(mutex_);
  if (is_closed_) return events.clear();
  const TimePoint now = steady_now();
  if (events_.empty()) oldest_ = now;
  for (SessionEvent& event : events) {
    if (count(event, is_home)) is_due_ = true;
    events_.push_back(std::move(event));
  }
  events.clear();
  if (bytes_ >= tuning_.bytes_max / 2) is_due_ = true;
  if (is_due_) return wake(std::move(lock));
  if (!std::exchange(is_watched_, true)) watch(caller, oldest_ + tuning_.delay_max);
}

bool SessionInbox::count(const SessionEvent& event, bool is_home) {
  bytes_ += sizeof(SessionEvent);
  const auto* left = std::get_if<PayloadLeft>(&event.what);
  const auto* payload = std::get_if<PayloadReceived>(&event.what);
  if (left != nullptr) return is_home || left->header.relayed;
  if (const auto* control = std::get_if<ControlReceived>(&event.what))
    bytes_ += control->message.size();
  if (payload == nullptr) return true;
  bytes_ += payload->header.length;
  // A shorter frame ends a blob.
  if (payload->header.relayed || payload->header.length < limits::block_bytes) return true;
  const auto hold = holds_.find(event.session);
  return hold == holds_.end() || ++hold->second.blocks >= hold->second.blocks_max;
}

bool SessionInbox::is_full() const {
  const std::lock_guard lock(mutex_);
  return bytes_ >= tuning_.bytes_max;
}

void SessionInbox::wait_for_room(std::function<void()> resume) {
  std::unique_lock lock(mutex_);
  if (is_closed_) return;
  if (bytes_ >= tuning_.bytes_max) return paused_.push_back(std::move(resume));
  lock.unlock();
  resume();
}

// Half of the requests stay under way while the core handles the answers to the other half.
void SessionInbox::expect(SessionId session, std::size_t frames) {
  const std::size_t blocks_max = std::min(frames / 2, tuning_.blocks_max);
  std::unique_lock lock(mutex_);
  Hold& hold = holds_[session];
  hold.blocks_max = blocks_max;
  if (hold.blocks > 0 && hold.blocks >= blocks_max) is_due_ = true;
  if (blocks_max <= 1) holds_.erase(session);
  if (is_due_ && !std::exchange(is_awake_, true))
    post_task(home_, [self = shared_from_this()] { self->deliver(); });
}

void SessionInbox::close() {
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  events_.clear();
  paused_.clear();
}

void SessionInbox::wake(std::unique_lock<std::mutex> lock) {
  if (std::exchange(is_awake_, true)) return;
  lock.unlock();
  boost::asio::dispatch(home_, [self = shared_from_this()] { self->deliver(); });
}

void SessionInbox::watch(const boost::asio::any_io_executor& executor, TimePoint until) {
  const auto timer = std::make_shared<boost::asio::steady_timer>(executor, until - steady_now());
  on_timer(*timer, [self = shared_from_this(), timer](boost::system::error_code) {
    self->check_delay(timer->get_executor());
  });
}

void SessionInbox::check_delay(const boost::asio::any_io_executor& executor) {
  std::unique_lock lock(mutex_);
  const TimePoint until = oldest_ + tuning_.delay_max;
  if (!events_.empty() && steady_now() < until) return watch(executor, until);
  is_watched_ = false;
  if (events_.empty()) return;
  is_due_ = true;
  wake(std::move(lock));
}

void SessionInbox::deliver() {
  std::unique_lock lock(mutex_);
  delivering_.swap(events_);
  bytes_ = 0;
  is_due_ = false;
  for (auto& [session, hold] : holds_) hold.blocks = 0;
  const auto paused = std::exchange(paused_, {});
  lock.unlock();
  for (const auto& resume : paused) resume();
  if (!delivering_.empty()) receiver_(delivering_);
  delivering_.clear();
  lock.lock();
  // Posted, so that timers and other sockets get their turn between two batches.
  is_awake_ = is_due_;
  if (is_awake_) post_task(home_, [self = shared_from_this()] { self->deliver(); });
}

}  // namespace waggle::transfer
