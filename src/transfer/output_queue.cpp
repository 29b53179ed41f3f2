// OutputQueue: the exchange's queue of outputs, with the accounting that sending a message implies
// for its session and for the statistics.
#include "transfer/output_queue.hpp"

#include "base/queue.hpp"

#include <algorithm>

namespace waggle::transfer {

void OutputQueue::send(SessionId session, RelayMessage message) {
  Session* entry = sessions_.find(session);
  if (message.stripe_bytes > block_bytes && (entry == nullptr || !entry->is_wide)) {
    const std::uint64_t end =
        std::min<std::uint64_t>(message.offset + std::exchange(message.stripe_bytes, block_bytes),
                                BlobLayout(message.size).chunk_size(message.chunk));
    for (; message.offset < end; message.offset += block_bytes) announce(session, entry, message);
    return;
  }
  announce(session, entry, std::move(message));
}

void OutputQueue::announce(SessionId session, Session* entry, RelayMessage message) {
  if (entry != nullptr) entry->hops_sent.shorten(message);
  emit(SendControl{session, encode(message)});
}

Tally::Share OutputQueue::send_request(TimePoint now, SessionId session,
                                       const RequestMessage& request) {
  Session& entry = *sessions_.find(session);
  entry.last_used = now;
  send(session, request);
  return entry.asked_blocks.take(1);
}

void OutputQueue::send_relayed(TimePoint now, SendBlock block) {
  Session& entry = *sessions_.find(block.session);
  sessions_.relay_queued(now, entry, block.length);
  stats_.upload_bytes += block.length;
  for (; !entry.is_wide && block.length > block_bytes; block.offset += block_bytes) {
    SendBlock first = block;
    first.length = block_bytes;
    block.length -= block_bytes;
    emit(first);
  }
  emit(std::move(block));
}

bool OutputQueue::admit_request(TimePoint now, SessionId session, const RequestMessage& request,
                                std::uint64_t chunk_size) {
  if (!reports_sent_blocks_) return true;
  Session& entry = *sessions_.find(session);
  // A share on a slow link is requested frame by frame. After BUSY in mid-chunk, its taker would
  // ask again for the frames that are under way.
  const bool continues = request.length <= frame_bytes && entry.pull &&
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
