// The exchange routes: inputs to their swarm, claims events to theirs.
#include "transfer/exchange.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "base/timer_table.hpp"
#include "transfer/exchange_context.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/permits/segment_requests.hpp"
#include "transfer/pull/blob_server.hpp"
#include "transfer/session/session_keeper.hpp"
#include "transfer/swarm/scope.hpp"
#include "transfer/swarm/swarm_set.hpp"

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <set>
#include <utility>

namespace waggle::transfer {
namespace {

ClaimsConfig claims_config(const ExchangeConfig& config, const Identity& identity,
                           const ClusterView& view) {
  return {.self = identity.node_id(),
          .incarnation = config.incarnation,
          .id_key = IdKey::for_cluster(config.cluster_name),
          .seed = mix_seed(config.seed),
          .payload_bytes_max = config.claim_payload_bytes_max,
          .in_flight_per_host = config.in_flight_per_host,
          .tuning = config.tuning.claims,
          .permit_tuning = config.tuning.host_permits,
          .knows_ranges = [&view](const NodeId& node) { return view.knows_ranges(node); }};
}

}  // namespace

struct Exchange::Impl {
  Impl(const ExchangeConfig& given, const Identity& identity, ClusterView& view, TimePoint now);

  Swarm* wake(const SwarmTag& tag) { return swarms.wake(swarms.id_of(tag)); }
  /// Whose claims go by this tag.
  Swarm* wake_claimant(const SwarmTag& tag) {
    const SwarmId* id = find_in(context.routes.claimants(), tag);
    return id == nullptr ? nullptr : swarms.wake(*id);
  }
  [[nodiscard]] std::optional<SwarmId> owner_of(FetchId fetch) const {
    const SwarmId* id = context.routes.swarm_of(fetch);
    return id == nullptr ? std::nullopt : std::optional(*id);
  }
  Swarm* wake(FetchId fetch) { return swarms.wake(owner_of(fetch)); }

  /// After an input that may have freed something for which other swarms wait.
  void settle(TimePoint now) {
    swarms.wake_waiting();
    settle_woken(now);
  }
  void settle_woken(TimePoint now);
  /// After a frequent input about one swarm, which may be null. In a batch it waits for the end.
  void settle_soon(TimePoint now, const Swarm* swarm);
  bool drain_claims(TimePoint now);
  void drop_banned(TimePoint now);
  void update_link(TimePoint now);
  void retire(const Swarm& swarm);
  void destroy_ended() {
    swarms.destroy_ended([this](const Swarm& swarm) { retire(swarm); });
  }
  /// Closes the oldest swarms without readers, so that one more swarm fits.
  void close_idle_swarms(TimePoint now);
  [[nodiscard]] std::span<const NodeId> members() const {
    return context.node.view().registrar_candidates();
  }
  [[nodiscard]] std::set<SessionId> sessions_in_use() const;
  void close_session(TimePoint now, SessionId id, std::string reason);
  /// Sends the mesh's keepalives and dials, and closes idle sessions, when these are due.
  void maintain_sessions(TimePoint now);
  void make_room_for_sessions(TimePoint now);
  void dispatch(TimePoint now, SessionId id, const SessionMessage& message);
  /// Tells the sending side of the scheduler, which also serves blobs without a swarm.
  void dispatch_to_sender(TimePoint now, SessionId id, const SessionMessage& message);

