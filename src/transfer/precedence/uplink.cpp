// A taker that is no prefetch ignores a YIELD, so this node need not know which ones are.
#include "transfer/precedence/uplink.hpp"

#include "transfer/precedence/precedence_message.hpp"

namespace waggle::transfer {

void Uplink::requested(TimePoint now, const NodeId& peer, const SwarmTag& tag,
                       std::uint64_t bytes) {
  if (now - swept_at_ >= tuning_.trial_time && !is_pausing(now)) {
    std::erase_if(takers_,
                  [this](const auto& entry) { return entry.second.requested_at < swept_at_; });
    swept_at_ = now;
  }
  if (takers_.size() >= takers_max && !takers_.contains({peer, tag})) return;
  Taker& taker = takers_[{peer, tag}];
  taker.requested_at = now;
  (now < taker.awaited_until ? awaited_ : others_).add(now, bytes);
}

void Uplink::awaited(TimePoint now, const NodeId& peer, const SwarmTag& tag) {
  const auto found = takers_.find({peer, tag});
  if (found == takers_.end()) return;
  found->second.awaited_until = now + tuning_.trial_time;
  trial_.reader_waits(now);
  if (now - judged_at_ < tuning_.notice_time / 3) return;
  judged_at_ = now;
  // In a relay, a node sends about as much as it receives.
  if (!trial_.update(now, awaited_.at(now), others_.at(now) + downlink_.prefetch_rate(now))) return;
  pauses_until_ = now + tuning_.notice_time;
  for (const auto& [key, taker] : takers_) {
    if (taker.awaited_until <= taker.requested_at)
      out_.emit(SendClaim{key.first,
                          PrecedenceMessage{PrecedenceMessage::Kind::yield, key.second}.encode()});
  }
}

}  // namespace waggle::transfer
