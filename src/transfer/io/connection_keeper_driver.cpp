// One timer for all sessions.
#include "transfer/io/connection_keeper_driver.hpp"

#include "base/io/async_driver.hpp"

#include <utility>

namespace waggle::transfer {

ConnectionKeeper::ConnectionKeeper(const boost::asio::any_io_executor& executor,
                                   const ConnectionTuning& tuning, Changed changed)
    : tuning_(tuning), changed_(std::move(changed)), counts_(tuning), timer_(executor) {}

void ConnectionKeeper::watch(const std::shared_ptr<SessionHandle>& session) {
  if (!watched_.try_emplace(session->id(), session).second) return;
  static_cast<void>(session->sample());  // what was sent earlier does not count
  if (watched_.size() > 1) return;
  sampled_at_ = steady_now();
  wait();
}

void ConnectionKeeper::stop() {
  watched_.clear();
  timer_.cancel();
}

void ConnectionKeeper::wait() {
  timer_.expires_after(counts_.is_dialling() ? tuning_.round_min / 4 : tuning_.round_min);
  on_timer(timer_, [weak = weak_from_this()](boost::system::error_code error) {
    if (const auto self = weak.lock(); self && !error) self->sample_all();
  });
}

void ConnectionKeeper::sample_all() {
  const TimePoint now = steady_now();
  for (const auto& [id, session] : watched_) counts_.add(now, id, session->sample());
  counts_.update(now, now - std::exchange(sampled_at_, now));
  std::erase_if(watched_, [&](const auto& entry) {
    const auto& [id, session] = entry;
    const bool is_over = session->closed() || counts_.is_idle(now, id);
    if (is_over) counts_.forget(id);
    if (session->want_connections(counts_.wanted(id))) changed_(session);
    return is_over;
  });
  if (!watched_.empty()) wait();
}

}  // namespace waggle::transfer