  const ExchangeConfig config;
  Claims claims;
  Leases leases;
  ExchangeContext context;
  SwarmSet swarms;
  BlobServer server;
  SegmentRequests segments{context.origins, claims, context.routes, context.out};
  std::uint64_t next_swarm = 1;
  SessionKeeper session_keeper;
  bool is_in_batch = false;
  bool is_settle_due = false;  ///< at the end of the batch
};

Exchange::Impl::Impl(const ExchangeConfig& given, const Identity& identity, ClusterView& view,
                     TimePoint now)
    : config(given),
      claims(claims_config(given, identity, view)),
      leases(
          identity.node_id(),
          [this](const Digest& digest) { return claims.registrars(digest).front(); },
          [this](const NodeId& to, Bytes payload) {
            context.out.emit(SendClaim{to, std::move(payload)});
          },
          given.tuning.leases),
      context(config, identity, view, claims, leases, Prng(given.seed)),
      server(context.node, context.complete, context.out),
      session_keeper(now, given.tuning.session_keeper, identity.node_id(), given.mesh_members,
                     context.sessions) {
  claims.set_members(now, view.registrar_candidates());
}

// Inputs set flags; here they become dials, requests and wants, until nothing changes any more.
void Exchange::Impl::settle_woken(TimePoint now) {
  destroy_ended();
  update_link(now);
  drain_claims(now);  // a pause of the host must reach the driver before a request does
  do {
    drop_banned(now);
    swarms.settle(now);
    destroy_ended();
    segments.settle(now);
  } while (drain_claims(now) || context.bans.has_unapplied() || swarms.has_woken());
  context.offers.settle(now);
}

void Exchange::Impl::update_link(TimePoint now) {
  if (const auto due = context.link.deadline(); due && *due <= now) {
    NodeActivity activity{.is_multicasting = context.group.is_busy(now)};
    for (const auto& [id, swarm] : swarms.all()) swarm->report(activity);
    context.link.update(now, activity);
  }
  if (!context.board.take_changed()) return;
  context.offers.members_changed();
  for (const auto& [id, swarm] : swarms.wake_all()) swarm->members_changed();
}

// The next input must find neither a swarm that has ended nor a ban that is not applied.
void Exchange::Impl::settle_soon(TimePoint now, const Swarm* swarm) {
  if ((swarm != nullptr && swarm->blob().is_ended()) || context.bans.has_unapplied())
    return settle(now);
  is_settle_due = is_in_batch;
  if (!is_in_batch) settle_woken(now);
}

bool Exchange::Impl::drain_claims(TimePoint now) {
  bool any = false;
  while (auto event = claims.poll_event()) {
    any = true;
    if (auto* send = std::get_if<ClaimsSend>(&*event)) {
      context.out.emit(SendClaim{send->to, std::move(send->payload)});
    } else if (const auto* granted = std::get_if<ExtentGranted>(&*event)) {
      if (Swarm* swarm = wake_claimant(granted->tag)) {
        swarm->extent_granted(now, granted->extent, granted->attempt);
      } else {
        claims.release(now, granted->tag, granted->extent);
      }
    } else if (const auto* revoked = std::get_if<ExtentRevoked>(&*event)) {
      if (Swarm* swarm = wake_claimant(revoked->tag)) swarm->extent_revoked(now, revoked->extent);
    } else if (const auto* news = std::get_if<SwarmNews>(&*event)) {
      if (Swarm* swarm = wake_claimant(news->tag)) swarm->handle_news(now, *news);
    } else if (const auto* alone = std::get_if<TrioUnreachable>(&*event)) {
      if (Swarm* swarm = wake_claimant(alone->tag)) swarm->trio_unreachable(now);
    } else if (auto* paused = std::get_if<HostPaused>(&*event)) {
      context.origins.window(paused->origin)->refused_elsewhere(now);
      context.out.emit(std::move(*paused));
    } else if (std::holds_alternative<PermitGranted>(*event)) {
      swarms.wake_waiting();
    }
  }
  return any;
}

void Exchange::Impl::drop_banned(TimePoint now) {
  const std::vector<NodeId> banned = context.bans.take_unapplied();
  for (const NodeId& node : banned) {
    context.board.member_gone(node);
    claims.member_gone(now, node);  // as registrar: what it claims or says it has counts no more
    for (const auto& [id, swarm] : swarms.wake_all()) swarm->node_banned(now, node);
    if (!context.bans.is_refused(now, node)) continue;
    for (const auto& [id, session] : context.sessions.all()) {
      if (session.peer != node) continue;
      context.sessions.find(id)->served.clear();
      context.offers.session_closed(id);
    }
  }
}

std::set<SessionId> Exchange::Impl::sessions_in_use() const {
  std::set<SessionId> used{group_session};
  for (const auto& [id, swarm] : swarms.all()) {
    for (const SessionId session : swarm->state().peers.sessions()) used.insert(session);
  }
  return used;
}

void Exchange::Impl::close_session(TimePoint now, SessionId id, std::string reason) {
  context.out.emit(CloseSession{id, std::move(reason)});
  context.sessions.find(id)->last_used = now;  // not picked again while the driver closes it
}

void Exchange::Impl::maintain_sessions(TimePoint now) {
  for (const auto& [member, session] : session_keeper.maintain_mesh(now, members())) {
    if (session) {
      context.out.send(*session,
                       CloseMessage{});  // names no swarm; it gives TCP a round trip to time
    } else if (!context.bans.is_banned(now, member)) {
      context.out.emit(EnsureSession{member});
    }
  }
  if (!session_keeper.is_idle_check_due(now)) return;
  for (const SessionId id : session_keeper.check_idle(now, members(), sessions_in_use()))
    close_session(now, id, "idle");
}

void Exchange::Impl::make_room_for_sessions(TimePoint now) {
  if (!session_keeper.is_crowded()) return;
  if (const auto id = session_keeper.pick_eviction(now, members(), sessions_in_use()))
    close_session(now, *id, "session limit reached");
}

void Exchange::Impl::retire(const Swarm& swarm) {
  // Who was served by the swarm goes on being served by the complete blob.
  if (swarm.blob().is_committed() && context.complete.contains(swarm.blob().key().digest)) {
    for (const SessionId id : swarm.state().peers.sessions()) {
      if (Session* session = context.sessions.find(id))
        session->served.add(swarm.blob().tag(), swarm.blob().key().digest);
    }
  }
}

void Exchange::Impl::close_idle_swarms(TimePoint now) {
  std::size_t open = swarms.all().size();
  for (const bool finished : {true, false}) {
    std::vector<const Swarm*> idle;
    for (const auto& [id, swarm] : swarms.all()) {
      if (swarm->idle_until() && swarm->is_finished() == finished) idle.push_back(swarm.get());
    }
    std::ranges::stable_sort(idle, std::greater(), &Swarm::idle_until);
    const IdleSwarmTuning& tuning = config.tuning.idle_swarms;
    const std::size_t kept = finished ? tuning.finished_max : tuning.unfinished_max;
    for (; idle.size() > kept || (!idle.empty() && open >= limits::swarms_max); --open) {
      swarms.wake(idle.back()->blob().id())->close(now);
      idle.pop_back();
    }
  }
  if (swarms.has_woken()) settle(now);
}

void Exchange::Impl::dispatch_to_sender(TimePoint now, SessionId id,
                                        const SessionMessage& message) {
  Session& session = *context.sessions.find(id);
  if (const auto* take = std::get_if<TakeMessage>(&message)) {
    context.offers.handle(now, id, *take);
  } else if (const auto* close = std::get_if<CloseMessage>(&message)) {
    context.offers.taker_left(close->tag, id);
  } else if (const auto* need = std::get_if<NeedMessage>(&message)) {
    const Swarm* swarm = swarms.find(swarms.id_of(need->tag));
    const auto served = session.served.use(need->tag);
    const std::uint64_t* size = served ? find_in(context.complete, *served) : nullptr;
    if (size != nullptr) context.offers.serve_cached(need->tag, *served, *size);
    if (size != nullptr ||
        (swarm != nullptr && swarm->state().peers.on_session(id, session.peer) != nullptr))
      context.offers.handle(now, id, *need);
  }
}

void Exchange::Impl::dispatch(TimePoint now, SessionId id, const SessionMessage& message) {
  const NodeId node = context.sessions.find(id)->peer;
  dispatch_to_sender(now, id, message);
  if (std::holds_alternative<TakeMessage>(message)) return;
  std::visit(
      [&](const auto& m) {
        using Message = std::decay_t<decltype(m)>;
        if constexpr (std::is_same_v<Message, OpenMessage>) {
          if (context.bans.is_refused(now, node)) {
            context.out.send(id, RejectMessage{m.tag, std::nullopt, RejectReason::refused});
            return;
          }
        }
        Swarm* swarm = wake(m.tag);
        constexpr bool is_serving = std::is_same_v<Message, OpenMessage> ||
                                    std::is_same_v<Message, RequestMessage> ||
                                    std::is_same_v<Message, GetMidstatesMessage>;
        Session& session = *context.sessions.find(id);
        bool served = session.served.contains(m.tag);
        if constexpr (std::is_same_v<Message, CloseMessage>) session.served.erase(m.tag);
        if constexpr (std::is_same_v<Message, OpenMessage>) {
          // It takes nothing any more, and gives to all that ask.
          served = served || (swarm != nullptr && swarm->blob().is_cached());
          // A pull from another host may have completed the layer of a container's idle swarm.
          // That swarm would offer only its own chunks.
          if (!served && swarm != nullptr && swarm->state().readers.have_container() &&
              swarm->idle_until() && !is_isolated(swarm->blob().key().origin) &&
              context.complete.contains(swarm->blob().key().digest)) {
            swarm->close(now);
            served = true;
          }
        }
        if constexpr (std::is_same_v<Message, HaveMessage>)
          SessionTable::pull_over(session, m.tag, m.chunks);
        if constexpr (std::is_same_v<Message, CancelMessage>) {
          SessionTable::pull_over(session, m.tag, {&m.chunk, 1});
          context.out.emit(RecallBlocks{id, m.tag, m.chunk});
        } else if (swarm != nullptr && !swarm->blob().is_ended() && !(is_serving && served)) {
          swarm->handle(now, id, node, message);
        } else if constexpr (is_serving) {
          server.handle(now, id, m);
        } else if constexpr (std::is_same_v<Message, OfferMessage>) {
          context.out.send(id, TakeMessage{m.tag, m.serial});
        }
      },
      message);
}

Exchange::Exchange(const ExchangeConfig& config, const Identity& identity, ClusterView& view,
                   TimePoint now)
    : impl_(std::make_unique<Impl>(config, identity, view, now)) {}
Exchange::~Exchange() = default;

std::optional<SwarmId> Exchange::open(TimePoint now, const SwarmKey& key,
                                      std::optional<std::uint64_t> size_hint) {
  if (const auto known = impl_->swarms.id_of(key.tag())) return known;
  WAGGLE_ASSERT(size_hint || !is_provisional(key.origin));
  impl_->close_idle_swarms(now);
  if (impl_->swarms.all().size() >= limits::swarms_max) return std::nullopt;
  const SwarmId id{impl_->next_swarm++};
  auto swarm = std::make_unique<Swarm>(impl_->context, id, key, now);
  if (size_hint) swarm->expect_size(now, *size_hint);
  impl_->swarms.add(std::move(swarm));
  impl_->settle_woken(now);
  return id;
}

void Exchange::add_reader(TimePoint now, SwarmId swarm, ReaderId reader, std::uint64_t offset,
                          bool lazy, std::uint64_t end, bool is_ahead) {
  if (Swarm* found = impl_->swarms.wake(swarm))
    found->add_reader(now, reader, offset, lazy, end, is_ahead);
  // A range begins no link test, but it ends one.
  const Swarm* read = impl_->swarms.find(swarm);
  if (read != nullptr &&
      (!read->state().readers.are_partial() || impl_->context.link.test().deadline()))
    impl_->context.link.wake(now);
  impl_->settle_woken(now);
}

void Exchange::expect_ranges(SwarmId swarm) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->expect_ranges();
}

