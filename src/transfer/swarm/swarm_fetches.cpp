// A swarm's upstream side: granted extents, fetches and their ends, back-off, the bypass for
// starving readers.
#include "base/assert.hpp"
#include "base/limits.hpp"
#include "transfer/swarm/swarm.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

using namespace std::chrono_literals;

constexpr Duration backoff_first = 200ms;
constexpr Duration backoff_max = 5s;
constexpr Duration retry_after_max = 60s;
constexpr Duration holder_patience =
    1s;  // no progress from any peer: holders no longer block claims
constexpr Duration list_patience_max = 8s;  // a holder may have to hash the blob first
constexpr std::uint64_t list_bytes_per_ms = 500'000;
constexpr std::uint32_t appetite_max = 8;
constexpr std::size_t unclaimed_choice_max = 8;
constexpr std::uint32_t bypass_chunks_max = 16;
constexpr Duration peers_move = 1s;         // bytes of the blob came from them since
constexpr std::uint64_t few_chunks = 4;     // that take long to come: one that lacks may, too
constexpr std::uint32_t lazy_lead_max = 2;  // chunks that are about to come
constexpr Duration careful_patience = 10s;  // then without the claim, plus what the blob may take
constexpr std::uint64_t careful_bytes_per_ms = 20'000;

}  // namespace

bool Swarm::fetch_covers(std::uint32_t chunk) const {
  return std::any_of(fetches_.begin(), fetches_.end(), [&](const auto& entry) {
    const Fetch& fetch = entry.second;
    return !fetch.canceled && chunk >= fetch.next && chunk < fetch.end;
  });
}

bool Swarm::is_fetching() const {
  return std::ranges::any_of(fetches_, [](const auto& entry) { return !entry.second.canceled; });
}

bool Swarm::is_fetching(ExtentIndex extent) const {
  if (slices_.extents.contains(extent)) return true;
  return std::any_of(fetches_.begin(), fetches_.end(), [&](const auto& entry) {
    const Fetch& fetch = entry.second;
    return !fetch.canceled && fetch.extent == extent && fetch.kind != FetchKind::bypass;
  });
}

bool Swarm::upstream_usable(TimePoint now) const {
  return !upstream_.no_credential && !upstream_.not_found && now >= upstream_.paused_until;
}

std::optional<ExtentIndex> Swarm::lowest_missing_extent() const {
  for (auto i = extents_done_.find(false); i; i = extents_done_.find(false, *i + 1)) {
    const ExtentIndex extent{static_cast<std::uint32_t>(*i)};
    if (!owned_.contains(extent) && !is_fetching(extent)) return extent;
  }
  return std::nullopt;
}

// Others that reach no registrar either are at it, too: not all with the same extent.
std::optional<ExtentIndex> Swarm::random_missing_extent() {
  std::vector<ExtentIndex> missing;
  for (auto i = extents_done_.find(false); i && missing.size() < unclaimed_choice_max;
       i = extents_done_.find(false, *i + 1)) {
    const ExtentIndex extent{static_cast<std::uint32_t>(*i)};
    if (!owned_.contains(extent) && !is_fetching(extent)) missing.push_back(extent);
  }
  if (missing.empty()) return std::nullopt;
  return missing[context_.prng.below(missing.size())];
}

std::uint32_t Swarm::claim_appetite(TimePoint now) const {
  if (ended_ || proven_ || readers_.empty() || !upstream_usable(now)) return 0;
  if (holders_known() && !holders_failed(now) && !own_only_) return 0;
  if (group_.cast.is_heard(now) && !is_fetching() && !group_.may_try) return 0;
  if (careful_) return whole_mine_ || !fetches_.empty() ? 0 : 1;
  if (!size_) return fetches_.empty() ? 1 : 0;
  // Somebody streams the whole blob: only when that has dried up is another stream worth it.
  if (upstream_.no_range) return fetches_.empty() && now - progress_ >= patience_ ? 1 : 0;
  if (!opened_) return 0;
  std::uint32_t missing = 0;
  for (auto i = extents_done_.find(false); i && missing < appetite_max;
       i = extents_done_.find(false, *i + 1)) {
    const ExtentIndex extent{static_cast<std::uint32_t>(*i)};
    if (!owned_.contains(extent) && !is_fetching(extent)) ++missing;
  }
  return missing;
}

