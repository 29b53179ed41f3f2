// A swarm ends with the exchange's event. Reads of an object end when the last one has left.
#include "node/activity/downloads.hpp"

#include "http/error.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::node {
namespace {

using DownloadOutcome = Download::Outcome;

/// The first three in the order of content::Source.
constexpr std::string_view chunk_cells = "lpu.";

/// Each cell shows the most frequent state of its chunks.
std::string fold_chunks(const std::string& chunks) {
  const std::size_t count = std::min(chunks.size(), Downloads::cells_max);
  std::string cells;
  for (std::size_t cell = 0; cell < count; ++cell) {
    std::array<std::size_t, chunk_cells.size()> votes{};
    for (std::size_t i = cell * chunks.size() / count; i < (cell + 1) * chunks.size() / count; ++i)
      ++votes.at(chunk_cells.find(chunks[i]));
    cells += chunk_cells[static_cast<std::size_t>(std::ranges::max_element(votes) - votes.begin())];
  }
  return cells;
}

ops::DownloadInfo download_info(TimePoint now, const Download& download) {
  const bool is_running = download.outcome == DownloadOutcome::running;
  const double seconds = to_seconds((is_running ? now : download.progressed) - download.began);
  double rate = seconds > 0 ? static_cast<double>(download.bytes.fetched()) / seconds : 0;
  if (is_running) rate = download.bytes_per_second.value_or(rate);
  const content::ContentLabel& label = download.label;
  return {label.name, label.protocol, label.size, download.bytes, rate, seconds, {}};
}

void update_download_rate(Download& download, TimePoint now, TimePoint ticked) {
  const std::uint64_t fetched = download.bytes.fetched();
  const Duration elapsed = now - (download.bytes_per_second ? ticked : download.began);
  if (elapsed < std::chrono::milliseconds(250)) return;
  const std::uint64_t added = fetched - std::min(fetched, download.fetched_at_tick);
  const double rate = static_cast<double>(added) / to_seconds(elapsed);
  download.bytes_per_second = (download.bytes_per_second.value_or(rate) + rate) / 2;
  download.fetched_at_tick = fetched;
}

}  // namespace

void Downloads::add_swarm(SwarmId swarm, content::ContentLabel label, Role role) {
  const TimePoint now = callbacks_.now();
  Swarm& added = swarms_.emplace(swarm, Swarm{{std::move(label), now, now}, role}).first->second;
  if (role != Role::part) return callbacks_.started(added.download);
  const auto read = find_or_add({added.download.label.name, added.download.label.protocol});
  ++read->second.holds;
  added.read = read;
}

Downloads::Swarm* Downloads::running(SwarmId swarm) {
  const auto found = swarms_.find(swarm);
  if (found == swarms_.end()) return nullptr;
  return found->second.download.outcome == DownloadOutcome::running ? &found->second : nullptr;
}

void Downloads::set_size(SwarmId swarm, std::uint64_t size) {
  Swarm* found = running(swarm);
  if (found == nullptr) return;
  found->download.label.size = size;
  found->download.bytes = {};
  found->layout = BlobLayout(size);
  found->chunks.assign(found->layout.chunk_count(), chunk_cells.back());
}

void Downloads::add_chunk(SwarmId swarm, ChunkIndex chunk, content::Source source) {
  Swarm* found = running(swarm);
  if (found == nullptr || to_value(chunk) >= found->chunks.size()) return;
  char& cell = found->chunks[to_value(chunk)];
  if (cell != chunk_cells.back()) return;
  cell = chunk_cells[static_cast<std::size_t>(source)];
  const std::uint64_t bytes = found->layout.chunk_size(chunk);
  found->download.bytes.add(source, bytes);
  found->download.progressed = callbacks_.now();
  if (found->read && source != content::Source::local)
    add_to_read((*found->read)->second, source, bytes);
}

void Downloads::upstream_failed(SwarmId swarm, std::string cause) {
  if (Swarm* found = running(swarm)) found->download.cause = std::move(cause);
}

void Downloads::completed(SwarmId swarm) {
  Swarm* found = running(swarm);
  if (found == nullptr) return;
  found->download.cause.clear();
  found->download.progressed = callbacks_.now();
  end_swarm(*found, DownloadOutcome::completed);
}

bool Downloads::failed(SwarmId swarm, DownloadOutcome outcome, std::string_view cause) {
  Swarm* found = running(swarm);
  if (found == nullptr) return false;
  Download& download = found->download;
  download.cause = std::string(cause) + (download.cause.empty() ? "" : ": " + download.cause);
  download.progressed = callbacks_.now();
  end_swarm(*found, found->role == Role::transient ? DownloadOutcome::replaced : outcome);
  return true;
}

void Downloads::end_swarm(Swarm& swarm, DownloadOutcome outcome) {
  swarm.download.outcome = outcome;
  if (!swarm.read) return callbacks_.ended(swarm.download);
  const Reads::iterator read = *swarm.read;
  swarm.read.reset();
  release(read);
}

Downloads::Reads::iterator Downloads::find_or_add(const content::ContentLabel& label) {
  auto found = reads_.find(std::tie(label.name, label.digest));
  if (found == reads_.end()) {
    const TimePoint now = callbacks_.now();
    found =
        reads_.emplace(ReadKey(label.name, label.digest), Read{{label, now, now}, 0, 0, now}).first;
  }
  if (label.size) found->second.download.label.size = label.size;
  return found;
}

