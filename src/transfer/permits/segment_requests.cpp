// A request waits for room in the window, then for a permit, and then it may be sent.
#include "transfer/permits/segment_requests.hpp"

#include "base/bytes.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

// Each request stands where a blob does.
OriginWindow::Request SegmentRequests::describe(FetchId id,
                                                const content::SegmentRequest& request) {
  return {buffer_bytes, !request.is_direct && request.bytes >= limits::MiB, SwarmId{~to_value(id)},
          request.bytes};
}

PermitId SegmentRequests::permit_of(FetchId id) {
  PermitId permit{};
  store_le(std::span(permit.blob.bytes), to_value(id));
  return permit;
}

FetchId SegmentRequests::ask(TimePoint now, const content::SegmentRequest& request) {
  const FetchId id = routes_.new_fetch_id();
  Entry& entry = entries_[id] = {request, origins_.window(request.origin)};
  if (request.is_direct) open(now, id, entry);
  return id;
}

void SegmentRequests::open(TimePoint now, FetchId id, Entry& entry) {
  entry.state = State::open;
  entry.window->opened(now, id, describe(id, entry.request));
  out_.emit(StartFetch{.fetch = id});
}

void SegmentRequests::answered(TimePoint now, FetchId id, const FetchHead& head) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  content::SegmentRequest& request = found->second.request;
  request.bytes = std::min(request.bytes, head.total_size.value_or(request.bytes));
  found->second.window->answered(now, id, describe(id, request));
}

void SegmentRequests::received(TimePoint now, FetchId id, std::uint64_t bytes, bool is_behind) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  entry.window->received(now, id, bytes - std::exchange(entry.received, bytes), is_behind);
  if (!entry.request.is_direct) claims_.permit_progress(now, permit_of(id), bytes);
}

void SegmentRequests::ended(TimePoint now, FetchId id, const FetchEnd& end) {
  const auto removed = entries_.extract(id);
  if (removed.empty()) return;
  const Entry& entry = removed.mapped();
  entry.window->closed(now, id);
  if (end.kind == FetchEnd::Kind::throttled && end.was_sent) entry.window->refused(now);
  claims_.end_permit(now, permit_of(id), entry.received);
}

bool SegmentRequests::has_room(TimePoint now, const Entry& entry) const {
  const auto awaiting = std::ranges::count_if(entries_, [&](const auto& other) {
    return other.second.window == entry.window && other.second.state == State::awaits_permit;
  });
  return entry.window->admits_blob(now, buffer_bytes, static_cast<std::size_t>(awaiting));
}

void SegmentRequests::settle(TimePoint now) {
  for (auto& [id, entry] : entries_) {
    if (entry.state == State::queued && has_room(now, entry)) {
      entry.state = State::awaits_permit;
      claims_.ask_permit(now, entry.request.origin, permit_of(id));
    }
    if (entry.state == State::awaits_permit && claims_.holds_permit(permit_of(id)))
      open(now, id, entry);
  }
}

}  // namespace waggle::transfer
