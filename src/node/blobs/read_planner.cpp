// The rules stand in the order of their sources: this node, its peers, the origin.
#include "node/blobs/read_planner.hpp"

#include "base/assert.hpp"

#include <array>

namespace waggle::node {
namespace {

using content::ReadKind;

struct ReadTerm {
  std::string_view code;
  std::string_view words;
};

constexpr auto read_sources = std::to_array<ReadTerm>({
    {"none", "fails"},
    {"index", "the content index"},
    {"cache", "this node's cache"},
    {"write_buffer", "this node's memory"},
    {"one_holder", "one holder"},
    {"stream", "its holders, without storing it"},
    {"swarm", "the cluster's shared download"},
    {"size_probe", "one byte from the origin, for the size"},
    {"records", "range records"},
    {"origin_size", "the origin, for the size"},
    {"origin", "the origin, without caching it"},
    {"origin_beside_swarm", "the origin, while the cluster downloads it"},
});

constexpr auto read_reasons = std::to_array<ReadTerm>({
    {"cached", "it is cached here"},
    {"held_by_peers", "other nodes hold it"},
    {"not_in_cluster", "no node holds it"},
    {"containerd_keeps", "containerd keeps its own copy"},
    {"short_range", "the range is much shorter than a chunk"},
    {"no_room", "the cache has no room for it, or its disk fails"},
    {"paused", "this node is paused"},
    {"on_miss", "no node holds it and mirror.on_miss is not_found"},
    {"not_shareable", "only blobs with a sha256 digest and a short server name can be shared"},
    {"too_many_downloads", "too many downloads are running"},
    {"own_ranges", "mirror.lazy_reads is upstream"},
    {"own_bytes", "transfer.early_bytes is own"},
    {"not_allowed", "the origin has not approved the caller"},
    {"origin_closed", "this node cannot use the origin"},
    {"exhausted", "no source is left"},
});

constexpr auto read_proofs = std::to_array<ReadTerm>({
    {"no_bytes", ""},
    {"digest", "proven by its digest"},
    {"digest_at_end", "its end waits for the digest"},
    {"digest_later", "checked by chunk, and proven once it is complete"},
    {"checksums_or_expiry", "checked against the proven layer, or else kept for a limited time"},
    {"none", "not verified"},
});

static_assert(read_sources.size() == static_cast<std::size_t>(ReadSource::origin_beside_swarm) + 1);
static_assert(read_reasons.size() == static_cast<std::size_t>(ReadReason::exhausted) + 1);
static_assert(read_proofs.size() == static_cast<std::size_t>(ReadProof::none) + 1);

ReadProof proof_of(ReadSource source, ReadKind kind) {
  if (kind == ReadKind::size) return ReadProof::no_bytes;
  switch (source) {
    case ReadSource::cache:
    case ReadSource::write_buffer:
    case ReadSource::one_holder:
      return ReadProof::digest;
    case ReadSource::stream:
    case ReadSource::swarm:
      return content::holds_tail(kind) ? ReadProof::digest_at_end : ReadProof::digest_later;
    case ReadSource::records:
      return ReadProof::checksums_or_expiry;
    case ReadSource::origin:
      return content::holds_tail(kind) ? ReadProof::digest_at_end : ReadProof::none;
    case ReadSource::origin_beside_swarm:
      return ReadProof::none;
    case ReadSource::none:
    case ReadSource::index:
    case ReadSource::size_probe:
    case ReadSource::origin_size:
      break;
  }
  return ReadProof::no_bytes;
}

ReadStep read_step(ReadSource source, ReadReason reason, ReadKind kind) {
  const ReadStep step{source, reason, proof_of(source, kind), kind};
  WAGGLE_ASSERT(!keeps_bytes(source) ||
                (step.proof != ReadProof::none && step.proof != ReadProof::no_bytes));
  return step;
}

ReadKind as_long_read(ReadKind kind) {
  return content::holds_tail(kind) ? ReadKind::whole : ReadKind::part;
}

/// A lazy reader that has no other way cannot wait until the whole blob has passed.
ReadStep past_the_cluster(const ReadRequest& request, ReadReason reason) {
  if (request.kind == ReadKind::size)
    return read_step(ReadSource::origin_size, reason, request.kind);
  const bool is_unchecked = request.kind == ReadKind::slice && !can_fall_back(request.client);
  return read_step(ReadSource::origin, reason, is_unchecked ? ReadKind::scattered : request.kind);
}

bool is_served(const ReadRequest& request) {
  return request.subject == ReadRequest::Subject::served;
}

bool avoids_peers(const ReadRequest& request, const ReadFacts& facts) {
  return facts.is_paused && is_served(request);
}

/// Content without a server has only its holders' word for its digest, so a proof adds nothing.
bool withholds_peer_bytes(const ReadRequest& request, const ReadFacts& facts) {
  return facts.trust == ReadFacts::Trust::none && is_served(request);
}

bool may_use_holders(const ReadFacts& facts) {
  return facts.grant >= Grant::open && facts.holders != ReadFacts::Holders::none;
}

/// A stream's window holds too little for a reader that waits for the proof.
bool may_stream(const ReadRequest& request, const ReadFacts& facts) {
  return may_use_holders(facts) && facts.is_shareable && !facts.is_tainted &&
         facts.origin != ReadFacts::Origin::forbidden && !avoids_peers(request, facts) &&
         !withholds_peer_bytes(request, facts);
}

bool may_use_records(const ReadRequest& request, const ReadFacts& facts) {
  return content::is_for_container(request.kind) && is_served(request) && !facts.is_tainted &&
         !may_use_holders(facts) && facts.trust == ReadFacts::Trust::all;
}

}  // namespace

bool keeps_bytes(ReadSource source) {
  return source == ReadSource::one_holder || source == ReadSource::swarm ||
         source == ReadSource::records;
}

ReadStep ReadTrail::next(const ReadRequest& request, const ReadFacts& facts) const {
  const ReadKind kind = request.kind;
  if (is_exhausted_) return read_step(ReadSource::none, ReadReason::exhausted, kind);
  if (facts.grant == Grant::refused)
    return read_step(ReadSource::none, ReadReason::not_allowed, kind);
  const bool is_here = facts.copy == ReadFacts::Copy::here;
  if (kind == ReadKind::size && facts.is_size_known && facts.grant >= Grant::open) {
    return read_step(ReadSource::index, is_here ? ReadReason::cached : ReadReason::held_by_peers,
                     kind);
  }
  if (is_here && facts.grant >= Grant::open && !has_tried(ReadSource::cache) && !lacks_room_)
    return read_step(ReadSource::cache, ReadReason::cached, kind);
  if (tried_ == 0 && damage_count_ == 0 && request.client == content::ReadClient::containerd &&
      kind == ReadKind::whole && request.extent == ReadRequest::Extent::all &&
      facts.holders == ReadFacts::Holders::spare_the_disk && may_stream(request, facts))
    return read_step(ReadSource::stream, ReadReason::containerd_keeps, kind);
  return for_miss(request, facts);
}

ReadStep ReadTrail::for_miss(const ReadRequest& request, const ReadFacts& facts) const {
  using Origin = ReadFacts::Origin;
  const ReadKind kind = request.kind;
  const bool is_named = request.subject == ReadRequest::Subject::named;
  const bool is_held = may_use_holders(facts);
  if (is_named && facts.copy == ReadFacts::Copy::being_written && facts.grant >= Grant::open)
    return read_step(ReadSource::write_buffer, ReadReason::cached, kind);
  // The origin of a piece fetches only for a reader that has no swarm.
  const bool is_closed = facts.origin == Origin::failing && !is_held && !lacks_room_;
  if (is_closed || facts.origin == Origin::forbidden)
    return read_step(ReadSource::none, ReadReason::origin_closed, kind);
  const bool is_paused = avoids_peers(request, facts);
  if (!facts.fetches_on_miss && (is_paused || !is_held) && !lacks_room_) {
    const ReadReason reason = is_paused ? ReadReason::paused : ReadReason::on_miss;
    return can_fall_back(request.client) ? read_step(ReadSource::none, reason, kind)
                                         : past_the_cluster(request, reason);
  }
  if (is_paused) return past_the_cluster(request, ReadReason::paused);
  if (kind == ReadKind::size) return past_the_cluster(request, ReadReason::not_in_cluster);
  // Chunks are proven by sha256 midstates.
  if (!facts.is_shareable) return past_the_cluster(request, ReadReason::not_shareable);
  if (lacks_room_) return without_disk(request, facts);
  // Pieces are reported as one download, and may be replicas, so they keep to swarms.
  if (is_named && is_held && facts.is_small && !has_tried(ReadSource::one_holder))
    return read_step(ReadSource::one_holder, ReadReason::held_by_peers, kind);
  if (may_use_records(request, facts)) {
    using Records = ReadFacts::Records;
    if (facts.records == Records::needs_size && !has_tried(ReadSource::size_probe))
      return read_step(ReadSource::size_probe, ReadReason::short_range, kind);
    if (facts.records == Records::suited && !has_tried(ReadSource::records))
      return read_step(ReadSource::records, ReadReason::short_range, kind);
    if (facts.records == Records::without_room) return without_disk(request, facts);
  }
  return facts.is_disk_writable ? for_swarm(request, facts) : without_disk(request, facts);
}

ReadStep ReadTrail::for_swarm(const ReadRequest& request, const ReadFacts& facts) const {
  const ReadKind kind = request.kind;
  if (has_tried(ReadSource::swarm) || has_tried(ReadSource::origin_beside_swarm)) {
    return !facts.fetches_on_miss && can_fall_back(request.client)
               ? read_step(ReadSource::none, ReadReason::too_many_downloads, kind)
               : past_the_cluster(request, ReadReason::too_many_downloads);
  }
  const ReadReason reason =
      may_use_holders(facts) ? ReadReason::held_by_peers : ReadReason::not_in_cluster;
  const bool needs_proof = facts.trust != ReadFacts::Trust::all && !can_fall_back(request.client);
  if (!needs_proof || !content::is_lazy(kind)) return read_step(ReadSource::swarm, reason, kind);
  // A long range would come twice if it were passed through.
  if (content::is_sparse(kind) && request.extent != ReadRequest::Extent::short_range)
    return read_step(ReadSource::swarm, reason, ReadKind::whole);
  return read_step(
      ReadSource::origin_beside_swarm,
      withholds_peer_bytes(request, facts) ? ReadReason::own_bytes : ReadReason::own_ranges, kind);
}

ReadStep ReadTrail::without_disk(const ReadRequest& request, const ReadFacts& facts) const {
  if (may_use_records(request, facts) && facts.records >= ReadFacts::Records::suited &&
      !has_tried(ReadSource::records))
    return read_step(ReadSource::records, ReadReason::no_room, request.kind);
  if (!may_stream(request, facts) || stream_count_ >= streams_max || has_left_queue_)
    return past_the_cluster(request, ReadReason::no_room);
  // The proof would need all chunks, and says nothing about the client's other ranges.
  const bool is_all = request.extent == ReadRequest::Extent::all;
  return read_step(ReadSource::stream, ReadReason::no_room,
                   is_all ? as_long_read(request.kind) : ReadKind::window);
}

void ReadTrail::note(const ReadStep& step, ReadFailure failure) {
  WAGGLE_ASSERT(!is_exhausted_);
  const bool is_of_disk = failure == ReadFailure::no_room || failure == ReadFailure::damaged;
  const bool was_begun = failure != ReadFailure::declined && failure != ReadFailure::no_memory;
  switch (step.source) {
    case ReadSource::cache:
    case ReadSource::swarm:
    case ReadSource::origin_beside_swarm:
      if (failure == ReadFailure::damaged && ++damage_count_ <= damages_max) return;
      lacks_room_ = is_of_disk;
      is_exhausted_ = was_begun && !is_of_disk;
      break;
    case ReadSource::stream:
      is_exhausted_ = was_begun && !is_of_disk;
      if (step.reason == ReadReason::containerd_keeps) break;
      lacks_room_ = true;
      has_left_queue_ = failure == ReadFailure::no_memory;
      stream_count_ = failure == ReadFailure::declined ? streams_max : stream_count_ + 1;
      break;
    case ReadSource::origin:
      // The read has left the queue for the origin, so it may go back.
      is_exhausted_ = !has_left_queue_ || has_origin_failed_;
      has_origin_failed_ = true;
      has_left_queue_ = false;
      break;
    case ReadSource::size_probe:
      is_exhausted_ = was_begun;
      break;
    case ReadSource::one_holder:
    case ReadSource::records:
      break;
    case ReadSource::none:
    case ReadSource::index:
    case ReadSource::write_buffer:
    case ReadSource::origin_size:
      is_exhausted_ = true;
      break;
  }
  tried_ |= bit_of(step.source);
}

ReadSteps plan_read(const ReadRequest& request, const ReadFacts& facts) {
  ReadSteps steps;
  for (ReadTrail trail; !trail.is_exhausted();) {
    const ReadStep step = trail.next(request, facts);
    if (steps.empty() || steps.back() != step) steps.push_back(step);
    const bool uses_disk = step.source == ReadSource::swarm || step.source == ReadSource::stream ||
                           step.source == ReadSource::origin_beside_swarm;
    trail.note(step, uses_disk ? ReadFailure::no_room : ReadFailure::declined);
  }
  return steps;
}

std::string_view code_of(ReadSource source) {
  return read_sources.at(static_cast<std::size_t>(source)).code;
}

std::string_view code_of(ReadReason reason) {
  return read_reasons.at(static_cast<std::size_t>(reason)).code;
}

std::string_view code_of(ReadProof proof) {
  return read_proofs.at(static_cast<std::size_t>(proof)).code;
}

std::string_view words_for(ReadReason reason) {
  return read_reasons.at(static_cast<std::size_t>(reason)).words;
}

std::string words_for(const ReadStep& step) {
  std::string text(read_sources.at(static_cast<std::size_t>(step.source)).words);
  const std::string_view proof = read_proofs.at(static_cast<std::size_t>(step.proof)).words;
  text.append(", if ").append(words_for(step.reason));
  return proof.empty() ? text : text.append("; ").append(proof);
}

}  // namespace waggle::node
