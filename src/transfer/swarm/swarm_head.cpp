// The first bytes of a blob that is on its way to many: a word for its head, so that their readers
// need not wait for the first chunk.
#include "transfer/swarm/swarm.hpp"

namespace waggle::transfer {
namespace {

constexpr ChunkIndex first_chunk{0};

}  // namespace

CrecSubject Swarm::head_subject() const {
  CrecSubject about = subject(first_chunk);
  about.is_head = true;
  return about;
}

void Swarm::head_hashed(TimePoint now, FetchId id, const ChunkHash& hash) {
  const auto fetch = fetches_.find(id);
  if (fetch == fetches_.end() || fetch->second.canceled || !may_relay()) return;
  if (layout_.chunk_count() == 1 || head_) return;
  head_ = Crec::make(context_.identity, head_subject(), hash);
  relay_head(now);
}

// Down the ways of the first stripe. Who becomes known while the chunk comes gets what is here of
// it, too; once it is whole keep_late() sees to their bytes.
void Swarm::relay_head(TimePoint now) {
  if (!head_ || (has_chunk(first_chunk) && !late_.contains(first_chunk))) return;
  if (head_->signer == context_.identity.public_key()) {
    refresh_row();
    if (row_.size() == 0) return;
    const auto departing = departing_.find(first_chunk);
    for (std::size_t i = 0; departing != departing_.end() && i < departing->second.stripes.size();
         ++i) {
      if (departing->second.stripes[i].received == 0) break;
      spread(now, first_chunk, i, departing->second);
      pass_on(now, first_chunk, i, departing->second);
    }
    spread(now, head_ways_, stripe_number(first_chunk, 0));
  }
  for (RelayBranch& way : head_ways_.branches) {
    if (way.to) continue;
    way.to = next_of(now, way);
    if (!way.to) continue;
    context_.send(
        *way.to, HeadMessage{tag_, *size_, head_->hash, head_->signer, head_->signature, way.rest});
  }
}

void Swarm::handle(TimePoint now, SessionId, const NodeId& node, const HeadMessage& message) {
  if (proven_ || ended_ || head_ || context_.scores.is_banned(now, node)) return;
  if (context_.scores.is_banned(now, message.signer.node_id())) return;
  if (!size_) set_size(now, message.size, SizeSource::hint);
  if (message.size != *size_ || !may_relay() || has_chunk(first_chunk)) return;
  const Crec head{message.hash, message.signer, message.signature};
  if (!head.is_valid(head_subject())) {
    context_.score(now, node, PeerScores::malformed_frame);  // it should have checked before
    return;
  }
  head_ = head;
  head_ways_.branches = split_hops(message.next);
  relay_head(now);
  show_head();
}

void Swarm::show_head() {
  if (!head_ || is_head_shown_ || has_chunk(first_chunk)) return;
  const auto arriving = arriving_.find(first_chunk);
  if (arriving == arriving_.end()) return;
  if (arriving->second.stripes.front().received < head_bytes) return;
  if (downloads_.find(relay_source, first_chunk)->submitted) return;  // the buffer is gone
  is_head_shown_ = true;
  context_.emit(HeadReady{id_, head_->hash});
}

}  // namespace waggle::transfer
