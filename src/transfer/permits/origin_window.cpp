// Counting open requests, feeding the meter and the limit, and sizing requests.
#include "transfer/permits/origin_window.hpp"

#include "base/limits.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

/// A connection then spends a ninth of its time waiting for responses.
constexpr int latencies_per_part = 8;

}  // namespace

void OriginWindow::count(TimePoint now, const Open& open, bool is_added) {
  const auto add = [is_added](auto& sum, std::uint64_t amount) {
    sum = is_added ? sum + amount : sum - amount;
  };
  add(buffer_bytes_, open.request.buffer_bytes);
  if (!open.request.is_bulk) return;
  add(bulk_, 1);
  add(receiving_, open.is_answered ? 1 : 0);
  receiving_peak_ = std::max(receiving_peak_, receiving_);
  meter_.set_requests(now, bulk_, receiving_);
}

void OriginWindow::opened(TimePoint now, FetchId id, const Request& request) {
  const Open open{request, now, false,
                  request.is_bulk && !request.is_continued && ramp_.is_starting};
  if (open.is_awaited) {
    ++ramp_.added;
    ++ramp_.awaited;
  }
  open_.emplace(id, open);
  count(now, open, true);
}

void OriginWindow::stop_awaiting(TimePoint now, Open& open) {
  if (!open.is_awaited) return;
  if (is_ramping()) meter_.restart(now);
  open.is_awaited = ramp_.is_starting = false;
  --ramp_.awaited;
}

void OriginWindow::answered(TimePoint now, FetchId id, const Request& request) {
  const auto found = open_.find(id);
  if (found == open_.end()) return;
  Open& open = found->second;
  // New connections and logins take longer, so the estimate falls at once and rises slowly.
  const Duration took = now - open.began;
  if (!request.is_continued)
    latency_ = std::min(took, latency_.value_or(took) + (took - latency_.value_or(took)) / 16);
  count(now, open, false);
  open.request = request;
  open.is_answered = true;
  open.answered = open.last_bytes = now;
  count(now, open, true);
  stop_awaiting(now, open);
}

void OriginWindow::measure_pace(TimePoint now, Open& open, std::uint64_t bytes) {
  if (!open.is_answered) return;
  body_bytes_ += static_cast<double>(bytes);
  body_seconds_ += to_seconds(now - std::exchange(open.last_bytes, now));
  if (body_bytes_ < tuning_.pace_bytes_max && body_seconds_ < to_seconds(tuning_.pace_time_max))
    return;
  body_bytes_ /= 2;
  body_seconds_ /= 2;
}

std::optional<double> OriginWindow::measured_rate() const {
  if (body_bytes_ < tuning_.pace_bytes_min && body_seconds_ < to_seconds(tuning_.round_min))
    return std::nullopt;
  return body_bytes_ / std::max(body_seconds_, 1e-4);
}

content::OriginPace OriginWindow::pace() const {
  if (const auto rate = measured_rate()) return {latency(), *rate};
  return {latency_.value_or(heard_pace_.latency), heard_pace_.rate};
}

