// A request waits for room in the window, then for a permit, and then it may be sent.
#include "transfer/permits/segment_requests.hpp"

#include "base/bytes.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer {

// A reader stands where a blob does: it may always have one request. A long response is not bulk,
// because no further request could shorten it.
OriginWindow::Request SegmentRequests::describe(const content::SegmentRequest& request) {
  const bool is_bulk =
      !request.is_direct && request.bytes >= limits::MiB && request.bytes < limits::extent_bytes;
  return {buffer_bytes, is_bulk, SwarmId{~request.reader}, request.bytes};
}

PermitId SegmentRequests::permit_of(FetchId id, const content::SegmentRequest& request) {
  PermitId permit{{}, ExtentIndex{static_cast<std::uint16_t>(to_value(id))}};
  store_le(std::span(permit.blob.bytes), request.reader);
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
  entry.window->opened(now, id, describe(entry.request));
  out_.emit(StartFetch{.fetch = id});
}

void SegmentRequests::answered(TimePoint now, FetchId id, const FetchHead& head) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  content::SegmentRequest& request = found->second.request;
  request.bytes = std::min(request.bytes, head.total_size.value_or(request.bytes));
  found->second.window->answered(now, id, describe(request));
}

void SegmentRequests::received(TimePoint now, FetchId id, std::uint64_t bytes, bool is_behind) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  entry.window->received(now, id, bytes - std::exchange(entry.received, bytes), is_behind);
  if (!entry.request.is_direct) claims_.permit_progress(now, permit_of(id, entry.request), bytes);
}

void SegmentRequests::ended(TimePoint now, FetchId id, const FetchEnd& end) {
  const auto removed = entries_.extract(id);
  if (removed.empty()) return;
  const Entry& entry = removed.mapped();
  entry.window->closed(now, id);
  if (end.kind == FetchEnd::Kind::throttled && end.was_sent) entry.window->refused(now);
  claims_.end_permit(now, permit_of(id, entry.request), entry.received);
}

bool SegmentRequests::has_room(TimePoint now, const Entry& entry) const {
  std::size_t awaiting = 0, of_reader = 0;
  for (const auto& [id, other] : entries_) {
    if (other.window != entry.window || other.state == State::queued) continue;
    awaiting += other.state == State::awaits_permit ? 1 : 0;
    of_reader += other.request.reader == entry.request.reader && !other.request.is_direct ? 1 : 0;
  }
  return of_reader == 0 ? entry.window->admits_blob(now, buffer_bytes, awaiting)
                        : entry.window->room(now, buffer_bytes) > awaiting;
}

void SegmentRequests::settle(TimePoint now) {
  // The driver resumes at the next byte, so only what lies in socket buffers is lost.
  for (auto newest = entries_.rbegin(); newest != entries_.rend(); ++newest) {
    auto& [id, entry] = *newest;
    OriginWindow& window = *entry.window;
    if (entry.state != State::open || !window.limit().has_collapsed() || !window.has_excess() ||
        window.unread_bytes_max() > 0 || !describe(entry.request).is_bulk || entry.received == 0)
      continue;
    entry.state = State::canceled;
    window.closed(now, id);
    out_.emit(CancelFetch{id});
  }
  for (auto& [id, entry] : entries_) {
    if (entry.state == State::queued && has_room(now, entry)) {
      entry.state = State::awaits_permit;
      claims_.ask_permit(now, entry.request.origin, permit_of(id, entry.request));
    }
    if (entry.state == State::awaits_permit && claims_.holds_permit(permit_of(id, entry.request)))
      open(now, id, entry);
  }
}

std::size_t SegmentRequests::room(TimePoint now, const std::string& origin) {
  const auto waiting = static_cast<std::size_t>(std::ranges::count_if(entries_, [&](const auto& e) {
    return e.second.state < State::open && e.second.request.origin == origin;
  }));
  const std::size_t room = origins_.window(origin)->room(now, buffer_bytes);
  return room - std::min(room, waiting);
}

}  // namespace waggle::transfer
