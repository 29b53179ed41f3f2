// How far the node that fetches a blob may be ahead of those that get it from there. For the swarm;
// docs/design/relay.md.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

namespace waggle::transfer {

/// Hops take whatever comes, so queues that grow behind the first one tell the fetcher nothing, and
/// on full links they stay to the end. Its peers say which chunks have reached them; no more are
/// under way to the median peer than have ever left in `span` or fit in `bytes_max`, those of other
/// nodes that fetch counted in: they take the same links. O(peers + window) a call.
/// @source Jacobson 1988: a window that acknowledgements move
class FetchWindow {
 public:
  FetchWindow() = default;
  explicit FetchWindow(const SwarmTuning::FetchWindow& tuning) : tuning_(&tuning) {}

  /// The whole chunk has left.
  void departed(TimePoint now, ChunkIndex chunk, std::uint64_t chunk_bytes) {
    add(now, chunk, chunk_bytes);
  }
  /// A chunk that another node fetches begins to come here.
  void passes(TimePoint now, std::uint64_t chunk_bytes) { add(now, std::nullopt, chunk_bytes); }
  /// `peer` says that it has the chunk.
  void arrived(TimePoint now, const NodeId& peer, ChunkIndex chunk) {
    const auto one = std::ranges::find(recent_, std::optional(chunk), &Departure::chunk);
    if (one == recent_.end()) return;
    reached_[peer] = std::max(reached_[peer], one->number);
    look(now);
  }
  void forget(TimePoint now, const NodeId& peer) {
    if (reached_.erase(peer) > 0) look(now);
  }
  /// Upstream is to wait.
  [[nodiscard]] bool is_full(TimePoint now) const {
    return full_since_ && now - *full_since_ < tuning_->wait_max;
  }

 private:
  struct Departure {
    std::optional<ChunkIndex> chunk;  ///< none: another node's, of which peers need not tell
    TimePoint at{};
    std::uint64_t number = 0;
  };

  void add(TimePoint now, std::optional<ChunkIndex> chunk, std::uint64_t chunk_bytes) {
    const std::uint64_t widest = tuning_->bytes_max / chunk_bytes;
    recent_.push_front({chunk, now, ++departed_});
    if (recent_.size() > 4 * widest) recent_.pop_back();
    const auto older = std::ranges::partition_point(
        recent_, [&](const Departure& one) { return now - one.at < tuning_->span; });
    const auto in_span = static_cast<std::uint64_t>(older - recent_.begin());
    width_ = std::max(width_, std::min(in_span, widest));
    if (full_since_ && now - *full_since_ >= tuning_->wait_max) reached_.clear();
    look(now);
  }
  void look(TimePoint now) {
    std::size_t last = width_;  // the last own one that should have arrived
    while (last < recent_.size() && !recent_[last].chunk) ++last;
    const std::uint64_t due = last < recent_.size() ? recent_[last].number : 0;
    const auto behind =
        std::ranges::count_if(reached_, [&](const auto& entry) { return entry.second < due; });
    if (reached_.size() < tuning_->peers_min ||
        2 * static_cast<std::size_t>(behind) <= reached_.size()) {
      full_since_.reset();
    } else if (!full_since_) {
      full_since_ = now;
    }
  }

  const SwarmTuning::FetchWindow* tuning_ = &default_swarm_tuning.fetch_window;
  std::deque<Departure> recent_;  ///< the newest first
  std::uint64_t departed_ = 0;
  std::uint64_t width_ = tuning_->chunks_min;
  std::map<NodeId, std::uint64_t> reached_;  ///< the last departure that each peer has
  std::optional<TimePoint> full_since_;
};

}  // namespace waggle::transfer