void Exchange::use_one_request(SwarmId swarm) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->use_one_request();
}

void Exchange::set_prefetch(SwarmId swarm, ReaderId reader, bool is_prefetch) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->set_prefetch(reader, is_prefetch);
}

void Exchange::set_patient(SwarmId swarm, ReaderId reader) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->set_patient(reader);
}

void Exchange::set_read_ahead(SwarmId swarm, ReadAhead mode) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->set_read_ahead(mode);
}

void Exchange::mark_continued(SwarmId swarm) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->mark_continued();
}

void Exchange::set_ahead(TimePoint now, SwarmId swarm, ReaderId reader, bool is_ahead) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->set_ahead(now, reader, is_ahead);
  impl_->settle_woken(now);
}

// As a fetcher, a node with a low rate limit would set everybody's pace. It therefore
// shares unfinished segments only with nodes whose limit is about the same.
std::string Exchange::provisional_origin(const std::string& server) const {
  const SwarmTuning::SlowHolders& slow = impl_->config.tuning.swarm.slow_holders;
  const auto limit = static_cast<double>(impl_->context.paces.own_limit());
  const std::string group =
      limit * slow.factor < slow.origin_rate_max ? std::to_string(std::ilogb(limit)) : "any";
  return with_mode(server + " rate:" + group, SwarmMode::provisional);
}

