// The inputs that concern several parts of a swarm, and the order in which the parts run.
#include "transfer/swarm/swarm.hpp"

#include "base/assert.hpp"
#include "base/timer_table.hpp"
#include "transfer/offers/link_rates.hpp"
#include "transfer/swarm/scope.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace waggle::transfer {
namespace {

// Nodes that began together should not tick at the same moments.
TimePoint random_tick(TimePoint now, Prng& prng, Duration period) {
  return now + random_delay(prng, period) + Duration(1);
}

PartialWanters::Statement ranges_of(const NeedMessage& message, const BlobLayout& layout) {
  if (!message.is_partial) return {};
  const std::uint64_t bytes = std::min(message.wanted.count() * cell_bytes, layout.size());
  return {(bytes + layout.chunk_bytes() - 1) / layout.chunk_bytes(), message.is_in_order};
}

PartialWanters::Statement ranges_of(const WantRangesMessage& message) {
  if (!message.runs) return {};
  std::uint64_t chunks = 0;
  for (const ChunkRun& run : *message.runs) chunks += run.end - run.first;
  return {chunks, message.is_in_order};
}

}  // namespace

Swarm::Swarm(ExchangeContext& context, SwarmId id, SwarmKey key, TimePoint now)
    : node_(context.node),
      tuning_(context.node.tuning().timers),
      downlink_(context.downlink),
      link_(context.link),
      prng_(context.prng),
      tick_at_(random_tick(now, prng_, tuning_.tick_period)),
      close_at_(now + tuning_.linger),
      state_(context, id, std::move(key), now),
      proof_(context, state_),
      pieces_(context, state_, proof_),
      origin_(context, state_, pieces_),
      pull_(context, state_, proof_, pieces_),
      control_(context, state_, proof_, pieces_, origin_, pull_) {
  const Digest& digest = blob().key().digest;
  if (digest.algorithm() != DigestAlgorithm::sha256) {
    control_.lifecycle.fail(now, SwarmError::unsupported);
    return;
  }
  state_.held.set_scope(now, state_.candidates.origin_scope());
  state_.candidates.refresh_holders();
  control_.proofs.resume_recovery(now);
  if (is_isolated(blob().key().origin)) return;
  if (const auto size = context.node.view().announced_size(digest)) hint_size(now, *size);
}

void Swarm::expect_size(TimePoint now, std::uint64_t size) {
  if (blob().is_provisional()) return control_.segment.expect_size(size);
  hint_size(now, size);
}

void Swarm::hint_size(TimePoint now, std::uint64_t size) {
  if (blob().is_provisional()) return control_.segment.size_heard(now, size);
  control_.lifecycle.hint_size(now, size);
}

void Swarm::add_reader(TimePoint now, ReaderId reader, std::uint64_t offset, bool lazy,
                       std::uint64_t end, bool is_ahead) {
  if (std::exchange(next_range_by_, std::nullopt)) state_.readers.remove(prefetch_reader);
  paused_at_.reset();
  const bool is_first = state_.readers.empty();
  if (lazy) origin_.requests.note_lazy_reader(state_.readers.read_ahead() != ReadAhead::eager);
  // Without leases only a random delay keeps nodes from fetching the same chunk at once.
  const bool has_rivals = lazy && !origin_.requests.are_leases_effective();
  state_.readers.add(now, reader, offset, lazy, has_rivals ? state_.peers.all().size() : 0, end);
  if (is_ahead) state_.readers.set_ahead(now, reader, true);
  if (reader != prefetch_reader) state_.prefetch.reader_added(now, reader);
  close_at_.reset();
  if (is_first) {
    state_.progress.restart(now);
    origin_.slow_holders.ask(now);
    tick_at_ = std::min(tick_at_, random_tick(now, prng_, tuning_.tick_period));
  }
  state_.work.sources_changed();
}

void Swarm::feed(TimePoint now, std::uint64_t begin, std::uint64_t end) {
  WAGGLE_ASSERT(blob().is_provisional());
  if (blob().size() && (!blob().have().none() || state_.progress.is_under_way())) return;
  control_.segment.begin_own(now);
  const BlobLayout& layout = blob().layout();
  origin_.extents.feed(now,
                       {to_value(layout.chunk_at(begin)), to_value(layout.chunk_at(end - 1)) + 1});
}

