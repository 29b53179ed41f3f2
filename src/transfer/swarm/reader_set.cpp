// ReaderSet: the local readers of one blob.
#include "transfer/swarm/reader_set.hpp"

#include "base/container_reads.hpp"
#include "base/timer_table.hpp"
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
    : node_(node), blob_(blob), prng_(prng), patience_(draw_patience(node, prng)) {}

void ReaderSet::add(TimePoint now, ReaderId id, std::uint64_t offset, bool lazy, std::size_t rivals,
                    std::uint64_t end) {
  if (id == prefetch_reader) {
    ++version_;
    readers_[id] = {
        .offset = UINT64_MAX, .waiting_since = now, .verified_since = now, .lazy = lazy};
    return;
  }
  const std::uint64_t run = asked_.add(offset, end);
  const std::uint64_t eager_run =
      read_ahead_ == ReadAhead::eager && run > 0 ? run - (end - offset) : 0;
  has_ranges_ = has_ranges_ || end > 0;
  has_continued_ = has_continued_ || run > 0;
  asked_end_ = std::max(asked_end_, end);
  // A range that waits for the proof needs all chunks, but the crowd may be in mid-transfer.
  if (end == 0 && lazy && are_sparse() && read_ahead_ == ReadAhead::frugal) {
    end = *blob_.size();
    asked_.add(0, end);
    needs_proof_ = true;
  }
  if (end == 0 || (eager_run >= tuning().sequential_bytes && !have_container_)) want_all();
  are_scanning_ = have_container_ && is_layer_scan(run, end);
  const std::uint64_t eager_bytes =
      have_container_ ? container_ahead_bytes(run) : tuning().read_ahead_factor * eager_run;
  const std::uint64_t ahead = run / ReadRuns::ahead_one_in;
  SwarmReader& added = readers_[id];
  added = {.offset = offset,
           .waiting_since = now,
           .verified_since = now,
           .lazy = lazy,
           .patience = patience_,
           .end = end + eager_bytes,
           .ahead_end =
               read_ahead_ == ReadAhead::frugal ? ReadRuns::ahead_end(end, ahead, ahead / 2) : 0};
  want_range(added);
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
  const auto before = next_chunk(it->second);
  it->second.offset = offset;
  // A few bytes from elsewhere, which keep a client waiting, are no progress.
  if (before && before == next_chunk(it->second) && !blob_.has(*before)) return;
  it->second.waiting_since = it->second.verified_since = now;
  want_range(it->second);
  update_windows();
}

std::optional<SwarmReader> ReaderSet::remove(ReaderId id) {
  const auto removed = readers_.extract(id);
  if (removed.empty()) return std::nullopt;
  update_windows();
  const SwarmReader& reader = removed.mapped();
  if (id == prefetch_reader) ++version_;
  if (const auto chunk = next_chunk(reader); chunk && reader.end > 0) {
    const ChunkIndex last = blob_.layout().chunk_at(std::min(reader.end, *blob_.size()) - 1);
    const bool has_given_up = *chunk < last && !blob_.has(*chunk);
    if (has_given_up) drop_past_ranges();
  }
  return removed.mapped();
}

void ReaderSet::size_changed() {
  drop_past_ranges();
  update_windows();
}

void ReaderSet::drop_past_ranges() {
  if (!blob_.size()) return;
  wanted_ = Bitfield(blob_.layout().chunk_count());
  if (are_partial()) ++version_;
  for (const auto& [id, reader] : readers_) want_range(reader);
}

void ReaderSet::want_range(const SwarmReader& reader) {
  const auto first = next_chunk(reader);
  if (!first || wants_all_) return;
  const BlobLayout& layout = blob_.layout();
  const bool is_most = read_ahead_ == ReadAhead::eager
                           ? asked_.bytes() >= layout.size() / 2
                           : ReadRuns::is_nearly_all(asked_.bytes(), layout.size());
  if (is_most && read_ahead_ == ReadAhead::eager) return want_all();
  std::uint64_t ahead_end = reader.ahead_end;
  if (is_in_crowd()) {
    const std::uint64_t window = std::max(tuning().crowd_window_bytes, reader.offset / 2);
    ahead_end = std::max(ahead_end, ReadRuns::ahead_end(reader.offset, window, window / 8));
  }
  const std::uint64_t end = std::min(
      layout.size(),
      std::max({reader.offset + 1, reader.end, ahead_end - ahead_end % layout.chunk_bytes()}));
  // The rest is wanted without a change of rules, which would stall a crowd.
  const bool takes_rest = is_most && read_ahead_ == ReadAhead::frugal;
  for (auto i = wanted_.find(false, takes_rest ? 0 : to_value(*first));
       i && (takes_rest || *i * layout.chunk_bytes() < end); i = wanted_.find(false, *i)) {
    wanted_.set(*i);
    if (!blob_.have().test(*i)) ++version_;
  }
}