void Exchange::feed(TimePoint now, SwarmId swarm, std::uint64_t begin, std::uint64_t end) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->feed(now, begin, end);
  impl_->settle(now);
}

void Exchange::mark_container(SwarmId swarm) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->mark_container();
}

void Exchange::container_misses(TimePoint now, bool uses_origin, std::optional<Duration> took) {
  impl_->context.origin_link.container_misses(now, uses_origin, took);
  impl_->settle(now);
}

void Exchange::close_committed(TimePoint now, const SwarmTag& tag) {
  Swarm* found = impl_->wake(tag);
  if (found != nullptr && found->blob().is_committed() && found->idle_until()) found->close(now);
  impl_->settle_woken(now);
}

FetchId Exchange::ask_segment_request(TimePoint now, const content::SegmentRequest& request) {
  const FetchId id = impl_->segments.ask(now, request);
  impl_->settle(now);
  return id;
}

content::OriginAdvice Exchange::advise(TimePoint now, const std::string& origin,
                                       std::uint64_t bytes) {
  const auto window = impl_->context.origins.window(origin);
  return {window->pace(), window->limit().limit(),
          window->has_quota(now) || window->is_one_request_quicker(bytes)};
}

void Exchange::set_rate_limits(std::uint64_t upload, std::uint64_t download) {
  impl_->context.paces.set_limits(upload, download);
  impl_->context.offers.watch().restart();
  impl_->context.link.set_limit(impl_->context.paces.own_limit());
}

void Exchange::retry_upstream(TimePoint now, SwarmId swarm) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->retry_upstream(now);
  impl_->settle(now);
}

void Exchange::move_reader(TimePoint now, SwarmId swarm, ReaderId reader, std::uint64_t offset) {
  Swarm* found = impl_->swarms.wake(swarm);
  if (found != nullptr) found->move_reader(now, reader, offset);
  impl_->settle_soon(now, found);
}

void Exchange::remove_reader(TimePoint now, SwarmId swarm, ReaderId reader) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->remove_reader(now, reader);
  impl_->settle(now);
}

void Exchange::close_unread(TimePoint now, const Digest& digest) {
  for (const auto& [id, swarm] : impl_->swarms.all()) {
    if (swarm->blob().digest() == digest && swarm->idle_until() && !swarm->blob().is_committed())
      impl_->swarms.wake(id)->close(now);
  }
  impl_->settle(now);
}

void Exchange::members_changed(TimePoint now) {
  impl_->context.link.wake(now);
  impl_->claims.set_members(now, impl_->context.node.view().registrar_candidates());
  for (const auto& [id, swarm] : impl_->swarms.wake_all()) swarm->members_changed();
  impl_->session_keeper.members_changed(now, impl_->members());
  for (const auto& [id, session] : impl_->context.sessions.all())
    impl_->context.sessions.find(id)->is_far =
        id != group_session && impl_->context.node.is_far(session.peer);
  impl_->settle(now);
}

void Exchange::member_gone(TimePoint now, const NodeId& node) {
  impl_->claims.member_gone(now, node);
  impl_->leases.member_gone(node);
  impl_->context.paces.member_gone(node);
  impl_->context.board.member_gone(node);
  for (const auto& [id, swarm] : impl_->swarms.wake_all()) swarm->member_gone(node);
  impl_->settle(now);
}