void Swarm::move_reader(TimePoint now, ReaderId reader, std::uint64_t offset) {
  state_.readers.move(now, reader, offset);
  if (is_transient(blob().key()) || state_.readers.are_sparse()) state_.work.wake_all_peers();
}

void Swarm::remove_reader(TimePoint now, ReaderId reader) {
  const auto removed = state_.readers.remove(reader);
  if (!removed) return;
  if (reader != prefetch_reader) state_.prefetch.reader_removed(now, reader);
  state_.work.claims_changed();
  if (!state_.readers.empty()) return;
  if (is_transient(blob().key())) return close(now);
  if (blob().is_provisional() && removed->is_ahead && !control_.segment.is_worth_finishing())
    return close(now);
  // If another node took the claims over, what is in flight here would be sent twice.
  if ((expects_ranges_ || is_response_shared()) && reader != prefetch_reader && !removed->lazy &&
      blob().size() && !origin_.requests.responses().open().empty()) {
    next_range_by_ = now + tuning_.range_gap_max;
    return state_.readers.add(now, prefetch_reader, 0, false, 0);
  }
  state_.held.release_idle(now);
  // A client of ranges has no reader between two of them. After trouble with the origin, though,
  // the next reader should start afresh.
  const bool awaits_next_range =
      !blob().have().none() && !state_.upstream.is_denied() && state_.upstream.failures() == 0;
  if (state_.progress.is_under_way() || blob().is_received() || removed->lazy ||
      awaits_next_range) {
    close_at_ = now + linger();
    if (!removed->lazy) abandoned_at_ = now + tuning_.abandoned_after;
    if (state_.readers.are_sparse()) paused_at_ = now + tuning_.read_ahead_time;
  } else {
    close(now);
  }
}

void Swarm::update_prefetch(TimePoint now) {
  using State = LayerPrefetch::State;
  const State state = state_.prefetch.update(now);
  if (state == State::off || state == State::waiting) {
    remove_reader(now, prefetch_reader);
  } else if (!state_.readers.all().contains(prefetch_reader)) {
    add_reader(now, prefetch_reader, 0, true);
  }
  state_.readers.set_prefetch(prefetch_reader, state == State::background);
  origin_.extents.limit_requests(state == State::background ? state_.prefetch.requests_max(now)
                                                            : SIZE_MAX);
  if (state != State::waiting) return;
  if (!prefetch_at_) prefetch_at_ = now + tuning_.tick_period;
  if (close_at_) close_at_ = now + linger();
}

void Swarm::retry_upstream(TimePoint now) {
  state_.upstream.forget_denials();
  state_.progress.origin_retried(now);
  state_.work.claims_changed();
}

void Swarm::node_banned(TimePoint now, const NodeId& node) {
  pull_.connector.banned(now, node);
  pieces_.offers.node_banned(node);
  state_.work.claims_changed();
  origin_.extents.refetch_skipped(now);
  control_.proofs.node_banned(now, node);
}

void Swarm::handle_news(TimePoint now, const SwarmNews& news) {
  if (news.size) hint_size(now, *news.size);
  state_.candidates.apply_news(news);
  if (pieces_.sources.are_holders_slow()) origin_.slow_holders.judge(now);
}

void Swarm::trio_unreachable(TimePoint now) {
  if (appetite(now) == 0) return;
  // The next notice comes seconds later. Without peers no other node would bring the rest by then.
  const std::size_t extents =
      state_.peers.ready_count() == 0 ? origin_.extents.unclaimed_alone() : 1;
  for (std::size_t i = 0; i < extents; ++i) state_.held.take_unclaimed();
}

void Swarm::session_opened(TimePoint now, SessionId session, const NodeId& node) {
  pull_.connector.session_opened(now, session, node);
}

void Swarm::session_closed(TimePoint now, SessionId session, const NodeId& node) {
  state_.candidates.forget_ranges(node);
  const bool needs_peers = !state_.readers.empty() && !blob().is_proven();
  pull_.connector.session_closed(now, session, node, needs_peers);
  pieces_.offers.peers_changed();
}

