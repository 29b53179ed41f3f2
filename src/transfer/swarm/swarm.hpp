// One blob on its way into this node: its peers, its chunks, its upstream extents and its proof.
// The exchange owns all swarms and routes to them. The implementation is split by subject into
// swarm*.cpp, as the private part says.
#pragma once

#include "transfer/exchange_context.hpp"
#include "transfer/pull/availability.hpp"
#include "transfer/pull/catch_up.hpp"
#include "transfer/pull/chunk_picker.hpp"
#include "transfer/pull/downloads.hpp"
#include "transfer/relay/fetch_window.hpp"
#include "transfer/relay/relay.hpp"
#include "transfer/swarm/swarm_fetch.hpp"
#include "transfer/swarm/swarm_group.hpp"
#include "transfer/swarm/swarm_peer.hpp"
#include "transfer/swarm/swarm_words.hpp"
#include "transfer/verify/proof.hpp"
#include "transfer/verify/running_proof.hpp"

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

namespace waggle::transfer {

/// After each input the exchange calls settle(); nothing else reads the outputs in between.
class Swarm {
 public:
  Swarm(ExchangeContext& context, SwarmId id, SwarmKey key, TimePoint now);

  [[nodiscard]] SwarmId id() const { return id_; }
  [[nodiscard]] const SwarmKey& key() const { return key_; }
  [[nodiscard]] const SwarmTag& tag() const { return tag_; }
  /// What its claims go by: of another kind after a refuted digest.
  [[nodiscard]] const SwarmTag& claims_tag() const { return claims_tag_; }
  /// It failed or closed; the exchange forgets it.
  [[nodiscard]] bool ended() const { return ended_; }

  void hint_size(TimePoint now, std::uint64_t size) { set_size(now, size, SizeSource::hint); }
  void add_reader(TimePoint now, ReaderId reader, std::uint64_t offset, bool lazy = false);
  void move_reader(TimePoint now, ReaderId reader, std::uint64_t offset);
  void remove_reader(TimePoint now, ReaderId reader);
  void retry_upstream(TimePoint now);
  /// When it closes by itself; nullopt while it has readers or its blob is being committed.
  [[nodiscard]] std::optional<TimePoint> idle_until() const;
  void close(TimePoint now, bool discard);

  // Cluster and claims.
  void refresh_holders(TimePoint now);
  void members_changed() { is_row_stale_ = true; }
  void member_gone(TimePoint now, const NodeId& node);
  void handle_news(TimePoint now, const SwarmNews& news);
  void extent_granted(TimePoint now, ExtentIndex extent, std::uint32_t attempt);
  void extent_revoked(TimePoint now, ExtentIndex extent);
  void trio_unreachable(TimePoint now);

  // Sessions and their messages.
  void session_opened(TimePoint now, SessionId session, const NodeId& node);
  void session_closed(TimePoint now, SessionId session, const NodeId& node);
  void dial_failed(TimePoint now, const NodeId& node);
  void drop_banned(TimePoint now, const NodeId& node);
  /// The other swarms' blocks freed room on this node's session.
  void wake_peer(const NodeId& node) { pump_peers_.insert(node); }
  void resume_relays(TimePoint now);  ///< what nobody could take before
  void handle(TimePoint now, SessionId session, const NodeId& node, const OpenMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const StateMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const HaveMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const RequestMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const RejectMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const BusyMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const CrecMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const GetMidstatesMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const MidstatesMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const CloseMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const VouchMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const RelayMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const RelayVouchMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const HeadMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const FollowMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const ReachedMessage&);
  void handle(TimePoint now, SessionId session, const NodeId& node, const LostMessage&);
  /// nullopt: not wanted.
  [[nodiscard]] std::optional<BlockBuffer> block_received(TimePoint now, SessionId session,
                                                          const BlockFrame& frame);
  /// As Exchange::place_ahead.
  [[nodiscard]] std::optional<BlockBuffer> place_ahead(SessionId session, const BlockFrame& frame);