void Exchange::handle_claim(TimePoint now, const NodeId& from, ByteView payload) {
  if (impl_->context.bans.is_refused(now, from)) return;
  const bool is_banned = impl_->context.bans.is_banned(now, from);
  if (const auto status = NodeStatus::decode(payload)) {
    if (!is_banned) impl_->context.link.heard(now, from, *status);
  } else if (const auto pace = PaceMessage::decode(payload)) {
    if (is_banned) return;
    impl_->context.paces.handle(now, from, *pace);
    for (const auto& [id, swarm] : impl_->swarms.wake_all()) swarm->pace_heard(now);
  } else if (const auto of_origin = OriginNotice::decode(payload)) {
    if (!is_banned) impl_->context.origin_link.handle(now, from, *of_origin);
  } else if (const auto notice = PrecedenceMessage::decode(payload)) {
    if (is_banned || notice->kind == PrecedenceMessage::Kind::wait) return;
    if (notice->kind == PrecedenceMessage::Kind::yield && notice->tag == SwarmTag())
      impl_->context.group.rest(now);
    if (Swarm* swarm = impl_->wake(notice->tag)) swarm->pause().handle(now, notice->kind);
    return impl_->settle_woken(now);
  } else if (const auto lease = decode_lease(payload)) {
    if (!is_banned) impl_->leases.handle_message(now, from, *lease);
  } else {
    impl_->claims.handle_message(now, from, payload, !is_banned);
    return impl_->settle_woken(now);  // a granted permit wakes those that wait
  }
  impl_->settle(now);
}

void Exchange::host_paused(TimePoint now, const std::string& origin, std::uint64_t credential,
                           Duration remaining) {
  impl_->claims.host_paused(now, origin, credential, remaining);
  impl_->settle(now);
}

void Exchange::handle_timeout(TimePoint now) {
  const auto due = impl_->claims.poll_timeout();
  if (due && *due <= now) impl_->claims.handle_timeout(now);
  impl_->leases.handle_timeout(now);
  for (Swarm* swarm : impl_->swarms.wake_due(now)) swarm->handle_timeout(now);
  impl_->maintain_sessions(now);
  impl_->settle(now);
}

void Exchange::session_opened(TimePoint now, SessionId session, const NodeId& peer, bool is_wide,
                              bool has_offers) {
  impl_->context.sessions.add(now, session, peer, is_wide,
                              has_offers && impl_->context.node.config().relays);
  impl_->context.board.tell(peer);
  impl_->context.sessions.find(session)->is_far = impl_->context.node.is_far(peer);
  for (const auto& [id, swarm] : impl_->swarms.wake_all())
    swarm->session_opened(now, session, peer);
  impl_->make_room_for_sessions(now);
  impl_->settle(now);
}

void Exchange::dial_failed(TimePoint now, const NodeId& peer) {
  for (const auto& [id, swarm] : impl_->swarms.wake_all()) swarm->dial_failed(now, peer);
  impl_->settle(now);
}

void Exchange::session_closed(TimePoint now, SessionId session) {
  const Session* found = impl_->context.sessions.find(session);
  if (found == nullptr) return;
  const NodeId peer = found->peer;
  impl_->context.offers.session_closed(session);
  impl_->context.sessions.remove(session);
  for (const auto& [id, swarm] : impl_->swarms.wake_all())
    swarm->session_closed(now, session, peer);
  impl_->server.session_closed(session);
  impl_->settle(now);
}

void Exchange::handle_control(TimePoint now, SessionId session, ByteView message, bool is_checked) {
  Session* found = impl_->context.sessions.find(session);
  if (found == nullptr) return;
  found->last_used = now;
  auto decoded = decode_session_message(message);
  if (decoded && (found->is_wide || !is_wide(*decoded))) {
    if (auto* crec = std::get_if<CrecMessage>(&*decoded)) crec->is_checked = is_checked;
    impl_->dispatch(now, session, *decoded);
    const SwarmTag tag = std::visit([](const auto& m) { return m.tag; }, *decoded);
    return impl_->settle_soon(now, impl_->swarms.find(impl_->swarms.id_of(tag)));
  }
  impl_->context.bans.score(now, found->peer, PeerScores::malformed_frame);
  impl_->context.out.emit(CloseSession{session, "malformed message"});
  impl_->settle(now);
}

void Exchange::begin_batch() { impl_->is_in_batch = true; }

void Exchange::end_batch(TimePoint now) {
  impl_->is_in_batch = false;
  if (std::exchange(impl_->is_settle_due, false)) impl_->settle_woken(now);
}

std::size_t Exchange::awaited_frames(SessionId session) const {
  const Session* found = impl_->context.sessions.find(session);
  return found == nullptr ? 0 : found->asked_blocks.count();
}

void Exchange::group_opened(TimePoint now) {
  impl_->context.sessions.add(now, group_session, NodeId{});
}

bool Exchange::hears(TimePoint now, const NodeId& sender) const {
  const PeerBans& bans = impl_->context.bans;
  return !bans.is_banned(now, sender) && !bans.is_banned(now, NodeId{});
}

void Exchange::handle_group(TimePoint now, const NodeId& sender, ByteView message) {
  const auto decoded = decode_session_message(message);
  if (!decoded || !hears(now, sender)) return;
  impl_->context.group.heard(now, sender);
  const bool is_for_group = std::holds_alternative<CastMessage>(*decoded) ||
                            std::holds_alternative<CrecMessage>(*decoded) ||
                            std::holds_alternative<HeadMessage>(*decoded);
  Swarm* swarm = impl_->wake(std::visit([](const auto& m) { return m.tag; }, *decoded));
  // Any member can send in another's name, so nobody is accountable.
  if (is_for_group && swarm != nullptr && !swarm->blob().is_ended())
    swarm->handle(now, group_session, NodeId{}, *decoded);
  impl_->settle(now);
}