std::uint32_t Swarm::busy_extents() const {
  auto busy = static_cast<std::uint32_t>(waiting_.size());
  for (const auto& [id, fetch] : fetches_) {
    if (fetch.canceled || fetch.kind == FetchKind::bypass) continue;
    const std::uint32_t done = fetch.next - fetch.first;
    if (fetch.end == 0 || (!fetch.is_leased && 2 * done < fetch.end - fetch.first)) ++busy;
  }
  for (const auto& [extent, sliced] : slices_.extents) busy += sliced.is_half_requested ? 0 : 1;
  return busy;
}

bool Swarm::holders_failed(TimePoint now) const {
  if (!holders_known()) return false;
  const bool all_failed = std::ranges::all_of(holders_, [&](const NodeId& node) {
    const PeerCandidate& candidate = candidates_.at(node);
    return candidate.dead_end || is_set_aside(now, node) ||
           (candidate.retry_at > now && !peers_.contains(node)) ||
           context_.scores.is_banned(now, node);
  });
  // While stripes come, one that has no place for this node yet has not failed.
  const bool is_fed = relay_seen_ && now - *relay_seen_ < holder_patience;
  if (all_failed && !is_fed) return true;
  // Where many draw on few, the first block takes its time.
  if (now - peer_progress_ < (many_draw_on_few() ? 4 : 1) * holder_patience) return false;
  const Duration hashing = std::chrono::milliseconds(size_.value_or(0) / list_bytes_per_ms);
  const Duration patience = std::min(list_patience_max, holder_patience + hashing);
  return std::none_of(peers_.begin(), peers_.end(), [&](const auto& entry) {
    return entry.second.list_asked && !list_ && now - *entry.second.list_asked < patience;
  });
}

void Swarm::set_demand(TimePoint now, std::uint32_t demand) {
  demand_ = demand;
  update_want(now);
}

void Swarm::update_want(TimePoint now) {
  if (ended_ || committed_) return;
  const bool failed = holders_failed(now);
  const bool served_by_holders = holders_known() && !failed;
  const bool is_small = !size_ || layout_.chunk_count() == 1;
  // Without readers nothing is asked any more, but what is here stays known to the registrars while
  // the swarm lingers or its blob is on the way to the disk: else the next node would fetch it
  // again.
  if (readers_.empty() && owned_.empty() && !want_sent_) return;
  if (!want_sent_ && served_by_holders && is_small)
    return;  // one request to a holder is all it takes
  WantState state{.size = size_, .extents_done = extents_done_, .demand = demand_};
  state.holders_failed = failed;
  state.reader_waits = !readers_.empty();
  state.logged_in = upstream_.logged_in;
  if (careful_) {  // without a size there is but one claim: to all of it
    state.size.reset();
    state.extents_done = {};
  }
  if (context_.last_banned && context_.scores.is_banned(now, *context_.last_banned)) {
    state.banned = hop_name(*context_.last_banned);
  }
  const auto bytes = context_.upstream_bytes.find(key_.origin);
  if (bytes != context_.upstream_bytes.end()) state.upstream_bytes = bytes->second;
  const bool same =
      want_sent_ && state.size == last_want_.size &&
      state.extents_done == last_want_.extents_done && state.demand == last_want_.demand &&
      state.holders_failed == last_want_.holders_failed && state.banned == last_want_.banned &&
      state.upstream_bytes / limits::extent_bytes ==
          last_want_.upstream_bytes / limits::extent_bytes;
  if (same) return;
  last_want_ = state;
  want_sent_ = true;
  context_.claims.want(now, claims_key_, state);
}

void Swarm::trio_unreachable(TimePoint now) {
  if (claim_appetite(now) == 0 || busy_extents() > 0) return;
  if (careful_) {
    whole_mine_ = true;
  } else if (!size_) {
    start_unsized(now, FetchKind::unclaimed);
  } else if (const auto extent = random_missing_extent()) {
    start_extent(now, *extent, FetchKind::unclaimed);
  }
}

void Swarm::start_fetch(TimePoint now, FetchKind kind, ExtentIndex extent, std::uint32_t first,
                        std::uint32_t end) {
  const FetchId id{context_.next_fetch++};
  context_.fetches[id] = id_;
  fetches_[id] = Fetch{.kind = kind,
                       .extent = extent,
                       .first = first,
                       .next = first,
                       .end = end,
                       .is_leased = uses_leases(),
                       .renewed = now,
                       .last_progress = now,
                       .began = now};
  for (std::uint32_t i = first; i < end; ++i) refresh_open(ChunkIndex{i});
  context_.emit(
      StartFetch{id, id_, key_, layout_.chunk_offset(ChunkIndex{first}), bytes_of(first, end)});
}