bool Swarm::handle_offers(TimePoint now, SessionId session, const NodeId& node,
                          const SessionMessage& message) {
  SwarmOffers& offers = pieces_.offers;
  if (const auto* offer = std::get_if<OfferMessage>(&message)) {
    offers.on_offer(now, session, node, *offer);
  } else if (const auto* withdraw = std::get_if<WithdrawMessage>(&message)) {
    offers.receiver().give_up(session, withdraw->piece);
  } else if (const auto* need = std::get_if<NeedMessage>(&message)) {
    if (!blob().may_offer() || state_.peers.on_session(session, node) == nullptr) return true;
    offers.on_need(now, node, *need);
    if (state_.candidates.has_holders()) origin_.slow_holders.judge(now);
    on_ranges(node, ranges_of(*need, blob().layout()));
  } else if (const auto* cast = std::get_if<CastMessage>(&message)) {
    if (session != group_session) return true;
    hint_size(now, cast->size);
    offers.on_cast(now, *cast);
    state_.work.claims_changed();
  } else if (const auto* head = std::get_if<HeadMessage>(&message)) {
    offers.head().on_head(now, node, *head);
  } else {
    return false;
  }
  return true;
}

void Swarm::handle(TimePoint now, SessionId session, const NodeId& node,
                   const SessionMessage& message) {
  if (handle_offers(now, session, node, message)) return;
  if (const auto* have = std::get_if<HaveMessage>(&message)) {
    pull_.tracker.on_have(session, node, have->chunks);
    pieces_.offers.on_have(now, node, have->chunks);
  } else if (const auto* request = std::get_if<RequestMessage>(&message)) {
    pull_.server.on_request(now, session, node, *request);
  } else if (const auto* crec = std::get_if<CrecMessage>(&message)) {
    on_crec(now, session, node, *crec);
  } else if (const auto* open = std::get_if<OpenMessage>(&message)) {
    on_open(now, session, node, *open);
  } else if (const auto* state = std::get_if<StateMessage>(&message)) {
    count_peer(now, pull_.tracker.on_state(now, session, node, *state));
  } else if (const auto* vouch = std::get_if<VouchMessage>(&message)) {
    pull_.responses.on_vouch(session, *vouch);
  } else if (const auto* reject = std::get_if<RejectMessage>(&message)) {
    pull_.responses.on_reject(now, session, node, *reject);
    pieces_.offers.peers_changed();
  } else if (const auto* busy = std::get_if<BusyMessage>(&message)) {
    pull_.responses.on_busy(now, session, node, *busy);
  } else if (std::holds_alternative<GetMidstatesMessage>(message)) {
    pull_.server.on_get_midstates(session, node);
  } else if (const auto* midstates = std::get_if<MidstatesMessage>(&message)) {
    control_.proofs.on_midstates(now, session, node, *midstates);
  } else if (const auto* follow = std::get_if<FollowMessage>(&message)) {
    proof_.prover.on_follow(session, node, *follow);
  } else if (const auto* reached = std::get_if<ReachedMessage>(&message)) {
    control_.proofs.on_reached(now, session, node, *reached);
  } else if (const auto* ranges = std::get_if<WantRangesMessage>(&message)) {
    on_ranges(node, ranges_of(*ranges));
  } else if (std::holds_alternative<CloseMessage>(message)) {
    state_.candidates.forget_ranges(node);
    pull_.connector.closed(now, session, node);
    pieces_.offers.peers_changed();
  }
}

void Swarm::on_ranges(const NodeId& node, const PartialWanters::Statement& statement) {
  state_.candidates.apply_ranges(node, statement);
  if (state_.candidates.partial().has_slice_readers()) state_.peers.widen();
  state_.readers.set_crowd_in_order(state_.candidates.partial().do_all_read_in_order());
}

void Swarm::on_open(TimePoint now, SessionId session, const NodeId& node,
                    const OpenMessage& message) {
  const SwarmPeer* peer = pull_.connector.on_open(now, session, node, message);
  if (peer != nullptr) pull_.tracker.replace_state(now, *peer, message.size, message.have);
  count_peer(now, peer);
}