std::optional<BlockBuffer> Exchange::block_received(TimePoint now, SessionId session,
                                                    const BlockFrame& frame) {
  Session* entry = impl_->context.sessions.find(session);
  if (entry == nullptr) return std::nullopt;
  entry->last_used = now;
  impl_->context.link.received(now, frame.length);
  if (frame.tag == link_test_tag) {
    if (!impl_->context.node.view().is_paused(now))
      impl_->context.link.test().handle(now, session, frame);
    return std::nullopt;
  }
  entry->answered_at = now;
  if (entry->is_far) impl_->context.out.stats().cross_zone_bytes += frame.length;
  Swarm* swarm = impl_->wake(frame.tag);
  if (swarm == nullptr) return std::nullopt;
  impl_->context.paces.add_received(frame.length);
  impl_->context.downlink.received(now, frame.length, true,
                                   swarm->state().readers.are_all_prefetch());
  const bool was_full = entry->asked_blocks.count() >= limits::requests_per_peer_max;
  const NodeId peer = entry->peer;
  const auto place = swarm->block_received(now, session, frame);
  if (was_full) {
    for (const auto& [id, other] : impl_->swarms.wake_all()) other->wake_peer(peer);
  }
  if (!frame.relayed) impl_->swarms.wake_waiting();  // a request slot is free
  impl_->settle_soon(now, swarm);
  return place;
}

void Exchange::block_sent(TimePoint now, SessionId session, std::uint32_t length) {
  Session* found = impl_->context.sessions.find(session);
  if (found == nullptr) return;
  impl_->context.sessions.block_sent(now, *found);
  impl_->context.link.sent(now, length);
}

void Exchange::packets_counted(SessionId session, const PacketCounts& counts) {
  impl_->context.link.test().packets_counted(session, counts);
}

bool Exchange::suspects_uplink() const { return impl_->context.offers.watch().is_measuring(); }

void Exchange::uplink_was_idle() { impl_->context.offers.watch().link_was_idle(); }

void Exchange::piece_sent(TimePoint now, SessionId session, std::uint32_t length) {
  ExchangeContext& context = impl_->context;
  if (context.sessions.find(session) == nullptr) return;
  context.link.sent(now, length);
  if (session == group_session) {
    if (context.group.sent()) impl_->settle(now);
    return;
  }
  if (!context.offers.piece_sent(now, session)) return;
  if (const auto rate = context.offers.watch().take_rate())
    context.link.uplink_collapsed(now, *rate);
  if (context.offers.watch().take_doubt()) context.link.doubt_rate(now);
  impl_->settle_soon(now, nullptr);
}

bool Exchange::is_fetch_paused(TimePoint now, FetchId fetch) const {
  const Swarm* own = impl_->swarms.find(impl_->owner_of(fetch));
  if (own == nullptr || own->state().fetches.is_draining(fetch)) return false;
  const SwarmFetch* running = own->state().fetches.find(fetch);
  if (running != nullptr && own->state().pause.is_paused(now) &&
      now - running->last_progress < impl_->config.tuning.precedence.trickle_interval)
    return true;
  return own->state().fetches.may_yield(fetch) && !own->state().readers.are_slicing() &&
         std::ranges::any_of(impl_->swarms.all(), [now](const auto& entry) {
           return entry.second->state().fetches.has_backlog(now);
         });
}

std::size_t Exchange::read_bytes_max(TimePoint now, FetchId fetch) const {
  const Swarm* own = impl_->swarms.find(impl_->owner_of(fetch));
  const bool is_paused = own != nullptr && own->state().pause.is_paused(now) &&
                         !own->state().fetches.is_draining(fetch);
  return is_paused ? impl_->config.tuning.precedence.trickle_bytes : SIZE_MAX;
}

std::uint64_t Exchange::shared_link_rate(TimePoint now) const {
  return impl_->context.link.is_sending(now) ? impl_->context.board.own().rate : 0;
}

std::uint64_t Exchange::received_bytes() const { return impl_->context.link.received_bytes(); }

std::uint8_t Exchange::upload_load() const {
  const std::size_t open =
      impl_->context.sessions.unsent_blocks() + impl_->context.offers.open_count();
  return static_cast<std::uint8_t>(std::min<std::size_t>(
      UINT8_MAX, (open * UINT8_MAX + limits::upload_blocks_busy - 1) / limits::upload_blocks_busy));
}

std::optional<SwarmId> Exchange::find(const SwarmTag& tag) const {
  return impl_->swarms.id_of(tag);
}

void Exchange::blob_opened(TimePoint now, SwarmId swarm,
                           std::optional<std::vector<StoredChunk>> held) {
  if (Swarm* found = impl_->swarms.wake(swarm)) found->blob_opened(now, std::move(held));
  impl_->settle(now);
}

