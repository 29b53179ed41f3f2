// OutputQueue: the exchange's queue of outputs, with the accounting that sending a message implies
// for its session and for the statistics.
#include "transfer/output_queue.hpp"

#include "base/queue.hpp"

#include <algorithm>

namespace waggle::transfer {

Tally::Share OutputQueue::send_request(TimePoint now, SessionId session,
                                       const RequestMessage& request) {
  Session& entry = *sessions_.find(session);
  entry.last_used = now;
  send(session, request);
  return entry.asked_blocks.take(1);
}

void OutputQueue::send_piece(TimePoint now, SendBlock block) {
  sessions_.find(block.session)->last_used = now;
  stats_.upload_bytes += block.length;
  emit(std::move(block));
}

bool OutputQueue::admit_request(TimePoint now, SessionId session, const RequestMessage& request,
                                std::uint64_t chunk_size) {
  if (!reports_sent_blocks_) return true;
  Session& entry = *sessions_.find(session);
  // On a slow link, older releases request a chunk cell by cell. After BUSY in mid-chunk, they
  // would ask again for the cells that are under way.
  const bool continues = request.length <= cell_bytes && entry.pull &&
                         entry.pull->tag == request.tag && entry.pull->chunk == request.chunk;
  if (!sessions_.take_request(now, entry, continues)) {
    send(session, BusyMessage{request.tag, busy_retry_ms(entry)});
    return false;
  }
  SessionTable::pulls(entry, request.tag, request.chunk, request.length, chunk_size);
  return true;
}

std::optional<ExchangeOutput> OutputQueue::poll() { return take_front(outputs_); }

}  // namespace waggle::transfer