bool OriginWindow::received(TimePoint now, FetchId id, std::uint64_t bytes, bool is_behind) {
  delivering_until_ = now + tuning_.quota_wait_max;
  const auto found = open_.find(id);
  if (bytes == 0 || found == open_.end()) return false;
  measure_pace(now, found->second, bytes);
  if (!found->second.request.is_bulk) return false;
  const bool was_ending = is_sole_request_ending();
  std::uint64_t& left = found->second.request.bytes;
  left -= std::min(left, bytes);
  found->second.received += bytes;
  // A continued response begins with what has piled up in the socket.
  const bool is_timed = left == 0 && !found->second.request.is_continued;
  if (is_timed && now > found->second.answered)
    body_rate_ =
        static_cast<double>(found->second.received) / to_seconds(now - found->second.answered);
  const bool has_room = !was_ending && is_sole_request_ending();
  const Duration latency = latency_.value_or(Duration());
  const auto are_short = [&] {
    return bytes_in(latencies_per_part * latency) == limits::extent_bytes;
  };
  // Bodies that come in a fraction of the latency would take many requests to fill the first round.
  if (!rate_ && is_timed && now - found->second.began < latency + latency / 4) {
    rate_ = static_cast<double>(limits::extent_bytes) / to_seconds(latency);
    meter_.set_requests_short(true);
  }
  const auto sample = meter_.add_fetched(now, bytes, latency, is_behind);
  if (!sample) return has_room;
  const bool were_short = are_short();
  rate_ = sample->request_rate();
  peak_rate_ = std::max(peak_rate_, *rate_);
  meter_.set_requests_short(are_short());
  // A round without the waits for responses cannot be compared with the rounds that follow.
  if (is_ramping() || (are_short() && !were_short)) return has_room;
  const std::uint32_t before = limit_.limit();
  std::set<SwarmId> blobs;
  for (const auto& [other, open] : open_) {
    if (open.request.is_bulk) blobs.insert(open.request.swarm);
  }
  const std::uint64_t buffer_bytes = std::max<std::uint64_t>(1, found->second.request.buffer_bytes);
  limit_.set_ceiling(std::min<std::uint64_t>(requests_max_, bulk_memory() / buffer_bytes));
  limit_.update(now, *sample, static_cast<std::uint32_t>(blobs.size()));
  if (limit_.limit() <= before) return has_room;
  ramp_ = {.is_starting = true};
  for (auto& [other, open] : open_) open.is_awaited = false;
  return true;
}

void OriginWindow::closed(TimePoint now, FetchId id) {
  const auto found = open_.find(id);
  if (found == open_.end()) return;
  stop_awaiting(now, found->second);
  count(now, found->second, false);
  open_.erase(found);
}

void OriginWindow::relayed(TimePoint now, std::uint64_t bytes) {
  delivering_until_ = now + tuning_.quota_wait_max;
  meter_.add_relayed(bytes);
}

TimePoint OriginWindow::next_attempt(TimePoint now) {
  last_attempt_ = std::max(last_attempt_, now) + quota_backoff_.next_delay();
  return last_attempt_ = std::min(last_attempt_, now + tuning_.quota_wait_max / 3);
}

bool OriginWindow::is_one_request_quicker(std::uint64_t bytes) const {
  const double rate = body_rate_ > 0 ? body_rate_ : rate_.value_or(0);
  return limit_.limit() == 1 && latency() >= tuning_.round_min &&
         static_cast<double>(bytes) <= rate * to_seconds(tuning_.search_latencies * latency());
}

// If far fewer requests are left than the origin has served at once, it limits their rate rather
// than their number.
void OriginWindow::refused(TimePoint now) {
  if (!has_quota(now)) quota_backoff_.reset();
  refusal_known_until_ = now + tuning_.refusal_known_for;
  const bool are_few = open_.size() <= tuning_.client_blobs &&
                       (has_quota(now) || 2 * open_.size() < receiving_peak_);
  refused_above_.reset();
  if (open_.empty() || are_few) {
    quota_until_ = now + tuning_.quota_known_for;
  } else {
    refused_above_ = open_.size();
  }
  limit_.cap(now, static_cast<std::uint32_t>(refused_above_.value_or(1)));
}

void OriginWindow::refused_elsewhere(TimePoint now) {
  refusal_known_until_ = now + tuning_.refusal_known_for;
  if (bulk_ > 0) limit_.cap(now, static_cast<std::uint32_t>(bulk_ - 1));
}

void OriginWindow::set_starving(SwarmId swarm, bool is_starving) {
  if (is_starving) {
    starving_.insert(swarm);
  } else {
    starving_.erase(swarm);
  }
}

bool OriginWindow::set_claiming(SwarmId swarm, bool is_claiming) {
  if (!is_claiming) {
    claiming_.erase(swarm);
  } else if (claiming_.size() < std::max(requests_max_, tuning_.claiming_blobs_min)) {
    claiming_.insert(swarm);
  }
  return claiming_.contains(swarm);
}