void ReaderSet::set_crowd_in_order(bool is_in_order) {
  if (std::exchange(is_crowd_in_order_, is_in_order) == is_in_order) return;
  for (const auto& [id, reader] : readers_) want_range(reader);
}

void ReaderSet::want_all() {
  if (!std::exchange(wants_all_, true)) ++version_;
}

void ReaderSet::set_ahead(TimePoint now, ReaderId id, bool is_ahead) {
  const auto found = readers_.find(id);
  if (found == readers_.end()) return;
  found->second.is_ahead = is_ahead;
  found->second.waiting_since = found->second.verified_since = now;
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
  // A client's parallel ranges take turns, or the last ones would wait until they time out.
  if (read_ahead_ != ReadAhead::eager && windows.size() > 1) {
    std::map<std::uint32_t, TimePoint> since;
    for (const auto& [id, reader] : readers_) {
      if (const auto chunk = next_chunk(reader))
        since.try_emplace(to_value(*chunk), reader.verified_since);
    }
    std::ranges::stable_sort(windows, {},
                             [&](const PlaybackWindow& window) { return since.at(window.first); });
  }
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

bool ReaderSet::are_all_ahead() const {
  return !readers_.empty() &&
         std::ranges::all_of(readers_, [](const auto& entry) { return entry.second.is_ahead; });
}

std::optional<TimePoint> ReaderSet::blocked_since() const {
  std::optional<TimePoint> since;
  for (const auto& [id, reader] : readers_) {
    const auto next = next_chunk(reader);
    if (next && !blob_.has(*next) && !reader.is_ahead)
      since = earliest(since, reader.verified_since);
  }
  return since;
}

bool ReaderSet::is_any_blocked() const {
  return std::ranges::any_of(readers_, [this](const auto& entry) {
    const auto next = next_chunk(entry.second);
    return next && !blob_.has(*next);
  });
}

std::uint64_t ReaderSet::missing_bytes() const {
  if (!blob_.size() || lowest_offset() >= *blob_.size()) return 0;
  if (!are_sparse()) return *blob_.size() - blob_.have_bytes();
  std::uint64_t bytes = 0;
  for (auto i = next_wanted(0); i; i = next_wanted(*i + 1))
    bytes += blob_.layout().chunk_size(ChunkIndex{*i});
  return bytes;
}

std::optional<std::uint32_t> ReaderSet::next_wanted(std::uint32_t from) const {
  auto missing = blob_.have().find(false, from);
  while (missing && are_sparse() && !wanted_.test(*missing)) {
    const auto wanted = wanted_.find(true, *missing);
    missing = wanted ? blob_.have().find(false, *wanted) : std::nullopt;
  }
  return missing ? std::optional(static_cast<std::uint32_t>(*missing)) : std::nullopt;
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

void ReaderSet::set_patient(ReaderId id) {
  if (const auto found = readers_.find(id); found != readers_.end())
    found->second.is_patient = true;
}

bool ReaderSet::has_patient() const {
  return std::ranges::any_of(readers_, [](const auto& entry) { return entry.second.is_patient; });
}

void ReaderSet::set_prefetch(ReaderId id, bool is_prefetch) {
  if (const auto found = readers_.find(id); found != readers_.end())
    found->second.is_prefetch = is_prefetch;
}

bool ReaderSet::are_all_prefetch() const {
  return !readers_.empty() &&
         std::ranges::all_of(readers_, [](const auto& entry) { return entry.second.is_prefetch; });
}

bool ReaderSet::has_range_of(const SwarmReader& reader) const {
  const auto first = next_chunk(reader);
  if (!first) return blob_.size().has_value();
  const auto missing = blob_.have().find(false, to_value(*first));
  return !missing || *missing * blob_.layout().chunk_bytes() >= reader.end;
}

bool ReaderSet::has_lazy() const {
  return std::ranges::any_of(readers_, [](const auto& entry) { return entry.second.lazy; });
}

}  // namespace waggle::transfer
