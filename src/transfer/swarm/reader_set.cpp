// ReaderSet: the local readers of one blob.
#include "transfer/swarm/reader_set.hpp"

#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

namespace waggle::transfer {
namespace {

// In a large cluster the delay is skewed so that about one node comes early, and its fetch may
// spare the others theirs (Nonnenmacher and Biersack 1999, "Scalable feedback for large groups":
// exponential timers).
Duration draw_patience(const LocalNode& node, Prng& prng) {
  const auto& tuning = node.tuning().readers;
  if (!node.is_cluster_large())
    return tuning.bypass_after + random_delay(prng, tuning.bypass_jitter);
  const auto n = static_cast<double>(node.view().registrar_candidates().size());
  return tuning.bypass_after + from_seconds(to_seconds(tuning.bypass_jitter) *
                                            std::log1p((n - 1) * prng.unit()) / std::log(n));
}

}  // namespace

ReaderSet::ReaderSet(const LocalNode& node, const BlobState& blob, Prng& prng)
    : node_(node),
      blob_(blob),
      prng_(prng),
      patience_(draw_patience(node, prng)),
      picker_(node.tuning().picker) {}

void ReaderSet::add(TimePoint now, ReaderId id, std::uint64_t offset, bool lazy, std::size_t rivals,
                    std::uint64_t end) {
  if (id == prefetch_reader) {
    readers_[id] = {
        .offset = UINT64_MAX, .waiting_since = now, .verified_since = now, .lazy = lazy};
    return;
  }
  const std::uint64_t bytes = end - std::min(end, offset);
  asked_.bytes += bytes;
  asked_.continued_bytes = std::exchange(asked_.last_end, end) == offset && offset > 0
                               ? asked_.continued_bytes + bytes
                               : 0;
  if (end == 0 || asked_.continued_bytes >= tuning().sequential_bytes) asked_.wants_all = true;
  SwarmReader& added = readers_[id];
  added = {.offset = offset,
           .waiting_since = now,
           .verified_since = now,
           .lazy = lazy,
           .patience = patience_,
           .end = end + tuning().read_ahead_factor * asked_.continued_bytes};
  if (lazy) {
    const Duration jitter =
        std::min<Duration>(tuning().lazy_jitter_max, tuning().lazy_jitter_per_peer * rivals);
    added.patience = random_delay(prng_, jitter + Duration(1));
  }
  update_windows();
}

void ReaderSet::move(TimePoint now, ReaderId id, std::uint64_t offset) {
  const auto it = readers_.find(id);
  if (it == readers_.end() || it->second.offset == offset) return;
  it->second.offset = offset;
  it->second.waiting_since = it->second.verified_since = now;
  update_windows();
}

std::optional<SwarmReader> ReaderSet::remove(ReaderId id) {
  const auto removed = readers_.extract(id);
  if (removed.empty()) return std::nullopt;
  update_windows();
  return removed.mapped();
}

void ReaderSet::update_windows() {
  if (!blob_.size()) return;
  std::vector<PlaybackWindow> windows;
  for (const auto& [id, reader] : readers_) {
    const auto window = PlaybackWindow::at(blob_.layout(), reader.offset, node_.tuning().picker);
    if (window.first < window.end) windows.push_back(window);
  }
  std::ranges::sort(windows, {}, &PlaybackWindow::first);
  const auto repeated = std::ranges::unique(windows, {}, &PlaybackWindow::first);
  windows.erase(repeated.begin(), repeated.end());
  if (windows.size() > tuning().windows_max) windows.resize(tuning().windows_max);
  picker_.set_windows(std::move(windows));
}

void ReaderSet::note_progress(TimePoint now, ChunkIndex chunk, bool is_verified) {
  for (auto& [id, reader] : readers_) {
    if (next_chunk(reader) != chunk) continue;
    reader.waiting_since = now;
    if (is_verified) reader.verified_since = now;
  }
}

void ReaderSet::roll_back() {
  for (auto& [id, reader] : readers_) reader.waiting_since = reader.verified_since;
}

void ReaderSet::end_bypass(ChunkIndex chunk) {
  for (auto& [id, reader] : readers_) {
    if (next_chunk(reader) == chunk) reader.bypass_chunks = 0;
  }
}

void ReaderSet::restart_lazy_waits(TimePoint now) {
  for (auto& [id, reader] : readers_) {
    if (reader.lazy) reader.verified_since = now;
  }
}

std::optional<ChunkIndex> ReaderSet::next_chunk(const SwarmReader& reader) const {
  if (!blob_.size() || reader.offset >= *blob_.size()) return std::nullopt;
  return blob_.layout().chunk_at(reader.offset);
}

bool ReaderSet::awaits(ChunkIndex chunk) const {
  return std::ranges::any_of(readers_,
                             [&](const auto& entry) { return next_chunk(entry.second) == chunk; });
}

bool ReaderSet::has_waited(TimePoint now, Duration time) const {
  return std::ranges::any_of(
      readers_, [&](const auto& entry) { return now - entry.second.verified_since >= time; });
}

std::uint64_t ReaderSet::lowest_offset() const {
  std::uint64_t lowest = UINT64_MAX;
  for (const auto& [id, reader] : readers_) lowest = std::min(lowest, reader.offset);
  return lowest;
}

bool ReaderSet::are_sparse() const {
  return asked_.bytes > 0 && !asked_.wants_all && blob_.size() &&
         asked_.bytes < *blob_.size() / 2 && !readers_.contains(prefetch_reader);
}

bool ReaderSet::is_any_blocked() const {
  return std::ranges::any_of(readers_, [this](const auto& entry) {
    const auto next = next_chunk(entry.second);
    return next && !blob_.has(*next);
  });
}

std::uint64_t ReaderSet::missing_bytes() const {
  if (lowest_offset() >= *blob_.size()) return 0;
  if (!are_sparse()) return *blob_.size() - blob_.have_bytes();
  std::uint64_t bytes = 0;
  for (auto i = blob_.have().find(false); i; i = blob_.have().find(false, *i + 1)) {
    const ChunkIndex chunk{static_cast<std::uint32_t>(*i)};
    if (wants(chunk)) bytes += blob_.layout().chunk_size(chunk);
  }
  return bytes;
}

bool ReaderSet::wants(ChunkIndex chunk) const {
  return !are_sparse() || std::ranges::any_of(readers_, [&](const auto& entry) {
    const auto next = next_chunk(entry.second);
    return next == chunk ||
           (next && *next < chunk && blob_.layout().chunk_offset(chunk) < entry.second.end);
  });
}

ChunkRun ReaderSet::transient_window() const {
  if (readers_.empty()) return {0, 0};
  const SwarmReader& reader = readers_.begin()->second;
  const BlobLayout& layout = blob_.layout();
  const std::uint64_t offset = std::min(reader.offset, layout.size());
  const std::uint64_t ahead = is_narrow(blob_.key()) ? narrow_window_bytes : transient_ahead_bytes;
  const std::uint64_t end =
      std::min({offset + ahead, layout.size(), reader.end > 0 ? reader.end : UINT64_MAX});
  const std::uint64_t chunk_bytes = layout.chunk_bytes();
  const auto chunks = static_cast<std::uint32_t>((end + chunk_bytes - 1) / chunk_bytes);
  const auto first = static_cast<std::uint32_t>(reader.end > 0 ? offset / chunk_bytes : 0);
  return {first, layout.size() == 0 ? layout.chunk_count() : chunks};
}

bool ReaderSet::has_transient_window() const {
  const ChunkRun window = transient_window();
  return window.first >= window.end ||
         blob_.have().run_length(window.first) >= window.end - window.first;
}

void ReaderSet::set_prefetch(ReaderId id, bool is_prefetch) {
  if (const auto found = readers_.find(id); found != readers_.end())
    found->second.is_prefetch = is_prefetch;
}

bool ReaderSet::are_all_prefetch() const {
  return !readers_.empty() &&
         std::ranges::all_of(readers_, [](const auto& entry) { return entry.second.is_prefetch; });
}

bool ReaderSet::has_lazy() const {
  return std::ranges::any_of(readers_, [](const auto& entry) { return entry.second.lazy; });
}

}  // namespace waggle::transfer
