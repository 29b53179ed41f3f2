// Activity, lag measurement and replay accounting of one replica.
#include "gossip/replica/replica.hpp"

namespace waggle::gossip {

bool Replica::is_active(TimePoint now) const {
  if (!last_record_at || now - *last_record_at >= active_time) return false;
  return !hole_since || now - *hole_since < hole_time;
}

void Replica::start_lag_sample(TimePoint now, const LogSlice& slice) {
  const bool is_new = slice.age && slice.first_seq > log.seq();
  const bool pending = append_time && !append_time->done;
  if (is_new && !pending) append_time = AppendTime{slice.first_seq, now - *slice.age, false};
}

std::optional<Duration> Replica::take_lag_sample(TimePoint now) {
  if (!append_time || append_time->done || append_time->seq > log.seq()) return std::nullopt;
  append_time->done = true;
  if (append_time->at < up_since) return std::nullopt;
  return now - append_time->at;
}

void Replica::count_replayed(std::uint64_t hash, bool added) {
  replay->facts_hash ^= hash;
  replay->id_count = added ? replay->id_count + 1 : replay->id_count - 1;
}

}  // namespace waggle::gossip