  // Results of commands.
  void blob_opened(TimePoint now, std::optional<std::vector<StoredChunk>> held);
  void chunk_verified(TimePoint now, ChunkIndex chunk, SessionId source, ChunkVerdict verdict,
                      std::span<const ChunkHash> blocks);
  void fetch_head(TimePoint now, FetchId fetch, const FetchHead& head);
  void fetch_progress(TimePoint now, FetchId fetch, std::uint64_t bytes);
  void fetch_bytes(TimePoint now, FetchId fetch, ChunkIndex chunk, std::uint32_t filled);
  void fetch_chunk(TimePoint now, FetchId fetch, ChunkIndex chunk,
                   std::span<const ChunkHash> blocks, ChunkVerdict verdict,
                   const std::optional<LinkProof>& link);
  void fetch_ended(TimePoint now, FetchId fetch, const FetchEnd& end);
  void head_hashed(TimePoint now, FetchId fetch, const ChunkHash& hash);
  void link_hashed(TimePoint now, ChunkIndex chunk, std::optional<Midstate> end,
                   std::optional<Digest> digest);
  void blob_committed(TimePoint now, bool ok);
  /// The complete file was deleted: a swarm that lingers after its commit ends.
  void blob_gone(TimePoint now);
  [[nodiscard]] std::optional<Midstate> state_before(ChunkIndex chunk) const;
  [[nodiscard]] Bytes make_crec(ChunkIndex chunk, std::span<const ChunkHash> blocks,
                                const std::optional<LinkProof>& link) const;

