// FetchTable: the origin requests that one swarm has under way.
#include "transfer/origin/fetch_table.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

FetchId FetchTable::add(const SwarmFetch& fetch) {
  return fetches_.emplace(routes_.add_fetch(blob_.id()), fetch).first->first;
}

std::optional<SwarmFetch> FetchTable::remove(FetchId id) {
  routes_.remove_fetch(id);
  const auto removed = fetches_.extract(id);
  return removed ? std::optional(removed.mapped()) : std::nullopt;
}

void FetchTable::clear() {
  while (!fetches_.empty()) remove(fetches_.begin()->first);
}

void FetchTable::head_arrived(TimePoint now, FetchId id) {
  SwarmFetch& fetch = fetches_.at(id);
  fetch.last_progress = now;
  fetch.answered_in = now - fetch.began;
}

std::uint64_t FetchTable::bytes_arrived(TimePoint now, FetchId id, std::uint64_t bytes) {
  SwarmFetch& fetch = fetches_.at(id);
  fetch.last_progress = now;
  fetch.has_bytes = true;
  return std::exchange(fetch.received, bytes);
}

void FetchTable::lead_advanced(TimePoint now, FetchId id, std::optional<Duration> to_tail,
                               bool is_behind) {
  const SwarmTuning::Lead& lead = node_.tuning().lead;
  draining_.reset();
  if (to_tail && *to_tail <= lead.drain_time) draining_ = id;
  backlog_until_ = draining_ && is_behind ? now + lead.backlog_known_for : now;
}

bool FetchTable::may_yield(FetchId id) const {
  const SwarmFetch* fetch = find(id);
  return fetch != nullptr && fetch->is_open() && fetch->kind == FetchKind::claimed &&
         fetch->first > 0 && !fetch->is_leased;
}

void FetchTable::chunk_stored(TimePoint now, FetchId id, ChunkIndex chunk) {
  SwarmFetch& fetch = fetches_.at(id);
  fetch.last_progress = now;
  fetch.next = std::max(fetch.next, to_value(chunk) + 1);
}

void FetchTable::cover_blob(FetchId id) {
  SwarmFetch& fetch = fetches_.at(id);
  fetch.first = fetch.next = 0;
  fetch.end = blob_.layout().chunk_count();
}

const SwarmFetch* FetchTable::find_running(FetchId id) const {
  const SwarmFetch* fetch = find(id);
  return fetch != nullptr && !fetch->canceled ? fetch : nullptr;
}

bool FetchTable::covers(std::uint32_t chunk, bool counts_hedges) const {
  return std::ranges::any_of(fetches_, [&](const auto& entry) {
    const SwarmFetch& fetch = entry.second;
    return !fetch.canceled && chunk >= fetch.next && chunk < fetch.end &&
           (counts_hedges || !fetch.is_hedge);
  });
}

bool FetchTable::is_fetching() const {
  return std::ranges::any_of(fetches_, [](const auto& entry) { return !entry.second.canceled; });
}

bool FetchTable::awaits_head() const {
  return std::ranges::any_of(fetches_, [](const auto& entry) {
    return entry.second.is_open() && !entry.second.answered_in && !entry.second.continues;
  });
}

bool FetchTable::is_open(ExtentIndex extent) const {
  return std::ranges::any_of(fetches_, [&](const auto& entry) {
    return entry.second.is_open() && entry.second.extent == extent;
  });
}

bool FetchTable::is_fetching(ExtentIndex extent) const {
  return std::ranges::any_of(fetches_, [&](const auto& entry) {
    const SwarmFetch& fetch = entry.second;
    return !fetch.canceled && fetch.extent == extent && fetch.kind != FetchKind::bypass;
  });
}

}  // namespace waggle::transfer
