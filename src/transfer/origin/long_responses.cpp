// LongResponses: the states of a response between its fetches.
#include "transfer/origin/long_responses.hpp"

#include "base/assert.hpp"

#include <algorithm>

namespace waggle::transfer {

LongResponses::Response* LongResponses::find(FetchId fetch) {
  const auto found = std::ranges::find(responses_, fetch, &Response::fetch);
  return found == responses_.end() ? nullptr : &*found;
}

void LongResponses::add(const Response& response) {
  WAGGLE_ASSERT(!response.is_lead || lead() == nullptr);
  responses_.push_back(response);
}

void LongResponses::resume(FetchId earlier, FetchId fetch, std::uint32_t next) {
  Response* response = find(earlier);
  WAGGLE_ASSERT(response != nullptr && response->idle_since && !response->is_dropped);
  WAGGLE_ASSERT(next > response->next && next <= response->end);
  *response = {fetch, next, response->end, response->is_lead};
}

void LongResponses::set_chunks(FetchId fetch, std::uint32_t next, std::uint32_t end) {
  Response* response = find(fetch);
  if (response == nullptr) return;
  response->next = next;
  response->end = end;
}

void LongResponses::received(TimePoint now, FetchId fetch, std::uint64_t bytes, bool is_behind) {
  const Response* response = find(fetch);
  if (response == nullptr || !response->is_lead) return;
  since_drained_ = is_behind ? since_drained_ + bytes : 0;
  if (2 * since_drained_ >= backlog_) behind_at_ = now;
  if (now - behind_at_ >= backlog_memory) backlog_ = 0;
  backlog_ = std::max(since_drained_, backlog_ - std::min(backlog_, bytes / 8));
}

void LongResponses::fetch_read(TimePoint now, FetchId fetch) {
  Response* response = find(fetch);
  if (response == nullptr) return;
  response->idle_since = now;
  if (response->next >= response->end)
    std::erase_if(responses_, [&](const Response& other) { return other.fetch == fetch; });
  close_dropped();
}

void LongResponses::fetch_ended(FetchId fetch, bool is_complete) {
  std::erase_if(responses_, [&](const Response& response) {
    return response.fetch == fetch && !(is_complete && response.idle_since);
  });
}

void LongResponses::drop(FetchId fetch) {
  if (Response* response = find(fetch)) response->is_dropped = true;
  close_dropped();
}

void LongResponses::close_dropped() {
  std::erase_if(responses_, [this](const Response& response) {
    const bool is_over = response.is_dropped && response.idle_since;
    if (is_over) out_.emit(CancelFetch{response.fetch, true});
    return is_over;
  });
}

std::vector<LongResponses::Response> LongResponses::open() const {
  std::vector<Response> open = responses_;
  std::erase_if(open, [](const Response& response) { return response.is_dropped; });
  return open;
}

const LongResponses::Response* LongResponses::lead() const {
  const auto found = std::ranges::find_if(responses_, [](const Response& response) {
    return response.is_lead && !response.is_dropped;
  });
  return found == responses_.end() ? nullptr : &*found;
}

bool LongResponses::is_in_tail(std::uint32_t chunk) const {
  return std::ranges::any_of(responses_, [&](const Response& response) {
    return !response.is_lead && !response.is_dropped && chunk >= response.next &&
           chunk < response.end;
  });
}

}  // namespace waggle::transfer