void Exchange::chunk_verified(TimePoint now, SwarmId swarm, ChunkIndex chunk, SessionId source,
                              ChunkVerdict verdict, std::span<const ChunkHash> blocks) {
  Swarm* found = impl_->swarms.wake(swarm);
  if (found != nullptr) found->chunk_verified(now, chunk, source, verdict, blocks);
  impl_->settle_soon(now, found);
}

void Exchange::fetch_head(TimePoint now, FetchId fetch, const FetchHead& head) {
  if (Swarm* found = impl_->wake(fetch)) found->fetch_handler().on_head(now, fetch, head);
  impl_->segments.answered(now, fetch, head);
  impl_->settle(now);
}

void Exchange::fetch_progress(TimePoint now, FetchId fetch, std::uint64_t bytes, bool is_behind) {
  Swarm* found = impl_->wake(fetch);
  const SwarmFetch* running =
      found == nullptr ? nullptr : found->state().fetches.find_running(fetch);
  if (running != nullptr) {
    const std::uint64_t added = bytes - std::min(bytes, running->received);
    impl_->context.link.received(now, added, is_behind);
    impl_->context.origin_link.received(now, added, found->state().readers.are_all_prefetch());
  }
  if (found != nullptr) found->fetch_handler().on_progress(now, fetch, bytes, is_behind);
  impl_->segments.received(now, fetch, bytes, is_behind);
  impl_->settle(now);
}

void Exchange::fetch_bytes(TimePoint now, FetchId fetch, ChunkIndex chunk, std::uint32_t filled) {
  Swarm* found = impl_->wake(fetch);
  if (found != nullptr) found->fetch_bytes(now, fetch, chunk, filled);
  impl_->settle_soon(now, found);
}

void Exchange::head_hashed(TimePoint now, FetchId fetch, const ChunkHash& hash) {
  if (Swarm* found = impl_->wake(fetch)) found->head_hashed(fetch, hash);
  impl_->settle(now);
}

std::optional<Midstate> Exchange::state_before(SwarmId swarm, ChunkIndex chunk) const {
  const Swarm* found = impl_->swarms.find(swarm);
  return found == nullptr ? std::nullopt : found->verifier().state_before(chunk);
}

bool Exchange::is_hash_catching_up(SwarmId swarm, ChunkIndex chunk) const {
  const Swarm* found = impl_->swarms.find(swarm);
  return found != nullptr && found->verifier().is_hash_catching_up(chunk);
}

std::optional<CrecSigner> Exchange::crec_signer(SwarmId swarm) const {
  const Swarm* found = impl_->swarms.find(swarm);
  return found == nullptr ? std::nullopt : found->verifier().signer();
}

void Exchange::fetch_chunk(TimePoint now, FetchId fetch, ChunkIndex chunk,
                           std::span<const ChunkHash> blocks, ChunkVerdict verdict,
                           const std::optional<LinkProof>& link,
                           const std::optional<Signature>& signature) {
  Swarm* found = impl_->wake(fetch);
  if (found != nullptr) {
    const std::uint64_t bytes = found->blob().layout().chunk_bytes();
    impl_->context.downlink.received(now, bytes, false, found->state().readers.are_all_prefetch());
    // The holders of other segments are not slow if a feed takes its share of the link.
    if (found->blob().is_provisional()) impl_->context.paces.add_received(bytes);
    found->fetch_handler().on_chunk(now, fetch, chunk, blocks, verdict, link, signature);
  }
  impl_->settle_soon(now, found);
}

void Exchange::fetch_ended(TimePoint now, FetchId fetch, const FetchEnd& end) {
  if (Swarm* found = impl_->wake(fetch)) found->fetch_ended(now, fetch, end);
  impl_->segments.ended(now, fetch, end);
  impl_->settle(now);
}

void Exchange::link_hashed(TimePoint now, SwarmId swarm, ChunkIndex chunk,
                           std::optional<Midstate> end, std::optional<Digest> digest) {
  Swarm* found = impl_->swarms.wake(swarm);
  if (found != nullptr) found->link_hashed(now, chunk, end, digest);
  impl_->settle_soon(now, found);
}

void Exchange::blob_committed(TimePoint now, SwarmId swarm, bool ok) {
  Swarm* found = impl_->swarms.wake(swarm);
  if (found != nullptr) found->blob_committed(now, ok);
  impl_->settle_soon(now, found);
}

void Exchange::store_hung(TimePoint now, const std::function<bool(SwarmId)>& is_on_disk) {
  for (const auto& [id, swarm] : impl_->swarms.wake_all()) {
    if (is_on_disk(id)) swarm->store_hung(now);
  }
  impl_->settle(now);
}

void Exchange::midstates_loaded(TimePoint now, const Digest& digest,
                                std::optional<std::vector<Midstate>> midstates) {
  impl_->server.midstates_loaded(digest, midstates);
  impl_->settle(now);
}

void Exchange::blob_available(TimePoint now, const Digest& digest, std::uint64_t size) {
  if (size <= limits::blob_bytes_max) impl_->context.complete[digest] = size;
  impl_->settle(now);
}