void Swarm::count_peer(TimePoint now, const SwarmPeer* peer) {
  if (peer == nullptr) return;
  if (peer->size && !peer->banned) hint_size(now, *peer->size);
  pull_.tracker.count(*peer);
  pieces_.offers.peer_ready(now, *peer);
  if (blob().is_provisional()) proof_.prover.choose_leader(now);  // it may be here before a tick
}

void Swarm::on_crec(TimePoint now, SessionId session, const NodeId& node,
                    const CrecMessage& message) {
  if (blob().size() == message.size && !pieces_.offers.on_crec(now, session, node, message))
    pull_.responses.on_crec(now, session, node, message);
}

std::optional<BlockBuffer> Swarm::block_received(TimePoint now, SessionId session,
                                                 const BlockFrame& frame) {
  std::optional<BlockBuffer> place;
  if (frame.relayed) {
    place = pieces_.offers.on_frame(now, session, frame);
    if (place) origin_.requests.window().relayed(now, frame.length);
  } else if (Download* download = state_.assembler.find(session, frame.chunk)) {
    state_.peer_cells.heard(now, download->node);
    place = pull_.responses.on_block(now, session, frame, *download);
  }
  if (place) state_.progress.add_received(now, frame.length);
  return place;
}

void Swarm::store_hung(TimePoint now) {
  if (!is_transient(blob().key()) && !blob().is_proven())
    control_.lifecycle.fail(now, SwarmError::store_failed);
}

void Swarm::blob_opened(TimePoint now, std::optional<std::vector<StoredChunk>> held) {
  if (!state_.blob.file_answered(held.has_value())) return;
  if (!held) return control_.lifecycle.fail(now, SwarmError::store_failed);
  state_.readers.restart_lazy_waits(now);
  if (blob().is_provisional()) {  // the time in which it only listened was no wait
    state_.progress.restart(now);
    proof_.prover.choose_leader(now);
  }
  control_.intake.resume(now, *held);
  origin_.extents.skip_resumed_chunks(now);
  proof_.verifier.submit_waiting();
  origin_.slow_holders.judge(now);
  state_.work.sources_changed();
}

void Swarm::chunk_verified(TimePoint now, ChunkIndex chunk, SessionId source, ChunkVerdict verdict,
                           std::span<const ChunkHash> blocks) {
  auto download = state_.assembler.take_submitted(source, chunk);
  if (!download) return;
  if (verdict == ChunkVerdict::store_failed) {
    control_.lifecycle.fail(now, SwarmError::store_failed);
  } else if (verdict == ChunkVerdict::contradiction) {
    control_.mismatches.attestation_contradicts(now, chunk, *download);
    if (source == piece_source) pieces_.offers.receiver().discard(chunk);
    origin_.extents.refetch_skipped(now);
  } else if (verdict == ChunkVerdict::mismatch && source == piece_source) {
    control_.mismatches.count_failure();
    pieces_.offers.chunk_failed(now, chunk, std::move(*download), blocks);
    return origin_.extents.refetch_skipped(now);
  } else if (verdict == ChunkVerdict::mismatch) {
    control_.mismatches.pulled_chunk_failed(now, chunk, source, *download, blocks);
  } else {
    control_.intake.verified(now, chunk, source, *download, blocks);
  }
  state_.work.wake_peer(download->node);
}

void Swarm::fetch_bytes(TimePoint now, FetchId fetch, ChunkIndex chunk, std::uint32_t filled) {
  if (const std::uint32_t added = pieces_.offers.publisher().bytes_fetched(fetch, chunk, filled))
    state_.progress.add_received(now, added);
}

void Swarm::head_hashed(FetchId fetch, const ChunkHash& hash) {
  if (state_.fetches.find_running(fetch) != nullptr) pieces_.offers.head().sign(hash);
}