void Downloads::add_to_read(Read& read, content::Source source, std::uint64_t bytes) {
  if (bytes == 0) return;
  if (read.download.bytes.fetched() == 0) callbacks_.started(read.download);
  read.download.bytes.add(source, bytes);
  read.download.progressed = callbacks_.now();
}

void Downloads::read_began(const content::ContentLabel& label) {
  ++find_or_add(label)->second.holds;
}

void Downloads::upstream_bytes(const content::ContentLabel& label, std::uint64_t bytes) {
  add_to_read(find_or_add(label)->second, content::Source::upstream, bytes);
}

void Downloads::peer_bytes(const content::ContentLabel& label, std::uint64_t bytes) {
  add_to_read(find_or_add(label)->second, content::Source::peer, bytes);
}

void Downloads::read_ended(const content::ContentLabel& label, const content::ReadResult& result) {
  const auto found = reads_.find(std::tie(label.name, label.digest));
  if (found == reads_.end()) return;
  Download& download = found->second.download;
  found->second.served_bytes += result.served_bytes;
  if (label.size) download.label.size = label.size;
  if (result.error && result.error != mirror::MirrorError::canceled) {
    download.outcome = DownloadOutcome::failed;
    download.cause = result.error.message();
    download.progressed = callbacks_.now();
  }
  if (result.has_begun) release(found);
}

void Downloads::part_stored(const content::ContentLabel& label, const Digest& digest) {
  callbacks_.named(digest, label.name);
}

void Downloads::set_bypass(const content::ContentLabel& label, std::string_view cause) {
  Download& download = find_or_add(label)->second.download;
  if (download.cause.empty()) download.cause = cause;
}

void Downloads::release(Reads::iterator read) {
  Read& entry = read->second;
  if (entry.holds == 0 || --entry.holds > 0) return;
  entry.released = callbacks_.now();
  const std::optional<std::uint64_t>& size = entry.download.label.size;
  if (entry.download.outcome == DownloadOutcome::failed || (size && entry.served_bytes >= *size) ||
      reads_.size() > idle_reads_max)
    end_read(read);
}

Downloads::Reads::iterator Downloads::end_read(Reads::iterator read) {
  Download download = std::move(read->second.download);
  const std::uint64_t served =
      std::min(read->second.served_bytes, download.label.size.value_or(read->second.served_bytes));
  const auto next = reads_.erase(read);
  download.bytes.local = served - std::min(served, download.bytes.fetched());
  if (download.outcome == DownloadOutcome::running) download.outcome = DownloadOutcome::completed;
  if (download.outcome == DownloadOutcome::failed || download.bytes.fetched() > 0)
    callbacks_.ended(download);
  return next;
}

void Downloads::tick(const std::function<SwarmState(SwarmId, const Digest&)>& state_of) {
  const TimePoint now = callbacks_.now();
  for (auto entry = swarms_.begin(); entry != swarms_.end();) {
    Swarm& swarm = entry->second;
    const SwarmState state = state_of(entry->first, swarm.download.label.digest.value());
    if (state == SwarmState::running) {
      update_download_rate(swarm.download, now, ticked_);
      ++entry;
      continue;
    }
    if (swarm.download.outcome == DownloadOutcome::running) {
      auto outcome = DownloadOutcome::abandoned;
      if (swarm.role == Role::lazy && swarm.download.bytes.total() > 0)
        outcome = DownloadOutcome::completed;
      if (!swarm.download.cause.empty()) outcome = DownloadOutcome::failed;
      if (state == SwarmState::complete_here) outcome = DownloadOutcome::replaced;
      end_swarm(swarm, outcome);
    }
    entry = swarms_.erase(entry);
  }
  for (auto read = reads_.begin(); read != reads_.end();) {
    Read& entry = read->second;
    update_download_rate(entry.download, now, ticked_);
    const Duration idle = now - std::max(entry.released, entry.download.progressed);
    read = entry.holds == 0 && idle >= read_gap_max ? end_read(read) : std::next(read);
  }
  ticked_ = now;
}

void Downloads::end_all() {
  for (auto& [id, swarm] : swarms_) {
    if (swarm.download.outcome != DownloadOutcome::running) continue;
    swarm.download.cause = "this node is shutting down";
    end_swarm(swarm, DownloadOutcome::abandoned);
  }
  while (!reads_.empty()) end_read(reads_.begin());
}

std::string Downloads::upstream_failure(const Digest& digest) const {
  for (const auto& [id, swarm] : swarms_) {
    const Download& download = swarm.download;
    if (download.outcome == DownloadOutcome::running && download.label.digest == digest)
      return download.cause;
  }
  return {};
}

std::map<SwarmId, ops::DownloadInfo> Downloads::swarm_infos() const {
  const TimePoint now = callbacks_.now();
  std::map<SwarmId, ops::DownloadInfo> infos;
  for (const auto& [id, swarm] : swarms_) {
    ops::DownloadInfo& info = infos[id] = download_info(now, swarm.download);
    info.chunks = fold_chunks(swarm.chunks);
  }
  return infos;
}

std::vector<ops::DownloadInfo> Downloads::read_infos() const {
  const TimePoint now = callbacks_.now();
  std::vector<ops::DownloadInfo> infos;
  for (const auto& [key, read] : reads_) infos.push_back(download_info(now, read.download));
  return infos;
}

}  // namespace waggle::node
