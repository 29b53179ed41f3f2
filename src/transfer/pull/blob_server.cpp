// Answers from the catalog: a state, blocks, lists.
#include "transfer/pull/blob_server.hpp"

#include "base/blob_layout.hpp"
#include "base/limits.hpp"
#include "transfer/verify/midstate_sender.hpp"

#include <algorithm>

namespace waggle::transfer {

void BlobServer::handle(TimePoint now, SessionId id, const OpenMessage& message) {
  Session& session = *out_.sessions().find(id);
  const auto complete = complete_.find(message.digest);
  if (complete == complete_.end() || !node_.view().offers(now, message.digest, message.origin)) {
    out_.send(id, RejectMessage{message.tag, std::nullopt, RejectReason::not_found});
    return;
  }
  session.served.add(message.tag, message.digest);
  out_.send(id, StateMessage{message.tag, complete->second, {.all = true, .chunks = {}}});
}

void BlobServer::handle(TimePoint now, SessionId id, const RequestMessage& message) {
  Session& session = *out_.sessions().find(id);
  const auto served = session.served.use(message.tag);
  const auto complete = served ? complete_.find(*served) : complete_.end();
  if (complete == complete_.end()) {
    session.served.erase(message.tag);
    out_.send(id, RejectMessage{message.tag, std::nullopt, RejectReason::not_found});
    return;
  }
  const BlobLayout layout(complete->second);
  const auto end = std::uint64_t{message.offset} + message.length;
  if (to_value(message.chunk) >= layout.chunk_count() || end > layout.chunk_size(message.chunk)) {
    out_.send(id, RejectMessage{message.tag, message.chunk, RejectReason::not_found});
    return;
  }
  if (message.crec_wanted && layout.chunk_count() > 1) {
    out_.send(id, RejectMessage{message.tag, message.chunk, RejectReason::no_proof});
    return;
  }
  if (!out_.admit_request(now, id, message, layout.chunk_size(message.chunk))) return;
  out_.stats().upload_bytes += message.length;
  out_.emit(SendBlock{id, message.tag, complete->first, std::nullopt, message.chunk, message.offset,
                      message.length});
}

void BlobServer::handle(TimePoint, SessionId id, const GetMidstatesMessage& message) {
  Session& session = *out_.sessions().find(id);
  const auto served = session.served.use(message.tag);
  if (!served || !complete_.contains(*served)) {
    out_.send(id, RejectMessage{message.tag, std::nullopt, RejectReason::not_found});
    return;
  }
  auto& waiters = list_waiters_[*served];
  const std::pair asked{id, message.tag};
  if (std::ranges::find(waiters, asked) != waiters.end()) return;  // one question, one list
  const auto of_session = std::ranges::count(waiters, id, &std::pair<SessionId, SwarmTag>::first);
  if (waiters.size() >= limits::list_waiters_max ||
      static_cast<std::size_t>(of_session) >= limits::list_waiters_per_session_max) {
    out_.send(id, RejectMessage{message.tag, std::nullopt, RejectReason::no_list});
    return;
  }
  if (waiters.empty()) out_.emit(LoadMidstates{*served});
  waiters.push_back(asked);
}

void BlobServer::midstates_loaded(const Digest& digest,
                                  const std::optional<std::vector<Midstate>>& midstates) {
  const auto waiting = list_waiters_.find(digest);
  if (waiting != list_waiters_.end()) {
    const auto waiters = std::move(waiting->second);
    list_waiters_.erase(waiting);
    const auto complete = complete_.find(digest);
    const bool usable = midstates && complete != complete_.end() &&
                        midstates->size() + 1 == BlobLayout(complete->second).chunk_count();
    for (const auto& [session, tag] : waiters) {
      if (usable) {
        send_own_list(out_, node_, {session, tag, complete->second}, digest, *midstates);
      } else {
        const bool is_gone = complete == complete_.end();
        const auto reason = is_gone ? RejectReason::not_found : RejectReason::no_list;
        out_.send(session, RejectMessage{tag, std::nullopt, reason});
      }
    }
  }
}

void BlobServer::session_closed(SessionId id) {
  for (auto& [digest, waiters] : list_waiters_) {
    std::erase_if(waiters, [&](const auto& waiter) { return waiter.first == id; });
  }
}

}  // namespace waggle::transfer