void Swarm::fetch_ended(TimePoint now, FetchId fetch, const FetchEnd& end) {
  const bool is_not_found = control_.fetch_handler.on_end(now, fetch, end);
  const bool has_new_holders = open_fence(now) && state_.candidates.has_holders();
  // A link probe, or a request beside slow holders, can end before any holder has answered.
  if (is_not_found && !has_new_holders && !control_.failures.do_peers_offer() &&
      !pieces_.sources.may_holders_send(now) &&
      !state_.candidates.is_holder_due_back(now, node_.tuning().peers.reconnect_after))
    control_.lifecycle.fail(now, SwarmError::not_found);
  if (end.kind == FetchEnd::Kind::failed && control_.failures.is_segment_failing())
    control_.lifecycle.fail(now, SwarmError::unreachable);
}

void Swarm::handle_timeout(TimePoint now) {
  const auto is_due = [now](std::optional<TimePoint> deadline) {
    return deadline && *deadline <= now;
  };
  if (is_due(pull_.haves.deadline())) pull_.haves.flush(now);
  if (is_due(proof_.prover.deadline())) control_.proofs.advance(now);
  if (is_due(state_.peer_cells.deadline())) state_.peer_cells.handle_timeout(now);
  if (is_due(prefetch_at_)) prefetch_at_.reset();
  if (is_due(paused_at_)) {
    paused_at_.reset();
    state_.readers.drop_past_ranges();
  }
  if (is_due(abandoned_at_)) {
    abandoned_at_.reset();
    // A segment's peers may have lost their readers too. One that has not takes the claim over.
    if (state_.readers.empty() && (blob().is_provisional() || state_.candidates.all().empty()))
      state_.fetches.cancel_all_at_chunk();
  }
  if (is_due(close_at_) && state_.readers.empty()) {
    if (idle_until() && is_finished() == blob().is_committed()) return close(now);
    close_at_ = now + linger();  // for the proof, the commit or a peer
  }
  if (tick_at_ <= now && state_.progress.is_active()) {
    const Duration period = std::min(tuning_.tick_period, state_.progress.beat() / 2);
    const bool is_link_fast = period < tuning_.tick_period;
    tick_at_ = is_link_fast ? node_.shared_wake_up(now, period) : now + period;
    tick(now);
  }
}

std::optional<TimePoint> Swarm::poll_timeout() const {
  if (blob().is_ended()) return std::nullopt;
  const auto next =
      earliest(earliest(earliest(pull_.haves.deadline(), pieces_.offers.deadline()),
                        proof_.prover.deadline()),
               earliest(earliest(close_at_, abandoned_at_), earliest(paused_at_, prefetch_at_)));
  return state_.progress.is_active() ? earliest(next, tick_at_) : next;
}

void Swarm::tick(TimePoint now) {
  // One segment among many says too little about whether this node is slow.
  state_.held.report_received(blob().is_provisional() ? link_.received_bytes() - link_bytes_before_
                                                      : state_.progress.received_bytes());
  if (now - state_.progress.last() >= state_.progress.beat()) state_.readers.stalled();
  if (holders_at_ <= now) {
    holders_at_ = now + tuning_.holders_period;
    state_.candidates.refresh_holders();
  }
  pull_.responses.expire(now);
  proof_.verifier.stop_awaiting_links();
  pieces_.offers.tick(now);
  // More peers cost sessions, and do not speed up a blob that the link carries in a moment.
  const Duration blob_time =
      link_time(state_.candidates.board().own(), blob().size().value_or(0) / cell_bytes);
  if (std::min(now - blob().began(), blob_time) >= tuning_.holders_period)
    state_.peers.widen_if_few();
  proof_.prover.choose_leader(now);
  control_.proofs.advance(now);  // the leader that it waited for may be gone or replaced
  state_.work.want_peers();
  state_.work.sources_changed();
  origin_.extents.tick(now, state_.progress.last_from_peer());
  if (state_.readers.empty() || blob().is_proven()) return;
  state_.pause.tick(now, state_.fetches.is_fetching());
  if (state_.pause.is_paused(now)) {  // the silence is nobody's failure
    state_.progress.restart(now);
    for (const auto& [id, reader] : state_.readers.all()) state_.readers.restart_wait(now, id);
    return;
  }
  pieces_.sources.set_link_busy(downlink_.is_busy(now, origin_.requests.window().pace()));
  pieces_.sources.set_link_full(state_.candidates.board().own().is_slow && link_.is_link_full(now));
  origin_.slow_holders.tick(now);
  // Nothing is asked of the holders while the reader leaves its window full.
  if (is_transient(blob().key()) && blob().size() && state_.readers.has_transient_window())
    state_.progress.restart(now);
  // The reader goes on in an ordinary swarm, which can also turn to the origin.
  if (is_transient(blob().key()) && !pieces_.sources.do_holders_serve(now) &&
      (pieces_.sources.are_holders_slow() ||
       state_.readers.has_waited(now, tuning_.transient_patience)))
    return control_.lifecycle.fail(now, SwarmError::not_found);
  origin_.bypass.serve_all(now);
  pull_.connector.drop_silent(now);
  if (blob().is_ended()) return;
  if (const auto error = control_.failures.check_progress(now))
    control_.lifecycle.fail(now, *error);
}