std::uint64_t Swarm::bytes_of(std::uint32_t first, std::uint32_t end) const {
  const ChunkIndex last{end - 1};
  return layout_.chunk_offset(last) + layout_.chunk_size(last) -
         layout_.chunk_offset(ChunkIndex{first});
}

void Swarm::start_unsized(TimePoint now, FetchKind kind) {
  const FetchId id{context_.next_fetch++};
  context_.fetches[id] = id_;
  fetches_[id] =
      Fetch{.kind = kind, .is_leased = uses_leases(), .last_progress = now, .began = now};
  fetches_[id].cancel_at_chunk = kind == FetchKind::bypass;
  context_.emit(StartFetch{id, id_, key_, 0, uses_leases() ? SlicePace::first_bytes : 0});
}

void Swarm::cancel_fetch(FetchId id) {
  Fetch& fetch = fetches_.at(id);
  if (fetch.canceled) return;
  fetch.canceled = true;
  context_.emit(CancelFetch{id});
  for (std::uint32_t i = fetch.next; i < fetch.end; ++i) refresh_open(ChunkIndex{i});
}

// Forgets them altogether: what they still deliver is not for the blob that begins now.
void Swarm::cancel_fetches() {
  for (const auto& [id, fetch] : fetches_) {
    if (!fetch.canceled) context_.emit(CancelFetch{id});
    context_.fetches.erase(id);
  }
  fetches_.clear();
}

void Swarm::release_extent(TimePoint now, ExtentIndex extent) {
  slices_.extents.erase(extent);
  if (owned_.erase(extent) == 0) return;
  context_.claims.release(now, claims_tag_, extent);
  context_.claims_dirty = true;
}

void Swarm::release_claims(TimePoint now) {
  waiting_.clear();
  slices_.extents.clear();
  release_whole(now);
  const std::set<ExtentIndex> owned = owned_;
  for (const ExtentIndex extent : owned) release_extent(now, extent);
}

void Swarm::fetch_head(TimePoint now, FetchId id, const FetchHead& head) {
  const auto it = fetches_.find(id);
  if (it == fetches_.end() || it->second.canceled) return;
  if (head.status != 200 && head.status != 206) return;  // fetch_ended says what it means
  context_.down_origins.erase(key_.origin);
  upstream_.logged_in = head.logged_in;
  moved(now);
  it->second.last_progress = now;
  it->second.answered_in = now - it->second.began;
  if (!head.total_size) {
    if (!size_ || head.whole) fail(now, SwarmError::unsupported);
    return;
  }
  const std::uint64_t total = *head.total_size;
  const bool is_new = size_source_ != SizeSource::upstream || !size_;
  const bool was_wrong = size_ && *size_ != total;
  set_size(now, total, SizeSource::upstream);
  if (ended_) return;
  const bool knew_no_range = upstream_.no_range;
  upstream_.no_range = upstream_.no_range || head.whole;
  if (!careful_ && (is_new || (head.whole && !knew_no_range))) {
    context_.claims.size_known(now, tag_, total, upstream_.no_range);
  }
  if (was_wrong) return;  // the request was cut for another layout: claimed again
  Fetch& fetch = it->second;
  if (head.whole) fetch.is_leased = false;
  if (fetch.end == 0 && fetch.is_leased) return begin_slices(now, id);
  if (fetch.end == 0) fetch.end = layout_.extent_chunk_count(ExtentIndex{0});
  if (head.whole) {
    // Only one node should stream it all: who began in the middle gives way, unless that was known
    // before.
    if (fetch.extent != ExtentIndex{0} && !knew_no_range) {
      const ExtentIndex extent = fetch.extent;
      cancel_fetch(id);
      release_extent(now, extent);
      return;
    }
    fetch.first = fetch.next = 0;
    fetch.end = layout_.chunk_count();
  }
  for (std::uint32_t i = fetch.next; i < fetch.end; ++i) refresh_open(ChunkIndex{i});
}