void Exchange::blob_gone(TimePoint now, const Digest& digest) {
  impl_->context.complete.erase(digest);
  // A swarm that lingers after its commit ends with the file.
  for (const auto& [id, swarm] : impl_->swarms.all()) {
    if (swarm->blob().digest() == digest && swarm->blob().is_committed())
      impl_->swarms.wake(id)->close(now);
  }
  impl_->context.offers.blob_gone(digest);
  impl_->settle(now);
}

std::optional<ExchangeOutput> Exchange::poll_output() { return impl_->context.out.poll(); }

std::optional<TimePoint> Exchange::poll_timeout() const {
  std::optional<TimePoint> next = impl_->claims.poll_timeout();
  const auto take = [&](std::optional<TimePoint> at) {
    if (at && (!next || *at < *next)) next = at;
  };
  take(impl_->swarms.poll_timeout());
  take(impl_->session_keeper.poll_timeout());
  take(impl_->leases.poll_timeout());
  take(impl_->context.link.deadline());
  take(impl_->context.offers.poll_timeout());
  return next;
}

std::optional<SwarmStatus> Exchange::status(SwarmId swarm) const {
  const Swarm* found = impl_->swarms.find(swarm);
  if (found == nullptr) return std::nullopt;
  return found->status();
}

std::vector<SwarmStatus> Exchange::swarms() const {
  std::vector<SwarmStatus> all;
  for (const auto& [id, swarm] : impl_->swarms.all()) all.push_back(swarm->status());
  return all;
}

bool Exchange::has_chunk(SwarmId swarm, ChunkIndex chunk) const {
  const Swarm* found = impl_->swarms.find(swarm);
  return found != nullptr && found->blob().has(chunk);
}

bool Exchange::is_chunk_near(TimePoint now, SwarmId swarm, ChunkIndex chunk) const {
  const Swarm* found = impl_->swarms.find(swarm);
  return found != nullptr && found->is_chunk_near(now, chunk);
}

bool Exchange::is_proven(SwarmId swarm) const {
  const Swarm* found = impl_->swarms.find(swarm);
  return found != nullptr && found->blob().is_proven();
}

ExchangeStats Exchange::stats() const {
  ExchangeStats stats = impl_->context.out.stats();
  stats.swarms = impl_->swarms.all().size();
  stats.bans = impl_->context.bans.scores().bans();
  stats.claims = impl_->claims.stats();
  stats.link_rate = impl_->context.board.own().rate;
  stats.is_slow = impl_->context.board.own().is_slow;
  return stats;
}

Holdings Exchange::holdings() const {
  const ExchangeContext& context = impl_->context;
  std::uint64_t request_slots = 0;
  std::uint64_t upload_slots = 0;
  for (const auto& [id, session] : context.sessions.all()) {
    request_slots += session.asked_blocks.count();
    upload_slots += session.unsent_blocks;
  }
  return {{"swarms", impl_->swarms.all().size()},
          {"segment_requests", impl_->segments.size()},
          {"request_slots", request_slots + (context.takes.open() > 0 ? 1 : 0)},
          {"upload_slots", upload_slots + context.offers.open_count()},
          {"chunk_buffer_bytes", context.buffered_bytes.count()},
          {"claims", impl_->claims.want_count()},
          {"permits", impl_->claims.permit_count()},
          {"leases", impl_->leases.held_count()},
          {"origin_places", context.origins.place_count()},
          {"routes", context.routes.size()}};
}

std::vector<Digest> Exchange::tainted(TimePoint now) const {
  return impl_->context.tainted.list(now);
}

bool Exchange::is_tainted(TimePoint now, const Digest& digest, std::string_view origin) const {
  return impl_->context.tainted.contains(now, digest, origin);
}

std::vector<NodeId> Exchange::banned(TimePoint now) const {
  return impl_->context.bans.scores().banned(now);
}

bool Exchange::is_origin_delivering(TimePoint now, const std::string& origin) {
  return impl_->context.origins.window(origin)->is_delivering(now);
}

std::vector<NodeId> Exchange::host_registrars(const std::string& origin) const {
  return impl_->claims.host_registrars(origin);
}

void Exchange::check_invariants() const {
  impl_->claims.check_invariants();
  impl_->context.sessions.check_invariants();
  WAGGLE_ASSERT(impl_->swarms.all().size() <= limits::swarms_max);
  impl_->swarms.check_invariants();
  impl_->context.offers.check_invariants();
  std::uint64_t bytes = 0;
  for (const auto& [id, swarm] : impl_->swarms.all()) {
    bytes += swarm->state().assembler.downloads().bytes();
  }
  WAGGLE_ASSERT(bytes == impl_->context.buffered_bytes.count());
  if (impl_->swarms.all().empty() && impl_->segments.size() == 0) {
    Holdings held = holdings();
    held.erase("upload_slots");  // complete blobs are served without a swarm
    WAGGLE_ASSERT(describe_held(held).empty());
  }
  WAGGLE_ASSERT(bytes <= impl_->config.tuning.swarm.pulls.buffer_bytes_max);
  for (const auto& [id, session] : impl_->context.sessions.all()) {
    WAGGLE_ASSERT(session.asked_blocks.count() <= limits::requests_per_peer_max);
    WAGGLE_ASSERT(session.unsent_blocks <= limits::requests_per_peer_max);
  }
}

}  // namespace waggle::transfer