void Swarm::settle(TimePoint now) {
  if (!blob().is_ended()) advance(now);
  if (blob().is_provisional()) control_.segment.report();
}

void Swarm::advance(TimePoint now) {
  if (next_range_by_ && is_response_shared()) next_range_by_ = now + tuning_.range_gap_max;
  if (next_range_by_ && (now >= *next_range_by_ || origin_.requests.responses().open().empty())) {
    next_range_by_.reset();
    remove_reader(now, prefetch_reader);
    if (blob().is_ended()) return;
  }
  if (state_.readers.have_container() && !next_range_by_) update_prefetch(now);
  if (blob().is_ended()) return;
  // After a digest mismatch the origin may be what is wrong, and the holders have proven their
  // copy.
  if (blob().is_recovering()) pieces_.sources.set_holders_slow(false);
  if (!blob().is_proven()) start_transfers(now);
  if (!blob().is_ended()) pieces_.offers.advance(now, is_downloading(now));
  if (!blob().is_ended()) request_chunks(now);
  if (state_.work.take_claims_changed() && !blob().is_ended()) update_demand(now);
}

bool Swarm::is_waiting() const {
  if (blob().is_ended() || blob().is_proven()) return false;
  return state_.work.has_woken_peers() || state_.upstream.is_queued() ||
         state_.readers.has_lazy() || origin_.extents.is_waiting() || pieces_.offers.is_waiting();
}

std::uint32_t Swarm::appetite(TimePoint now) const {
  // A second fetcher would only compete with a multicast for the same links.
  if (origin_.yield.blocks_claims() || pieces_.offers.is_listening()) return 0;
  return origin_.demand.appetite(now, origin_.extents.extents_wanted(now));
}

void Swarm::update_demand(TimePoint now) {
  const std::uint32_t extents = appetite(now);
  const bool is_claiming = !blob().is_proven() && (extents > 0 || !state_.held.to_fetch().empty());
  const bool is_admitted = origin_.requests.window().set_claiming(blob().id(), is_claiming);
  origin_.demand.update(now, is_admitted ? extents : 0);
}

bool Swarm::open_fence(TimePoint now) {
  CandidateSet& candidates = state_.candidates;
  if (!candidates.is_fenced() || blob().is_ended() || state_.readers.empty()) return false;
  if ((blob().size() && !state_.readers.is_any_blocked()) || pieces_.sources.do_holders_serve(now))
    return false;
  const SwarmTuning::Zones& tuning = node_.tuning().zones;
  const bool is_origin_silent =
      !state_.upstream.is_queued() && now - state_.progress.last() >= tuning.origin_silence_max;
  if (!state_.upstream.is_denied() && state_.upstream.failures() < tuning.origin_failures_max &&
      !(is_origin_silent && candidates.has_unreached_holders()))
    return false;
  if (candidates.has_unreached_holders()) state_.progress.restart(now);
  candidates.open_fence();
  for (const auto& [node, peer] : state_.peers.all()) state_.peers.set_in_reach(node, true);
  pieces_.offers.peers_changed();
  state_.held.set_scope(now, candidates.origin_scope());
  return true;
}

