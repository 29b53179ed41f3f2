// Compares the time that the readers' missing bytes take from the holders and from the origin.
#include "transfer/origin/slow_holders.hpp"
#include "transfer/offers/link_rates.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

SlowHolders::SlowHolders(const BlobState& blob, const ReaderSet& readers,
                         const CandidateSet& candidates, const UpstreamStatus& upstream,
                         ChunkSources& sources, const OriginRequests& requests, PeerPaces& paces,
                         const SwarmTuning::SlowHolders& tuning)
    : blob_(blob),
      readers_(readers),
      candidates_(candidates),
      upstream_(upstream),
      sources_(sources),
      requests_(requests),
      paces_(paces),
      tuning_(tuning) {}

bool SlowHolders::has_choice() const {
  return candidates_.has_holders() && blob_.server().starts_with("http") &&
         !blob_.is_recovering() && (!upstream_.is_denied() || is_transient(blob_.key()));
}

void SlowHolders::ask(TimePoint now) {
  if (!began_with_holders_) began_with_holders_ = candidates_.has_holders();
  if (!has_choice() || candidates_.holders().size() > tuning_.asked_max) return;
  for (const NodeId& holder : candidates_.holders()) paces_.ask(now, holder, blob_.server());
}

void SlowHolders::tick(TimePoint now) {
  if (!has_choice() && !sources_.are_holders_slow()) return;
  if (began_with_holders_ == true && !sources_.are_holders_slow()) measure(now);
  if (readers_.is_any_blocked()) ask(now);
  judge(now);
}

// All of the node's blobs count, because they share its link and often their holders. A sample
// without bytes shows a stall, which has its own timeout.
void SlowHolders::measure(TimePoint now) {
  const Duration elapsed = now - std::exchange(ticked_, now);
  if (!bytes_before_) {
    bytes_before_ = paces_.received_bytes();
    return;
  }
  if (readers_.is_any_blocked()) waited_ += std::min(elapsed, tuning_.sample_time / 4);
  const std::uint64_t bytes = paces_.received_bytes() - *bytes_before_;
  if (waited_ < tuning_.sample_time || bytes == 0) return;
  rates_ = {rates_[1], static_cast<double>(bytes) / to_seconds(std::exchange(waited_, {}))};
  bytes_before_ = paces_.received_bytes();
}

std::optional<double> SlowHolders::holder_rate(TimePoint now) const {
  std::optional<double> rate = 0;
  for (const NodeId& holder : candidates_.holders()) {
    const auto limit = paces_.upload_limit(now, holder);
    rate = rate && limit ? std::optional(*rate + *limit) : std::nullopt;
  }
  if (rates_[0] == 0) return rate;
  const double measured = std::max(rates_[0], rates_[1]);
  return std::min(measured, rate.value_or(measured));
}

// What a slow holder says about the origin was limited by its own link.
bool SlowHolders::are_links_slow(std::uint64_t bytes) const {
  if (!has_choice()) return false;
  const StatusBoard& board = candidates_.board();
  double rate = 0;
  for (const NodeId& holder : candidates_.holders()) {
    if (!is_slower(board.of(holder), board.own())) return false;
    rate += static_cast<double>(board.of(holder).rate);
  }
  // The holders must also send what the peers want.
  const auto load = static_cast<double>(std::max(bytes, sources_.wanted_bytes()));
  const bool is_long =
      sources_.are_holders_slow() || load > rate * to_seconds(tuning_.assumed.latency);
  return is_long &&
         1.5 * rate <= std::min(static_cast<double>(board.own().rate), tuning_.origin_rate_max);
}

bool SlowHolders::judge(TimePoint now) {
  const std::uint64_t bytes = blob_.is_file_open() ? readers_.missing_bytes() : 0;
  if (bytes == 0) return false;
  const bool was_slow = sources_.are_holders_slow();

  const auto rate = has_choice() ? holder_rate(now) : std::nullopt;
  content::OriginPace origin = requests_.window().pace();
  if (origin.rate == 0) origin = tuning_.assumed;
  // Without waggle the wanters would share the origin. Once it is in use, all requests count.
  const std::size_t wanters =
      1 + count_values(candidates_.all(),
                       [](const PeerCandidate& candidate) { return !candidate.holder; });
  origin.rate =
      was_slow ? origin.rate * static_cast<double>(std::max<std::size_t>(1, requests_.open_count()))
               : std::min(origin.rate, tuning_.origin_rate_max) / static_cast<double>(wanters);
  origin.rate = std::min(origin.rate, static_cast<double>(paces_.own_limit()));
  if (const NodeStatus& own = candidates_.board().own(); own.is_slow)
    origin.rate = std::min(origin.rate, static_cast<double>(own.rate));
  const Duration from_origin =
      origin.latency + (was_slow ? origin.time_for(bytes) * 5 / 4
                                 : tuning_.gain_min + tuning_.factor * origin.time_for(bytes));
  const bool is_slow = are_links_slow(bytes) ||
                       (rate && static_cast<double>(bytes) / *rate > to_seconds(from_origin));
  sources_.set_holders_slow(is_slow);
  return is_slow != was_slow;
}

}  // namespace waggle::transfer
