// OutputQueue: the exchange's queue of outputs, with the accounting that sending a message implies
// for its session and for the statistics.
#include "transfer/output_queue.hpp"

#include "base/containers/queue.hpp"

#include <algorithm>

namespace waggle::transfer {

void OutputQueue::send(SessionId session, RelayMessage message) {
  if (Session* entry = sessions_.find(session)) entry->hops_sent.shorten(message);
  emit(SendControl{session, encode(message)});
}

void OutputQueue::send_request(TimePoint now, SessionId session, const RequestMessage& request) {
  Session& entry = *sessions_.find(session);
  ++entry.asked_blocks;
  entry.last_used = now;
  send(session, request);
}

void OutputQueue::free_request_slots(SessionId session, std::uint32_t count) {
  if (Session* entry = sessions_.find(session))
    entry->asked_blocks -= std::min(entry->asked_blocks, count);
}

void OutputQueue::send_relayed(TimePoint now, SendBlock block) {
  sessions_.relay_queued(now, *sessions_.find(block.session), block.length);
  stats_.upload_bytes += block.length;
  emit(std::move(block));
}

bool OutputQueue::admit_request(TimePoint now, SessionId session, const RequestMessage& request,
                                std::uint64_t chunk_size) {
  if (!reports_sent_blocks_) return true;
  Session& entry = *sessions_.find(session);
  if (!sessions_.take_request(now, entry)) {
    send(session, BusyMessage{request.tag, busy_retry_ms(entry)});
    return false;
  }
  SessionTable::pulls(entry, request.tag, request.chunk, request.length, chunk_size);
  return true;
}

std::optional<ExchangeOutput> OutputQueue::poll() { return take_front(outputs_); }

}  // namespace waggle::transfer