// A lazy reader's own chunk goes before the parts of extents.
void Swarm::start_transfers(TimePoint now) {
  if (control_.failures.is_locked_out())
    return control_.lifecycle.fail(now, SwarmError::unauthorized);
  open_fence(now);
  if (blob().is_provisional()) control_.segment.advance(now);
  if (state_.readers.are_slicing() && !state_.candidates.has_holders() &&
      origin_.requests.window().has_quota(now))
    state_.readers.requests_are_scarce();
  if (state_.readers.are_slicing() && !state_.candidates.partial().empty()) state_.peers.widen();
  origin_.extents.start_feed(now);
  const bool has_readers = !state_.readers.empty();
  if (has_readers && pull_.connector.take_fill_due()) pull_.connector.fill(now);
  origin_.link_probe.advance(now);
  origin_.yield.advance(now);
  if (blob().is_file_open()) origin_.bypass.serve_lazy(now);
  origin_.extents.advance(now);
}

void Swarm::request_chunks(TimePoint now) {
  if (!blob().is_file_open() || blob().is_proven() || !pieces_.offers.uses_requests())
    return state_.work.forget_woken_peers();
  pull_.pulls.run(now, is_downloading(now));
  pieces_.offers.advance(now, is_downloading(now));  // what is requested is no longer needed
}

bool Swarm::is_downloading(TimePoint now) const {
  return (!state_.readers.empty() || state_.readers.are_slicing()) && !state_.pause.is_paused(now);
}

std::optional<TimePoint> Swarm::idle_until() const {
  return blob().is_received() && !blob().is_committed() ? std::nullopt : close_at_;
}

Duration Swarm::linger() const {
  return blob().is_provisional() && blob().is_received() ? tuning_.segment_linger : tuning_.linger;
}

// The cache serves a segment only under its digest, which the peers of this swarm do not know.
bool Swarm::is_finished() const {
  const auto is_complete = [this](const auto& entry) {
    return entry.second.have.count() == blob().layout().chunk_count();
  };
  return blob().is_committed() &&
         (!blob().is_provisional() || std::ranges::all_of(state_.peers.all(), is_complete));
}

std::optional<TimePoint> Swarm::starving_since(TimePoint now) const {
  const auto since = state_.readers.blocked_since();
  return since && now - *since >= tuning_.starving_after ? since : std::nullopt;
}

void Swarm::report(NodeActivity& activity) const {
  if (state_.readers.empty() || blob().is_proven() || blob().is_ended()) return;
  if (state_.readers.are_partial()) {
    activity.reads_ranges = true;
    return;
  }
  activity.reads_whole = true;
  const auto delivers = [](const auto& entry) {
    return entry.second.has_bytes && !entry.second.canceled;
  };
  if (state_.peers.ready_count() > 0 && std::ranges::any_of(state_.fetches.all(), delivers))
    activity.fetches_for_others = true;
}

bool Swarm::is_chunk_near(TimePoint now, ChunkIndex chunk) const {
  if (!blob().is_file_open() || !blob().contains(chunk)) return false;
  const auto brings_it = [index = to_value(chunk)](const auto& entry) {
    const SwarmFetch& fetch = entry.second;
    return !fetch.canceled && index >= fetch.next &&
           index < (fetch.is_leased ? fetch.end : fetch.next + 1);
  };
  return blob().has(chunk) || state_.upstream.lacks_ranges() ||
         pieces_.sources.any_peer_has(now, chunk) ||
         origin_.requests.is_fetched_elsewhere(now, to_value(chunk)) ||
         std::ranges::any_of(state_.fetches.all(), brings_it);
}

SwarmStatus Swarm::status() const {
  return {.key = blob().key(),
          .size = blob().size(),
          .have_bytes = blob().have_bytes(),
          .peers = state_.peers.ready_count(),
          .readers = state_.readers.all().size(),
          .proven = blob().is_proven(),
          .is_under_way =
              !blob().is_committed() && (state_.progress.is_under_way() || blob().is_received())};
}

void Swarm::check_invariants() const {
  state_.blob.check_invariants();
  state_.peers.check_invariants();
  state_.held.check_invariants();
  state_.assembler.check_invariants();
  pieces_.offers.check_invariants();
  proof_.verifier.check_invariants();
}

}  // namespace waggle::transfer