void Swarm::fetch_progress(TimePoint now, FetchId id, std::uint64_t bytes) {
  const auto it = fetches_.find(id);
  if (it == fetches_.end() || it->second.canceled) return;
  Fetch& fetch = it->second;
  moved(now);
  fetch.last_progress = now;
  fetch.has_bytes = true;
  fetch.received = bytes;
  if (fetch.kind != FetchKind::bypass) group_.trial.fetches(now, context_.self());
  if (fetch.end > 0 && bytes >= bytes_of(fetch.first, fetch.end)) {
    if (fetch.is_leased && !fetch.is_read && fetch.answered_in && bytes > 0)
      slices_.pace.measure(*fetch.answered_in, now - fetch.began - *fetch.answered_in, bytes);
    fetch.is_read = true;
    begin_waiting(now);
  }
  if (fetch.kind == FetchKind::whole && whole_mine_) {
    const std::uint64_t under_way = size_ ? bytes % layout_.chunk_bytes() : bytes;
    context_.claims.progress(now, claims_tag_, whole_claim,
                             have_.count() * layout_.chunk_bytes() + under_way, 0);
  }
  if (fetch.kind != FetchKind::claimed || !owned_.contains(fetch.extent)) return;
  // What lies before its start in the extent came another way.
  const std::uint32_t extent_first =
      fetch.end == 0 ? 0 : to_value(layout_.extent_first_chunk(fetch.extent));
  const std::uint64_t before =
      fetch.first > extent_first ? (fetch.first - extent_first) * layout_.chunk_bytes() : 0;
  context_.claims.progress(now, claims_tag_, fetch.extent, before + bytes, before);
}

void Swarm::fetch_chunk(TimePoint now, FetchId id, ChunkIndex chunk,
                        std::span<const ChunkHash> blocks, ChunkVerdict verdict,
                        const std::optional<LinkProof>& link) {
  const auto it = fetches_.find(id);
  if (it == fetches_.end() || !size_ || to_value(chunk) >= layout_.chunk_count()) return;
  if (verdict != ChunkVerdict::ok) {
    fail(now, SwarmError::store_failed);
    return;
  }
  Fetch& fetch = it->second;
  fetch.last_progress = now;
  const std::uint32_t skipped = fetch.next;
  fetch.next = std::max(fetch.next, to_value(chunk) + 1);
  for (std::uint32_t i = skipped; i < to_value(chunk); ++i) refresh_open(ChunkIndex{i});
  context_.upstream_bytes[key_.origin] += layout_.chunk_size(chunk);
  upstream_.backoffs = upstream_.failures = 0;
  judge_upstream(chunk, {chunk_hash(blocks), context_.identity.public_key(), {}, link});
  const bool departs = departing_.contains(chunk) || is_for_all(now, fetch.kind, chunk);
  mark_have(now, chunk, ChunkSource::upstream);
  if (departs) chunk_departed(now, chunk, fetch_source, blocks);
  if (ended_) return;
  const auto again = fetches_.find(id);  // proof of the blob, or its refutation, ends all fetches
  if (again != fetches_.end() && again->second.cancel_at_chunk) cancel_fetch(id);
  context_.claims_dirty = true;
}

void Swarm::fetch_ended(TimePoint now, FetchId id, const FetchEnd& end) {
  context_.fetches.erase(id);
  const auto it = fetches_.find(id);
  if (it == fetches_.end()) return;
  const Fetch fetch = it->second;
  fetches_.erase(it);
  for (std::uint32_t i = fetch.next; i < fetch.end; ++i) refresh_open(ChunkIndex{i});
  context_.claims_dirty = pump_all_ = true;
  if (fetch.is_leased && fetch.next < fetch.end)
    context_.leases.release(now, {tag_, key_.digest}, {fetch.next, fetch.end});
  if (fetch.kind == FetchKind::claimed && !owned_.contains(fetch.extent))
    context_.claims.fetch_over(now, claims_tag_, fetch.extent);
  if (fetch.canceled) return;
  using Kind = FetchEnd::Kind;
  const bool is_short = end.kind == Kind::complete && (fetch.end == 0 || fetch.next < fetch.end);
  if (end.kind == Kind::complete && !is_short)
    return;  // chunks before its start may still come from peers
  if (fetch.kind == FetchKind::claimed) release_extent(now, fetch.extent);
  if (fetch.kind == FetchKind::whole) release_whole(now);
  if (end.kind == Kind::canceled) return;
  if (end.kind == Kind::unauthorized) {
    upstream_.no_credential = true;  // settle() ends the swarm once a reader depends on upstream
    return;
  }
  if (end.kind == Kind::not_found) {
    upstream_.not_found = true;
    const bool hope = std::any_of(peers_.begin(), peers_.end(), [](const auto& entry) {
      return entry.second.all || !entry.second.have.none();
    });
    if (!hope && downloads_.empty()) fail(now, SwarmError::not_found);
    return;
  }
  ++upstream_.failures;
  pause_claims(now, end.retry_after);
}