bool OriginWindow::is_sole_request_ending() const {
  // After a collapse its successor would count as an excess, and be canceled.
  if (bulk_ != 1 || receiving_ != 1 || limit_.limit() != 1 || limit_.has_collapsed()) return false;
  const auto sole =
      std::ranges::find_if(open_, [](const auto& entry) { return entry.second.request.is_bulk; });
  return sole->second.request.bytes <= bytes_in(latency_.value_or(Duration()));
}

std::size_t OriginWindow::requests_max(TimePoint now) const {
  return std::min<std::size_t>(requests_max_, limits_connections(now) ? *refused_above_ : SIZE_MAX);
}

bool OriginWindow::admits_blob(TimePoint now, std::uint64_t buffer_bytes,
                               std::size_t promised) const {
  return open_.size() + promised < requests_max(now) &&
         buffer_bytes_ + buffer_bytes <= tuning_.buffer_bytes_max;
}

std::size_t OriginWindow::room(TimePoint now, std::uint64_t buffer_bytes,
                               std::uint64_t other_bytes) const {
  const auto left = [](std::uint64_t most, std::uint64_t used) {
    return most - std::min(most, used);
  };
  const std::uint64_t memory = left(bulk_memory(), buffer_bytes_ + other_bytes);
  return std::min({left(limit_.limit(), is_sole_request_ending() ? 0 : bulk_),
                   memory / buffer_bytes,
                   left(requests_max(now), open_.size() + starving_.size())});
}

std::uint64_t OriginWindow::bytes_in(Duration time) const {
  const double bytes = rate_.value_or(0) * to_seconds(time);
  return static_cast<std::uint64_t>(std::min(bytes, static_cast<double>(limits::extent_bytes)));
}

std::uint64_t OriginWindow::unread_bytes_max() const {
  const auto bytes = static_cast<std::uint64_t>(peak_rate_ * to_seconds(tuning_.round_min));
  // A connection that never filled a round is limited by the origin, and is read as it arrives.
  return bytes < tuning_.round_bytes_min ? 0 : bytes;
}

// Requests get shorter towards a blob's end, so that they end together.
std::uint64_t OriginWindow::part_bytes(std::uint64_t missing_bytes) const {
  if (!rate_) return limits::chunk_bytes_max;
  if (limit_.is_link_bound()) return limits::extent_bytes;
  const Duration latency = latency_.value_or(Duration());
  const std::uint64_t shortest = bytes_in(std::max(tuning_.round_min, 2 * latency));
  // If a link is the bottleneck, the added requests hold up the one that readers wait for.
  if (limit_.is_first_probe()) return std::max<std::uint64_t>(1, 2 * shortest);
  const std::uint64_t longest = bytes_in(std::max(tuning_.part_time, latencies_per_part * latency));
  return std::max(
      {tuning_.part_bytes_min, shortest, std::min(longest, missing_bytes / limit_.limit())});
}

// A quota shows only when it is used up. Tails are therefore longer, and so fewer, while a client
// may have further blobs queued that will each need a request.
std::optional<std::uint64_t> OriginWindow::tail_bytes(TimePoint now) const {
  const std::size_t blobs = std::clamp<std::size_t>(claiming_.size(), 1, tuning_.client_blobs);
  if (!rate_ || limit_.limit() == 1 || (blobs > 1 && has_refused(now))) return std::nullopt;
  if (blobs == 1 && limit_.is_first_probe()) return part_bytes(0);
  const Duration time = static_cast<int>(blobs) * tuning_.part_time;
  return std::max(tuning_.part_bytes_min, bytes_in(std::max(time, latencies_per_part * latency())));
}

std::uint64_t OriginWindow::lead_part_bytes() const {
  if (!rate_) return limits::chunk_bytes_max;
  return std::max(tuning_.part_bytes_min, bytes_in(tuning_.part_time / 2));
}

// A second request can only start one latency later, and pays only if the first lasts longer.
std::uint64_t OriginWindow::first_part_bytes() const {
  const std::uint64_t bytes =
      std::max<std::uint64_t>(1, bytes_in(3 * latency_.value_or(Duration())));
  return (bytes + limits::chunk_bytes_max - 1) / limits::chunk_bytes_max * limits::chunk_bytes_max;
}

}  // namespace waggle::transfer