  void handle_timeout(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;
  /// Dials, asks and fetches what the inputs made possible.
  void settle(TimePoint now);

  // Claims: the exchange shares the permits of an origin among its swarms.
  /// Extents this swarm would start if it were granted them.
  [[nodiscard]] std::uint32_t claim_appetite(TimePoint now) const;
  /// Extents under way that are less than three quarters done.
  [[nodiscard]] std::uint32_t busy_extents() const;
  /// The lowest position a reader waits for; UINT64_MAX without a reader.
  [[nodiscard]] std::uint64_t lowest_reader() const;
  /// Somebody reads ranges anywhere in it.
  [[nodiscard]] bool reads_lazily() const;
  /// Fresh chunks lie half finished here for long: the nodes that want it get more than they can
  /// pass on.
  [[nodiscard]] bool is_behind() const;
  /// What it has fetched is too long on its way to the others.
  [[nodiscard]] bool is_ahead(TimePoint now) const { return is_fetching() && window_.is_full(now); }
  /// Not a byte of it is here, or comes from anywhere.
  [[nodiscard]] bool has_nothing() const;
  /// In which order this node takes up blobs that are equal otherwise: each node has another one.
  [[nodiscard]] std::uint64_t turn() const { return turn_; }
  void set_demand(TimePoint now, std::uint32_t demand);
  [[nodiscard]] std::uint32_t demand() const { return demand_; }

  // Memory reads.
  [[nodiscard]] SwarmStatus status() const;
  [[nodiscard]] bool has_chunk(ChunkIndex chunk) const;
  [[nodiscard]] bool is_proven() const { return proven_; }
  [[nodiscard]] bool is_committed() const { return committed_; }
  [[nodiscard]] std::uint64_t download_bytes() const { return downloads_.bytes(); }
  /// Sessions on which this swarm is open: their peers may go on asking after the commit.
  [[nodiscard]] std::vector<SessionId> peer_sessions() const;
  void check_invariants() const;

 private:
  using Fetch = SwarmFetch;
  using Reader = SwarmReader;
  enum class SizeSource : std::uint8_t { hint, upstream };

  // swarm.cpp
  void set_size(TimePoint now, std::uint64_t size, SizeSource source);
  void open_blob();
  void reset_blob(TimePoint now);
  void mark_have(TimePoint now, ChunkIndex chunk, ChunkSource source);
  void update_windows();
  /// This chunk is what it needs next.
  [[nodiscard]] bool stands_at(const Reader& reader, ChunkIndex chunk) const;
  void note_progress(TimePoint now, ChunkIndex chunk, bool sure);
  void moved(TimePoint now);
  void take_back_progress();
  void refresh_open(ChunkIndex chunk);
  void refresh_all_open();
  void tick(TimePoint now);
  [[nodiscard]] bool has_hope() const;
  void judge(TimePoint now);
  void fail(TimePoint now, SwarmError error);
  [[nodiscard]] bool is_active() const;

  // swarm_haves.cpp
  void queue_have(TimePoint now, ChunkIndex chunk, bool is_fresh, bool is_everywhere);
  void flush_haves(TimePoint now);
  void tell_haves(TimePoint now, const NodeId& node, SwarmPeer& peer,
                  const std::vector<ChunkIndex>& chunks);
  void reveal_due(TimePoint now);

  // swarm_peers.cpp
  void add_candidate(const NodeId& node, bool holder);
  [[nodiscard]] bool may_become_peer(TimePoint now, const NodeId& node,
                                     const PeerCandidate& candidate) const;
  void fill_peers(TimePoint now);
  [[nodiscard]] bool has_room_for_asker() const;
  void put_neighbours_first(std::vector<NodeId>& wanters);
  void mix_zones(std::vector<NodeId>& nodes) const;
  void connect(TimePoint now, const NodeId& node);
  void send_open(TimePoint now, const NodeId& node, SwarmPeer& peer, SessionId session);
  void drop_peer(TimePoint now, const NodeId& node, bool tell);
  void leave_alone(TimePoint now, const NodeId& node);  ///< for 30 s
  void ask_nothing(SwarmPeer& peer);
  void apply_state(TimePoint now, const NodeId& node, SwarmPeer& peer,
                   const std::optional<std::uint64_t>& size, const HaveMap& have);
  void count_peer(SwarmPeer& peer);
  void uncount_peer(SwarmPeer& peer);
  void recount_peers();
  void replace_worst(TimePoint now);
  void broadcast_state();
  [[nodiscard]] HaveMap own_map() const;
  [[nodiscard]] SwarmPeer* peer_on(SessionId session, const NodeId& node);
  [[nodiscard]] std::optional<double> median_rate() const;
  [[nodiscard]] bool someone_has(TimePoint now, ChunkIndex chunk) const;
  [[nodiscard]] bool holders_failed(TimePoint now) const;
  [[nodiscard]] bool holders_known() const { return !holders_.empty(); }

  // swarm_downloads.cpp
  [[nodiscard]] std::optional<BlockBuffer> place_of(TimePoint now, SessionId session,
                                                    const BlockFrame& frame);
  void pump_peers(TimePoint now);
  void pump_peer(TimePoint now, const NodeId& node, SwarmPeer& peer);
  [[nodiscard]] bool start_download(TimePoint now, const NodeId& node, SwarmPeer& peer);
  /// @param active  chunks that this peer is asked for already
  [[nodiscard]] std::optional<ChunkIndex> pick_chunk(TimePoint now, const NodeId& node,
                                                     const SwarmPeer& peer, std::size_t active);
  [[nodiscard]] std::optional<ChunkIndex> pick_endgame(TimePoint now, const NodeId& node,
                                                       const SwarmPeer& peer) const;
  [[nodiscard]] std::size_t pulls_max(TimePoint now) const;
  [[nodiscard]] std::optional<ChunkIndex> pick_awaited(TimePoint now, const NodeId& node,
                                                       const SwarmPeer& peer) const;
  [[nodiscard]] bool is_reader_due(TimePoint now, const Reader& reader) const;
  [[nodiscard]] bool gather(TimePoint now, const NodeId& node, SwarmPeer& peer);
  [[nodiscard]] std::size_t partial_count() const;
  /// Its bytes were wrong, perhaps by another's fault: it is asked for nothing for a while.
  void set_aside(TimePoint now, const NodeId& node);
  [[nodiscard]] bool is_set_aside(TimePoint now, const NodeId& node) const;
  [[nodiscard]] bool may_ask(TimePoint now, const NodeId& node, const SwarmPeer& peer,
                             ChunkIndex chunk) const;
  [[nodiscard]] Duration patience(const SwarmPeer& peer, std::uint64_t bytes) const;
  void drop_download(SessionId session, ChunkIndex chunk);
  void drop_downloads_of(SessionId session);
  void drop_other_sources(ChunkIndex chunk);
  void expire_downloads(TimePoint now);
  void submit(SessionId session, ChunkIndex chunk);
  void submit_waiting();
  void verify_failed(TimePoint now, ChunkIndex chunk, const Download& download,
                     std::span<const ChunkHash> blocks);
  [[nodiscard]] bool is_own_fault(const Download& download,
                                  std::span<const ChunkHash> blocks) const;

  // swarm_hops.cpp
  void refresh_row();
  void meet_hops(TimePoint now);
  void dial_hop(TimePoint now, const NodeId& node);
  [[nodiscard]] bool is_slow(HopName hop) const;
  /// Swaps slow hops that would pass a stripe on with the last ones that would only get it.
  void spare_slow(std::vector<HopName>& hops) const;
  /// It is being dialled, and has not been for long.
  [[nodiscard]] bool awaits_session(TimePoint now, HopName hop);
  [[nodiscard]] bool is_fit_hop(TimePoint now, const NodeId& node);
  /// The member with this short name, from the candidates or else from the view.
  [[nodiscard]] const NodeId* node_of(HopName name);
  /// Relayed bytes queued for the hop; very many for a slow one, nullopt without a session.
  [[nodiscard]] std::optional<std::uint64_t> waiting_for(HopName hop);
  /// The place of the one for which least waits, of a few from `begin` on, drawn by lot.
  [[nodiscard]] std::size_t idlest(const std::vector<HopName>& hops, std::size_t begin);
  [[nodiscard]] std::optional<SessionId> next_hop(TimePoint now, std::vector<HopName>& rest);
  [[nodiscard]] std::vector<RelayBranch> ways_of(TimePoint now, std::vector<HopName> hops);
  void add_ways(TimePoint now, RelayStripe& stripe, const std::vector<HopName>& hops);
  void begin_stripe(TimePoint now, RelayStripe& stripe, std::uint64_t number);
  void begin_trees(RelayStripe& stripe, std::uint64_t number);
  /// Those that want the blob and have not stood in its lists; from now on they have.
  [[nodiscard]] std::vector<HopName> newcomers(TimePoint now, RelayStripe& stripe);
  void add_way(RelayStripe& stripe, std::vector<HopName> names);
  /// One to which it went before, by lot.
  [[nodiscard]] std::optional<SessionId> helper_of(TimePoint now, const RelayStripe& stripe,
                                                   const std::vector<HopName>& newcomers);
  void spread(TimePoint now, RelayStripe& stripe, std::uint64_t number);
  void spread(TimePoint now, ChunkIndex chunk, std::size_t index, RelayedChunk& relayed);
  void spread_under_way(TimePoint now);
  [[nodiscard]] bool is_busy_fetching(TimePoint now, ChunkIndex chunk, const NodeId& asker) const;

  // swarm_relay.cpp
  /// Not before the size is known.
  [[nodiscard]] bool may_relay() const;
  [[nodiscard]] std::uint32_t relay_serial();
  [[nodiscard]] std::uint64_t stripe_number(ChunkIndex chunk, std::size_t stripe) const;
  [[nodiscard]] std::uint32_t stripe_length(ChunkIndex chunk, std::size_t stripe) const;
  void pass_on(TimePoint now, ChunkIndex chunk, std::size_t stripe, RelayedChunk& relayed);
  [[nodiscard]] std::vector<std::pair<ChunkIndex, RelayedChunk*>> on_their_way();
  /// Those, and what leaves from the store.
  [[nodiscard]] std::vector<std::pair<ChunkIndex, RelayedChunk*>> not_all_sent();
  void pass_stored(TimePoint now, const RelayMessage& message);
  void pass_stored(TimePoint now, const RelayMessage& message, std::vector<HopName> rest);
  void send_relayed(TimePoint now, SendBlock block);
  [[nodiscard]] RelayedChunk new_relayed(ChunkIndex chunk);
  [[nodiscard]] bool is_for_all(TimePoint now, FetchKind kind, ChunkIndex chunk) const;
  /// @param source  of the bytes that were verified
  void chunk_departed(TimePoint now, ChunkIndex chunk, SessionId source,
                      std::span<const ChunkHash> blocks);
  /// @param as_verified  the bytes that were passed on are those
  void chunk_passed(TimePoint now, ChunkIndex chunk, RelayedChunk relayed, bool as_verified);
  void make_whole(RelayedChunk& relayed, ChunkIndex chunk, bool as_verified);
  void keep_late(TimePoint now, ChunkIndex chunk, RelayedChunk relayed);
  [[nodiscard]] bool has_late_room(const RelayedChunk& relayed) const;
  void relay_late(TimePoint now);
  void relay_crec(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed);
  void pass_crec(TimePoint now, const NodeId& from, const CrecMessage& message);
  [[nodiscard]] bool begin_arriving(TimePoint now, ChunkIndex chunk);
  Download& start_relayed(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed);
  /// The chunk, when the session may send this part of one of its stripes.
  [[nodiscard]] RelayedChunk* fed_chunk(SessionId session, const BlockFrame& frame);
  [[nodiscard]] std::optional<BlockBuffer> relay_received(TimePoint now, SessionId session,
                                                          const BlockFrame& frame);
  void relayed_block_done(TimePoint now, ChunkIndex chunk, std::uint32_t offset);
  /// What left for other nodes of a chunk is true: says so to them.
  void vouch_for(RelayedChunk& relayed, ChunkIndex chunk);
  void send_vouches(SessionId session);
  void send_vouches();
  void forget_relayed(TimePoint now, ChunkIndex chunk);
  void tend_relays(TimePoint now);

  // swarm_group.cpp
  /// Where a way goes next; nullopt while nobody can be reached.
  [[nodiscard]] std::optional<SessionId> next_of(TimePoint now, RelayBranch& branch);
  /// Who hears the cluster's multicast group has the stripe.
  void tell_listeners(TimePoint now, RelayStripe& stripe);
  [[nodiscard]] bool may_use_group(TimePoint now);
  [[nodiscard]] bool feeds_group(TimePoint now) const;
  void begin_by_group(TimePoint now, const BlockFrame& frame);
  /// What the group has not brought before this stripe it will not bring.
  void lost_by_group(const RelayMessage& message);
  [[nodiscard]] bool is_group_over(TimePoint now, const RelayedChunk& relayed) const;
  /// What lacks is to come by the group again. False: it is to be asked of peers.
  bool ask_group(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed);
  void tend_group(TimePoint now);
  /// What this fetch brings does not leave yet, or any more.
  [[nodiscard]] bool is_on_trial(TimePoint now, const Fetch& fetch, ChunkIndex chunk,
                                 std::uint32_t filled);
  void end_trial(TimePoint now);
  void hold_queued(TimePoint now, std::vector<ChunkIndex>& haves);
  [[nodiscard]] bool began_late(TimePoint now) const;

  // swarm_wrong.cpp
  void relayed_was_wrong(TimePoint now, ChunkIndex chunk, const Download& download,
                         std::span<const ChunkHash> blocks);
  void keep_evidence(ChunkIndex chunk, std::span<const ChunkHash> blocks);
  void truth_known(TimePoint now, ChunkIndex chunk, std::span<const ChunkHash> blocks,
                   const std::optional<LinkProof>& link = std::nullopt);
  void signer_contradicts(TimePoint now, ChunkIndex chunk, SessionId source,
                          const Download& download);
  void judge_relay(TimePoint now, ChunkIndex chunk);
  void replace_wrong(TimePoint now, ChunkIndex chunk, const Download& download,
                     std::span<const ChunkHash> blocks);
  [[nodiscard]] bool will_come(TimePoint now, ChunkIndex chunk) const;
  void fetch_passed_over(TimePoint now);
  void drop_former(ChunkIndex chunk, std::uint32_t attempt);
  /// It came wrong too often: it is taken by request only, whole.
  [[nodiscard]] bool is_only_pulled(ChunkIndex chunk) const;

  // swarm_head.cpp
  [[nodiscard]] CrecSubject head_subject() const;
  void relay_head(TimePoint now);
  void show_head();

  // swarm_scarce.cpp
  [[nodiscard]] bool is_source_scarce() const;
  [[nodiscard]] bool many_draw_on_few() const;
  /// Chunks have come as somebody fetched them from upstream: they went to all.
  [[nodiscard]] bool was_cold() const { return !crecs_.empty(); }
  [[nodiscard]] bool is_to_be_shared();
  [[nodiscard]] std::size_t share_takers() const;
  [[nodiscard]] bool leaves_holders_alone(TimePoint now);
  void ask_list_of_peers(TimePoint now);
  [[nodiscard]] bool is_share_asked(ChunkIndex chunk, std::size_t block, TimePoint since) const;
  [[nodiscard]] bool are_shares_quiet(TimePoint now);
  [[nodiscard]] Duration lacked_for(TimePoint now, ChunkIndex chunk) const;
  [[nodiscard]] std::size_t asked_shares(SessionId session) const;
  [[nodiscard]] std::optional<std::pair<ChunkIndex, std::size_t>> next_share(TimePoint now,
                                                                             const SwarmPeer& peer);
  [[nodiscard]] std::optional<ChunkIndex> pick_wrong(TimePoint now, const NodeId& node,
                                                     const SwarmPeer& peer) const;
  void drop_whole(const SwarmPeer& peer);
  bool take_share(TimePoint now, SwarmPeer& peer);
  bool draw_share(TimePoint now, SwarmPeer& peer);
  bool ask_share(TimePoint now, SwarmPeer& peer, ChunkIndex chunk, std::size_t block);
  std::optional<BlockBuffer> share_received(TimePoint now, SessionId session,
                                            const BlockFrame& frame);
  void expire_shares(TimePoint now);
  void forget_shares(const std::function<bool(const AskedShare&)>& which);
  /// @param again  the node of a session that ended: it may have another one, or soon
  void reroute(TimePoint now, SessionId session, std::optional<HopName> again = std::nullopt);
  /// `node` is slow: others pass on what it was to.
  void relieve(TimePoint now, const NodeId& node);

  // swarm_repair.cpp
  [[nodiscard]] Duration quiet_time() const;
  [[nodiscard]] bool do_stripes_come(TimePoint now) const;
  [[nodiscard]] Duration slow_link_grace() const;
  [[nodiscard]] Duration relay_grace(TimePoint now) const;
  [[nodiscard]] bool is_relay_due(TimePoint now, ChunkIndex chunk) const;
  [[nodiscard]] bool was_missed(ChunkIndex chunk) const;
  /// @param is_late  all that lacks is asked for, else only the overdue stripes
  void start_repair(TimePoint now, ChunkIndex chunk, RelayedChunk& relayed, bool is_late);
  void end_repair(RelayedChunk& relayed);
  void end_repairs(SessionId session);
  [[nodiscard]] std::optional<BlockBuffer> repair_received(TimePoint now, SessionId session,
                                                           const BlockFrame& frame);
  [[nodiscard]] bool is_awaited(ChunkIndex chunk) const;
  [[nodiscard]] bool is_overlong(TimePoint now, TimePoint since) const;
  /// One has waited for it so long that it is asked for, whatever may still be on its way.
  [[nodiscard]] bool starves_reader(TimePoint now, ChunkIndex chunk) const;
  /// Stripes of chunks that are not complete came from there.
  [[nodiscard]] bool was_fed_by(SessionId session) const;
  void repair_late(TimePoint now);  ///< the next chunks of which something did not come

  // swarm_extents.cpp
  static constexpr ExtentIndex whole_claim{0};  ///< in a careful round the one claim there is
  void start_extent(TimePoint now, ExtentIndex extent, FetchKind kind);
  /// Begins granted extents beyond those for which a connection is soon free.
  void begin_waiting(TimePoint now);
  [[nodiscard]] std::size_t soon_free(TimePoint now) const;
  [[nodiscard]] bool uses_leases() const;
  [[nodiscard]] std::optional<ChunkRun> lease(TimePoint now, ChunkRun run);
  void begin_slices(TimePoint now, FetchId id);
  void fetch_slices(TimePoint now);
  [[nodiscard]] bool fetch_slice(TimePoint now, ExtentIndex extent, SlicedExtent& sliced);

  // swarm_fetches.cpp
  [[nodiscard]] std::uint64_t bytes_of(std::uint32_t first, std::uint32_t end) const;
  void start_fetch(TimePoint now, FetchKind kind, ExtentIndex extent, std::uint32_t first,
                   std::uint32_t end);
  void start_unsized(TimePoint now, FetchKind kind);
  void cancel_fetch(FetchId fetch);
  void cancel_fetches();
  void release_extent(TimePoint now, ExtentIndex extent);
  void release_claims(TimePoint now);
  void resume_stalled_extents(TimePoint now);
  void fetch_whole(TimePoint now);
  void release_whole(TimePoint now);
  void trim_fetches(TimePoint now);
  void bypass(TimePoint now);
  void bypass_lazy(TimePoint now);
  void bypass_reader(TimePoint now, Reader& reader);
  [[nodiscard]] Duration patience_of(TimePoint now, const Reader& reader, ChunkIndex head) const;
  void pause_claims(TimePoint now, std::optional<Duration> retry_after);
  void update_want(TimePoint now);
  [[nodiscard]] bool fetch_covers(std::uint32_t chunk) const;
  [[nodiscard]] bool is_fetching() const;
  [[nodiscard]] bool is_fetching(ExtentIndex extent) const;
  [[nodiscard]] std::optional<ExtentIndex> lowest_missing_extent() const;
  [[nodiscard]] std::optional<ExtentIndex> random_missing_extent();
  [[nodiscard]] bool upstream_usable(TimePoint now) const;

  // swarm_proofs.cpp
  [[nodiscard]] CrecSubject subject(ChunkIndex chunk) const;
  [[nodiscard]] bool has_links() const;
  [[nodiscard]] bool vouches_by_list(ChunkIndex chunk) const;
  [[nodiscard]] std::optional<ChunkProof> proof_of(const Download& download,
                                                   ChunkIndex chunk) const;
  void send_crec(SessionId session, ChunkIndex chunk,
                 std::optional<std::vector<HopName>> next = std::nullopt,
                 std::vector<ChunkHash> blocks = {});
  void ask_list(TimePoint now, SwarmPeer& peer);
  void adopt_list(TimePoint now, SessionId session);
  void drop_list(bool refused);
  void dispute(ChunkIndex chunk, const Crec& crec);
  void judge_upstream(ChunkIndex chunk, const Crec& own);
  /// The CREC of a chunk that is on its way; nullptr: none yet.
  [[nodiscard]] const Crec* coming_crec(ChunkIndex chunk) const;
  void advance_proof(TimePoint now);
  void proven(TimePoint now);
  void refuted(TimePoint now);
  void taint(TimePoint now, Taint why);
  void become_careful(TimePoint now);
  void judge_signers(TimePoint now);
  [[nodiscard]] std::set<NodeId> false_signers() const;

  // swarm_lead.cpp
  [[nodiscard]] bool may_follow(TimePoint now) const;
  void choose_lead(TimePoint now);
  [[nodiscard]] SwarmPeer* current_lead();
  [[nodiscard]] std::optional<TimePoint> lead_deadline() const;
  /// @param least  states that it lacks, else the message waits
  void tell_reached(SwarmPeer& peer, std::size_t least);
  void tell_followers();

  ExchangeContext& context_;
  const SwarmId id_;
  const SwarmKey key_;
  const SwarmTag tag_;
  const TimePoint began_;
  bool ended_ = false;
  bool has_news_ = false;  ///< a registrar has answered
  TimePoint tick_at_{};
  TimePoint holders_at_{};
  std::optional<TimePoint> haves_at_;
  std::optional<TimePoint> close_at_;

  // What is here.
  std::optional<std::uint64_t> size_;
  SizeSource size_source_ = SizeSource::hint;
  BlobLayout layout_;
  std::uint32_t opens_pending_ = 0;  ///< CreateBlob commands not answered
  bool opened_ = false;
  bool created_ = false;
  Bitfield have_;
  Bitfield open_;  ///< lacking, asked from nobody, not in an own fetch
  Bitfield extents_done_;
  std::vector<ChunkIndex> pending_haves_;
  std::vector<ChunkIndex> fresh_haves_;     ///< from upstream: told to few first
  std::map<ChunkIndex, TimePoint> veiled_;  ///< told to few; to everybody by this time
  bool proven_ = false;
  bool committed_ = false;

  // Readers.
  std::map<ReaderId, Reader> readers_;
  ChunkPicker picker_;

  // Peers.
  std::map<NodeId, PeerCandidate> candidates_;
  std::set<NodeId> holders_;  ///< those of them
  std::map<NodeId, SwarmPeer> peers_;
  bool may_lack_peers_ = true;  ///< one went, a candidate came, or time has passed
  Availability availability_;
  std::size_t known_holders_ = 0;  ///< live ones, by the index, and most are no peers of this node
  std::set<NodeId> pump_peers_;
  bool pump_all_ = false;
  TimePoint replace_at_{};
  TimePoint peer_progress_{};                         ///< last block, state or list from a peer
  TimePoint progress_{};                              ///< last sign of life from any source
  TimePoint sure_peer_progress_{}, sure_progress_{};  ///< without blocks that are not proven

  // Downloads.
  Downloads downloads_;
  std::map<ChunkIndex, std::set<NodeId>> suspects_;  ///< senders of bytes that failed
  std::vector<Accusation> accusations_;
  std::map<NodeId, TimePoint> set_aside_;   ///< bytes failed, blame unknown: not asked until then
  std::optional<TimePoint> pulling_since_;  ///< the first that could be asked
  SwarmShares shares_;

  // Relay of fresh chunks.
  RelayRow row_;
  bool is_row_stale_ = true;                      ///< candidates or members have changed
  std::unordered_map<HopName, NodeId> hops_;      ///< the candidates by their short names
  std::map<ChunkIndex, RelayedChunk> arriving_;   ///< each is a download from relay_source
  std::map<ChunkIndex, RelayedChunk> departing_;  ///< of own fetches
  std::map<ChunkIndex, RelayedChunk> late_;       ///< in the store, and not all sent
  std::optional<TimePoint> first_departed_;
  FetchWindow window_;
  CatchUp catch_up_;
  SwarmGroup group_;
  std::uint64_t received_bytes_ = 0;  ///< of the blob, from anywhere, since this swarm began
  ArrivalMeter arrival_;              ///< of them
  std::map<ChunkIndex, EarlyCrec> early_crecs_;
  std::optional<Crec> head_;               ///< of the blob, until its first chunk is here
  RelayStripe head_ways_;                  ///< those that it has gone, or is still to go
  bool is_head_shown_ = false;             ///< to readers
  std::map<ChunkIndex, TimePoint> heard_;  ///< lacking, and a peer said that it has it: since when
  std::map<ChunkIndex, RelayEvidence> evidence_;
  std::map<ChunkIndex, unsigned> relay_failures_;                ///< how often one was wrong
  std::map<SessionId, std::vector<RelayVouchMessage>> vouches_;  ///< not sent yet
  std::optional<TimePoint> relay_seen_;                          ///< the last stripe or frame
  std::optional<TimePoint> hop_lost_;  ///< the last time that one went that passed stripes on
  Duration relay_lag_{};               ///< from a peer's HAVE to the own chunk, at most lately

  // Upstream.
  std::map<FetchId, Fetch> fetches_;
  std::set<ExtentIndex> owned_;                    ///< granted and neither done nor given back
  std::map<ExtentIndex, std::uint32_t> attempts_;  ///< of the claims that this node ever had
  std::vector<ExtentIndex> waiting_;               ///< granted, and not begun yet
  std::uint64_t turn_;
  std::uint32_t demand_ = 0;
  bool want_sent_ = false;
  WantState last_want_;
  SwarmUpstream upstream_;
  SwarmSlices slices_;
  Duration patience_{};  ///< of a reader without head-of-line progress, then it is rescued

  // Proofs.
  std::map<ChunkIndex, OwnCrec> crecs_;     ///< of chunks here, each checked against the bytes
  DisputedCrecs disputed_;                  ///< that failed or belong to a refuted blob
  std::map<ChunkIndex, ChunkHash> hashes_;  ///< of disputed chunks as they came the second time
  std::optional<std::vector<Midstate>> list_;
  std::array<std::byte, 32> list_hash_{};
  Bitfield linked_;  ///< chunks here that were verified under list_
  ListSignature list_signature_;
  std::uint32_t list_failures_ = 0;
  std::uint32_t list_successes_ = 0;
  std::vector<RejectedList> rejected_lists_;
  std::optional<FormerList> former_;
  std::map<SessionId, ListAssembly> assemblies_;
  RunningProof running_;
  std::optional<NodeId> lead_;             ///< whose running proof this one follows
  std::optional<TimePoint> untold_since_;  ///< chunks are here whose states it has not told
  bool is_alone_ = false;                  ///< it has been silent for too long
  // After a refutation.
  std::uint32_t refutations_ = 0;
  bool careful_ = false;      ///< links and own upstream bytes only; one node fetches it all
  bool own_only_ = false;     ///< refuted again: not even links
  bool whole_mine_ = false;   ///< this node is the one that fetches
  bool has_foreign_ = false;  ///< some chunk of this round did not come from upstream to here
  TimePoint careful_since_{};
  SwarmKey claims_key_;  ///< what this swarm claims by: key_, in a careful round one of its own
  SwarmTag claims_tag_;
};

}  // namespace waggle::transfer