void Swarm::pause_claims(TimePoint now, std::optional<Duration> retry_after) {
  Duration pause =
      std::min(backoff_max, backoff_first * (std::int64_t{1} << std::min(upstream_.backoffs, 5U)));
  ++upstream_.backoffs;
  if (retry_after) pause = std::max(pause, std::min(retry_after_max, *retry_after));
  const double jitter = 0.75 + 0.5 * context_.prng.unit();
  upstream_.paused_until = now + from_seconds(to_seconds(pause) * jitter);
}

// Whether waiting may still bring bytes although this node can't or mustn't ask upstream.
bool Swarm::has_hope() const {
  if (!downloads_.empty() || holders_known()) return true;
  return is_fetching() || std::any_of(peers_.begin(), peers_.end(), [](const auto& entry) {
           return entry.second.all || !entry.second.have.none();
         });
}

// An owned extent whose rest should come from peers, but those are gone: fetch the rest.
void Swarm::resume_stalled_extents(TimePoint now) {
  if (!opened_) return;
  // No connection comes free for these any more.
  const std::size_t left = waiting_.size() - std::min(waiting_.size(), soon_free(now));
  waiting_.erase(waiting_.begin(), waiting_.begin() + static_cast<std::ptrdiff_t>(left));
  const std::set<ExtentIndex> owned = owned_;
  for (const ExtentIndex extent : owned) {
    if (is_fetching(extent) ||
        std::find(waiting_.begin(), waiting_.end(), extent) != waiting_.end()) {
      continue;
    }
    if (upstream_.no_credential || upstream_.not_found) {
      release_extent(now, extent);
      continue;
    }
    const std::uint32_t first = to_value(layout_.extent_first_chunk(extent));
    const std::uint64_t here = have_.run_length(first) * layout_.chunk_bytes();
    context_.claims.progress(now, claims_tag_, extent, here, here);
    if (now >= upstream_.paused_until) start_extent(now, extent, FetchKind::claimed);
  }
}

// Nobody else's word counts, and only one node is to fetch: the others wait until it has proven.
void Swarm::fetch_whole(TimePoint now) {
  if (!upstream_usable(now)) return;
  if (!size_) {
    if (fetches_.empty()) start_unsized(now, FetchKind::whole);
    return;
  }
  if (!opened_) return;
  while (fetches_.size() < context_.config.extents_in_flight_max) {
    const auto extent = lowest_missing_extent();
    if (!extent) return;
    const std::size_t before = fetches_.size();
    start_extent(now, *extent, FetchKind::whole);
    if (fetches_.size() == before) return;
  }
}

void Swarm::release_whole(TimePoint now) {
  if (!whole_mine_) return;
  whole_mine_ = false;
  context_.claims.release(now, claims_tag_, whole_claim);
  context_.claims_dirty = true;
}

void Swarm::bypass(TimePoint now) {
  if (!upstream_usable(now)) return;
  if (careful_) {
    // Whoever has the claim does not bring anything: liveness beats egress.
    const Duration patience =
        careful_patience + std::chrono::milliseconds(size_.value_or(0) / careful_bytes_per_ms);
    const TimePoint since = std::max(careful_since_, sure_peer_progress_);
    if (!whole_mine_ && fetches_.empty() && now - since >= patience) {
      ++context_.stats.bypasses;
      whole_mine_ = true;
    }
    return;
  }
  if (!size_) {
    const bool waits = std::any_of(readers_.begin(), readers_.end(), [&](const auto& entry) {
      return now - entry.second.waiting_since >= patience_;
    });
    // A request that waits for its head for so long may still get one: it is left alone.
    const bool hedged = std::any_of(fetches_.begin(), fetches_.end(), [&](const auto& entry) {
      const Fetch& fetch = entry.second;
      return !fetch.canceled &&
             (fetch.kind == FetchKind::bypass || now - fetch.last_progress < patience_);
    });
    if (waits && !hedged) {
      ++context_.stats.bypasses;
      for (auto& [id, reader] : readers_) reader.bypass_chunks = 1;  // goes on as one rescued
      start_unsized(now, FetchKind::bypass);
    }
    return;
  }
  if (!opened_) return;
  for (auto& [id, reader] : readers_) {
    if (reader.offset < *size_) bypass_reader(now, reader);
  }
}

void Swarm::bypass_lazy(TimePoint now) {
  if (!upstream_usable(now)) return;
  for (auto& [id, reader] : readers_) {
    if (reader.lazy && reader.offset < *size_) bypass_reader(now, reader);
  }
}

Duration Swarm::patience_of(TimePoint now, const Reader& reader, ChunkIndex head) const {
  const bool peer_has = someone_has(now, head);
  const bool peers_serve = peer_has || (holders_known() && !holders_failed(now));
  if (reader.lazy && peers_serve) return patience_;
  // On full links a request to upstream would only make everybody's bytes later.
  if (now - peer_progress_ >= peers_move) return reader.patience;
  const Duration more =
      peer_has ? reader.patience : arrival_.expected(few_chunks * layout_.chunk_bytes());
  return reader.patience + std::min(more, reader.patience);
}

// Nobody near has the chunk after a rescued one either, so a reader that was rescued does not wait
// again; each time
// more is asked, so that a lost extent does not become one request per chunk.
void Swarm::bypass_reader(TimePoint now, Reader& reader) {
  const ChunkIndex head = layout_.chunk_at(reader.offset);
  const std::uint32_t first = to_value(head);
  // One connection may crawl while others do not, so an overdue chunk is requested a second time.
  const Duration lazy_patience = slices_.pace.reader_patience(layout_.chunk_bytes());
  const bool is_overdue = reader.lazy && uses_leases() && now - reader.sure_since >= lazy_patience;
  const bool flowing = std::any_of(fetches_.begin(), fetches_.end(), [&](const auto& entry) {
    const Fetch& fetch = entry.second;
    if (is_overdue && fetch.kind != FetchKind::bypass && now - fetch.began >= lazy_patience)
      return false;
    // Who reads anywhere does not wait until a whole extent has come that far.
    const bool can_overtake = reader.lazy && !fetch.is_leased && !upstream_.no_range;
    const std::uint32_t end =
        can_overtake ? std::min(fetch.end, fetch.next + lazy_lead_max) : fetch.end;
    return !fetch.canceled && first >= fetch.next && first < end &&
           now - fetch.last_progress < patience_;
  });
  if (has_chunk(head) || flowing) {
    reader.waiting_since = now;
    return;
  }
  const bool was_rescued =
      reader.bypass_chunks > 0 && !someone_has(now, head) && now - peer_progress_ >= patience_;
  const bool is_hedge = is_overdue && fetch_covers(first);
  if (!was_rescued && !is_hedge && now - reader.waiting_since < patience_of(now, reader, head))
    return;
  const auto chunks = was_rescued ? std::min(2 * reader.bypass_chunks, bypass_chunks_max) : 1;
  const ExtentIndex extent = layout_.extent_of(head);
  const std::uint32_t extent_end =
      to_value(layout_.extent_first_chunk(extent)) + layout_.extent_chunk_count(extent);
  std::uint32_t end = first + 1;
  while (end < extent_end && end < first + chunks && open_.test(end) &&
         !someone_has(now, ChunkIndex{end})) {
    ++end;
  }
  if (reader.lazy && uses_leases() && !is_overdue) {
    const auto granted = lease(now, {first, end});
    if (!granted) return;
    end = granted->end;
  }
  reader.waiting_since = now;
  reader.bypass_chunks = chunks;
  ++context_.stats.bypasses;
  start_fetch(now, FetchKind::bypass, extent, first, end);
}

// A fetch of unknown size may ask for chunks that the opened blob turned out to hold.
void Swarm::trim_fetches(TimePoint now) {
  std::vector<std::pair<FetchId, Fetch>> superfluous;
  for (const auto& [id, fetch] : fetches_) {
    if (!fetch.canceled && !upstream_.no_range && fetch.next < fetch.end &&
        have_.test(fetch.next)) {
      superfluous.emplace_back(id, fetch);
    }
  }
  for (const auto& [id, fetch] : superfluous) {
    cancel_fetch(id);
    if (fetch.kind == FetchKind::claimed) start_extent(now, fetch.extent, fetch.kind);
  }
}

}  // namespace waggle::transfer
